"""Jobs: created, edited, switched on and off, and deleted."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final, NamedTuple

from msgspec import structs

from app.gate.fire_times import FireTimes
from app.gate.level import ClusterLevel
from app.gate.policies import Policies, warn
from app.gate.proposer import Proposer
from app.gate.refused import known_job
from engine.core.clock import Clock
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import JobId, job_id, new_ping_key
from engine.guard.caller import Caller
from engine.model.canary import CanaryRule
from engine.model.document import Defaults, parse_job
from engine.model.job import Job, JobSpec
from engine.model.request_checks import check_request
from engine.model.targets.heartbeat import accepts_key, heartbeat_of
from engine.model.workflow import jobs_run_by
from engine.model.written import noted, toggles_retry_policy
from engine.state.messages.jobs import (
    CreateJobs,
    DeleteJob,
    DisableJob,
    EnableJob,
    NewJob,
    UpdateJob,
)
from engine.state.view import View

JOBS_MAX: Final = 10_000


CheckJobs = Callable[[Sequence[tuple[JobSpec, bool]]], None]
"""Lets jobs pass with which no plugin finds fault: each a spec, and whether it is enabled."""


class Shared(NamedTuple):
    """What a job has in common with the same one in other regions, beside its document."""

    id: JobId
    generation: int
    written: tuple[str, ...] = ()
    ping_key: str = ""


class Jobs:
    """What people write of jobs.

    Args:
        proposer: writes.
        view: where jobs are known.
        fires: computes their fire times.
        level: says how exact a command may be.
        policies: say what jobs must be like.
        clock: dates what a dry run would create.
        defaults: what a job gets where its document says nothing.
        check: asks plugins; not in a thread that others wait for.
    """

    def __init__(
        self,
        proposer: Proposer,
        view: View,
        fires: FireTimes,
        level: ClusterLevel,
        policies: Policies,
        clock: Clock,
        defaults: Defaults,
        check: CheckJobs = lambda _: None,
    ):
        self._proposer = proposer
        self._view = view
        self._fires = fires
        self._level = level
        self._policies = policies
        self._clock = clock
        self.defaults = defaults
        self._check = check

    async def create(
        self,
        documents: Sequence[Mapping[str, Any]],
        *,
        actor: str,
        request_id: str,
        dry_run: bool = False,
        shared: Sequence[Shared] = (),
    ) -> list[Job]:
        """Create all of the jobs or none; `shared` has what each is in other regions.

        Raises:
            InvalidDocument: every fault of every document; of a batch, as `jobs[3].schedule`.
            Refused: a name is taken, or a policy denies it.
        """
        if not 1 <= len(documents) <= JOBS_MAX:
            hint = f"1 to {JOBS_MAX} jobs"
            raise InvalidDocument([Problem("jobs", f"{len(documents)} jobs", hint)])

        def create() -> CreateJobs:
            command = self._checked(documents, request_id, shared)
            self._proposer.check(command, actor)
            if not self._is_done(request_id):
                written = [(new.spec, new.enabled) for new in command.jobs]
                self._policies.check_jobs(written)
                self._check(written)
                if not dry_run:
                    self._warn_about_missing_jobs([new.spec for new in command.jobs])
            return command

        if dry_run:
            command = await asyncio.to_thread(create)
            return [self._preview(new, actor) for new in command.jobs]
        ids = await self._proposer.decide(create, actor, request_id)
        return [known_job(self._view, new) for new in ids]

    async def update(
        self,
        ref: str,
        document: Mapping[str, Any],
        *,
        actor: str,
        request_id: str,
        if_version: int | None = None,
        comment: str = "",
        dry_run: bool = False,
        said: Mapping[str, Any] | None = None,
        is_kept: bool = False,
        canary: CanaryRule | None = None,
        shared: Shared | None = None,
    ) -> Job:
        """Replace a job's spec by a new version; with `dry_run` only say what it would be.

        A dry run that would change nothing answers the job with the version that it has. `said` is
        what of the document somebody wrote, where the rest was added from what is stored. Where the
        job `is_kept` as it is in all that matters, only what it breaks anew is refused. With a
        `canary` the present version goes on beside the new one. `shared` is what the job is in
        other regions.

        Raises:
            InvalidDocument: the document's faults.
            Refused: there is no such job, the name is taken, `if_version` is stale, or a policy
                denies it.
        """
        job = known_job(self._view, ref)
        spec, enabled = parse_job(document, job, self.defaults)
        if shared is not None:
            spec = structs.replace(spec, written=shared.written)
        else:
            spec = self._noted(spec, document, job, said)
        self._check_key(spec, job.id)
        self._fires.next(spec, job.id)  # or it says what is wrong with the calendar
        if (spec, enabled) != (job.spec, job.enabled) and not self._is_done(request_id):
            asked = UpdateJob(id=job.id, spec=spec, enabled=enabled, next_us=None)
            self._proposer.check(asked, actor)
            # What the node does by itself, such as to balance, is no new text either.
            before = job if is_kept or not isinstance(actor, Caller) else None
            self._policies.check_jobs([(spec, enabled)], before)
            if shared is None and not is_kept:
                check_request(spec, job.spec)
            if before is None:
                await asyncio.to_thread(self._check, [(spec, enabled)])

        def edit() -> UpdateJob:
            present = known_job(self._view, job.id)
            if not dry_run:
                self._warn_about_missing_jobs([spec])
            keeps = spec.fires_like(present.spec) and enabled
            version = (if_version or present.version) + 1
            by_calendar = self._fires.by_calendar(spec)
            why = f"version {version} by {actor}"
            return UpdateJob(
                id=job.id,
                spec=spec,
                enabled=enabled,
                next_us=self._fires.next(spec, job.id) if enabled else None,
                if_version=if_version,
                comment=comment,
                superseded=None if keeps else self._fires.due(present, why),
                is_exact=self._level.is_exact,
                by_calendar=by_calendar,
                canary=canary,
                generation=shared.generation if shared else 0,
                ping_key=self._ping_key(spec, present.spec, shared),
            )

        if dry_run:
            self._proposer.check(await asyncio.to_thread(edit), actor)
            same = spec == job.spec and enabled == job.enabled
            version = job.version if same else job.version + 1
            return structs.replace(job, spec=spec, enabled=enabled, version=version)
        version = await self._proposer.decide(edit, actor, request_id)
        edited = structs.replace(job, spec=spec, enabled=enabled, version=version)
        return self._view.job(job.id) or edited  # it was done, also if it is gone by now

    async def set_enabled(self, ref: str, enabled: bool, *, actor: str, request_id: str) -> Job:
        """Enable or disable a job.

        Raises:
            Refused: there is no such job, or a policy is about enabled ones.
        """
        job = known_job(self._view, ref)
        if enabled and not job.enabled and not self._is_done(request_id):
            self._proposer.check(EnableJob(id=job.id, next_us=None), actor)
            self._policies.check_jobs([(job.spec, True)], job)

        def switch() -> EnableJob | DisableJob:
            present = known_job(self._view, job.id)
            if enabled:
                by_calendar = self._fires.by_calendar(present.spec)
                return EnableJob(
                    id=job.id,
                    next_us=self._fires.next(present.spec, job.id),
                    is_exact=self._level.is_exact,
                    by_calendar=by_calendar,
                    generation=self._level.stated(present.generation),
                )
            superseded = self._fires.due(present, f"the job was disabled by {actor}")
            return DisableJob(id=job.id, superseded=superseded, is_exact=self._level.is_exact)

        await self._proposer.decide(switch, actor, request_id)
        return self._view.job(job.id) or structs.replace(job, enabled=enabled)

    async def delete(
        self, ref: str, *, actor: str, request_id: str, deleted_with: tuple[JobId, ...] = ()
    ) -> Job:
        """Delete a job and cancel what it has open. `deleted_with` is as in `DeleteJob`.

        Raises:
            Refused: there is no such job, or something refers to it.
        """
        job = known_job(self._view, ref)

        def delete() -> DeleteJob:
            present = known_job(self._view, job.id)
            superseded = self._fires.due(present, f"the job was deleted by {actor}")
            return DeleteJob(
                id=job.id,
                superseded=superseded,
                is_exact=self._level.is_exact,
                deleted_with=deleted_with,
            )

        await self._proposer.decide(delete, actor, request_id)
        return job

    def _warn_about_missing_jobs(self, specs: Sequence[JobSpec]) -> None:
        """Warn about workflow steps whose job neither exists nor is among `specs`.

        It is not an error, because a script may create the job after the workflow. Dry runs skip
        this check, because `apply` validates its documents one at a time.
        """
        saved = {f"{spec.namespace}/{spec.name}" for spec in specs}
        for spec in specs:
            for name in sorted(jobs_run_by(spec) - saved):
                if self._view.job(name) is None:
                    reason = f"a step runs {name}, which does not exist"
                    warn(spec, Problem("nodes", reason, "create that job before the workflow runs"))

    def _is_done(self, request_id: str) -> bool:
        """Whether a request was carried out before: its answer stands, whatever holds since."""
        return self._proposer.accepted(request_id) is not None

    def _noted(
        self,
        spec: JobSpec,
        document: Mapping[str, Any],
        job: Job | None = None,
        said: Mapping[str, Any] | None = None,
    ) -> JobSpec:
        """The spec with what its values do not tell of the document."""
        if not self._level.notes_writing:
            return spec
        written = noted(document, spec, job.spec if job else None, said)
        changed = structs.replace(spec, written=written)
        if job is None or written == job.spec.written:
            return changed
        if toggles_retry_policy(job.spec.written, written):
            return changed
        # The same values in other words are an edit only where somebody asks for the words.
        same = structs.replace(spec, written=job.spec.written)
        return same if same == job.spec and not self._policies.tell_apart(job, changed) else changed

    def _checked(
        self,
        documents: Sequence[Mapping[str, Any]],
        request_id: str,
        shared: Sequence[Shared] = (),
    ) -> CreateJobs:
        """The command that creates what the documents say, as of now.

        Raises:
            InvalidDocument: every fault of every document.
        """
        news, problems = [], []
        for position, document in enumerate(documents):
            try:
                spec, enabled = parse_job(document, defaults=self.defaults)
                if shared:
                    own = shared[position]
                    spec = structs.replace(spec, written=own.written)
                else:
                    check_request(spec)
                    own = Shared(job_id(request_id, position), 1)
                    spec = self._noted(spec, document)
                self._check_key(spec)
                ping_key = self._ping_key(spec, None, own if shared else None)
                news.append(self._new(own, spec, enabled, ping_key))
            except InvalidDocument as error:
                problems += _placed(error.problems, position, len(documents))
        if problems:
            raise InvalidDocument(problems)
        return CreateJobs(jobs=tuple(news))

    def _check_key(self, spec: JobSpec, own: str = "") -> None:
        """Refuse the address of another job, which would get the pings or lose them.

        Raises:
            InvalidDocument: it has one.
        """
        heartbeat = heartbeat_of(spec)
        if heartbeat is None or not heartbeat.key:
            return
        for other in self._view.jobs():
            if other.id != own and accepts_key(other, heartbeat.key):
                reason = f"is that of {other.namespace}/{other.name}"
                raise InvalidDocument([Problem("dispatch.heartbeat.key", reason, "leave it out")])

    def _ping_key(self, spec: JobSpec, before: JobSpec | None, shared: Shared | None) -> str:
        """Return the random ping key that a write gives a job, or "" if it gives none.

        A heartbeat job gets one when it is created and whenever its `key` option changes, so that
        an earlier URL never becomes valid again.
        """
        heartbeat = heartbeat_of(spec)
        if heartbeat is None or not self._level.has_ping_keys:
            return ""
        if shared is not None:
            return shared.ping_key
        earlier = heartbeat_of(before) if before else None
        return "" if earlier and earlier.key == heartbeat.key else new_ping_key()

    def _new(self, own: Shared, spec: JobSpec, enabled: bool, ping_key: str) -> NewJob:
        by_calendar = self._fires.by_calendar(spec)
        next_us = self._fires.next(spec, own.id)
        return NewJob(
            id=own.id,
            spec=spec,
            enabled=enabled,
            next_us=next_us if enabled else None,
            by_calendar=by_calendar,
            generation=own.generation,
            ping_key=ping_key,
        )

    def _preview(self, new: NewJob, actor: str) -> Job:
        now = self._clock.now_us()
        return Job(
            id=new.id,
            spec=new.spec,
            enabled=new.enabled,
            version=1,
            generation=new.generation,
            created_at=now,
            updated_at=now,
            updated_by=actor,
            ping_key=new.ping_key,
        )


def _placed(problems: Iterable[Problem], position: int, count: int) -> list[Problem]:
    """Faults of one document of several name its place."""
    if count == 1:
        return list(problems)
    return [replace(one, field=f"jobs[{position}].{one.field}") for one in problems]
