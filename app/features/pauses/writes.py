"""Starts, schedules and ends pauses of jobs."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from app.writes.gate import Gate
from app.writes.policies import add_warning
from app.writes.refused import Refused, known_job
from app.writes.selectors import scoped_pause
from engine.core.ids import pause_id
from engine.model.pause import Pause, Scope, ScopeKind
from engine.model.pause_document import parse_pause
from engine.state.messages.pauses import PauseJobs, ResumeJobs


class PauseWrites:
    """Write operations on pauses."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._store = gate.store
        self._clock = gate.clock

    async def pause(self, document: Mapping[str, Any], *, actor: str, request_id: str) -> Pause:
        """Pause the jobs in a scope, from now or from a later time.

        Raises:
            InvalidDocument: the pause document is invalid.
            Refused: the job does not exist, or there are too many pauses.
        """
        identity = pause_id(request_id)
        existing = self._find_pause(identity)
        if existing is not None:  # a repeated request
            return existing

        def pause() -> PauseJobs:
            requested = parse_pause(document, identity, actor, self._clock.now_us())
            requested = replace(requested, scope=scoped_pause(requested.scope, actor))
            if requested.scope.kind is ScopeKind.JOB:
                job = known_job(self._store.view, requested.scope.value, actor)
                requested = replace(requested, scope=Scope(ScopeKind.JOB, job.id))
            return PauseJobs(pause=requested)

        await self._proposer.decide(pause, actor, request_id)
        begun = self._find_pause(identity) or pause().pause
        self._warn_about_regions(begun)
        return begun

    def _warn_about_regions(self, pause: Pause) -> None:
        view = self._store.view
        regions = view.locator
        job = view.job(pause.scope.value) if pause.scope.kind is ScopeKind.JOB else None
        if regions.placement(job.spec) if job else view.replicated.has_handoffs:
            message = (
                f"this pause applies only in the region {regions.region}; to stop a shared job in "
                "all regions, disable it, or pause it in each"
            )
            add_warning("pause", ("", pause.id), "scope", message)

    async def pass_over(self, *, note: str, actor: str, request_id: str) -> None:
        """Skip all fire times that are due but not yet decided, recording a note as the reason.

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
        """End a pause now, or with `dry_run` only look it up. Return the pause as it was before.

        Raises:
            Refused: the pause does not exist.
        """
        pause = self._find_pause(identity)
        if pause is None:  # other nodes may already know it
            await self._proposer.barrier()
            pause = self._find_pause(identity)
        if pause is None:
            raise Refused("NOT_FOUND", f"there is no pause {identity}")
        command = ResumeJobs(id=identity)
        if dry_run:
            self._proposer.check(command, actor)
        else:
            await self._proposer.propose(command, actor, request_id)
        return pause

    def _find_pause(self, identity: str) -> Pause | None:
        return next((pause for pause in self._store.view.pauses() if pause.id == identity), None)
