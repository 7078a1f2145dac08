"""Regions agree on one membership, whatever each accepted while they were joining."""

from __future__ import annotations

import pytest

from engine.federation.members import Member, Membership
from engine.federation.register import Ballot, Register
from tests.simulation.owning import World


def accepted(ballot, names):
    value = Membership(members=tuple(Member(name=name) for name in sorted(names)))
    return Register(promised=ballot, accepted=ballot, value=value)


@pytest.mark.slow
def test_a_region_that_accepted_only_itself_under_a_higher_ballot_is_admitted():
    world = World(1)
    for region in world.regions.values():
        region.register = accepted(Ballot(2, "ap"), world.regions)
    world.regions["eu"].register = accepted(Ballot(2, "eu"), ["eu"])
    world.run()
    assert len(world.regions["eu"].register.value.members) == len(world.regions)


@pytest.mark.slow
def test_a_region_omitted_by_a_concurrent_proposal_is_admitted():
    world = World(1)
    for region in world.regions.values():
        region.register = accepted(Ballot(1, "us"), world.regions.keys() - {"ap"})
    world.regions["ap"].register = accepted(Ballot(1, "eu"), world.regions)
    world.run()
    assert len(world.regions["eu"].register.value.members) == len(world.regions)
