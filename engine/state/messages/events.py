"""Commands and events of event triggers.

Any node accepts incoming events, and the leader starts their runs.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Any, NamedTuple

from engine.core.ids import ExecutionId, Instant
from engine.model.events.event_batch import EventBatch, Intake, PartialSequence
from engine.model.jobs.job import Job
from engine.model.runs.execution import Change
from engine.state.messages import Command, Event


class TakenEvent(NamedTuple):
    """An incoming event that passed a trigger's filter.

    Attributes:
        intake: the index of the trigger in the command's `intakes`.
        mark: the event's fingerprint for that trigger.
        run: the id to give the run if this is the first event of its batch.
        key: the value by which events are grouped.
        fits: for a sequence, one bit for each step that the event matches, and one more bit if the
            event cancels the sequence.
    """

    intake: int
    mark: int
    run: ExecutionId
    key: str
    event: str
    fits: int = 0


class LeftEvent(NamedTuple):
    """An incoming event that starts no run by itself, with the reason.

    If it has a fingerprint in `mark`, it is deduplicated like an accepted event.
    """

    intake: int
    event: str
    reason: str
    mark: int = 0


class EventProblem(StrEnum):
    """The reason why a trigger could not decide whether to accept an event."""

    ERROR = "error"
    MISSING_FIELD = "missing_field"


class TakeEvents(Command, frozen=True, kw_only=True):
    """Accept incoming events for triggers, each at most once.

    `known_upto` works as in `TriggerJob`. If `senders` is set, it has the caller for each of
    `intakes`, which then lists a trigger once for each caller. If `problems` is set, it has an
    entry for each of `left`.
    """

    LEVEL = 3
    IS_AUTOMATIC = True

    intakes: tuple[Intake, ...]
    events: tuple[TakenEvent, ...]
    left: tuple[LeftEvent, ...] = ()
    known_upto: int = 0
    senders: tuple[str, ...] = ()
    problems: tuple[EventProblem | None, ...] = ()

    def sender_of(self, event: TakenEvent) -> str:
        """Return the user or API key that sent an event, or "" if it is not known."""
        return self.senders[event.intake] if self.senders else ""


class HearJobs(Command, frozen=True, kw_only=True):
    """Record that job completions up to log index `upto` have been passed to triggers.

    `behind` has an earlier index for each namespace whose triggers had no room for them.
    """

    LEVEL = 3
    IS_AUTOMATIC = True

    upto: int
    behind: tuple[tuple[str, int], ...] = ()


class ReadyBatch(NamedTuple):
    """An event batch whose run may start, provided that it still has `events` events.

    `change` is what the run sends; a workflow has `inputs` instead. `version` is the job version
    from which they were built. If `error` is set, the run fails immediately, because its job refers
    to data that the events do not contain.
    """

    id: ExecutionId
    events: int
    change: Change | None = None
    error: str = ""
    inputs: dict[str, Any] | None = None
    version: int = 0


class StartBatches(Command, frozen=True, kw_only=True):
    """Start the runs of event batches that are due, as far as their jobs allow."""

    LEVEL = 3
    IS_AUTOMATIC = True

    epoch: int
    batches: tuple[ReadyBatch, ...]


class EventsTaken(Event, frozen=True, kw_only=True):
    """The log entry `index` created an event batch or added `events` to it.

    More events may join the batch while `grows` is true. If `next_us` is set, the next batch does
    not start before then.
    """

    batch: EventBatch
    job: Job
    events: tuple[TakenEvent, ...]
    index: int
    grows: bool
    next_us: int = 0


class EventsLeft(Event, frozen=True, kw_only=True):
    """A trigger received events that started no run. `job` is None if there is no such job."""

    trigger: str
    job: Job | None
    events: tuple[LeftEvent, ...]
    index: int = 0
    problem: EventProblem | None = None


class SequenceMoved(Event, frozen=True, kw_only=True):
    """The partial match of an event sequence changed for the grouping key `place`.

    The match expires at `until_us`. A value of 0 removes it.
    """

    place: str
    until_us: Instant
    begun: tuple[PartialSequence | None, ...]
    sent_by: tuple[str, ...] = ()


class JobsHeard(Event, frozen=True, kw_only=True):
    """Job completions up to log index `upto` were passed to triggers and are not read again."""

    upto: int
    behind: tuple[tuple[str, int], ...] = ()


class BatchLeft(Event, frozen=True, kw_only=True):
    """An event batch stopped waiting: its run starts, or its job or trigger was deleted."""

    id: ExecutionId
