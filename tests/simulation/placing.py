"""Checks job placement in random federations that lose and regain regions."""

from __future__ import annotations

import random
from fnmatch import fnmatchcase

from msgspec.structs import replace

from engine.federation.members import ACTIVE, AWAY, RETURNED, Member
from engine.federation.region_choice import EffectivePlacement, RegionChoice, choose_regions

REGIONS = ("eu-1", "eu-2", "eu-3", "us-1", "us-2", "ap-1", "witness")
COUNTRIES = ("DE", "FR", "US", "JP", "")
PATTERNS = ("eu-*", "us-*", "*-1", "ap-1", "witness", "gone")
FAULTS = 3


class Broken(AssertionError):
    """An invariant was violated."""


def broken_by(seed: int) -> str | None:
    """Return the invariant violation that a seed finds, or None."""
    dice = random.Random(seed)
    members = [_region(dice, name) for name in dice.sample(REGIONS, dice.randint(1, len(REGIONS)))]
    placing, job = _placing(dice), f"default/{seed}"
    try:
        before = _checked(dice, placing, job, members)
        for _ in range(FAULTS):
            index = dice.randrange(len(members))
            previous = members[index]
            members[index] = _after_a_fault(dice, previous)
            after = _checked(dice, placing, job, members)
            _check_move(previous, members[index], before, after)
            before = after
    except Broken as error:
        return f"{error}\nplacing: {placing}\nregions: {members}"
    return None


def _region(dice: random.Random, name: str) -> Member:
    has_place = dice.random() < 0.8
    return Member(
        name=name,
        country=dice.choice(COUNTRIES),
        latitude=round(dice.uniform(-90, 90), 2) if has_place else None,
        longitude=round(dice.uniform(-180, 180), 2) if has_place else None,
        capacity=dice.choice((0, 1, 100, 100, 250)),
        priority=dice.choice((0, 0, 1, 2)),
        load=dice.randrange(190),
        state=dice.choice((ACTIVE, ACTIVE, ACTIVE, RETURNED, AWAY)),
    )


def _placing(dice: random.Random) -> EffectivePlacement:
    has_place = dice.random() < 0.8
    countries = tuple(dice.sample(COUNTRIES[:-1], dice.randint(0, 3)))
    return EffectivePlacement(
        mode=dice.choice(("replicate", "failover", "partition")),
        runs=dice.choice(("owner_only", "any_cluster", "all_clusters", "preferred")),
        routing=dice.choice(("nearest", "priority", "round_robin", "least_loaded", "fixed")),
        regions=tuple(dice.sample(PATTERNS, dice.choice((0, 0, 1, 2, 3)))),
        within=dice.choice(((), (), ("eu-*", "*-1"))),
        countries=dice.choice((None, countries)),
        latitude=dice.uniform(-90, 90) if has_place else None,
        longitude=dice.uniform(-180, 180) if has_place else None,
    )


def _after_a_fault(dice: random.Random, member: Member) -> Member:
    """Return the region with a different state or a slightly different load."""
    if dice.random() < 0.3:
        return replace(member, load=member.load // 10 * 10 + dice.randrange(10))
    return replace(
        member, state=dice.choice([s for s in (ACTIVE, RETURNED, AWAY) if s != member.state])
    )


def _checked(
    dice: random.Random, placing: EffectivePlacement, job: str, members: list[Member]
) -> RegionChoice:
    """Choose the regions for a job, check the choice and return it."""
    choice = choose_regions(placing, job, members)
    if choose_regions(placing, job, dice.sample(members, len(members))) != choice:
        raise Broken(f"{job} runs elsewhere where regions are told in another order")
    may = {member.name for member in members if _may(placing, member)}
    available = {member.name for member in members if member.state != AWAY} & may
    if placing.routing == "fixed":
        available &= {choice.owner}
    if not {*choice.regions, choice.owner or choice.regions} <= {*may, ()}:
        raise Broken(f"{job} runs where it may not: {choice}")
    if not available.issuperset(choice.regions):
        raise Broken(f"{job} runs in a region that is away: {choice}")
    if bool(available) != bool(choice.regions) or not choice.reason:
        raise Broken(f"{job} could run in {available}: {choice}")
    if placing.runs != "all_clusters" and len(choice.regions) > 1:
        raise Broken(f"{job} runs twice: {choice}")
    return choice


def _may(placing: EffectivePlacement, member: Member) -> bool:
    is_named = all(
        not patterns or any(fnmatchcase(member.name, pattern) for pattern in patterns)
        for patterns in (placing.regions, placing.within)
    )
    is_inside = placing.countries is None or member.country in placing.countries
    return is_named and is_inside and member.capacity > 0


def _check_move(previous: Member, now: Member, before: RegionChoice, after: RegionChoice) -> None:
    """Check that a change in one region moves a job only where it must."""
    if before.owner != after.owner:
        raise Broken(f"whose a job is changed with {now.name}: {before}, {after}")
    if previous.state == now.state and before != after:
        raise Broken(f"a little load on {now.name} moved a job: {before}, {after}")
    moved = set(before.regions) ^ set(after.regions)
    if now.state == AWAY and moved and previous.name not in before.regions:
        raise Broken(f"{previous.name} was lost, and a job moved that did not run there")
    if previous.state == AWAY and moved and previous.name not in after.regions:
        raise Broken(f"{previous.name} is back, and a job moved to another region")
