"""Writes here what was edited in another region, through the gate as people do."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any, Final

from msgspec import structs

from app.gate.gate import Gate
from app.gate.jobs import Shared
from app.gate.refused import Refused
from app.regions.changes import Change, Told, change_of, together
from app.regions.editions import Editions, job_key, replica_of
from app.regions.sharing import (
    HoldsSecret,
    Sharing,
    calendar_in,
    differs_in_time,
    generation_of,
    is_named,
    job_in,
)
from engine.core.containment import describe_error, report_item_failure
from engine.core.errors import ChronosError, InvalidDocument, NotReady, OutcomeUnknown
from engine.core.ids import new_request_id
from engine.federation.merging import Overruled, edited
from engine.model.job import Job
from engine.model.kinds import KINDS
from engine.model.resource import Resource
from engine.state.origin import Region
from engine.state.replicas import CALENDAR, Notes

AT_ONCE: Final = 50
"""So many edits wait for the log together."""
CREATED_AT_ONCE: Final = 500


class Taking:
    """What one region told at one time, on its way into the log.

    Args:
        region: which.
        sharing: what regions share.
        gate: writes.
        editions: know what is here.
        note: keeps what needs no writing.

    Attributes:
        faults: why something could not be written.
    """

    def __init__(
        self,
        region: str,
        sharing: Sharing,
        gate: Gate,
        editions: Editions,
        note: Callable[[Notes], Awaitable[None]],
    ):
        self._region = region
        self._sharing = sharing
        self._gate = gate
        self._editions = editions
        self._note = note
        self._at_once = asyncio.Semaphore(AT_ONCE)
        self.faults: dict[str, str] = {}

    async def take(self, told: Sequence[Told]) -> None:
        """Write what differs here, and note the rest."""
        changes = await asyncio.to_thread(self._changes, told)
        if same := [one.notes for one in changes if one.is_same]:
            await self._note(together(same))
        jobs = [one for one in changes if not one.is_same and one.is_job]
        new = [one for one in jobs if one.is_new and self._renamed(one) is None]
        # What jobs name comes before them, and a job's new name before the old one goes.
        await self._each(one for one in changes if not one.is_same and not one.is_job)
        await self._each(one for one in jobs if one.is_new and one not in new)
        await self._each(one for one in jobs if not one.is_new)
        for first in range(0, len(new), CREATED_AT_ONCE):
            await self._create(new[first : first + CREATED_AT_ONCE])

    def _changes(self, told: Iterable[Told]) -> list[Change]:
        found = []
        for one in told:
            if not is_named(one.key, one.edition.body):
                self.faults[one.key] = "is told under another name than its own"
                continue
            try:
                present = self._editions.present(one.key, self._sharing)
                change = change_of(one, present, self._sharing)
                if change is not None and self._is_wanted(change):
                    found.append(change)
            except (HoldsSecret, NotReady) as error:
                self.faults[one.key] = str(error)
            except Exception as error:
                self._fail(one.key, error)
        return found

    def _is_wanted(self, change: Change) -> bool:
        """A region that a placement does not list follows the jobs it has, but takes no others."""
        is_new_job = change.is_job and change.is_new and self._renamed(change) is None
        return not is_new_job or self._sharing.wants_copy(change.rule)

    def _fail(self, key: str, error: Exception) -> None:
        """Record an unexpected error for one resource."""
        report_item_failure("resource", key, error)
        self.faults[key] = describe_error(error)

    def _renamed(self, change: Change) -> Job | None:
        """The job that a new one is, under another name."""
        body = change.edition.body
        return self._editions.job(body["id"]) if body else None

    # ---- writing ----------------------------------------------------------------------------

    def _how(self, notes: Notes) -> dict[str, Any]:
        return {"actor": Region.of(self._region, notes), "request_id": new_request_id()}

    def _shared(self, change: Change, generation: int, written: tuple[str, ...]) -> Shared:
        body = change.edition.body or {}
        generation += self._sharing.part(change.rule)
        return Shared(body["id"], generation, written, body.get("ping", ""))

    async def _create(self, changes: Sequence[Change]) -> None:
        """Create jobs together; where one is refused, the others without it."""
        how = self._how(together(one.notes for one in changes))
        try:
            found = [(change, *job_in(change.edition.body or {})) for change in changes]
            shared = [self._shared(job, job.generation, written) for job, _, written in found]
            await self._gate.jobs.create([one for _, one, _ in found], shared=shared, **how)
        except (NotReady, OutcomeUnknown):
            raise
        except Exception as error:
            if middle := len(changes) // 2:
                await self._create(changes[:middle])
                await self._create(changes[middle:])
            elif isinstance(error, InvalidDocument | Refused):
                self.faults[changes[0].key] = _words(error)
            else:
                self._fail(changes[0].key, error)

    async def _each(self, changes: Iterable[Change]) -> None:
        async with asyncio.TaskGroup() as tasks:
            for change in changes:
                tasks.create_task(self._write(change))

    async def _write(self, change: Change) -> None:
        """Write one thing, or keep why it is refused."""
        async with self._at_once:
            try:
                try:
                    await self._carry_out(change)
                except InvalidDocument:
                    found = change.apart(self._editions.now_us, self._sharing.here)
                    if found is None:
                        raise
                    await self._carry_out(found)
            except ChronosError as error:
                self.faults[change.key] = _words(error)
            except Exception as error:
                self._fail(change.key, error)

    async def _carry_out(self, change: Change) -> None:
        body, thing, how = change.edition.body, change.present.thing, self._how(change.notes)
        kind, _, name = change.key.split("/", 2)
        if change.is_job and body is not None:
            await self._write_job(change)
        elif isinstance(thing, Job):
            await self._gate.jobs.delete(thing.id, **how)
        elif kind == CALENDAR and body is not None:
            await self._gate.calendars.save(calendar_in(body), if_version=None, **how)
        elif kind == CALENDAR:
            await self._gate.calendars.delete(name, **how)
        elif body is not None:
            await self._gate.resources.apply([(KINDS[kind], body)], **how)
        elif isinstance(thing, Resource):
            await self._gate.resources.delete(thing, **how)

    async def _write_job(self, change: Change) -> None:
        job = change.present.thing
        if not isinstance(job, Job):
            await self._rename(change)
        elif job.id == (change.edition.body or {})["id"]:
            await self._update(change, job)
        else:
            # Made in two regions at once: one id holds. Until it is here, nobody speaks of the job.
            gone = structs.replace(change.notes, things={change.key: None})
            await self._gate.jobs.delete(job.id, **self._how(gone))
            left = structs.replace(change.notes, before={change.key: 0}, conflicts=())
            await self._create([replace(change, notes=left)])

    async def _update(self, change: Change, job: Job) -> None:
        body, generation = change.edition.body or {}, change.generation
        known = change.present.edition
        if generation == generation_of(job) and known and known.body:
            generation += differs_in_time(known.body, body)
        document, written = job_in(body)
        shared = self._shared(change, generation, written)
        await self._gate.jobs.update(job.id, document, shared=shared, **self._how(change.notes))

    async def _rename(self, change: Change) -> None:
        """Of two names of one job, given in two regions or one after the other, the later holds."""
        job = self._renamed(change)
        assert job is not None, "only such a change comes here"
        key, here, now = job_key(job), self._sharing.here, self._editions.now_us
        present = self._editions.present(key, self._sharing)
        assert present.edition is not None, "it is there"
        whole = change.edition.stamp.whole
        if present.edition.stamp.whole > whole:
            gone = edited(change.edition, None, now, here)
            await self._note(change.made(gone, Overruled(whole, change.edition.body)).notes)
            return
        replica = replica_of(edited(present.edition, None, now, here).stamp)
        old = Notes(things={key: replica}, before={key: present.mark})
        named = replace(change, present=present, notes=together([change.notes, old]))
        await self._update(named, job)


def _words(error: ChronosError) -> str:
    if isinstance(error, InvalidDocument) and error.problems:
        return "; ".join(map(str, error.problems[:3]))
    return str(error)
