"""Keeps documents the same in all regions, while this node leads.

What is edited here is noted in the log with the edits that it consists of. Each other region has a
task of its own, which asks it for what was noted there since, and writes here what differs.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import islice
from typing import Any, Final

import msgspec
import structlog

from app.fleet.calls import Calls, Dialer
from app.gate.gate import Gate
from app.gate.jobs import Shared
from app.operate.tended import Tended
from app.regions.changes import Told
from app.regions.editions import (
    Editions,
    Edits,
    FindBefore,
    all_keys,
    job_key,
    replica_of,
)
from app.regions.sharing import (
    SETTINGS,
    HoldsSecret,
    Sharing,
    body_of,
    generation_of,
    job_in,
    tags_of,
)
from app.regions.taking import Taking
from app.regions.telling import ASKED_AT_ONCE
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained, describe_error, report_item_failure
from engine.core.errors import ChronosError, NotReady
from engine.core.ids import new_request_id
from engine.federation.merging import Stamp, common_clock
from engine.model.job import Job
from engine.model.resource import REGION, Resource
from engine.raft.store import Store
from engine.state.messages.replicas import NoteReplicas
from engine.state.origin import Region
from engine.state.replicas import Conflict, Notes, mark_of

log = structlog.get_logger(__name__)

NOTE_S: Final = 0.25
"""So often what was edited here is noted."""
ASK_S: Final = 1.0
"""So often another region is asked."""
AGAIN_S: Final = 5.0
"""The wait after a failure, and before something is tried again that was refused here."""
WHOLE_US: Final = 600 * SECOND_US
"""So often all is compared, whatever was noted."""
NOTED_AT_ONCE: Final = 2_000
FORGOTTEN_US: Final = 90 * 86_400 * SECOND_US
"""So long it is known that something was deleted."""


class Syncing:
    """See the module.

    Args:
        node: this node's id, the actor of its notes.
        store: the log.
        gate: writes what was edited elsewhere.
        dialer: opens the APIs of other regions.
        epoch: under which this node leads.
        clock: the cluster's time.
        find_before: see `Editions`.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        gate: Gate,
        dialer: Dialer,
        *,
        epoch: Callable[[], int],
        clock: Clock,
        find_before: FindBefore,
    ):
        self._node = node
        self._store = store
        self._gate = gate
        self._dialer = dialer
        self._epoch = epoch
        self._clock = clock
        self._editions = Editions(store.view, clock, find_before)
        self._edits = Edits()
        self._cached = (store.view.resource_changes, store.view.register), Sharing(store.view)
        self._known = store.view.replicated
        self._ahead: dict[str, int] = {}
        self._whole_us = clock.monotonic_us()
        self._writing = asyncio.Lock()
        self._watched = Tended("region-reader", store.view, self._watch)
        store.subscribe(self._edits.take)

    @property
    def _sharing(self) -> Sharing:
        """What is shared under the placements and the membership as they are now."""
        view = self._store.view
        if self._cached[0] != (version := (view.resource_changes, view.register)):
            self._cached = version, Sharing(view)
        return self._cached[1]

    async def run(self) -> None:
        """Keep them the same until cancelled."""
        view, known = self._store.view, -1
        self._edits.is_over = True
        try:
            while True:
                if known != (known := view.resource_changes):
                    others = (one for one in view.resources(REGION) if one.body.get("connection"))
                    await self._watched.follow((one, one.body["connection"]) for one in others)
                try:
                    await self._note()
                except Exception as error:  # what one document says must not end it for all
                    self._edits.is_over = True
                    log.warning("what was edited is not noted yet", reason=str(error))
                    await asyncio.sleep(AGAIN_S)
                await asyncio.sleep(NOTE_S)
        finally:
            await self._watched.end()

    # ---- what was edited here -----------------------------------------------------------------

    async def _note(self) -> None:
        """Note what was edited here."""
        keys: Iterable[str] = self._edits.taken()
        if not self._sharing.here:
            return
        now = self._clock.monotonic_us()
        if self._edits.is_over or now - self._whole_us > WHOLE_US:
            self._edits.is_over, self._whole_us = False, now
            keys = await asyncio.to_thread(all_keys, self._store.view)
        rest = iter(keys)
        while part := list(islice(rest, NOTED_AT_ONCE)):
            async with self._writing:
                notes = await asyncio.to_thread(self._found, part)
                if notes.things or notes.faults:
                    await self._propose(notes)
                for job in await asyncio.to_thread(self._misnumbered, part):
                    with contained("job", job.id):
                        await self._number(job)

    def _found(self, keys: Sequence[str]) -> Notes:
        """What of these was edited here since it was noted last, and what is long gone."""
        notes, known = Notes(), self._known.faults()
        forgotten_us = self._clock.now_us() - FORGOTTEN_US
        for key in keys:
            thing, replica = self._known.thing(key), self._known.replica(key)
            if replica is not None and replica.mark == mark_of(thing):
                if thing is None and replica.at < forgotten_us:
                    notes.things[key] = None
                continue
            if thing is not None and self._sharing.rule(key, tags_of(thing)) is None:
                continue
            try:
                present = self._editions.present(key, self._sharing)
            except HoldsSecret as error:
                if known.get(key) != str(error):
                    notes.faults[key] = str(error)
                continue
            except NotReady:
                self._edits.again(key)
                continue
            except Exception as error:
                report_item_failure("resource", key, error)
                if known.get(key) != (reason := describe_error(error)):
                    notes.faults[key] = reason
                continue
            if present.edition is not None:
                notes.things[key] = replica_of(present.edition.stamp)
                notes.before[key] = present.mark
                if key in known:
                    notes.faults[key] = ""
        return notes

    def _misnumbered(self, keys: Sequence[str]) -> list[Job]:
        """Jobs whose generation lacks what it has in this region alone, or has it in vain."""
        jobs = (self._known.thing(key) for key in keys)
        return [job for job in jobs if isinstance(job, Job) and self._part(job) is not None]

    def _part(self, job: Job) -> int | None:
        """What a generation should have of this region; None where it has that."""
        rule = self._sharing.rule(job_key(job), job.spec.tags)
        part = self._sharing.part(rule or SETTINGS)
        return None if job.generation - generation_of(job) == part else part

    async def _number(self, job: Job) -> None:
        """Give a job the generation that it should have here."""
        key, part = job_key(job), self._part(job)
        replica = self._known.replica(key)
        if replica is None or part is None or replica.mark != mark_of(job):
            return  # an edit that was not offered, such as one with a secret, must stay as it is
        document, written = job_in(body_of(job))
        notes = Notes(things={key: replica}, before={key: replica.mark})
        try:
            await self._gate.jobs.update(
                job.id,
                document,
                shared=Shared(job.id, part + generation_of(job), written),
                actor=Region.of(self._sharing.here, notes),
                request_id=new_request_id(),
            )
        except ChronosError as error:
            log.info("a job is not numbered by its region yet", job=key, reason=str(error))

    async def _propose(self, notes: Notes) -> None:
        command = NoteReplicas(epoch=self._epoch(), notes=notes)
        await self._store.propose(command, actor=self._node)

    # ---- what was edited elsewhere --------------------------------------------------------------

    async def _watch(self, region: Resource) -> None:
        """Take what another region has, again and again."""
        reason = ""
        while True:
            try:
                async with await self._dialer.calls(region) as calls:
                    await self._follow(region.name, calls)
            except Exception as error:  # whatever it answered, the others go on
                if reason != (reason := str(error) or type(error).__name__):
                    log.info("a region is not heard", region=region.name, reason=reason)
            self._ahead.pop(region.name, None)
            await asyncio.sleep(AGAIN_S)

    async def _follow(self, region: str, calls: Calls) -> None:
        after, whole_us, refused = -1, self._clock.monotonic_us(), dict[str, str]()
        tried_us, scope = whole_us, self._sharing.scope
        while True:
            asked_us = self._clock.now_us()
            found = await calls.ask("GET", "/api/v1/regions/-/edits", params={"after": f"{after}"})
            self._ahead[region] = (asked_us + self._clock.now_us()) // 2 - found["now_us"]
            self._editions.ahead_us = common_clock(self._ahead.values())
            now = self._clock.monotonic_us()
            wanted = [key for key, *stamp in found["edits"] if self._lacks(key, stamp)]
            if refused and now - tried_us > AGAIN_S * SECOND_US:
                wanted += refused.keys() - {*wanted}
                tried_us = now
            await self._fetch(region, calls, wanted, refused)
            await self._keep(found["conflicts"])
            after = found["upto"]
            # Edits that were ignored because no placement selected them may be shared now.
            if scope != (scope := self._sharing.scope) or now - whole_us > WHOLE_US:
                after, whole_us = -1, now
            elif not found["more"]:
                await asyncio.sleep(ASK_S)

    def _lacks(self, key: str, told: Sequence[Any]) -> bool:
        """Whether there are edits in a stamp that are not known here, or a later generation."""
        replica, (*stamp, generation) = self._known.replica(key), told
        if replica is None or not replica.knows(msgspec.convert(stamp, Stamp)):
            return True
        return bool(generation > generation_of(self._known.thing(key)))

    async def _fetch(
        self, region: str, calls: Calls, keys: Sequence[str], refused: dict[str, str]
    ) -> None:
        """Ask for documents and write them; what is refused is noted, and tried again later."""
        rest = list(keys)
        while rest:
            part = rest[:ASKED_AT_ONCE]
            found = await calls.ask("POST", "/api/v1/regions/-/documents", {"things": part})
            told = [msgspec.convert(one, Told) for one in found["documents"]]
            answered = {*found["unknown"], *(one.key for one in told)}
            rest = [key for key in rest if key not in answered]
            async with self._writing:
                taking = Taking(region, self._sharing, self._gate, self._editions, self._propose)
                await taking.take(told)
            for one in told:
                refused.pop(one.key, None)
            refused |= taking.faults
            await self._tell({one.key: taking.faults.get(one.key, "") for one in told})
            if not answered:
                break

    async def _tell(self, faults: Mapping[str, str]) -> None:
        """Keep why something is not the same here, where that is news."""
        known = self._known.faults()
        news = {key: fault for key, fault in faults.items() if known.get(key, "") != fault}
        if news:
            await self._propose(Notes(faults=news))

    async def _keep(self, conflicts: Sequence[Any]) -> None:
        """Keep what other regions know of conflicts."""
        known = self._known.conflict
        told = (msgspec.convert(one, Conflict) for one in conflicts)
        if news := tuple(one for one in told if one.is_news(known(one.id))):
            await self._propose(Notes(conflicts=news))
