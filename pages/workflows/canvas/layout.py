"""Automatic layout of workflow steps in rows, top to bottom, with few crossing edges.

Each step is below all of its predecessors and near the middle of its neighbours. A chain of five
steps fits on the canvas at full size.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Final

COLUMN: Final = 230
ROW: Final = 110
_SWEEPS: Final = 4


def compute_layout(
    nodes: Sequence[str], edges: Iterable[tuple[str, str]]
) -> dict[str, tuple[int, int]]:
    """Return each node's (x, y) position by name. Nodes in a cycle are put at the top.

    >>> compute_layout("abcd", [("a", "b"), ("a", "c"), ("b", "d"), ("c", "d")])
    {'a': (115, 0), 'b': (0, 110), 'c': (230, 110), 'd': (115, 220)}
    """
    after, before = defaultdict[str, list[str]](list), defaultdict[str, list[str]](list)
    for source, target in edges:
        after[source].append(target)
        before[target].append(source)
    rows = _rows(nodes, after, before)
    order = {name: float(index) for row in rows for index, name in enumerate(row)}
    for sweep in range(_SWEEPS):
        near = after if sweep % 2 else before
        for row in reversed(rows) if sweep % 2 else rows:
            middle = {
                name: _mean([order[neighbour] for neighbour in near[name]], order[name])
                for name in row
            }
            row.sort(key=middle.__getitem__)  # a stable sort keeps the order of ties
            order.update((name, float(index)) for index, name in enumerate(row))
    widest = max(map(len, rows), default=0)
    return {
        name: (COLUMN * index + COLUMN * (widest - len(row)) // 2, ROW * depth)
        for depth, row in enumerate(rows)
        for index, name in enumerate(row)
    }


def _rows(
    nodes: Sequence[str], after: dict[str, list[str]], before: dict[str, list[str]]
) -> list[list[str]]:
    depth = dict.fromkeys(nodes, 0)
    waits = {name: len(before[name]) for name in nodes}
    ready = [name for name in nodes if not waits[name]]
    for name in ready:
        for successor in after[name]:
            depth[successor] = max(depth[successor], depth[name] + 1)
            waits[successor] -= 1
            if not waits[successor]:
                ready.append(successor)
    rows: list[list[str]] = [[] for _ in range(max(depth.values(), default=-1) + 1)]
    for name in nodes:
        rows[depth[name]].append(name)
    return rows


def _mean(values: Sequence[float], otherwise: float) -> float:
    return sum(values) / len(values) if values else otherwise
