"""Reads a range of a subscription's events, and tracks which of them are finished."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable

from engine.history.queries.journal import JournalEvent, LogPosition
from engine.state.subscriptions import END, Cursor

EventPage = tuple[list[JournalEvent], LogPosition]
ReadEvents = Callable[[LogPosition], Awaitable[EventPage]]
"""Returns the next events after a position, and the position that was read up to."""


class EventRange:
    """The leader's working copy of a `Cursor`."""

    def __init__(self, cursor: Cursor, read: ReadEvents, *, has_new_keys: bool = False):
        self.has_new_keys = has_new_keys
        self._read = read
        self.upto = cursor.upto
        self._reached = cursor.reached
        self._unread = set(cursor.waiting)
        """The events that the previous delivery task left waiting, until they are read again."""
        self.read_upto = LogPosition(*cursor.start)
        self.waiting: dict[tuple[int, int], int] = {}
        """The times of the unfinished events that have been read, by position and in order."""

    @property
    def cursor(self) -> Cursor:
        waiting = sorted(at for at in (*self.waiting, *self._unread) if at <= self._reached)
        return Cursor(reached=self._reached, waiting=tuple(waiting), upto=self.upto)

    @property
    def is_read(self) -> bool:
        """Whether this is a resend whose events have all been read."""
        return bool(self.upto) and self.read_upto >= (self.upto, END)

    def is_finished(self, position: LogPosition) -> bool:
        is_waiting = position in self.waiting or position in self._unread
        return position <= self._reached and not is_waiting

    async def next_page(self) -> EventPage:
        """Return the next unfinished events, and the position to pass to `advance`."""
        if self.is_read:
            return [], self.read_upto
        entries, end = await self._read(self.read_upto)
        if self.upto:
            end = min(end, LogPosition(self.upto, END))
        in_range = (entry for entry in entries if entry.position <= end)
        return [entry for entry in in_range if not self.is_finished(entry.position)], end

    def advance(self, end: LogPosition, selected: Iterable[JournalEvent]) -> None:
        """Move past a page, of which only the selected events wait for delivery."""
        self.waiting.update((entry.position, entry.at_us) for entry in selected)
        self._unread = {position for position in self._unread if position > end}
        self.read_upto = end
        if not self.waiting:
            self._reached = max(self._reached, end)

    def finish(self, position: LogPosition) -> None:
        """Mark an event as delivered or abandoned."""
        del self.waiting[position]
        self._reached = max(self._reached, position if self.waiting else self.read_upto)
