"""The log entries that wait for the history's writer, and the rules for when they are written.

A commit costs about 10 ms of CPU however few rows it has. A small group is therefore deferred for
some seconds, or until a reader needs it. Entries are durable in the Raft log meanwhile.
"""

from __future__ import annotations

import threading
from collections import deque
from typing import Final, NamedTuple

from engine.core.clock import SECOND_US, Clock
from engine.history.storage.rounds import DEFERRAL_S, DEFERRED_ROWS_MAX
from engine.history.storage.rows import estimate_row_count, is_audited
from engine.state.messages import Committed

GROUP_S: Final = 0.3
"""How long entries are grouped, unless a caller waits for one. Readers may lag by this much."""
GROUP_ROWS: Final = 10_000
GROUP_ROWS_MAX: Final = 20_000  # when behind, larger groups cost less per row
CATCH_UP_US: Final = SECOND_US
"""The longest that a slow disk delays the readers of a deferred group."""
RETRY_S: Final = 1.0


class _QueuedEntry(NamedTuple):
    """A log entry that is queued for the history writer, and its estimated number of rows."""

    committed: Committed
    rows: int


class WriteQueue:
    """Passes log entries to the history's writer in groups, and lets readers wait for them.

    Attributes:
        last_index: the last log entry that was queued or written.
        is_stopping: whether the writer should write what is left and end.
    """

    def __init__(self, clock: Clock):
        self._clock = clock
        self._changed = threading.Condition()
        self._entries: deque[_QueuedEntry] = deque()
        self._rows = self._waiters = 0
        self._written_index = self._prompt_index = 0
        self._is_deferring = False
        self._deferred_index = self._catch_up_by_us = 0
        self._is_closed = True
        self.last_index = 0
        self.is_stopping = False

    def __len__(self) -> int:
        return len(self._entries)

    @property
    def is_busy(self) -> bool:
        """Whether entries with events are about to be written, as during a burst of runs."""
        with self._changed:
            has_events = any(queued.committed.events for queued in self._entries)
            return has_events and not self._is_deferring

    def open(self, written_index: int) -> None:
        """Accept the entries after `written_index`."""
        self.last_index = self._written_index = written_index
        self.is_stopping = self._is_closed = False

    def stop(self) -> None:
        """Make the writer take the remaining entries at once."""
        with self._changed:
            self.is_stopping = True
            self._changed.notify_all()

    def close(self) -> None:
        """Release all waiting readers, because nothing more will be written."""
        with self._changed:
            self._is_closed = True
            self._changed.notify_all()

    def put(self, committed: Committed) -> None:
        """Queue a log entry, unless it was queued or written before."""
        with self._changed:
            if committed.index <= self.last_index:
                return
            self.last_index = committed.index
            before = bool(self._entries), self._may_defer(), self._is_urgent()
            rows = estimate_row_count(committed)
            self._entries.append(_QueuedEntry(committed, rows))
            self._rows += rows
            if is_audited(committed):  # a user's change, which the exporter acts on
                self._prompt_index = committed.index
            if before != (True, self._may_defer(), self._is_urgent()):
                self._changed.notify_all()

    # ---- for readers -----------------------------------------------------------------------------

    def wait_for(self, index: int, timeout_s: float) -> bool:
        """Have a log entry written at once, and wait for that. Return False on timeout."""
        with self._changed:
            if self._written_index >= index:
                return True
            self._waiters += 1
            self._changed.notify_all()
            try:
                return self._changed.wait_for(
                    lambda: self._written_index >= index or self._is_closed, timeout_s
                )
            finally:
                self._waiters -= 1

    def catch_up(self) -> None:
        """Wait until deferred entries are written. A writer that is merely busy is not awaited."""
        with self._changed:
            self._end_deferral()
            if self._deferred_index > self._written_index:
                left_us = self._catch_up_by_us - self._clock.monotonic_us()
                self.wait_for(self._deferred_index, max(0, left_us) / SECOND_US)

    # ---- for the writer --------------------------------------------------------------------------

    def next_group(self) -> list[Committed]:
        """Wait until a group is due, and return it. Its entries stay queued until `record_written`.

        The group is empty if a peer's rows have replaced it, or at a stop with nothing left.
        """
        with self._changed:
            wait_for = self._changed.wait_for
            wait_for(lambda: self.is_stopping or bool(self._entries))
            if not wait_for(self._is_urgent, GROUP_S) and self._may_defer():
                self._is_deferring = True
                wait_for(lambda: self._is_urgent() or not self._may_defer(), DEFERRAL_S)
                wait_for(self._is_urgent, GROUP_S)  # the runs that filled the group are still sent
                self._end_deferral()
            group: list[Committed] = []
            rows = 0
            for queued in self._entries:
                if rows + len(group) >= GROUP_ROWS_MAX:
                    break
                group.append(queued.committed)
                rows += queued.rows
            return group

    def record_written(self, index: int) -> None:
        """Remove the entries up to `index`, whose rows are now durable."""
        with self._changed:
            self._written_index, self.last_index = index, max(self.last_index, index)
            while self._entries and self._entries[0].committed.index <= index:
                self._rows -= self._entries.popleft().rows
            self._changed.notify_all()

    def pause_after_failure(self, *, is_permanent: bool) -> None:
        """Wait before a failed write is retried; after a permanent error, until the stop."""
        with self._changed:
            self._prompt_index = self.last_index
            self._changed.wait_for(lambda: self.is_stopping, None if is_permanent else RETRY_S)

    def _is_urgent(self) -> bool:
        return self.is_stopping or bool(self._waiters) or self._rows >= GROUP_ROWS

    def _may_defer(self) -> bool:
        is_small = max(self._rows, len(self._entries)) < DEFERRED_ROWS_MAX
        return is_small and self._prompt_index <= self._written_index

    def _end_deferral(self) -> None:
        if self._is_deferring:
            self._is_deferring = False
            self._deferred_index = self._prompt_index = self.last_index
            self._catch_up_by_us = self._clock.monotonic_us() + CATCH_UP_US
