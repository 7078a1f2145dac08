"""Commands and events of redrives, which replay permanently failed runs at a set rate."""

from __future__ import annotations

from collections.abc import Iterable

from engine.core.ids import ExecutionId, Instant
from engine.guard.need import Need, StateLookup, needs_on_job
from engine.model.runs.redrive import Redrive
from engine.state.messages import Command, Event


class StartRedrive(Command, frozen=True, kw_only=True):
    """Start a redrive, which sends each of the failed runs again as a separate replay."""

    ABOUT = "redrive.id"
    LEVEL = 3

    redrive: Redrive

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require the permission to replay each of the redrive's runs."""
        return _replay_permissions(self.redrive, known)


class BeginRedrive(Command, frozen=True, kw_only=True):
    """Start some runs of a redrive, as far as its rate limit and their jobs allow."""

    ABOUT = "id"
    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    id: str
    runs: tuple[ExecutionId, ...]


class CancelRedrive(Command, frozen=True, kw_only=True):
    """Cancel a redrive, so that it starts no more runs."""

    ABOUT = "id"
    LEVEL = 3

    id: str

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require the permission to replay the redrive's remaining runs."""
        redrive = next((redrive for redrive in known.redrives() if redrive.id == self.id), None)
        return _replay_permissions(redrive, known) if redrive else [Need("execution:replay")]


class RedriveStarted(Event, frozen=True, kw_only=True):
    """A redrive has started."""

    redrive: Redrive


class RedriveAdvanced(Event, frozen=True, kw_only=True):
    """A redrive processed one run. The next one may start at `next_us`.

    The run was only started if its job still exists and its work has not succeeded meanwhile.
    """

    id: str
    run: ExecutionId
    begun: bool
    next_us: Instant


class RedriveEnded(Event, frozen=True, kw_only=True):
    """A redrive has ended and starts no more runs."""

    redrive: Redrive


def _replay_permissions(redrive: Redrive, known: StateLookup) -> Iterable[Need]:
    for job_id in dict.fromkeys(job_id for _, job_id in redrive.runs):
        yield from needs_on_job("execution:replay", known.job(job_id))
