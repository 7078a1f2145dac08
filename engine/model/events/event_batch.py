"""Event batching: a trigger's batching settings, and the batches that each start one run."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core import limits
from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Record

BATCH_BYTES_MAX: Final = 1 << 20


class Intake(NamedTuple):
    """A trigger's settings for batching events into runs of a job; 0 disables a setting.

    A batch starts when no event has arrived for `debounce_us`, at the latest `within_us` after its
    first event, or as soon as it holds `most` events. It never starts sooner than `throttle_us`
    after the previous batch, or before `from_us`.

    If `steps` is set, the trigger needs a sequence of that many events within `within_us`. If
    `waits` is set, it waits until that period ends, and other events can cancel the sequence
    meanwhile.
    """

    trigger: str
    job_id: JobId
    debounce_us: int = 0
    within_us: int = 0
    most: int = 0
    throttle_us: int = 0
    from_us: Instant = 0
    steps: int = 0
    waits: bool = False

    @property
    def size(self) -> int:
        """The maximum number of events in one batch."""
        gathers = self.debounce_us or self.within_us or self.throttle_us
        return (self.most or limits.TRIGGER_BATCH.maximum) if gathers else 1


class EventBatch(Record, frozen=True, kw_only=True):
    """A batch of JSON-encoded events that together start the run `id`.

    The run starts once both `due_us` and `from_us` have passed. Until then, more events can join
    the batch if they have the same `place`, which identifies their trigger and key. `sent_by`
    lists their authenticated senders, each once.
    """

    id: ExecutionId
    trigger: str
    place: str
    job_id: JobId
    events: tuple[str, ...]
    size: int
    first_us: Instant
    due_us: Instant
    from_us: Instant = 0
    sent_by: tuple[str, ...] = ()


class PartialSequence(NamedTuple):
    """A trigger's partly received event sequence, which starts `run` once it is complete."""

    run: ExecutionId
    first_us: Instant
    events: tuple[str, ...]


class SequenceSenders(Record, frozen=True, kw_only=True):
    """The senders of a sequence's events since its oldest partial match began."""

    sent_by: tuple[str, ...] = ()


def distinct_senders(*senders: str) -> tuple[str, ...]:
    """Return the senders in order, without repetitions and unauthenticated (empty) ones."""
    return tuple(filter(None, dict.fromkeys(senders)))


def batch_due_us(intake: Intake, first_us: Instant, last_us: Instant) -> Instant:
    """Return when a partly filled event batch starts its run, if no more events arrive.

    >>> batch_due_us(Intake("", "", debounce_us=5, within_us=8), 0, 2)
    7
    >>> batch_due_us(Intake("", "", debounce_us=5, within_us=8), 0, 4)
    8
    """
    waits = []
    if intake.debounce_us:
        waits.append(last_us + intake.debounce_us)
    if intake.within_us:
        waits.append(first_us + intake.within_us)
    return min(waits, default=last_us)
