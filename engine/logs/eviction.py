"""Deletes the oldest logs of a machine to make room."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

from engine.logs.space import NOTHING, Space
from engine.logs.store import LogFile, LogId, LogStore

type FindProtected = Callable[[Sequence[LogFile]], Collection[LogId]]
"""Returns those of some logs that must stay."""


class Eviction(NamedTuple):
    """How many logs were deleted, and how much of the shortage remains."""

    deleted: int
    shortage: Space


def delete_oldest(store: LogStore, shortage: Space, find_protected: FindProtected) -> Eviction:
    """Delete logs until they have freed an amount of space, or only protected ones remain."""
    count = 0
    for files in store.pages() if shortage != NOTHING else ():
        protected, chosen = find_protected(files), []
        for file in files:
            remaining = shortage.minus(file.space)
            # A packed log has no inode, so it stays if only those are short.
            if remaining != shortage and file.id not in protected and file.id not in store.writing:
                chosen.append(file.id)
                shortage = remaining
        store.delete(*chosen)
        count += len(chosen)
        if shortage == NOTHING:
            break
    return Eviction(count, shortage)
