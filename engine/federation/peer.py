"""A region's part in agreeing who runs what: it hears of the others, and holds a lease by majority.

A region runs what is placed there only while more than half of all granted that lately, under the
membership that it knows. A lost region has stopped by itself before another one takes over, and so
no clock is compared with another: each measures lengths of time alone.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from typing import Final, Protocol, TypeVar

from msgspec import field, structs

from engine.core.clock import SECOND_US
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.value import Record
from engine.federation.load import next_load
from engine.federation.members import ACTIVE, AWAY, RETURNED, Member, Membership
from engine.federation.register import NONE, Ballot, Register, is_majority

BEAT_S: Final = 1.0
LEASE_US: Final = 5 * SECOND_US
"""So long a region may run jobs after it was granted that."""
DRIFT_US: Final = LEASE_US // 10
"""A holder counts so much less: clocks of machines run differently by far less than a tenth."""
LOST_US: Final = LEASE_US
"""A region of which nobody heard for so long is away."""
SETTLE_US: Final = 300 * SECOND_US
"""A region that came back has stayed once it was there for so long."""
FRESH_US: Final = 3 * SECOND_US
"""What another region says of a third one counts for so long."""
LOAD_US: Final = 60 * SECOND_US
"""Loads are agreed on anew so often at most."""
ANSWER_US: Final = 5 * SECOND_US
"""Answers to a proposal are waited for so long."""
LATE_S: Final = 0.5
FORMER_MAX: Final = 8


class Beat(Record, frozen=True, kw_only=True):
    """What a region says of itself, each second: how it is, and how long ago it heard of whom.

    `regions` is how many its federation has, and `knows` names those that people told it of.
    """

    about: Member
    ballot: Ballot = NONE
    regions: int = 0
    hears: dict[str, int] = field(default_factory=dict)
    knows: tuple[str, ...] = ()


class Reply(Record, frozen=True, kw_only=True):
    """The answer: the other one's own beat, and its value where that is newer."""

    beat: Beat
    grants: bool = False
    value: Membership | None = None


class Promise(Record, frozen=True, kw_only=True):
    """The answer to who wants to replace the value; `ballot` is what it promised.

    `leases` says how long those that it granted may last, and `said` what each region said last of
    itself under the accepted value.
    """

    is_given: bool
    ballot: Ballot
    accepted: Ballot = NONE
    value: Membership = Membership()
    leases: dict[str, int] = field(default_factory=dict)
    said: dict[str, Member] = field(default_factory=dict)


class Others(Protocol):
    """Reaches other regions; each call raises a `ChronosError` where there is no answer."""

    async def beat(self, region: str, beat: Beat) -> Reply:
        """Say how this one is."""
        ...

    async def prepare(self, region: str, ballot: Ballot) -> Promise:
        """Ask it to take part in no earlier proposal."""
        ...

    async def accept(self, region: str, ballot: Ballot, value: Membership) -> bool:
        """Have it take a value."""
        ...


class _Known:
    """What one region said last."""

    def __init__(self, beat: Beat, at_us: int):
        self.beat = beat
        self.at_us = at_us


T = TypeVar("T")


