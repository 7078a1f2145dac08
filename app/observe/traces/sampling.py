"""Which runs have a trace that is kept, and where it is seen."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from app.observe.traces.destinations import destination_of
from app.settings.traces import TracesSettings
from engine.core.ids import ExecutionId
from engine.dispatch.headers import trace_id
from engine.model.execution import Status

_RANDOM_BYTES: Final = 7
"""By these, the last ones, all who sample consistently agree."""
_OPEN: Final = (Status.PENDING, Status.RUNNING)


class Sampling:
    """Keeps a share of the runs that went well at once, chosen by their trace id, and all others.

    Args:
        share: from 0 to 1.
    """

    def __init__(self, share: float):
        self._least = round((1 - share) * 256**_RANDOM_BYTES)

    def chosen(self, run: ExecutionId) -> bool:
        """Whether the trace is kept however the run ends: known before its first attempt."""
        if not self._least:
            return True
        return int.from_bytes(trace_id(run)[-_RANDOM_BYTES:]) >= self._least

    def keeps(self, run: ExecutionId, status: str, attempts: int) -> bool:
        """Whether the trace of a run is kept that stands, or ended, like this."""
        return attempts > 1 or status != Status.SUCCESS or self.chosen(run)


def chosen_by(settings: TracesSettings) -> Callable[[ExecutionId], bool] | None:
    """What says whether a run is kept that went well at once; None where all are, or none."""
    is_some = settings.is_on and settings.successes < 1
    return Sampling(settings.successes).chosen if is_some else None


class TraceLinks:
    """Where traces are seen."""

    def __init__(self, settings: TracesSettings):
        found = destination_of(settings)
        self._link = found.link if found else ""
        self._sampling = Sampling(settings.successes)

    def of(self, run: ExecutionId) -> str:
        """The page of a run's trace, kept or not; empty where nobody said where traces are seen."""
        if not self._link:
            return ""
        digits = trace_id(run).hex()
        xray = f"1-{digits[:8]}-{digits[8:]}"
        return self._link.replace("{trace_id}", digits).replace("{xray_id}", xray)

    def shown(self, execution: dict[str, Any], root: ExecutionId = "") -> str:
        """The same for an execution document; empty if its trace was not kept.

        `root` is the outermost workflow run, if the execution is a step.
        """
        status, attempts = execution["status"], execution["attempts"]
        is_here = status != Status.SKIPPED and not execution["node_id"].startswith("import:")
        if not is_here or (status in _OPEN and attempts < 2):
            return ""
        run = root or execution["id"]
        return self.of(run) if self._sampling.keeps(run, status, attempts) else ""
