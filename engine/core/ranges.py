"""Groups integers into ranges, and merges ranges."""

from __future__ import annotations

from collections.abc import Iterable


def consecutive_groups(values: Iterable[int]) -> list[list[int]]:
    """Split ascending integers into groups without gaps.

    >>> consecutive_groups([1, 2, 3, 5])
    [[1, 2, 3], [5]]
    """
    groups: list[list[int]] = []
    for value in values:
        if groups and value == groups[-1][-1] + 1:
            groups[-1].append(value)
        else:
            groups.append([value])
    return groups


def merge_spans(spans: Iterable[tuple[int, int]]) -> tuple[tuple[int, int], ...]:
    """Sort ranges and merge those that overlap or touch.

    >>> merge_spans([(5, 7), (1, 3), (2, 5)])
    ((1, 7),)
    """
    disjoint: list[tuple[int, int]] = []
    for start, end in sorted(spans):
        if disjoint and start <= disjoint[-1][1]:
            disjoint[-1] = (disjoint[-1][0], max(disjoint[-1][1], end))
        else:
            disjoint.append((start, end))
    return tuple(disjoint)
