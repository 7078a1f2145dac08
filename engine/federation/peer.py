"""One region's side of the federation's membership protocol: heartbeats and leases.

A region runs the jobs placed in it only while a majority of all regions has recently granted it a
lease under the membership that it knows. A lost region therefore stops by itself before another
takes over. Clocks are never compared; each region only measures durations.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from typing import Final, Protocol

from msgspec import field, structs

from engine.core.clock import SECOND_US
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.value import Record
from engine.federation.load import next_load
from engine.federation.members import ACTIVE, AWAY, RETURNED, Member, Membership
from engine.federation.register import NO_BALLOT, Ballot, Register, is_majority

BEAT_S: Final = 1.0
LEASE_US: Final = 5 * SECOND_US
"""How long a region may run jobs after it has been granted a lease."""
DRIFT_US: Final = LEASE_US // 10
"""Margin by which a region shortens its own lease. Real clock drift is far below this 10%."""
LOST_US: Final = LEASE_US
"""Time without a heartbeat at any region after which a region is marked as away."""
SETTLE_US: Final = 300 * SECOND_US
"""Time for which a returned region must stay reachable before it is fully active again."""
FRESH_US: Final = 3 * SECOND_US
"""How long one region's report about a third region is considered current."""
LOAD_UPDATE_INTERVAL_US: Final = 60 * SECOND_US
"""Minimum interval between updates of the regions' agreed loads."""
PROPOSAL_TIMEOUT_US: Final = 5 * SECOND_US
"""Timeout for the responses to a membership proposal."""
PROPOSAL_POLL_S: Final = 0.5
FORMER_MAX: Final = 8


class Beat(Record, frozen=True, kw_only=True):
    """Heartbeat that a region sends every second, with its state and its last contacts.

    `hears` has the time since it last had a heartbeat from each region. `regions` is the size of
    its federation, and `knows` lists the regions that users have configured in it.
    """

    about: Member
    ballot: Ballot = NO_BALLOT
    regions: int = 0
    hears: dict[str, int] = field(default_factory=dict)
    knows: tuple[str, ...] = ()


class Reply(Record, frozen=True, kw_only=True):
    """Response to a region heartbeat: the receiver's heartbeat, and its membership if newer."""

    beat: Beat
    grants: bool = False
    value: Membership | None = None


class Promise(Record, frozen=True, kw_only=True):
    """Response to a proposal to change the membership. `ballot` is the promised ballot.

    `leases` has the remaining time of the leases that the region granted. `said` has each region's
    latest description of itself under the accepted membership.
    """

    is_given: bool
    ballot: Ballot
    accepted: Ballot = NO_BALLOT
    value: Membership = Membership()
    leases: dict[str, int] = field(default_factory=dict)
    said: dict[str, Member] = field(default_factory=dict)


class RegionTransport(Protocol):
    """Sends membership messages to other regions. Calls raise `ChronosError` on no response."""

    async def beat(self, region: str, beat: Beat) -> Reply:
        """Send this region's heartbeat to another region and return its reply."""
        ...

    async def prepare(self, region: str, ballot: Ballot) -> Promise:
        """Request a region's promise to reject membership proposals with lower ballots."""
        ...

    async def accept(self, region: str, ballot: Ballot, value: Membership) -> bool:
        """Send a region a membership to accept, and return whether it accepted."""
        ...


class _LastHeartbeat:
    """The latest heartbeat from a region and the time at which it arrived."""

    def __init__(self, beat: Beat, at_us: int):
        self.beat = beat
        self.at_us = at_us


