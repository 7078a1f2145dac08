"""State of event triggers: batches waiting for their runs, and events already accepted."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Final

from engine.core.ids import ExecutionId, Instant
from engine.model.events.event_batch import EventBatch, PartialSequence, SequenceSenders
from engine.state.levels import Rules

TAKEN_MAX: Final = 100_000
"""Maximum number of accepted events remembered in the state. Older ones are in the history."""
PLACES_MAX: Final = 100_000

PartialMatches = tuple[PartialSequence | None, ...]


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
        size: the total size of the events in `waiting` and `begun`.
        behind: like `heard`, for the namespaces that had no room for later completions.
        runs_by_trigger: the number of waiting batches, by trigger key. Like `size_by_trigger`, it
            is rebuilt when a snapshot is read.
    """

    waiting: dict[ExecutionId, EventBatch] = field(default_factory=dict)
    growing: dict[str, ExecutionId] = field(default_factory=dict)
    from_us: dict[str, Instant] = field(default_factory=dict)
    begun: dict[str, tuple[Instant, PartialMatches]] = field(default_factory=dict)
    taken: dict[int, int] = field(default_factory=dict)
    forgotten: int = 0
    heard: int = 0
    size: int = 0
    senders: dict[str, SequenceSenders] = field(default_factory=dict)
    behind: dict[str, int] = field(default_factory=dict)
    runs_by_trigger: dict[str, int] = field(default_factory=dict)
    size_by_trigger: dict[str, int] = field(default_factory=dict)

    def add_batch(self, batch: EventBatch) -> None:
        """Store a new or grown batch."""
        if previous := self.waiting.get(batch.id):
            self._count(previous.trigger, -1, -previous.size)
        self.waiting[batch.id] = batch
        self._count(batch.trigger, 1, batch.size)

    def remove_batch(self, run: ExecutionId) -> None:
        """Remove a waiting batch."""
        batch = self.waiting.pop(run)
        self._count(batch.trigger, -1, -batch.size)
        if self.growing.get(batch.place) == run:
            del self.growing[batch.place]

    def add_sequence(self, group_key: str, until_us: Instant, matches: PartialMatches) -> None:
        """Store the partial matches of a grouping key that has none."""
        self.begun[group_key] = until_us, matches
        self._count(_trigger_of(group_key), 0, _size(matches))

    def remove_sequence(self, group_key: str) -> None:
        """Remove the partial matches of a grouping key, if it has any."""
        _, matches = self.begun.pop(group_key, (0, ()))
        self.senders.pop(group_key, None)
        self._count(_trigger_of(group_key), 0, -_size(matches))

    def discard_trigger(self, trigger: str) -> None:
        """Remove a trigger's waiting batches and partial sequences."""
        if trigger not in self.size_by_trigger:
            return
        for run in [batch.id for batch in self.waiting.values() if batch.trigger == trigger]:
            self.remove_batch(run)
        for group_key in [key for key in self.begun if _trigger_of(key) == trigger]:
            self.remove_sequence(group_key)

    def recount(self) -> None:
        """Rebuild the totals."""
        self.size, self.runs_by_trigger, self.size_by_trigger = 0, {}, {}
        for batch in self.waiting.values():
            self._count(batch.trigger, 1, batch.size)
        for group_key, (_, matches) in self.begun.items():
            self._count(_trigger_of(group_key), 0, _size(matches))

    def _count(self, trigger: str, runs: int, size: int) -> None:
        self.size += size
        for totals, change in ((self.runs_by_trigger, runs), (self.size_by_trigger, size)):
            if total := totals.pop(trigger, 0) + change:
                totals[trigger] = total


def namespace_of(key: str) -> str:
    """Return the namespace in the key of a trigger or another resource."""
    return key.partition("/")[2].partition("/")[0]


def surplus_keys(group_keys: Collection[str], rules: Rules) -> list[str]:
    """Return the grouping keys to drop when there are too many, given all of them, oldest first.

    They are the oldest of the namespace that has the most. Counting takes a pass over all keys, so
    a hundredth is dropped at once.
    """
    if not rules.limits_each_namespace:
        return [next(iter(group_keys))]
    ((largest, _),) = Counter(map(namespace_of, group_keys)).most_common(1)
    return [key for key in group_keys if namespace_of(key) == largest][: len(group_keys) // 100 + 1]


def _trigger_of(group_key: str) -> str:
    return group_key.partition(" ")[0]


def _size(matches: PartialMatches) -> int:
    return sum(len(text) for match in matches if match for text in match.events)
