"""Compares the walks of a graph with its transitive closure."""

from __future__ import annotations

from itertools import product

from hypothesis import given
from hypothesis import strategies as st

from engine.core.graphs import components, reachable

VERTICES = range(6)
VERTEX = st.sampled_from(VERTICES)
EDGES = st.sets(st.tuples(VERTEX, VERTEX), max_size=10)


def closure(edges):
    paths = edges | {(vertex, vertex) for vertex in VERTICES}
    for middle, first, last in product(VERTICES, repeat=3):
        if (first, middle) in paths and (middle, last) in paths:
            paths.add((first, last))
    return paths


@given(EDGES, st.lists(VERTEX, unique=True, max_size=3))
def test_a_walk_has_the_starts_and_then_each_vertex_that_they_lead_to_once(edges, starts):
    found = reachable(starts, lambda vertex: [last for first, last in edges if first == vertex])
    assert found[: len(starts)] == starts
    assert sorted(found) == sorted({last for first, last in closure(edges) if first in starts})


@given(EDGES)
def test_vertices_share_a_component_if_a_path_in_any_direction_joins_them(edges):
    groups = components(VERTICES, edges)
    together = sorted(pair for group in groups for pair in product(group, repeat=2))
    assert together == sorted(closure(edges | {(last, first) for first, last in edges}))
    assert [group[0] for group in groups] == sorted(map(min, groups))
