"""Pauses: begun now or planned, and ended."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from app.gate.policies import add_warning
from app.gate.proposer import Proposer
from app.gate.refused import Refused, known_job
from engine.core.clock import Clock
from engine.core.ids import pause_id
from engine.model.pause import Pause, Scope, ScopeKind
from engine.model.pause_document import parse_pause
from engine.raft.store import Store
from engine.state.messages.pauses import PauseJobs, ResumeJobs


class Pauses:
    """What people write of pauses."""

    def __init__(self, proposer: Proposer, store: Store, clock: Clock):
        self._proposer = proposer
        self._store = store
        self._clock = clock

    async def pause(self, document: Mapping[str, Any], *, actor: str, request_id: str) -> Pause:
        """Hold back the fire times of a scope, from now or a later moment on.

        Raises:
            InvalidDocument: the document's faults.
            Refused: there is no such job, or there are too many pauses.
        """
        identity = pause_id(request_id)
        known = self._known(identity)
        if known is not None:  # the same request once more
            return known

        def pause() -> PauseJobs:
            asked = parse_pause(document, identity, actor, self._clock.now_us())
            if asked.scope.kind is ScopeKind.JOB:
                job = known_job(self._store.view, asked.scope.value, actor)
                asked = replace(asked, scope=Scope(ScopeKind.JOB, job.id))
            return PauseJobs(pause=asked)

        await self._proposer.decide(pause, actor, request_id)
        begun = self._known(identity) or pause().pause
        self._warn_about_regions(begun)
        return begun

    def _warn_about_regions(self, pause: Pause) -> None:
        view = self._store.view
        where = view.whereabouts
        job = view.job(pause.scope.value) if pause.scope.kind is ScopeKind.JOB else None
        if where.placing(job.spec) if job else view.replicated.has_handoffs:
            message = (
                f"this pause applies only in the region {where.region}; to stop a shared job in "
                "all regions, disable it, or pause it in each"
            )
            add_warning("pause", ("", pause.id), "scope", message)

    async def pass_over(self, *, note: str, actor: str, request_id: str) -> None:
        """Have all fire times that came due up to now and are not decided skipped, with a note.

        Raises:
            Refused: there are too many pauses.
        """
        now = self._clock.now_us()
        first = min(self._store.view.next_fires().values(), default=now)
        if first < now:
            scope = Scope(ScopeKind.ALL)
            pause = Pause(
                id=pause_id(request_id),
                scope=scope,
                from_us=first,
                until_us=now,
                note=note,
                by=actor,
            )
            await self._proposer.propose(PauseJobs(pause=pause), actor, request_id)

    async def resume(
        self, identity: str, *, actor: str, request_id: str, dry_run: bool = False
    ) -> Pause:
        """End a pause now, or with `dry_run` only find it; the answer is as it was before.

        Raises:
            Refused: there is no such pause.
        """
        pause = self._known(identity)
        if pause is None:  # it may be known to the others
            await self._proposer.barrier()
            pause = self._known(identity)
        if pause is None:
            raise Refused("NOT_FOUND", f"there is no pause {identity}")
        command = ResumeJobs(id=identity)
        if dry_run:
            self._proposer.check(command, actor)
        else:
            await self._proposer.propose(command, actor, request_id)
        return pause

    def _known(self, identity: str) -> Pause | None:
        return next((one for one in self._store.view.pauses() if one.id == identity), None)
