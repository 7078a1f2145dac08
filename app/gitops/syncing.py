"""Keeps the cluster to its Git repositories, while this node leads."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from pathlib import Path
from typing import Any, Final

import structlog
from msgspec import structs

from app.gate.gate import Gate
from app.gate.refused import Refused
from app.gitops.faults import placed, words
from app.gitops.fetcher import Fetcher
from app.gitops.plan import Plan, Thing, drifted, known_files, plan_of, version_of
from app.gitops.removal import remove
from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError, InvalidDocument, NotReady, OutcomeUnknown
from engine.core.ids import Instant, new_request_id
from engine.dispatch.egress import Egress
from engine.guard.repository import caller_of
from engine.model.job_references import creation_order
from engine.model.kinds import KINDS
from engine.model.kinds.repository import RepositorySpec
from engine.model.resource import REPOSITORY, Resource
from engine.model.synced import Held, Synced
from engine.raft.store import Store
from engine.state.messages.repositories import NoteSync

log = structlog.get_logger(__name__)

LOOK_S: Final = 1.0
AT_ONCE: Final = 50
"""So many edits wait for the log together."""
CREATED_AT_ONCE: Final = 5_000
FROM_GIT: Final = "from Git"


class Repositories:
    """See the module.

    Args:
        node: this node's id, the actor of its notes.
        gate: writes what the repositories say, within their namespaces and all policies.
        epoch: under which this node leads.
        clock: the cluster's time.
        egress: opens the connections that repositories name.
        folder: where this node keeps what it fetched.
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
    ):
        self._node = node
        self._store = store
        self._gate = gate
        self._epoch = epoch
        self._clock = clock
        self._fetcher = Fetcher(egress, folder)
        self._looked: dict[str, tuple[Instant, int]] = {}
        """When each was looked at last, and which edition of it."""

    async def run(self) -> None:
        """Look again and again, until cancelled."""
        self._looked.clear()
        while True:
            for one in self._store.view.resources(REPOSITORY):
                try:
                    if self._store.view.is_active(one):
                        await self._sync_if_due(one)
                except (NotReady, OutcomeUnknown) as error:
                    log.warning("sync status not recorded", repository=one.name, error=str(error))
                except Exception as error:
                    report_item_failure("repository", one.name, error)
            await asyncio.sleep(LOOK_S)

    async def _sync_if_due(self, repository: Resource) -> None:
        try:
            reason = await self.is_due(repository)
        except Exception as error:
            await self._record_failure(repository, self._store.view.synced(repository.name), error)
            return
        if reason:
            await self.look(repository, is_forced=reason != "time")

    async def is_due(self, one: Resource) -> str:
        """Why to look at a repository now; "" where there is no reason."""
        view, now = self._store.view, self._clock.now_us()
        synced = view.synced(one.name)
        looked_us, edition = self._looked.get(one.name, (0, 0))
        if edition != one.version:
            return "edited"
        if synced.asked_us > looked_us:
            return "asked"
        interval = parse_duration(one.body.get("interval", "1m"))
        if now - looked_us >= interval:
            return "time"
        heals = one.body.get("drift", "heal") == "heal" and not (synced.fault or synced.removing)
        if heals and await asyncio.to_thread(drifted, view, synced.things):
            return "drift"
        return ""

    async def look(self, one: Resource, *, is_forced: bool) -> None:
        """Sync a repository, and note it where that fails."""
        now, synced = self._clock.now_us(), self._store.view.synced(one.name)
        self._looked[one.name] = now, one.version
        try:
            await self.sync(one, synced, is_forced=is_forced)
        except Exception as error:
            await self._record_failure(one, synced, error)

    async def _record_failure(self, repository: Resource, synced: Synced, error: Exception) -> None:
        if not isinstance(error, ChronosError | OSError):
            report_item_failure("repository", repository.name, error)
        message = words(error)
        log.warning("repository not synced", repository=repository.name, error=message)
        if message != synced.fault:
            await self._note(repository, synced.tried, fault=message)

    async def sync(self, one: Resource, synced: Synced, *, is_forced: bool) -> None:
        """Bring the cluster to the latest commit.

        Raises:
            ChronosError: it cannot be read, or something in it is refused.
        """
        spec = RepositorySpec.model_construct(None, **one.body)
        asked = await self._fetcher.checkout(spec)
        lost = drifted(self._store.view, synced.things) if spec.drift == "heal" else []
        if not (is_forced or lost or synced.fault) and (
            await self._fetcher.head(asked) == synced.tried
        ):
            return
        view, reverted = self._store.view, frozenset(lost)
        digests = await asyncio.to_thread(known_files, view, synced, reverted)
        commit, found = await self._fetcher.read(structs.replace(asked, digests=digests))
        plan = await asyncio.to_thread(plan_of, view, one.name, synced, commit, found, reverted)
        if plan.needs_approval(synced, spec.removals) and synced.agreed != commit:
            if synced.removing != plan.gone or synced.tried != commit:
                await self._note(one, commit, removing=plan.gone)
            return
        kept_now = dict(plan.moved)
        try:
            await self._apply(one, spec, plan, kept_now)
            await remove(view, self._gate, plan.deleted, caller_of(one.name, spec), FROM_GIT)
        except (ChronosError, ExceptionGroup) as error:
            fault = words(error)
            if (fault, commit) != (synced.fault, synced.tried) or any(
                synced.things.get(key) != held for key, held in kept_now.items()
            ):
                # What was written is the repository's from now on, also if it says otherwise next.
                await self._note(one, commit, kept=kept_now, fault=fault)
            return
        ignored = plan.ignored if view.level() >= 4 and plan.ignored != synced.ignored else None
        is_changed = kept_now or plan.gone or ignored is not None or synced.commit != commit
        if is_changed or synced.fault or synced.removing:
            await self._note(one, commit, kept=kept_now, gone=plan.gone, ignored=ignored)

    # ---- writing ----------------------------------------------------------------------------

    async def _apply(
        self, one: Resource, spec: RepositorySpec, plan: Plan, kept: dict[str, Held]
    ) -> None:
        """Write what differs, and note in `kept` what is here."""
        actor, view = caller_of(one.name, spec), self._store.view
        jobs = [thing for thing in plan.wanted.values() if thing.is_job]
        others = [thing for thing in plan.wanted.values() if not thing.is_job]

        async def do(things: Sequence[Thing], work: Coroutine[Any, Any, Any]) -> None:
            try:
                await work
            except InvalidDocument as error:
                raise InvalidDocument([placed(fault, things) for fault in error.problems]) from None
            kept.update(
                (thing.key, Held(version_of(view, thing.key), thing.digest)) for thing in things
            )

        if others:
            told = [(KINDS[thing.document["kind"]], thing.document) for thing in others]
            await do(
                others,
                self._gate.resources.apply(
                    told, actor=actor, request_id=new_request_id(), jobs=[job.name for job in jobs]
                ),
            )
        new = [thing for thing in jobs if view.job(thing.name) is None]
        if len(new) > CREATED_AT_ONCE:
            new = await asyncio.to_thread(_referenced_first, new)
        for first in range(0, len(new), CREATED_AT_ONCE):
            part = new[first : first + CREATED_AT_ONCE]
            documents = [thing.as_job() for thing in part]
            await do(
                part,
                self._gate.jobs.create(documents, actor=actor, request_id=new_request_id()),
            )
        at_once, conflicting = asyncio.Semaphore(AT_ONCE), list[Thing]()

        async def update(thing: Thing) -> None:
            edit = self._gate.jobs.update(
                thing.name,
                thing.as_job(),
                actor=actor,
                request_id=new_request_id(),
                comment=FROM_GIT,
            )
            await do([thing], edit)

        async def try_update(thing: Thing) -> None:
            async with at_once:
                try:
                    await update(thing)
                except Refused as error:
                    if error.code != "CONFLICT":
                        raise
                    conflicting.append(thing)

        async with asyncio.TaskGroup() as tasks:
            for thing in jobs:
                if thing.key not in kept:
                    tasks.create_task(try_update(thing))
        # A reversed dependency forms a cycle until the other job is updated.
        for thing in _referenced_first(conflicting):
            await update(thing)

    async def _note(self, one: Resource, commit: str, **how: Any) -> None:
        command = NoteSync(epoch=self._epoch(), repository=one.name, commit=commit, **how)
        await self._store.propose(command, actor=self._node)


def _referenced_first(jobs: Sequence[Thing]) -> list[Thing]:
    return [jobs[index] for index in creation_order([job.document for job in jobs])]
