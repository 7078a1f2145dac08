"""Leader task that keeps jobs and resources in sync with their Git repositories."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import structlog
from msgspec import structs

from app.features.gitops.errors import describe_sync_error
from app.features.gitops.fetcher import Fetcher
from app.features.gitops.job_code import CodePacker
from app.features.gitops.plan import (
    Plan,
    drifted,
    known_files,
    plan_sync,
    version_of,
    warn_about_unmatched_selectors,
)
from app.features.gitops.removal import remove
from app.features.gitops.sync_warnings import with_warnings
from app.features.gitops.templates import TemplateSync
from app.features.gitops.validation import apply_resources, plan_commit_jobs, unaffected_jobs
from app.writes.gate import Gate
from app.writes.job_plan import JobWriter
from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError, InvalidDocument, NotReady, OutcomeUnknown
from engine.core.ids import Instant, new_request_id
from engine.dispatch.egress import Egress
from engine.files.store import ContentStore
from engine.guard.repository import repository_caller
from engine.model.document_keys import JOB
from engine.model.kinds.repository import RepositorySpec
from engine.model.repository_sync import RepositorySyncState, SyncedResource
from engine.model.resource import REPOSITORY, Resource
from engine.raft.store import Store
from engine.state.messages.repositories import NoteSync

log = structlog.get_logger(__name__)

POLL_INTERVAL_S: Final = 1.0
MAX_CONCURRENT_CATALOGUES: Final = 2
"""Each needs a process, or a thread for as long as its server does not respond."""
FROM_GIT: Final = "from Git"


class GitOpsController:
    """Polls Git repositories and applies the jobs and resources that they define.

    Args:
        node: this node's ID, recorded as the actor of sync status updates.
        gate: the write service, which enforces each repository's namespaces and all policies.
        epoch: returns the epoch of this node's leadership.
        clock: the cluster clock.
        egress: opens the connections that repositories refer to.
        folder: the directory in which this node caches fetched repositories.
        contents: where this node stores the code of jobs.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        gate: Gate,
        *,
        epoch: Callable[[], int],
        clock: Clock,
        egress: Egress,
        folder: Path,
        contents: ContentStore,
    ):
        self._node = node
        self._store = store
        self._gate = gate
        self._epoch = epoch
        self._clock = clock
        self._contents = contents
        self._fetcher = Fetcher(egress, folder)
        self._last_checked: dict[str, tuple[Instant, int]] = {}
        """Time of the last check and the resource version checked, by repository name."""

    async def run(self) -> None:
        """Sync every active repository whenever it is due, until cancelled."""
        self._last_checked.clear()
        # Catalogues are on other people's servers, which must not hold up the team's own syncs.
        catalogues: dict[str, asyncio.Task[None]] = {}
        at_once = asyncio.Semaphore(MAX_CONCURRENT_CATALOGUES)

        async def sync_catalogue(repository: Resource) -> None:
            async with at_once:
                await self._sync_contained(repository)

        async with asyncio.TaskGroup() as tasks:
            while True:
                catalogues = {name: task for name, task in catalogues.items() if not task.done()}
                for repository in self._store.view.resources(REPOSITORY):
                    if repository.name in catalogues:
                        continue  # its last sync has not ended
                    if repository.body.get("catalogue"):
                        catalogues[repository.name] = tasks.create_task(sync_catalogue(repository))
                    else:
                        await self._sync_contained(repository)
                await asyncio.sleep(POLL_INTERVAL_S)

    async def _sync_contained(self, repository: Resource) -> None:
        try:
            if self._store.view.is_active(repository):
                await self._sync_if_due(repository)
        except (NotReady, OutcomeUnknown) as error:
            log.warning("sync status not recorded", repository=repository.name, error=str(error))
        except Exception as error:
            report_item_failure("repository", repository.name, error)

    async def _sync_if_due(self, repository: Resource) -> None:
        try:
            reason = await self.is_due(repository)
        except Exception as error:
            await self._record_failure(
                repository, self._store.view.sync_state(repository.name), error
            )
            return
        if reason:
            await self.sync_repository(repository, is_forced=reason != "time")

    async def is_due(self, repository: Resource) -> str:
        """Return the reason to sync a repository now, or "" if no sync is due."""
        view, now = self._store.view, self._clock.now_us()
        synced = view.sync_state(repository.name)
        looked_us, edition = self._last_checked.get(repository.name, (0, 0))
        if edition != repository.version:
            return "edited"
        if synced.asked_us > looked_us:
            return "asked"
        interval = parse_duration(repository.body.get("interval", "1m"))
        if now - looked_us >= interval:
            return "time"
        heals = repository.body.get("drift", "heal") == "heal" and not (
            synced.fault or synced.removing
        )
        if heals and await asyncio.to_thread(drifted, view, synced.things):
            return "drift"
        return ""

    async def sync_repository(self, repository: Resource, *, is_forced: bool) -> None:
        """Sync a repository, and record any error in its sync status."""
        now, synced = self._clock.now_us(), self._store.view.sync_state(repository.name)
        self._last_checked[repository.name] = now, repository.version
        try:
            await self.sync(repository, synced, is_forced=is_forced)
        except Exception as error:
            await self._record_failure(repository, synced, error)

    async def _record_failure(
        self, repository: Resource, synced: RepositorySyncState, error: Exception
    ) -> None:
        if not isinstance(error, ChronosError | OSError):
            report_item_failure("repository", repository.name, error)
        message = describe_sync_error(error)
        log.warning("repository not synced", repository=repository.name, error=message)
        if message != synced.fault:
            await self._note(repository, synced.tried, fault=message)

    async def sync(
        self, repository: Resource, synced: RepositorySyncState, *, is_forced: bool
    ) -> None:
        """Apply the latest commit of a repository to the cluster.

        Raises:
            ChronosError: the repository cannot be read, or one of its definitions is refused.
        """
        spec = RepositorySpec.model_construct(None, **repository.body)
        fetch_request = await self._fetcher.checkout(spec)
        lost = drifted(self._store.view, synced.things) if spec.drift == "heal" else []
        if not (is_forced or lost or synced.fault) and (
            await self._fetcher.head(fetch_request) == synced.tried
        ):
            return
        view, reverted = self._store.view, frozenset(lost)
        digests = await asyncio.to_thread(known_files, view, repository.name, synced, reverted)
        commit, contents = await self._fetcher.read(structs.replace(fetch_request, digests=digests))
        plan = await asyncio.to_thread(
            plan_sync, view, repository.name, synced, commit, contents, reverted
        )
        if plan.needs_approval(synced, spec.removals) and synced.agreed != commit:
            if synced.removing != plan.removed or synced.tried != commit:
                await self._note(repository, commit, removing=plan.removed)
            return
        actor = repository_caller(repository.name, spec)
        packer = CodePacker(view, self._fetcher.folder, fetch_request, actor, self._contents)
        unpacked = await packer.pack(plan)
        kept_now, errors = dict(plan.moved), list[Exception]()
        templates = TemplateSync(self._gate, plan, actor, is_catalogue=spec.catalogue)
        await templates.check(packer)
        try:
            await templates.publish()
            await self._apply(plan, actor, kept_now)
            if not unpacked:  # a job that seems removed may be renamed by one of those
                await remove(view, self._gate, plan.deleted, actor, FROM_GIT)
            await templates.withdraw_removed()
        except (ChronosError, ExceptionGroup) as error:
            errors.append(error)
        if problems := [*templates.problems, *unpacked]:
            errors.insert(0, InvalidDocument(problems))
        if errors:
            message = "; ".join(map(describe_sync_error, errors))
            if (message, commit) != (synced.fault, synced.tried) or any(
                synced.things.get(key) != entry for key, entry in kept_now.items()
            ):
                # The repository manages whatever was already written, even if its next commit
                # differs.
                await self._note(repository, commit, kept=kept_now, fault=message)
            return
        await asyncio.to_thread(warn_about_unmatched_selectors, view, plan)
        notes = with_warnings(plan.ignored, plan.warnings)
        ignored = notes if notes != synced.ignored else None
        is_changed = kept_now or plan.removed or ignored is not None or synced.commit != commit
        if is_changed or synced.fault or synced.removing:
            await self._note(repository, commit, kept=kept_now, gone=plan.removed, ignored=ignored)

    async def _apply(self, plan: Plan, actor: str, applied: dict[str, SyncedResource]) -> None:
        """Write the changed resources and jobs, and record their new versions in `applied`."""

        def record(key: str) -> None:
            version = version_of(self._store.view, key)
            applied[key] = SyncedResource(version, plan.wanted[key].digest)

        await apply_resources(self._gate, plan, actor, dry_run=False)
        for source in plan.wanted_resources:
            record(source.key)
        jobs, problems = await plan_commit_jobs(self._gate, plan, actor, dry_run=False)
        writer = JobWriter(
            self._gate, actor, new_request_id(), FROM_GIT, lambda job: record(f"{JOB}/{job.name}")
        )
        await writer.write(unaffected_jobs(plan, jobs))
        InvalidDocument.raise_if_any(problems)

    async def _note(self, repository: Resource, commit: str, **fields: Any) -> None:
        command = NoteSync(epoch=self._epoch(), repository=repository.name, commit=commit, **fields)
        await self._store.propose(command, actor=self._node)