class Peer:
    """See the module. All of it runs in one event loop.

    Args:
        name: this region's.
        register: what it promised and accepted, from its log.
        keep: has its log keep another one; raises a `ChronosError` where that is not sure.
        others: reaches the other regions.
        about: how this region is now.
        knows: the regions that people told it of, without itself.
        clock_us: a clock that never leaps.
        on_change: told when it may run jobs again, or others may.
    """

    def __init__(
        self,
        name: str,
        register: Register,
        *,
        keep: Callable[[Register], Awaitable[None]],
        others: Others,
        about: Callable[[], Member],
        knows: Callable[[], Iterable[str]],
        clock_us: Callable[[], int],
        on_change: Callable[[], None] = lambda: None,
    ):
        self.name = name
        self.register = register
        self._keep = keep
        self._others = others
        self._about = about
        self._knows = knows
        self._clock_us = clock_us
        self._on_change = on_change
        self._born_us = clock_us()
        self._lock = asyncio.Lock()
        self._known: dict[str, _Known] = {}
        self._granted_us: dict[str, int] = {}
        """When this region sent the latest beat for which another one granted it a lease."""
        self._leased_us: dict[str, int] = {}
        """When this region granted others theirs."""
        self._back_us: dict[str, int] = {}
        self._differs_us: int | None = None
        self._loads_us = 0
        self._replaced: Ballot | None = None
        """The ballot of a value that the other members have replaced by one without this region."""
        self._asks: dict[str, asyncio.Task[None]] = {}
        self.faults: dict[str, str] = {}
        """Why a region does not answer, or cannot be one of this federation."""

    # ---- what this region may do --------------------------------------------------------------

    @property
    def holds(self) -> bool:
        """Whether it may run what is placed here."""
        members = self.register.value.members
        if len(members) < 2:
            return True
        if not self.register.is_settled:
            return False
        if len(members) == 2:  # neither can be replaced without the other's promise
            return True
        since_us = self._clock_us() - LEASE_US + DRIFT_US
        granted = {one for one, at_us in self._granted_us.items() if at_us > since_us}
        return is_majority({self.name, *granted}, members)

    @property
    def looks(self) -> bool:
        """Whether others may be there that it has not heard of, since it has only begun."""
        is_alone = len(self.register.value.members) < 2
        return is_alone and self._clock_us() - self._born_us < LOST_US and any(self._knows())

    def said(self, region: str) -> Member | None:
        """What another region said last of itself under the present value."""
        known = self._known.get(region)
        is_valid = known is not None and known.beat.ballot == self.register.accepted
        return known.beat.about if known and is_valid else None

    def silence_us(self, region: str) -> int:
        """For how long nobody who is heard here has heard of a region."""
        now = self._clock_us()
        known = self._known.get(region)
        found = [now - (known.at_us if known else self._born_us)]
        for name, other in self._known.copy().items():  # other threads ask, too
            if name != region and now - other.at_us < FRESH_US and region in other.beat.hears:
                found.append(now - other.at_us + other.beat.hears[region])
        return min(found)

    # ---- what others ask ----------------------------------------------------------------------

    def answer(self, beat: Beat) -> Reply:
        """Another region says how it is, and asks for a lease."""
        register, name = self.register, beat.about.name
        self._hear(beat)
        grants = register.is_settled and register.accepted == beat.ballot
        if grants:
            self._leased_us[name] = self._clock_us()
        is_newer = register.accepted > beat.ballot
        value = register.value if is_newer and register.value.member(name) else None
        return Reply(beat=self._beat(), grants=grants, value=value)

    async def promise(self, ballot: Ballot) -> Promise:
        """Another region, or this one, wants to replace the value."""
        members = self.register.value.members
        is_stranger = len(members) > 1 and self.register.value.member(ballot.region) is None
        async with self._lock:
            promised = None if is_stranger else self.register.promise(ballot)
            if promised is None:
                return Promise(is_given=False, ballot=self.register.promised)
            self.register = promised  # from now on nothing begins here, and then the log has all
            await self._keep(promised)
        now, born = self._clock_us(), self._born_us
        names = {one.name for one in members}
        leases = {one: self._leased_us.get(one, born) + LEASE_US - now for one in names}
        said = {one: self.said(one) for one in names} | {self.name: self._about()}
        return Promise(
            is_given=True,
            ballot=ballot,
            accepted=promised.accepted,
            value=promised.value,
            leases={one: left_us for one, left_us in leases.items() if left_us > 0},
            said={name: one for name, one in said.items() if one is not None},
        )

    async def accept(self, ballot: Ballot, value: Membership) -> bool:
        """Take a value; whether it did."""
        if value.member(self.name) is None:
            return False
        async with self._lock:
            accepted = self.register.accept(ballot, value)
            if accepted is not None and accepted != self.register:
                await self._keep(accepted)
                self.register = accepted
                self._on_change()
            return accepted is not None

    # ---- what it does by itself ---------------------------------------------------------------

    async def run(self) -> None:
        """Take part until cancelled."""
        try:
            while True:
                self._ask_all()
                await self._consider()
                await asyncio.sleep(BEAT_S)
        finally:
            for task in self._asks.values():
                task.cancel()

    def _names(self) -> set[str]:
        """All other regions that there may be."""
        members = {one.name for one in self.register.value.members}
        return {*self._knows()} | (members - {self.name})

    def _ask_all(self) -> None:
        """Send each region a beat, unless it still owes the answer to one."""
        names = self._names()
        for gone in (self._known.keys() | self.faults.keys()) - names:
            self._known.pop(gone, None)
            self.faults.pop(gone, None)
        for name in sorted(names):
            if name not in self._asks or self._asks[name].done():
                self._asks[name] = asyncio.create_task(self._ask(name), name=f"region {name}")

    async def _ask(self, name: str) -> None:
        sent_us, ballot = self._clock_us(), self.register.accepted
        try:
            reply = await self._others.beat(name, self._beat())
            if reply.beat.about.name != name:
                self.faults[name] = f"it calls itself {reply.beat.about.name or 'no region'}"
                return
            self.faults.pop(name, None)
            self._hear(reply.beat)
            if reply.grants and ballot == self.register.accepted:
                held, self._granted_us[name] = self.holds, sent_us
                if not held and self.holds:
                    self._on_change()
            if reply.value is not None:
                await self.accept(reply.beat.ballot, reply.value)
            register = self.register
            if reply.value is None and self._is_left_out_by(reply.beat):
                self._replaced = register.accepted
            if reply.beat.ballot < register.accepted and register.value.member(name):
                await self._others.accept(name, register.accepted, register.value)
        except ChronosError as error:
            self.faults[name] = str(error)
        except Exception as error:  # nothing awaits this task; the next beat starts another
            report_item_failure("region", name, error)

    def _is_left_out_by(self, beat: Beat) -> bool:
        """Whether a fellow member that sent no value has a newer one, which must lack this region.

        That happens if regions join at the same time. This one then asks to be let in again.
        """
        is_member = self.register.value.member(beat.about.name) is not None
        return is_member and beat.regions > 1 and beat.ballot > self.register.accepted

    def _beat(self) -> Beat:
        now, register = self._clock_us(), self.register
        return Beat(
            about=self._about(),
            ballot=register.accepted,
            regions=1 if self._replaced == register.accepted else len(register.value.members),
            hears={name: now - one.at_us for name, one in self._known.items()},
            knows=tuple(self._knows()),
        )

    def _hear(self, beat: Beat) -> None:
        self._known[beat.about.name] = _Known(beat, self._clock_us())

    # ---- who belongs to it --------------------------------------------------------------------

    async def _consider(self) -> None:
        """Propose what the regions should be, if that differs; those who are there take turns."""
        now, members = self._clock_us(), self.register.value.members
        is_agreed = self.register.is_settled and not self._has_stray_member()
        if is_agreed and self._wanted(members) == members:
            self._differs_us = None
            return
        if self._differs_us is None:
            self._differs_us = now
        there = {one.name for one in members if self._is_there(one.name)}
        turn = 2 * sorted({*there, self.name}).index(self.name) + (not self.register.is_settled)
        if now - self._differs_us >= turn * BEAT_S * SECOND_US:
            self._differs_us = None
            with suppress(ChronosError):  # it is tried again at the next look
                await self._propose()

    def _has_stray_member(self) -> bool:
        """Whether a member takes itself to be alone, under a ballot that this value cannot replace.

        That happens if it proposed while the others were letting it in.
        """
        register = self.register
        return any(
            known.beat.regions < 2
            and known.beat.ballot > register.accepted
            and self.name in known.beat.knows
            and register.value.member(name) is not None
            and self._is_there(name)
            for name, known in self._known.items()
        )

    def _is_there(self, name: str) -> bool:
        return self.silence_us(name) < FRESH_US

    def _wanted(self, members: tuple[Member, ...]) -> tuple[Member, ...]:
        """How the regions should be, by what this one knows."""
        own = self._about()
        knows = {own.name, *self._knows()}
        if len(knows) == 1:  # people took all others away: it leaves them
            return members if len(members) < 2 else (_fresh(own),)
        if len(members) < 2 and any(one.beat.regions > 1 for one in self._known.values()):
            return members  # they are several already, and let this one in
        there = [one.beat for one in self._known.values() if self._is_there(one.beat.about.name)]
        knows = knows.union(*(one.knows for one in there))
        if any(one.state != AWAY and not self._is_heard(one.name) for one in members):
            knows |= {one.name for one in members}  # who is not heard may know of others
        found = {one.name: self._next(one, members) for one in members if one.name in knows}
        new = {own.name, *(one.about.name for one in there if self._may_join(one))} - found.keys()
        found |= {name: _fresh(self._described(name)) for name in new}
        return tuple(found[name] for name in sorted(found)) if len(found) > 1 else members

    def _may_join(self, beat: Beat) -> bool:
        """Whether a region wants this one, and is in no other federation."""
        return beat.regions < 2 and self.name in beat.knows

    def _is_heard(self, name: str) -> bool:
        return name == self.name or (name in self._known and self._is_there(name))

    def _described(self, name: str) -> Member:
        own = self._about()
        return own if name == own.name else self._known[name].beat.about

    def _next(self, one: Member, members: tuple[Member, ...]) -> Member:
        """How a region should be agreed on, that was so until now."""
        now, name = self._clock_us(), one.name
        is_own = name == self.name
        state = one.state
        if not is_own and self.silence_us(name) >= LOST_US:
            # Of two regions, neither knows whether the other is lost or it is itself cut off.
            return structs.replace(one, state=AWAY) if len(members) > 2 else one
        if not is_own and name not in self._known:
            return one  # others hear of it
        if state == AWAY and (is_own or self._is_there(name)):
            state = RETURNED
        if state != RETURNED:
            self._back_us.pop(name, None)
        elif now - self._back_us.setdefault(name, now) >= SETTLE_US:
            state = ACTIVE
        said = self._described(name)
        is_time = now - self._loads_us >= LOAD_US
        load = next_load(one.load, said.load) if is_time else one.load
        return structs.replace(_fresh(said), state=state, load=load)

    async def _propose(self) -> None:
        """Have the regions agree on what they should be.

        Raises:
            ChronosError: this region's own log did not take it.
        """
        known = [one.beat.ballot.number for one in self._known.values()]
        ballot = Ballot(max(self.register.promised.number, *known, 0) + 1, self.name)
        names = {*self._names(), ballot.region}
        promises = await self._gather(names, lambda name: self._prepared(name, ballot))
        given = {name: one for name, one in promises.items() if one.is_given}
        if ballot.region not in given:
            return
        # What a region accepted while it was alone never replaces the value of a federation.
        newest = max(given.values(), key=lambda one: (len(one.value.members) > 1, one.accepted))
        members = newest.value.members or (_fresh(self._about()),)
        wanted = self._wanted(newest.value.members) or members
        is_leaving = len(wanted) == 1
        if not (is_majority({*given}, wanted) and (is_leaving or is_majority({*given}, members))):
            return
        # Who promised has stopped. The others stop when their lease is over.
        left_us = [
            one.leases.get(member.name, 0)
            for one in given.values()
            for member in members
            if member.name not in given and len(members) > 2
        ]
        await asyncio.sleep(max(left_us, default=0) / SECOND_US)
        ended = tuple(_ended(one, newest.accepted, given) for one in members)
        value = Membership(members=wanted, former=(ended, *newest.value.former)[:FORMER_MAX])
        accepted = await self._gather({*given}, lambda name: self._accepted(name, ballot, value))
        taken = {name for name, is_taken in accepted.items() if is_taken}
        if is_majority(taken, wanted):
            self._loads_us = self._clock_us()

    async def _prepared(self, name: str, ballot: Ballot) -> Promise:
        is_own = name == ballot.region
        return await (self.promise(ballot) if is_own else self._others.prepare(name, ballot))

    async def _accepted(self, name: str, ballot: Ballot, value: Membership) -> bool:
        is_own = name == ballot.region
        return await (
            self.accept(ballot, value) if is_own else self._others.accept(name, ballot, value)
        )

    async def _gather(self, names: set[str], ask: Callable[[str], Awaitable[T]]) -> dict[str, T]:
        """The answers of those that gave one; who is lost is not waited for."""
        asked = {name: asyncio.ensure_future(ask(name)) for name in sorted(names)}
        end = self._clock_us() + ANSWER_US
        try:
            waiting: set[asyncio.Future[T]] = set(asked.values())
            while waiting and self._clock_us() < end:
                _, waiting = await asyncio.wait(
                    waiting, timeout=LATE_S, return_when=asyncio.FIRST_COMPLETED
                )
                late = [name for name, one in asked.items() if one in waiting]
                if not any(map(self._is_heard, late)):
                    break
            done = {name: one for name, one in asked.items() if one.done()}
            faults = {name for name, one in done.items() if _failed(one)}
            return {name: one.result() for name, one in done.items() if name not in faults}
        finally:
            for one in asked.values():
                one.cancel()


def _failed(answer: asyncio.Future[T]) -> bool:
    """Whether there is no answer, for a reason that may pass."""
    return isinstance(answer.exception(), ChronosError)


def _fresh(one: Member) -> Member:
    """A region at the begin of a membership: it has decided nothing under that."""
    return structs.replace(one, through_us=0, behind=())


def _ended(one: Member, ballot: Ballot, given: dict[str, Promise]) -> Member:
    """A region at the end of a membership: with the last that is known of what it decided."""
    promises = [other for other in given.values() if other.accepted == ballot]
    said = [found for other in promises if (found := other.said.get(one.name))]
    last = max(said, key=lambda found: found.through_us, default=_fresh(one))
    return structs.replace(one, through_us=last.through_us, behind=last.behind)
