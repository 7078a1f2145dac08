"""The marks with which log format level 6 recorded the release that had stored a job.

Level 7 replaces them with fields of the job. They are read
only until then: while an old log is replayed, and while a node of release 0.1.4 remains.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Final

from engine.model.jobs.compatibility import REQUEST_BEHAVIORS, Behavior


class EarlierRelease(StrEnum):
    """A release from which a cluster was upgraded. Both releases 0.1.0 have the same mark."""

    V0_1_0 = "0.1.0"
    V0_1_2 = "0.1.2"
    V0_1_3 = "0.1.3"


_OF_0_1_2: Final = frozenset(
    {Behavior.STATUS_DECIDES_LONG_RESPONSE, Behavior.OLD_MANUAL_SUCCESS_COUNTS}
)
MARKED_BEHAVIORS: Final[dict[EarlierRelease | None, frozenset[Behavior]]] = {
    None: frozenset(),
    # A job's spec has always recorded whether its expressions are text.
    EarlierRelease.V0_1_0: _OF_0_1_2 | REQUEST_BEHAVIORS - {Behavior.EXPRESSIONS_ARE_TEXT},
    EarlierRelease.V0_1_2: _OF_0_1_2,
    EarlierRelease.V0_1_3: frozenset(
        {
            Behavior.CRONJOB_DECIDES_RETRIES,
            Behavior.CATCH_UP_LIMITS_WORKER_WAIT,
            Behavior.OLD_MANUAL_SUCCESS_COUNTS,
        }
    ),
}
"""The behaviors that each mark stands for."""
