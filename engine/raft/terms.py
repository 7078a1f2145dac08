"""Tells whether two logs have forked, which Raft assumes that they never do.

Raft identifies an entry by its index and term. If disks go back in time, a term can have two
leaders, so each leader also puts a random tag in its first entry.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

TERMS_MAX: Final = 32
"""How many of its latest terms a node compares. It does not detect a fork before them."""


class TermStart(NamedTuple):
    """A leader's first entry. The tag is empty if an earlier release wrote it."""

    first_index: int
    term: int
    tag: str


def have_forked(own: Sequence[TermStart], other: Sequence[TermStart], index: int) -> bool:
    """Return whether two logs have different leaders for the entry at `index`, or for one term.

    >>> first = TermStart(2, 1, "a")
    >>> own, other = [first, TermStart(9, 2, "b")], [first, TermStart(5, 3, "c")]
    >>> have_forked(own, other, 4), have_forked(own, other, 5), have_forked(own[1:], other, 5)
    (False, True, False)
    """
    starts = {*own, *other}
    writers = {
        max((start for start in log if start.first_index <= index), default=None)
        for log in (own, other)
    }
    return len(writers - {None}) > 1 or len({start.term for start in starts}) < len(starts)
