"""Tests for sharing SQL workers between teams."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from engine.core.limits.limit import Limit, LimitExceeded, Scope
from engine.guard.namespace_set import NamespaceSet
from engine.history.sandbox.slots import FairSlots
from tests.kit.cluster import wait_for

A, B, C = (NamespaceSet(frozenset(name)) for name in "abc")
NODE, TEAM = (
    Limit(2, "queries", "a node", Scope.NODE),
    Limit(1, "queries", "a team", Scope.NAMESPACE),
)


def test_a_refusal_names_the_limit_that_was_reached():
    slots = FairSlots(NODE, TEAM)
    with slots.hold(A, 0), slots.hold(B, 0):
        for team, limit in ((A, TEAM), (C, NODE)):
            with pytest.raises(LimitExceeded) as refusal, slots.hold(team, 0):
                pass
            assert refusal.value.limit is limit
    with slots.hold(C, 0):
        pass


def test_a_team_without_a_slot_goes_before_one_that_waited_longer():
    slots, order = FairSlots(NODE), []

    def query(team):
        with slots.hold(team, 60):
            order.append(team)

    with slots.hold(B, 0), ThreadPoolExecutor() as pool, slots.hold(B, 0):
        pool.submit(query, B)
        wait_for(lambda: len(slots._waiting) == 1)
        pool.submit(query, A)
        wait_for(lambda: len(slots._waiting) == 2)
    assert order == [A, B]
