"""Queries on the events that triggers accept and subscriptions deliver."""

from __future__ import annotations

from engine.core.ids import ExecutionId
from engine.model.events.event_batch import EventBatch
from engine.state.caps import ReachedLimit, reached_limits
from engine.state.event_batches import namespace_of
from engine.state.subscriptions import DeliveryPosition
from engine.state.view.position import BaseView


class EventView(BaseView):
    def event_batches(self) -> list[EventBatch]:
        """Return the event batches that are waiting for their runs, oldest first."""
        with self._lock:
            return list(self._state.batches.waiting.values())

    def event_batch(self, run: ExecutionId) -> EventBatch | None:
        """Return the event batch that is waiting for this run, or None."""
        return self._state.batches.waiting.get(run)

    def is_event_accepted(self, mark: int) -> bool:
        """Return whether a trigger recently accepted the event with this fingerprint."""
        return mark in self._state.batches.taken

    def delivery_position(self, subscription: str) -> DeliveryPosition | None:
        """Return the delivery position of the subscription with this resource key."""
        return self._state.subscriptions.delivered.get(subscription)

    @property
    def job_completions_index(self) -> int:
        """The log index up to which job completions have been passed to triggers."""
        return self._state.batches.heard

    def held_completions(self) -> dict[str, int]:
        """Return that index for the namespaces that are behind, because their queues were full."""
        return dict(self._state.batches.behind)

    def held_bytes(self) -> dict[str, int]:
        """Return the size of the values of open runs and waiting events, by namespace."""
        held = self._state.held.copy()  # no lock, so that a large entry delays no measurement
        for trigger, size in self._state.batches.size_by_trigger.copy().items():
            held[namespace_of(trigger)] = held.get(namespace_of(trigger), 0) + size
        return held

    def reached_limits(self) -> list[ReachedLimit]:
        """Return the limits that namespaces have reached, such as that of waiting events."""
        with self._lock:
            return list(reached_limits(self._state))

    @property
    def evicted_events_index(self) -> int:
        """The latest log index whose trigger events are only in the history, or 0 if none."""
        return self._state.batches.forgotten
