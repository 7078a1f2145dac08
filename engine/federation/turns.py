"""Decides what a region does with a scheduled time of a job that other regions share."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from engine.core.ids import Instant, JobId
from engine.federation.members import Member, Membership
from engine.federation.region_choice import RegionChoice
from engine.model.runs.reason import Reason

HANDLED_IN: Final = "handled in region"
ASSIGNED_TO: Final = "assigned to"
"""Prefixes of the skip reasons for scheduled times that are left to other regions."""

RegionsOf = Callable[[Sequence[Member]], Sequence[str]]
"""Function that returns the regions that run a job, given the federation's members."""


class RunElsewhere(NamedTuple):
    """Decision that this region skips a job's scheduled times up to `through_us`.

    Later times are undecided. `is_own` is set if the job belongs to this region, so that its next
    run must not be kept waiting.
    """

    through_us: Instant
    reason: str = ""
    is_own: bool = False
    code: Reason = Reason.OTHER_REGION


def former_runners(
    first: Instant, region: str, former: Iterable[Sequence[Member]], regions_of: RegionsOf
) -> Iterator[Member]:
    """Yield other regions that ran a job under a former membership of the federation.

    Only memberships that lasted until the fire time `first` count.
    """
    for members in former:
        later = [
            member for member in members if member.through_us >= first and member.name != region
        ]
        regions = regions_of(members) if later else ()
        yield from (member for member in later if member.name in regions)


def was_interrupted(
    first: Instant, region: str, membership: Membership, regions_of: RegionsOf
) -> bool:
    """Return whether a former federation membership did not assign a job to this region.

    Only memberships that lasted until the fire time `first` count.
    """
    return any(
        any(member.through_us >= first for member in members) and region not in regions_of(members)
        for members in membership.former
        if len(members) > 1
    )


# ---- federations in which a region runs a release without handoffs ------------------------------


def unconfirmed_turn(
    job: JobId,
    first: Instant,
    now: Instant,
    *,
    region: str,
    membership: Membership,
    holds: bool,
    choose: Callable[[Sequence[Member]], RegionChoice],
    said: Callable[[str], Member | None],
) -> RunElsewhere | None:
    """Decide which region runs a fire time from placement rules alone; None means this one.

    Args:
        job: the job's id.
        first: the first scheduled time that is undecided here.
        now: this region's current time.
        region: this region's name.
        membership: the membership as this region knows it.
        holds: whether this region holds the lease to run jobs.
        choose: returns the regions that the placement selects.
        said: returns another region's latest description of itself.
    """
    choice = choose(membership.members)
    if not choice.regions:
        return RunElsewhere(
            now, f"missed: no region can run it: {choice.reason}", code=Reason.TOO_LATE
        )
    if len(choice.regions) > 1:
        return (
            None
            if region in choice.regions
            else RunElsewhere(now, _assigned_reason(*choice.regions))
        )
    earlier = unconfirmed_before(job, first, region, membership, choose)
    if choice.regions == (region,):
        return earlier or (None if holds else RunElsewhere(0, is_own=True))
    (runner,) = choice.regions
    until = earlier.through_us if earlier else 0
    if (runner_state := said(runner)) is not None:
        until = max(until, runner_state.decided_until(job))
    return RunElsewhere(until, _assigned_reason(runner))


def unconfirmed_before(
    job: JobId,
    first: Instant,
    region: str,
    membership: Membership,
    choose: Callable[[Sequence[Member]], RegionChoice],
) -> RunElsewhere | None:
    """Return the fire times from `first` on that another region took without a handoff."""
    former = (members for members in membership.former if not Membership(members=members).hands_off)
    runners = former_runners(first, region, former, lambda members: choose(members).regions)
    last = max(runners, key=lambda member: member.decided_until(job), default=None)
    if last is None or last.decided_until(job) < first:
        return None
    return RunElsewhere(last.decided_until(job), _assigned_reason(last.name), is_own=True)


def _assigned_reason(*regions: str) -> str:
    return f"{ASSIGNED_TO} {' and '.join(regions)}; unconfirmed until all regions are upgraded"
