"""What a region does with a scheduled time of a job that other regions share."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from engine.core.ids import Instant, JobId
from engine.federation.members import Member, Membership
from engine.federation.placing import Choice

HANDLED_IN: Final = "handled in region"
ASSIGNED_TO: Final = "assigned to"
"""These start the reasons of the skips that are left to other regions."""

RegionsOf = Callable[[Sequence[Member]], Sequence[str]]
"""Returns the regions that run a job while the federation has the given members."""


class Elsewhere(NamedTuple):
    """Scheduled times up to `through_us` are not run here, for `reason`. Later ones are undecided.

    `is_own` is set if the job is this region's, so that its next run must not be kept waiting.
    """

    through_us: Instant
    reason: str = ""
    is_own: bool = False


def former_runners(
    first: Instant, region: str, former: Iterable[Sequence[Member]], regions_of: RegionsOf
) -> Iterator[Member]:
    """The other regions that had a job under a former membership which lasted until `first`."""
    for members in former:
        later = [one for one in members if one.through_us >= first and one.name != region]
        regions = regions_of(members) if later else ()
        yield from (member for member in later if member.name in regions)


def was_interrupted(
    first: Instant, region: str, membership: Membership, regions_of: RegionsOf
) -> bool:
    """Whether a job was not this region's under a former membership that lasted until `first`."""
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
    choose: Callable[[Sequence[Member]], Choice],
    said: Callable[[str], Member | None],
) -> Elsewhere | None:
    """Decide a scheduled time from the placement alone. Returns None if it runs here.

    Args:
        job: its id.
        first: the first scheduled time that is undecided here.
        now: the time of this region.
        region: this one.
        membership: the regions, as this one knows them.
        holds: whether it may run anything.
        choose: returns the regions that the placement selects.
        said: returns another region's latest description of itself.
    """
    choice = choose(membership.members)
    if not choice.regions:
        return Elsewhere(now, f"missed: no region can run it: {choice.reason}")
    if len(choice.regions) > 1:
        return None if region in choice.regions else Elsewhere(now, _left_to(*choice.regions))
    earlier = unconfirmed_before(job, first, region, membership, choose)
    if choice.regions == (region,):
        return earlier or (None if holds else Elsewhere(0, is_own=True))
    (runner,) = choice.regions
    until = earlier.through_us if earlier else 0
    if (other := said(runner)) is not None:
        until = max(until, other.decided(job))
    return Elsewhere(until, _left_to(runner))


def unconfirmed_before(
    job: JobId,
    first: Instant,
    region: str,
    membership: Membership,
    choose: Callable[[Sequence[Member]], Choice],
) -> Elsewhere | None:
    """The scheduled times from `first` on that were left to another region without a handoff."""
    former = (members for members in membership.former if not Membership(members=members).hands_off)
    runners = former_runners(first, region, former, lambda members: choose(members).regions)
    last = max(runners, key=lambda member: member.decided(job), default=None)
    if last is None or last.decided(job) < first:
        return None
    return Elsewhere(last.decided(job), _left_to(last.name), is_own=True)


def _left_to(*regions: str) -> str:
    return f"{ASSIGNED_TO} {' and '.join(regions)}; unconfirmed until all regions are upgraded"
