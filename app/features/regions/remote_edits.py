"""Applies edits from another region through the write service, like a user's edits."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any, Final

from msgspec import structs

from app.features.calendars.writes import CalendarWrites
from app.features.regions.changes import (
    IncomingChange,
    NameClash,
    RemoteDocument,
    change_of,
    merge_notes,
)
from app.features.regions.editions import Editions, replica_of
from app.features.regions.sharing import (
    HoldsSecret,
    Sharing,
    calendar_in,
    generation_of,
    has_different_schedule,
    job_in,
    matches_key,
)
from app.writes.gate import Gate
from app.writes.jobs import ReplicatedJobData
from app.writes.refused import Refused
from engine.core.containment import describe_error, report_item_failure
from engine.core.errors import ChronosError, InvalidDocument, NotReady, OutcomeUnknown
from engine.core.ids import new_request_id
from engine.federation.merging import OverruledEdit, apply_edit
from engine.model.jobs.job import Job
from engine.model.kinds import KINDS
from engine.model.resource import Resource
from engine.state.origin import Region
from engine.state.replicas import CALENDAR, ReplicationUpdate
from engine.state.replicated import job_key

CONCURRENT_WRITES_MAX: Final = 50
"""Maximum number of edits that wait for the Raft log at the same time."""
CREATE_BATCH_SIZE: Final = 500


class RemoteEditApplier:
    """Applies one batch of documents received from another region.

    Args:
        region: the name of the region that sent them.
        sharing: the rules for what regions share.
        gate: the write service.
        editions: provides the local versions of the documents.
        note: records replication metadata for documents that need no write.

    Attributes:
        errors: why a document could not be written, by key.
    """

    def __init__(
        self,
        region: str,
        sharing: Sharing,
        gate: Gate,
        editions: Editions,
        note: Callable[[ReplicationUpdate], Awaitable[None]],
    ):
        self._region = region
        self._sharing = sharing
        self._gate = gate
        self._editions = editions
        self._note = note
        self._write_slots = asyncio.Semaphore(CONCURRENT_WRITES_MAX)
        self.errors: dict[str, str] = {}

    async def take(self, documents: Sequence[RemoteDocument]) -> None:
        """Write the remote documents that differ from local ones, and record the rest as seen."""
        changes = await asyncio.to_thread(self._changes, documents)
        if same := [change.notes for change in changes if change.is_same]:
            await self._note(merge_notes(same))
        jobs = [change for change in changes if not change.is_same and change.is_job]
        new = [change for change in jobs if change.is_new and self._renamed_job(change) is None]
        # Write resources before the jobs that use them, and renames before old names are deleted.
        await self._write_all(
            change for change in changes if not change.is_same and not change.is_job
        )
        await self._write_all(change for change in jobs if change.is_new and change not in new)
        await self._write_all(change for change in jobs if not change.is_new)
        for first in range(0, len(new), CREATE_BATCH_SIZE):
            await self._create(new[first : first + CREATE_BATCH_SIZE])

    def _changes(self, documents: Iterable[RemoteDocument]) -> list[IncomingChange]:
        changes = []
        for remote in documents:
            if not matches_key(remote.key, remote.edition.body):
                self.errors[remote.key] = "was sent under a key that does not match its name"
                continue
            try:
                present = self._editions.present(remote.key, self._sharing)
                change = change_of(remote, present, self._sharing)
                if change is not None and self._is_wanted(change):
                    changes.append(change)
            except (HoldsSecret, NameClash, NotReady) as error:
                self.errors[remote.key] = str(error)
            except Exception as error:
                self._fail(remote.key, error)
        return changes

    def _is_wanted(self, change: IncomingChange) -> bool:
        """Return whether this region should apply a change from another region.

        A region that a job's placement rule does not list updates the jobs that it has, but takes
        no new ones.
        """
        is_new_job = change.is_job and change.is_new and self._renamed_job(change) is None
        return not is_new_job or self._sharing.wants_copy(change.rule)

    def _fail(self, key: str, error: Exception) -> None:
        """Record an unexpected error while replicating one resource."""
        report_item_failure("resource", key, error)
        self.errors[key] = describe_error(error)

    def _renamed_job(self, change: IncomingChange) -> Job | None:
        """Return the local job that has the same ID as an incoming job with a new name."""
        body = change.edition.body
        return self._editions.job(body["id"]) if body else None

    # ---- writing ----------------------------------------------------------------------------

    def _write_context(self, notes: ReplicationUpdate) -> dict[str, Any]:
        return {"actor": Region.from_name(self._region, notes), "request_id": new_request_id()}

    def _replicated_job_data(
        self, change: IncomingChange, generation: int, written: tuple[str, ...]
    ) -> ReplicatedJobData:
        body = change.edition.body or {}
        generation += self._sharing.part(change.rule)
        return ReplicatedJobData(
            body["id"], generation, written, body.get("ping", ""), change.authors
        )

    async def _create(self, changes: Sequence[IncomingChange]) -> None:
        """Create jobs in one batch, splitting it to isolate any job that is refused."""
        context = self._write_context(merge_notes(change.notes for change in changes))
        try:
            parsed = [(change, *job_in(change.edition.body or {})) for change in changes]
            shared = [
                self._replicated_job_data(job, job.generation, written)
                for job, _, written in parsed
            ]
            await self._gate.jobs.create(
                [document for _, document, _ in parsed], shared=shared, **context
            )
        except NotReady, OutcomeUnknown:
            raise
        except Exception as error:
            if middle := len(changes) // 2:
                await self._create(changes[:middle])
                await self._create(changes[middle:])
            elif isinstance(error, InvalidDocument | Refused):
                self.errors[changes[0].key] = _error_summary(error)
            else:
                self._fail(changes[0].key, error)

    async def _write_all(self, changes: Iterable[IncomingChange]) -> None:
        async with asyncio.TaskGroup() as tasks:
            for change in changes:
                tasks.create_task(self._write(change))

    async def _write(self, change: IncomingChange) -> None:
        """Write one replicated job or resource, or record why it was refused."""
        async with self._write_slots:
            try:
                try:
                    await self._apply_change(change)
                except InvalidDocument:
                    fallback = change.resolve_by_latest(
                        self._editions.now_us, self._sharing.local_region
                    )
                    if fallback is None:
                        raise
                    await self._apply_change(fallback)
            except ChronosError as error:
                self.errors[change.key] = _error_summary(error)
            except Exception as error:
                self._fail(change.key, error)

    async def _apply_change(self, change: IncomingChange) -> None:
        body, resource, context = (
            change.edition.body,
            change.present.resource,
            self._write_context(change.notes),
        )
        kind, _, name = change.key.split("/", 2)
        if change.is_job and body is not None:
            await self._write_job(change)
        elif isinstance(resource, Job):
            await self._gate.jobs.delete(resource.id, **context)
        elif kind == CALENDAR and body is not None:
            await self._gate.writer(CalendarWrites).save(
                calendar_in(body), if_version=None, **context
            )
        elif kind == CALENDAR:
            await self._gate.writer(CalendarWrites).delete(name, **context)
        elif body is not None:
            await self._gate.resources.apply([(KINDS[kind], body)], **context)
        elif isinstance(resource, Resource):
            await self._gate.resources.delete(resource, **context)

    async def _write_job(self, change: IncomingChange) -> None:
        job = change.present.resource
        if not isinstance(job, Job):
            await self._rename(change)
        elif job.id == (change.edition.body or {})["id"]:
            await self._update(change, job)
        else:
            # Created in two regions at once, so one ID wins. Do not offer the job until it is
            # replaced.
            delete_notes = structs.replace(change.notes, things={change.key: None})
            await self._gate.jobs.delete(job.id, **self._write_context(delete_notes))
            create_notes = structs.replace(change.notes, before={change.key: 0}, conflicts=())
            await self._create([replace(change, notes=create_notes)])

    async def _update(self, change: IncomingChange, job: Job) -> None:
        body, generation = change.edition.body or {}, change.generation
        local = change.present.edition
        if generation == generation_of(job) and local and local.body:
            generation += has_different_schedule(local.body, body)
        document, written = job_in(body)
        shared = self._replicated_job_data(change, generation, written)
        await self._gate.jobs.update(
            job.id, document, shared=shared, **self._write_context(change.notes)
        )

    async def _rename(self, change: IncomingChange) -> None:
        """Apply a job's rename from another region. If both renamed it, the later name wins."""
        job = self._renamed_job(change)
        assert job is not None, "only renamed jobs reach this method"
        key, region, now = job_key(job), self._sharing.local_region, self._editions.now_us
        present = self._editions.present(key, self._sharing)
        assert present.edition is not None, "an existing job has an edition"
        remote_rank = change.edition.stamp.document_rank
        if present.edition.stamp.document_rank > remote_rank:
            deletion = apply_edit(change.edition, None, now, region)
            await self._note(
                change.with_local_version(
                    deletion, OverruledEdit(remote_rank, change.edition.body)
                ).notes
            )
            return
        replica = replica_of(apply_edit(present.edition, None, now, region).stamp)
        old = ReplicationUpdate(things={key: replica}, before={key: present.mark})
        named = replace(change, present=present, notes=merge_notes([change.notes, old]))
        await self._update(named, job)


def _error_summary(error: ChronosError) -> str:
    if isinstance(error, InvalidDocument) and error.problems:
        return "; ".join(map(str, error.problems[:3]))
    return str(error)
