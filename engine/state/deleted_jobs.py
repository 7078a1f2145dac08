"""What the state keeps of deleted jobs for a while, so that a deletion can be undone.

The history has every version of a job, but neither its credentials nor its pauses.
"""

from __future__ import annotations

from typing import Final

import msgspec

from engine.core.clock import DAY_US
from engine.core.ids import Instant, JobId
from engine.model.jobs.job import JobSpec
from engine.model.pause import Pause

KEPT_US: Final = 30 * DAY_US
KEPT_MAX: Final = 10_000


class KeptJob(msgspec.Struct, frozen=True):
    """A deleted job's last definition, and its own pauses."""

    spec: JobSpec
    pauses: tuple[Pause, ...]
    deleted_us: Instant


def forget_old_jobs(jobs: dict[JobId, KeptJob], before_us: Instant) -> None:
    """Remove the jobs that were deleted before a time, and the oldest ones above the limit."""
    while jobs:
        oldest = next(iter(jobs))
        if len(jobs) <= KEPT_MAX and jobs[oldest].deleted_us >= before_us:
            return
        del jobs[oldest]
