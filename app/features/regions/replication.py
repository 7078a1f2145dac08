"""Leader task that replicates shared jobs and resources between regions.

Local changes are recorded in the Raft log together with the edits that they consist of. One task
per other region polls that region for newly recorded edits, and applies the differences here.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import islice
from typing import Any, Final

import msgspec
import structlog

from app.features.regions.changes import RemoteDocument
from app.features.regions.edit_feed import DOCUMENTS_PER_REQUEST_MAX
from app.features.regions.editions import Editions, EditTracker, FindBefore, all_keys, replica_of
from app.features.regions.previous_versions import PreviousVersionFinder
from app.features.regions.remote_edits import RemoteEditApplier
from app.features.regions.sharing import (
    DEFAULT_PLACING,
    HoldsSecret,
    Sharing,
    body_of,
    generation_of,
    job_in,
    tags_of,
)
from app.node.context import NodeContext
from app.node.remote_clusters import ClusterClient, ClusterConnector, cluster_connector
from app.node.resource_tasks import ResourceTasks
from app.writes.gate import Gate
from app.writes.jobs import ReplicatedJobData
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained, describe_error, report_item_failure
from engine.core.errors import ChronosError, NotReady
from engine.core.ids import new_request_id
from engine.federation.merging import Stamp, common_clock
from engine.model.jobs.job import Job
from engine.model.resource import REGION, Resource
from engine.raft.store import Store
from engine.state.messages.replicas import NoteReplicas
from engine.state.origin import Region
from engine.state.replicas import Conflict, ReplicationUpdate, edit_fingerprint
from engine.state.replicated import job_key

log = structlog.get_logger(__name__)

RECORD_INTERVAL_S: Final = 0.25
"""Seconds between writes of local edits to the replication records."""
POLL_INTERVAL_S: Final = 1.0
"""Seconds between polls of another region for its edits."""
RETRY_DELAY_S: Final = 5.0
"""Seconds to wait after a failure, and before retrying a change that was refused here."""
FULL_SCAN_INTERVAL_US: Final = 600 * SECOND_US
"""Interval between full comparisons of all documents, regardless of recorded edits."""
RECORD_BATCH_SIZE: Final = 2_000
TOMBSTONE_RETENTION_US: Final = 90 * 86_400 * SECOND_US
"""How long the record of a deleted job or resource is kept."""


class RegionReplicator:
    """Records local edits, and pulls and applies the edits of other regions.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        store: the replicated store.
        gate: the write service, which applies edits from other regions.
        dialer: opens connections to the other regions' APIs.
        epoch: returns the epoch of this node's leadership.
        clock: the cluster clock.
        find_before: see `Editions`.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        gate: Gate,
        dialer: ClusterConnector,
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
        self._edits = EditTracker()
        self._cached = (store.view.resource_changes, store.view.register), Sharing(store.view)
        self._replicated = store.view.replicated
        self._clock_offsets_us: dict[str, int] = {}
        self._last_full_scan_us = clock.monotonic_us()
        self._writing = asyncio.Lock()
        self._readers = ResourceTasks("region-reader", store.view, self._watch)
        store.subscribe(self._edits.on_committed)

    @property
    def _sharing(self) -> Sharing:
        """The current rules for which jobs and resources are shared with other regions."""
        view = self._store.view
        if self._cached[0] != (version := (view.resource_changes, view.register)):
            self._cached = version, Sharing(view)
        return self._cached[1]

    async def run(self) -> None:
        """Replicate jobs and resources between regions, until cancelled."""
        view, seen_changes = self._store.view, -1
        self._edits.is_over = True
        try:
            while True:
                if seen_changes != (seen_changes := view.resource_changes):
                    remote_regions = (
                        region for region in view.resources(REGION) if region.body.get("connection")
                    )
                    await self._readers.follow(
                        (region, region.body["connection"]) for region in remote_regions
                    )
                try:
                    await self._note()
                except Exception as error:  # one bad document must not stop replication for all
                    self._edits.is_over = True
                    log.warning("local edits not recorded yet", reason=str(error))
                    await asyncio.sleep(RETRY_DELAY_S)
                await asyncio.sleep(RECORD_INTERVAL_S)
        finally:
            await self._readers.end()

    # ---- local edits ----

    async def _note(self) -> None:
        """Record local edits in the Raft log, so that other regions can fetch them."""
        keys: Iterable[str] = self._edits.pop_keys()
        if not self._sharing.local_region:
            return
        now = self._clock.monotonic_us()
        if self._edits.is_over or now - self._last_full_scan_us > FULL_SCAN_INTERVAL_US:
            self._edits.is_over, self._last_full_scan_us = False, now
            keys = await asyncio.to_thread(all_keys, self._store.view)
        remaining = iter(keys)
        while part := list(islice(remaining, RECORD_BATCH_SIZE)):
            async with self._writing:
                notes = await asyncio.to_thread(self._collect_notes, part)
                if notes.things or notes.faults:
                    await self._propose(notes)
                for job in await asyncio.to_thread(self._misnumbered_jobs, part):
                    with contained("job", job.id):
                        await self._fix_generation(job)

    def _collect_notes(self, keys: Sequence[str]) -> ReplicationUpdate:
        """Return the replication metadata for unrecorded local edits and expired deletions."""
        notes, errors = ReplicationUpdate(), self._replicated.errors()
        forgotten_us = self._clock.now_us() - TOMBSTONE_RETENTION_US
        for key in keys:
            resource, replica = self._replicated.document(key), self._replicated.replica(key)
            if replica is not None and replica.mark == edit_fingerprint(resource):
                if resource is None and replica.at < forgotten_us:
                    notes.things[key] = None
                continue
            if resource is not None and self._sharing.rule(key, tags_of(resource)) is None:
                continue
            try:
                present = self._editions.present(key, self._sharing)
            except HoldsSecret as error:
                if errors.get(key) != str(error):
                    notes.faults[key] = str(error)
                continue
            except NotReady:
                self._edits.requeue(key)
                continue
            except Exception as error:
                report_item_failure("resource", key, error)
                if errors.get(key) != (reason := describe_error(error)):
                    notes.faults[key] = reason
                continue
            if present.edition is not None:
                notes.things[key] = replica_of(present.edition.stamp)
                notes.before[key] = present.mark
                if key in errors:
                    notes.faults[key] = ""
        return notes

    def _misnumbered_jobs(self, keys: Sequence[str]) -> list[Job]:
        """Return the jobs whose schedule version lacks this region's offset or has it needlessly.

        The offset gives a job that runs in every region different run IDs in each.
        """
        jobs = (self._replicated.document(key) for key in keys)
        return [
            job for job in jobs if isinstance(job, Job) and self._missing_offset(job) is not None
        ]

    def _missing_offset(self, job: Job) -> int | None:
        """Return the offset that a job's schedule version needs here, or None if it has it.

        The offset gives a job that runs in every region different run IDs in each.
        """
        rule = self._sharing.rule(job_key(job), job.spec.tags)
        part = self._sharing.part(rule or DEFAULT_PLACING)
        return None if job.generation - generation_of(job) == part else part

    async def _fix_generation(self, job: Job) -> None:
        """Correct the offset in a job's schedule version that makes run IDs differ by region."""
        key, part = job_key(job), self._missing_offset(job)
        replica = self._replicated.replica(key)
        if replica is None or part is None or replica.mark != edit_fingerprint(job):
            return  # leave an edit that was not replicated, such as one with a secret, unchanged
        document, written = job_in(body_of(job))
        notes = ReplicationUpdate(things={key: replica}, before={key: replica.mark})
        try:
            await self._gate.jobs.update(
                job.id,
                document,
                shared=ReplicatedJobData(
                    job.id, part + generation_of(job), written, authors=job.authored_by
                ),
                actor=Region.from_name(self._sharing.local_region, notes),
                request_id=new_request_id(),
            )
        except ChronosError as error:
            log.info("job generation not updated for region yet", job=key, reason=str(error))

    async def _propose(self, notes: ReplicationUpdate) -> None:
        command = NoteReplicas(epoch=self._epoch(), notes=notes)
        await self._store.propose(command, actor=self._node)

    # ---- edits from other regions ----

    async def _watch(self, region: Resource) -> None:
        """Pull another region's edits until cancelled, reconnecting after errors."""
        reason = ""
        while True:
            try:
                async with await self._dialer.calls(region) as calls:
                    await self._follow(region.name, calls)
            except Exception as error:  # a bad response from one region must not affect the others
                if reason != (reason := str(error) or type(error).__name__):
                    log.info("replication from region failed", region=region.name, reason=reason)
            self._clock_offsets_us.pop(region.name, None)
            await asyncio.sleep(RETRY_DELAY_S)

    async def _follow(self, region: str, calls: ClusterClient) -> None:
        after, whole_us, refused = -1, self._clock.monotonic_us(), dict[str, str]()
        tried_us, scope = whole_us, self._sharing.scope
        while True:
            asked_us = self._clock.now_us()
            response = await calls.request(
                "GET", "/api/v1/regions/-/edits", params={"after": f"{after}"}
            )
            self._clock_offsets_us[region] = (asked_us + self._clock.now_us()) // 2 - response[
                "now_us"
            ]
            self._editions.ahead_us = common_clock(self._clock_offsets_us.values())
            now = self._clock.monotonic_us()
            missing_keys = [key for key, *stamp in response["edits"] if self._is_behind(key, stamp)]
            if refused and now - tried_us > RETRY_DELAY_S * SECOND_US:
                missing_keys += refused.keys() - {*missing_keys}
                tried_us = now
            await self._fetch(region, calls, missing_keys, refused)
            await self._record_conflicts(response["conflicts"])
            after = response["upto"]
            # Edits that were ignored because no placement selected them may be shared now.
            if scope != (scope := self._sharing.scope) or now - whole_us > FULL_SCAN_INTERVAL_US:
                after, whole_us = -1, now
            elif not response["more"]:
                await asyncio.sleep(POLL_INTERVAL_S)

    def _is_behind(self, key: str, remote_stamp: Sequence[Any]) -> bool:
        """Return whether another region's copy has unseen edits or a later schedule version."""
        replica, (*stamp, generation) = self._replicated.replica(key), remote_stamp
        if replica is None or not replica.includes(msgspec.convert(stamp, Stamp)):
            return True
        return bool(generation > generation_of(self._replicated.document(key)))

    async def _fetch(
        self, region: str, calls: ClusterClient, keys: Sequence[str], refused: dict[str, str]
    ) -> None:
        """Fetch documents from a region and apply them, recording refused ones for a retry."""
        remaining = list(keys)
        while remaining:
            part = remaining[:DOCUMENTS_PER_REQUEST_MAX]
            response = await calls.request("POST", "/api/v1/regions/-/documents", {"things": part})
            documents = [msgspec.convert(raw, RemoteDocument) for raw in response["documents"]]
            handled = {*response["unknown"], *(document.key for document in documents)}
            remaining = [key for key in remaining if key not in handled]
            async with self._writing:
                taking = RemoteEditApplier(
                    region, self._sharing, self._gate, self._editions, self._propose
                )
                await taking.take(documents)
            for document in documents:
                refused.pop(document.key, None)
            refused |= taking.errors
            await self._record_errors(
                {document.key: taking.errors.get(document.key, "") for document in documents}
            )
            if not handled:
                break

    async def _record_errors(self, errors: Mapping[str, str]) -> None:
        """Record the replication errors of resources, if they have changed."""
        recorded = self._replicated.errors()
        news = {key: error for key, error in errors.items() if recorded.get(key, "") != error}
        if news:
            await self._propose(ReplicationUpdate(faults=news))

    async def _record_conflicts(self, conflicts: Sequence[Any]) -> None:
        """Record the new or updated conflicts that another region reported."""
        find_conflict = self._replicated.conflict
        received = (msgspec.convert(raw, Conflict) for raw in conflicts)
        if news := tuple(
            conflict for conflict in received if conflict.supersedes(find_conflict(conflict.id))
        ):
            await self._propose(ReplicationUpdate(conflicts=news))


def replicator(node: NodeContext) -> RegionReplicator:
    return RegionReplicator(
        node.id,
        node.store,
        node.gate,
        node.get(cluster_connector),
        epoch=node.epoch,
        clock=node.clock,
        find_before=PreviousVersionFinder(node.history, node.replication.queries),
    )
