"""Which pieces of a backup lead to a moment."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.features.backups.pieces import (
    LOG,
    ROWS,
    STATE,
    NotInBackup,
    Piece,
    RestorePlan,
    chain_name,
    chains_of,
)

DAY_US = 86_400_000_000
steps = st.lists(st.tuples(st.sampled_from(["log", "point", "gap"]), st.integers(1, 9)), min_size=1)


def kept(steps: list[tuple[str, int]]) -> tuple[list[tuple[str, int]], list[tuple[int, int]]]:
    """The files of a backup, and the spans of time that it has; an entry is made each second."""
    at = through = rows = 1
    name = chain_name(DAY_US)
    files = [Piece(STATE, 0, 1, 1), Piece(ROWS, 0, 1, 1)]
    spans = [(1, 1)]
    for what, count in steps:
        at += count
        if what == "gap":
            at += 1
            spans.append((at, at))
        else:
            files.append(Piece(LOG, through, at, at))
            spans[-1] = (spans[-1][0], at)
        if what != "log":
            files += [Piece(STATE, 0, at, at), Piece(ROWS, rows, at, at)]
            rows = at
        through = at
    return [(f"{name}/{one.name}", 1) for one in files], spans


@given(steps, st.integers(0, 100))
def test_every_moment_that_was_copied_is_reached_without_a_hole(
    steps: list[tuple[str, int]], at: int
) -> None:
    files, spans = kept(steps)
    try:
        way = RestorePlan.to(chains_of([("notes.txt", 1), *files]), at)
    except NotInBackup:
        assert not any(first <= at <= last for first, last in spans)
        return
    assert any(first <= at <= last for first, last in spans)
    ends = [way.state.upto, *(one.upto for one in way.log)]
    assert all(one.after <= end for one, end in zip(way.log, ends, strict=False))
    assert way.state.at_us <= at <= ends[-1]
    assert (way.rows[0].after, way.rows[-1].upto) == (0, way.state.upto)


def test_files_that_are_gone_are_said() -> None:
    files, _ = kept([("point", 3), ("log", 2)])
    without = [one for one in files if "/rows-" not in one[0]]
    with pytest.raises(NotInBackup, match="is missing files"):
        RestorePlan.to(chains_of(without))
    with pytest.raises(NotInBackup, match="there is no backup"):
        RestorePlan.to([])
