"""Parses the progress that a running job reports, and estimates when it will finish."""

from __future__ import annotations

import re
from typing import Final

from app.features.executions.schemas import Progress
from engine.core.clock import SECOND_US, rfc3339
from engine.core.ids import Instant
from engine.model.runs.execution import Execution, Status

_NUMBER: Final = r"\d{1,18}(?:\.\d{1,18})?(?:e[+-]?\d{1,2})?"
_PROGRESS_LINE: Final = re.compile(
    rf"^({_NUMBER}) of ({_NUMBER}) \(\d{{1,9}}%\)(?:: (.*))?$", re.MULTILINE | re.ASCII
)
"""Matches the lines that the SDK's `Run.progress` writes. Any job may log this format."""


def progress_of(execution: Execution, usual_ms: float | None, now: Instant) -> Progress | None:
    """Return a run's last reported progress and its estimated end, or None if it has none.

    Args:
        execution: an unfinished run.
        usual_ms: the typical duration of the job's runs.
        now: the current cluster time.
    """
    matches = (
        [*_PROGRESS_LINE.finditer(execution.said)] if execution.status is Status.RUNNING else []
    )
    if not matches:
        return None
    done, total = float(matches[-1][1]), float(matches[-1][2])
    if not total:
        return None
    share = min(done / total, 1.0)
    begun = execution.attempt_started_us
    reported_us = (execution.lease and execution.lease.heard_us) or now
    took = _estimate_duration(share, max(reported_us - begun, 0), (usual_ms or 0) * 1000)
    return {
        "done": done,
        "total": total,
        "share": share,
        "note": matches[-1][3] or "",
        "ends_at": rfc3339(max(begun + int(took), now) // SECOND_US * SECOND_US) if took else None,
    }


def _estimate_duration(share: float, so_far_us: float, usual_us: float) -> float:
    """Estimate a run's total duration in microseconds, or return 0 if it is unknown.

    The run's own pace gets more weight as it progresses. The job's typical duration is used only
    until the run exceeds it.

    >>> _estimate_duration(0.25, 60, 0)
    240.0
    >>> _estimate_duration(0.25, 60, 200)
    210.0
    >>> _estimate_duration(0.25, 60, 50)
    240.0
    >>> _estimate_duration(0.0, 60, 0)
    0.0
    """
    by_pace = so_far_us / share if share else 0.0
    if usual_us <= so_far_us:
        return by_pace
    return share * by_pace + (1 - share) * usual_us
