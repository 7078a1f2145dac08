"""State of event triggers: batches waiting for their runs, and events already accepted."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from engine.core.ids import ExecutionId, Instant
from engine.model.events.event_batch import EventBatch, PartialSequence, SequenceSenders

WAITING_MAX: Final = 20_000
"""Maximum number of event batches waiting for a run. The next limit is their total size."""
WAITING_BYTES_MAX: Final = 64 << 20
TAKEN_MAX: Final = 100_000
"""Maximum number of accepted events remembered in the state. Older ones are in the history."""
PLACES_MAX: Final = 100_000


@dataclass(slots=True)
class EventBatches:
    """The event batches that are waiting for their runs to start.

    Attributes:
        waiting: the batches, by the id of their run.
        growing: the batches that more events may join, by grouping key.
        from_us: the earliest start of the next batch, by grouping key.
        begun: by grouping key, the expiry time and the partial matches of a sequence: the first
            event, the first two, and so on.
        senders: by grouping key, the senders of the events in `begun`.
        taken: the fingerprints of accepted events, each with the index of the log entry that
            accepted it, so that no event starts a run twice.
        forgotten: the index of the latest entry whose fingerprints are only in the history.
        heard: the log index up to which job completions have been passed to triggers.
    """

    waiting: dict[ExecutionId, EventBatch] = field(default_factory=dict)
    growing: dict[str, ExecutionId] = field(default_factory=dict)
    from_us: dict[str, Instant] = field(default_factory=dict)
    begun: dict[str, tuple[Instant, tuple[PartialSequence | None, ...]]] = field(
        default_factory=dict
    )
    taken: dict[int, int] = field(default_factory=dict)
    forgotten: int = 0
    heard: int = 0
    size: int = 0
    senders: dict[str, SequenceSenders] = field(default_factory=dict)
