"""Commands and events of circuit breakers, and of the runs that wait for their targets."""

from __future__ import annotations

from typing import NamedTuple

from engine.core.ids import ExecutionId, Instant
from engine.model.circuit import Circuit
from engine.model.jobs.job import Document
from engine.model.runs.execution import Execution
from engine.state.event_documents import EventContext, summary
from engine.state.messages import Command, Event


class SwitchTarget(Command, frozen=True, kw_only=True):
    """Force a target's circuit breaker open or closed until `until_us`, on a user's request."""

    ABOUT = "target"
    LEVEL = 3
    IS_TIMED = True
    NEEDS = "target:update"

    target: str
    is_open: bool
    reason: str
    until_us: Instant

    def circuit(self, at: Instant, actor: str) -> Circuit:
        """Return the circuit breaker state that this command sets."""
        return Circuit(
            target=self.target,
            is_open=self.is_open,
            reason=self.reason,
            since_us=at,
            by=str(actor),
            until_us=self.until_us,
        )


class RecordTargets(Command, frozen=True, kw_only=True):
    """Record the circuit breakers that the leader of `epoch` opened and closed.

    For a breaker that is already open, the entry says whether its target is being probed.
    """

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    opened: tuple[Circuit, ...] = ()
    closed: tuple[str, ...] = ()


class PutOff(NamedTuple):
    """An attempt that began at `begun_us`, but was not sent and waits for its target.

    `waited` is the reason, and `until_us` the deadline of the wait.
    """

    execution_id: ExecutionId
    attempt: int
    begun_us: Instant
    target: str
    waited: str
    until_us: Instant


class PutOffAttempts(Command, frozen=True, kw_only=True):
    """Defer attempts that were not sent. They start again once their targets accept requests."""

    LEVEL = 3
    IS_AUTOMATIC = True
    IS_TIMED = True

    epoch: int
    attempts: tuple[PutOff, ...]


class GiveUpRuns(Command, frozen=True, kw_only=True):
    """End the runs that have waited for their targets for the maximum time."""

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    executions: tuple[ExecutionId, ...]


class TargetsChanged(Event, frozen=True, kw_only=True):
    """Circuit breakers changed state. The targets in `closed` are called normally again."""

    circuits: tuple[Circuit, ...] = ()
    closed: tuple[str, ...] = ()


class AttemptPutOff(Event, frozen=True, kw_only=True):
    """A run is waiting for its target. Its attempt was not sent, and starts again later."""

    KINDS = ("queued",)

    execution: Execution

    def to_document(self, reading: EventContext) -> Document:
        description = f"waits for {self.execution.waited}"
        return summary("queued", description) | reading.execution(self.execution)
