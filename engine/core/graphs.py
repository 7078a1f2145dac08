"""Walks a graph that is given as a function from a vertex to its neighbors."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable


def reachable[Vertex](
    starts: Iterable[Vertex],
    neighbors: Callable[[Vertex], Iterable[Vertex]],
    key: Callable[[Vertex], Hashable] = lambda vertex: vertex,
) -> list[Vertex]:
    """Return the starts and then all that they lead to, nearest first and each once.

    >>> reachable("a", {"a": "bc", "b": "da", "c": "d", "d": ""}.__getitem__)
    ['a', 'b', 'c', 'd']

    Args:
        starts: the vertices at which to begin.
        neighbors: returns the vertices that one leads to. The graph may have cycles.
        key: returns what identifies a vertex.
    """
    found: dict[Hashable, Vertex] = {}
    pending = list(starts)
    for vertex in pending:  # the list grows during the loop
        if (identity := key(vertex)) not in found:
            found[identity] = vertex
            pending += neighbors(vertex)
    return list(found.values())


def components[Vertex](
    vertices: Iterable[Vertex], edges: Iterable[tuple[Vertex, Vertex]]
) -> list[list[Vertex]]:
    """Group the vertices that edges connect, in the order of each group's first vertex.

    An edge connects in both directions, and is ignored unless both of its ends are given.

    >>> components("abcd", ["ca", "dx", "bx"])
    [['a', 'c'], ['b'], ['d']]
    """
    linked: dict[Vertex, list[Vertex]] = {vertex: [] for vertex in vertices}
    for one, other in edges:
        if one in linked and other in linked:
            linked[one].append(other)
            linked[other].append(one)
    groups = []
    grouped: set[Vertex] = set()
    for vertex in linked:
        if vertex not in grouped:
            groups.append(reachable([vertex], linked.__getitem__))
            grouped.update(groups[-1])
    return groups