class Peer:
    """This region's participant in the membership protocol. It runs in one event loop.

    Args:
        name: this region's name.
        register: what this region has promised and accepted, read from its log.
        keep: stores a new register in the log, or raises `ChronosError` if the write is not
            confirmed.
        others: sends messages to the other regions.
        own_member: returns this region's current description.
        known_regions: returns the other regions that users have configured.
        clock_us: a monotonic clock.
        on_change: called when this region may run jobs again, or the membership changes.
    """

    def __init__(
        self,
        name: str,
        register: Register,
        *,
        keep: Callable[[Register], Awaitable[None]],
        others: RegionTransport,
        own_member: Callable[[], Member],
        known_regions: Callable[[], Iterable[str]],
        clock_us: Callable[[], int],
        on_change: Callable[[], None] = lambda: None,
    ):
        self.name = name
        self.register = register
        self._persist = keep
        self._transport = others
        self._own_member = own_member
        self._known_regions = known_regions
        self._clock_us = clock_us
        self._on_change = on_change
        self._started_us = clock_us()
        self._lock = asyncio.Lock()
        self._last_heartbeats: dict[str, _LastHeartbeat] = {}
        self._granted_us: dict[str, int] = {}
        """For each region, the send time of the latest heartbeat for which it granted a lease."""
        self._leased_us: dict[str, int] = {}
        """For each other region, the time at which this region last granted it a lease."""
        self._back_us: dict[str, int] = {}
        self._differs_us: int | None = None
        self._loads_us = 0
        self._replaced: Ballot | None = None
        """Ballot of a membership that the other regions replaced with one without this region."""
        self._heartbeat_tasks: dict[str, asyncio.Task[None]] = {}
        self.errors: dict[str, str] = {}
        """For each failing region, why it does not respond or cannot join this federation."""

    # ---- this region's status --------------------------------------------------------------------

    @property
    def holds(self) -> bool:
        """Whether this region holds the lease that lets it run the jobs placed in it."""
        members = self.register.value.members
        if len(members) < 2:
            return True
        if not self.register.is_settled:
            return False
        if len(members) == 2:  # neither can be replaced without the other's promise
            return True
        since_us = self._clock_us() - LEASE_US + DRIFT_US
        granted = {region for region, at_us in self._granted_us.items() if at_us > since_us}
        return is_majority({self.name, *granted}, members)

    @property
    def is_discovering(self) -> bool:
        """Whether this region has just started and may not have reached its peers yet."""
        is_alone = len(self.register.value.members) < 2
        return (
            is_alone
            and self._clock_us() - self._started_us < LOST_US
            and any(self._known_regions())
        )

    def last_reported(self, region: str) -> Member | None:
        """Return another region's latest description of itself under the current membership."""
        heartbeat = self._last_heartbeats.get(region)
        is_valid = heartbeat is not None and heartbeat.beat.ballot == self.register.accepted
        return heartbeat.beat.about if heartbeat and is_valid else None

    def silence_us(self, region: str) -> int:
        """Return the time since this region, or one it can reach, had contact with a region."""
        now = self._clock_us()
        heartbeat = self._last_heartbeats.get(region)
        silences = [now - (heartbeat.at_us if heartbeat else self._started_us)]
        for (
            name,
            peer,
        ) in self._last_heartbeats.copy().items():  # copied because other threads call this too
            if name != region and now - peer.at_us < FRESH_US and region in peer.beat.hears:
                silences.append(now - peer.at_us + peer.beat.hears[region])
        return min(silences)

    # ---- requests from other regions -------------------------------------------------------------

    def handle_heartbeat(self, beat: Beat) -> Reply:
        """Handle another region's heartbeat, and grant it a lease if their ballots match."""
        register, name = self.register, beat.about.name
        self._record_heartbeat(beat)
        grants = register.is_settled and register.accepted == beat.ballot
        if grants:
            self._leased_us[name] = self._clock_us()
        is_newer = register.accepted > beat.ballot
        value = register.value if is_newer and register.value.member(name) else None
        return Reply(beat=self._beat(), grants=grants, value=value)

    async def promise(self, ballot: Ballot) -> Promise:
        """Handle a request from any region, including this one, to promise a new ballot."""
        members = self.register.value.members
        is_stranger = len(members) > 1 and self.register.value.member(ballot.region) is None
        async with self._lock:
            promised = None if is_stranger else self.register.promise(ballot)
            if promised is None:
                return Promise(is_given=False, ballot=self.register.promised)
            self.register = promised  # no run starts here from now on, so the log is complete
            await self._persist(promised)
        now, born = self._clock_us(), self._started_us
        names = {member.name for member in members}
        leases = {region: self._leased_us.get(region, born) + LEASE_US - now for region in names}
        reported = {region: self.last_reported(region) for region in names} | {
            self.name: self._own_member()
        }
        return Promise(
            is_given=True,
            ballot=ballot,
            accepted=promised.accepted,
            value=promised.value,
            leases={region: left_us for region, left_us in leases.items() if left_us > 0},
            said={name: member for name, member in reported.items() if member is not None},
        )

    async def accept(self, ballot: Ballot, value: Membership) -> bool:
        """Accept a proposed membership if its ballot allows, and return whether it was accepted."""
        if value.member(self.name) is None:
            return False
        async with self._lock:
            accepted = self.register.accept(ballot, value)
            if accepted is not None and accepted != self.register:
                await self._persist(accepted)
                self.register = accepted
                self._on_change()
            return accepted is not None

    # ---- heartbeats ------------------------------------------------------------------------------

    async def run(self) -> None:
        """Send heartbeats and propose membership changes until cancelled."""
        try:
            while True:
                self._send_heartbeats()
                await self._propose_if_needed()
                await asyncio.sleep(BEAT_S)
        finally:
            for task in self._heartbeat_tasks.values():
                task.cancel()

    def _names(self) -> set[str]:
        """Return the names of all other regions that are configured or are members."""
        members = {member.name for member in self.register.value.members}
        return {*self._known_regions()} | (members - {self.name})

    def _send_heartbeats(self) -> None:
        """Send a heartbeat to each region whose previous heartbeat is no longer in flight."""
        names = self._names()
        for removed in (self._last_heartbeats.keys() | self.errors.keys()) - names:
            self._last_heartbeats.pop(removed, None)
            self.errors.pop(removed, None)
        for name in sorted(names):
            if name not in self._heartbeat_tasks or self._heartbeat_tasks[name].done():
                self._heartbeat_tasks[name] = asyncio.create_task(
                    self._send_heartbeat(name), name=f"region {name}"
                )

    async def _send_heartbeat(self, name: str) -> None:
        sent_us, ballot = self._clock_us(), self.register.accepted
        try:
            reply = await self._transport.beat(name, self._beat())
            if reply.beat.about.name != name:
                self.errors[name] = (
                    f"the cluster identifies itself as {reply.beat.about.name or 'no region'}"
                )
                return
            self.errors.pop(name, None)
            self._record_heartbeat(reply.beat)
            if reply.grants and ballot == self.register.accepted:
                had_lease, self._granted_us[name] = self.holds, sent_us
                if not had_lease and self.holds:
                    self._on_change()
            if reply.value is not None:
                await self.accept(reply.beat.ballot, reply.value)
            register = self.register
            if reply.value is None and self._is_left_out_by(reply.beat):
                self._replaced = register.accepted
            if reply.beat.ballot < register.accepted and register.value.member(name):
                await self._transport.accept(name, register.accepted, register.value)
        except ChronosError as error:
            self.errors[name] = str(error)
        except Exception as error:  # nothing awaits this task; the next heartbeat starts another
            report_item_failure("region", name, error)

    def _is_left_out_by(self, beat: Beat) -> bool:
        """Return whether a fellow member has a newer membership that excludes this region.

        Such a member replies with a higher ballot but no membership. This happens if regions join
        at the same time, and this region then requests to join again.
        """
        is_member = self.register.value.member(beat.about.name) is not None
        return is_member and beat.regions > 1 and beat.ballot > self.register.accepted

    def _beat(self) -> Beat:
        now, register = self._clock_us(), self.register
        return Beat(
            about=self._own_member(),
            ballot=register.accepted,
            regions=1 if self._replaced == register.accepted else len(register.value.members),
            hears={
                name: now - heartbeat.at_us for name, heartbeat in self._last_heartbeats.items()
            },
            knows=tuple(self._known_regions()),
        )

    def _record_heartbeat(self, beat: Beat) -> None:
        self._last_heartbeats[beat.about.name] = _LastHeartbeat(beat, self._clock_us())

    # ---- membership changes ----------------------------------------------------------------------

    async def _propose_if_needed(self) -> None:
        """Propose a membership change if one is needed. Reachable regions take turns to do so."""
        now, members = self._clock_us(), self.register.value.members
        is_agreed = self.register.is_settled and not self._has_stray_member()
        if is_agreed and self._desired_members(members) == members:
            self._differs_us = None
            return
        if self._differs_us is None:
            self._differs_us = now
        reachable = {member.name for member in members if self._is_reachable(member.name)}
        turn = 2 * sorted({*reachable, self.name}).index(self.name) + (not self.register.is_settled)
        if now - self._differs_us >= turn * BEAT_S * SECOND_US:
            self._differs_us = None
            with suppress(ChronosError):  # retried at the next heartbeat
                await self._propose()

    def _has_stray_member(self) -> bool:
        """Return whether a member region believes it is alone, under a higher Paxos ballot.

        This happens if it made a proposal while the other regions were admitting it.
        """
        register = self.register
        return any(
            heartbeat.beat.regions < 2
            and heartbeat.beat.ballot > register.accepted
            and self.name in heartbeat.beat.knows
            and register.value.member(name) is not None
            and self._is_reachable(name)
            for name, heartbeat in self._last_heartbeats.items()
        )

    def _is_reachable(self, name: str) -> bool:
        return self.silence_us(name) < FRESH_US

    def _desired_members(self, members: tuple[Member, ...]) -> tuple[Member, ...]:
        """Return the members that the federation should have, based on what this region knows."""
        this_region = self._own_member()
        knows = {this_region.name, *self._known_regions()}
        if len(knows) == 1:  # users removed all other regions, so leave the federation
            return members if len(members) < 2 else (_without_progress(this_region),)
        if len(members) < 2 and any(
            heartbeat.beat.regions > 1 for heartbeat in self._last_heartbeats.values()
        ):
            return members  # a federation exists already and will admit this region
        live_beats = [
            heartbeat.beat
            for heartbeat in self._last_heartbeats.values()
            if self._is_reachable(heartbeat.beat.about.name)
        ]
        knows = knows.union(*(beat.knows for beat in live_beats))
        if any(
            member.state != AWAY and not self._is_directly_reachable(member.name)
            for member in members
        ):
            knows |= {member.name for member in members}  # an unreachable region may know of others
        by_name = {
            member.name: self._next_member_state(member, members)
            for member in members
            if member.name in knows
        }
        new = {
            this_region.name,
            *(beat.about.name for beat in live_beats if self._may_join(beat)),
        } - by_name.keys()
        by_name |= {name: _without_progress(self._describe_member(name)) for name in new}
        return tuple(by_name[name] for name in sorted(by_name)) if len(by_name) > 1 else members

    def _may_join(self, beat: Beat) -> bool:
        """Return whether a region has this one configured and is in no other federation."""
        return beat.regions < 2 and self.name in beat.knows

    def _is_directly_reachable(self, name: str) -> bool:
        return name == self.name or (name in self._last_heartbeats and self._is_reachable(name))

    def _describe_member(self, name: str) -> Member:
        this_region = self._own_member()
        return this_region if name == this_region.name else self._last_heartbeats[name].beat.about

    def _next_member_state(self, member: Member, members: tuple[Member, ...]) -> Member:
        """Return the state and load that an existing member should have in the next membership."""
        now, name = self._clock_us(), member.name
        is_own = name == self.name
        state = member.state
        if not is_own and self.silence_us(name) >= LOST_US:
            # With two regions, neither can tell whether the other is down or it is itself cut off.
            return structs.replace(member, state=AWAY) if len(members) > 2 else member
        if not is_own and name not in self._last_heartbeats:
            return member  # other regions can reach it
        if state == AWAY and (is_own or self._is_reachable(name)):
            state = RETURNED
        if state != RETURNED:
            self._back_us.pop(name, None)
        elif now - self._back_us.setdefault(name, now) >= SETTLE_US:
            state = ACTIVE
        reported = self._describe_member(name)
        is_time = now - self._loads_us >= LOAD_UPDATE_INTERVAL_US
        load = next_load(member.load, reported.load) if is_time else member.load
        return structs.replace(_without_progress(reported), state=state, load=load)

    async def _propose(self) -> None:
        """Run one round of consensus to replace the federation's membership.

        Raises:
            ChronosError: this region could not write to its own log.
        """
        numbers = [heartbeat.beat.ballot.number for heartbeat in self._last_heartbeats.values()]
        ballot = Ballot(max(self.register.promised.number, *numbers, 0) + 1, self.name)
        names = {*self._names(), ballot.region}
        promises = await self._gather(names, lambda name: self._request_promise(name, ballot))
        granted = {name: promise for name, promise in promises.items() if promise.is_given}
        if ballot.region not in granted:
            return
        # A membership that a region accepted while alone never replaces that of a federation.
        newest = max(
            granted.values(), key=lambda promise: (len(promise.value.members) > 1, promise.accepted)
        )
        members = newest.value.members or (_without_progress(self._own_member()),)
        desired = self._desired_members(newest.value.members) or members
        is_leaving = len(desired) == 1
        if not (
            is_majority({*granted}, desired) and (is_leaving or is_majority({*granted}, members))
        ):
            return
        # Regions that promised have stopped running jobs. The others stop when their leases expire.
        left_us = [
            promise.leases.get(member.name, 0)
            for promise in granted.values()
            for member in members
            if member.name not in granted and len(members) > 2
        ]
        await asyncio.sleep(max(left_us, default=0) / SECOND_US)
        ended = tuple(_with_final_progress(member, newest.accepted, granted) for member in members)
        value = Membership(members=desired, former=(ended, *newest.value.former)[:FORMER_MAX])
        accepted = await self._gather(
            {*granted}, lambda name: self._request_accept(name, ballot, value)
        )
        acceptors = {name for name, is_taken in accepted.items() if is_taken}
        if is_majority(acceptors, desired):
            self._loads_us = self._clock_us()

    async def _request_promise(self, name: str, ballot: Ballot) -> Promise:
        is_own = name == ballot.region
        return await (self.promise(ballot) if is_own else self._transport.prepare(name, ballot))

    async def _request_accept(self, name: str, ballot: Ballot, value: Membership) -> bool:
        is_own = name == ballot.region
        return await (
            self.accept(ballot, value) if is_own else self._transport.accept(name, ballot, value)
        )

    async def _gather[T](
        self, names: set[str], call: Callable[[str], Awaitable[T]]
    ) -> dict[str, T]:
        """Call several regions and return the responses, without waiting for unreachable ones."""
        calls = {name: asyncio.ensure_future(call(name)) for name in sorted(names)}
        end = self._clock_us() + PROPOSAL_TIMEOUT_US
        try:
            waiting: set[asyncio.Future[T]] = set(calls.values())
            while waiting and self._clock_us() < end:
                _, waiting = await asyncio.wait(
                    waiting, timeout=PROPOSAL_POLL_S, return_when=asyncio.FIRST_COMPLETED
                )
                late = [name for name, future in calls.items() if future in waiting]
                if not any(map(self._is_directly_reachable, late)):
                    break
            done = {name: future for name, future in calls.items() if future.done()}
            failed = {name for name, future in done.items() if _failed(future)}
            return {name: future.result() for name, future in done.items() if name not in failed}
        finally:
            for future in calls.values():
                future.cancel()


def _failed[T](future: asyncio.Future[T]) -> bool:
    """Return whether a call to a region failed with an error that may be temporary."""
    return isinstance(future.exception(), ChronosError)


def _without_progress(member: Member) -> Member:
    """Return a region's entry for a new federation membership, with no fire times decided yet."""
    return structs.replace(member, through_us=0, behind=())


def _with_final_progress(member: Member, ballot: Ballot, granted: dict[str, Promise]) -> Member:
    """Return a region's entry for an ending membership, with the fire times it has decided."""
    promises = [promise for promise in granted.values() if promise.accepted == ballot]
    reports = [reported for promise in promises if (reported := promise.said.get(member.name))]
    last = max(reports, key=lambda report: report.through_us, default=_without_progress(member))
    return structs.replace(member, through_us=last.through_us, behind=last.behind)
