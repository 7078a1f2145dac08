"""Creates, edits, enables, disables and deletes jobs."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from msgspec import structs

from app.writes.command_passwords import check_command_passwords
from app.writes.deleted_folders import check_deleted_folders
from app.writes.early_readers import check_early_readers
from app.writes.failure_handlers import check_failure_handlers
from app.writes.fire_times import FireTimes
from app.writes.followed_jobs import check_creation, check_deletion, check_edit
from app.writes.followers import allows_trial, changed_followers, check_lost_days, resolved_follower
from app.writes.job_checks import check_ignored_fields, why_git_reverts
from app.writes.job_parser import JobParser
from app.writes.namesakes import DeletedJob
from app.writes.policies import Policies, add_warning, warn
from app.writes.proposer import Proposer
from app.writes.references import check_references_to_renamed
from app.writes.refused import Refused, known_job
from app.writes.renames import (
    check_not_renamed,
    check_rename_has_effect,
    with_renamed_dependents,
)
from app.writes.secret_holders import holders_after, written_credentials
from app.writes.secrets_in_values import check_secrets_in_values
from app.writes.selectors import scoped_job
from app.writes.step_guarantees import check_step_guarantees
from app.writes.timed_edits import TimedEdits
from app.writes.visible_secrets import check_visible_secrets
from engine.core import limits
from engine.core.clock import Clock
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import JobId, job_id, new_ping_key
from engine.guard.caller import Caller, access_of
from engine.guard.command_edits import runs_commands
from engine.guard.need import Need
from engine.guard.review import Review, review_of_write, with_review
from engine.model.credentials.sealed_jobs import with_stored_seals
from engine.model.jobs.canary import CanaryRule
from engine.model.jobs.code import Code
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.following import lacks_own_schedule
from engine.model.jobs.job import TEMPLATE_TAG, Document, Job, JobSpec, SecretHolder, unsaved_job
from engine.model.jobs.job_references import creation_order
from engine.model.jobs.origin import VersionOrigin
from engine.model.jobs.short_form import refers_to_template
from engine.model.jobs.written_fields import explicit_field_markers, has_cronjob_timeout
from engine.model.targets.heartbeat import accepts_key, heartbeat_of
from engine.model.validation.request_checks import check_request
from engine.state.messages.jobs import (
    ApproveJob,
    CreateJobs,
    DeleteJob,
    DisableJob,
    EnableJob,
    NewJob,
    UpdateJob,
)
from engine.state.view import View

CheckJobs = Callable[[Sequence[tuple[JobSpec, bool]]], None]
"""Function that validates jobs with plugins. Each job is a pair of (spec, enabled)."""


class TemplateSecrets(NamedTuple):
    """The secrets with which a template was filled in.

    Attributes:
        by_variable: the value for `JobSpec.template_secrets`.
        entered: those that the caller has just given. The others were stored before.
    """

    by_variable: dict[str, str] | None
    entered: tuple[str, ...]


FillTemplate = Callable[[Mapping[str, Any], Job | None, str], tuple[Document, TemplateSecrets]]
"""Function that completes a document with a `template`, given the stored job and the actor.

It may block.
"""


def refuse_template(
    document: Mapping[str, Any], stored: Job | None, actor: str
) -> tuple[Document, TemplateSecrets]:
    raise InvalidDocument([Problem("template", "this node has no templates", "remove it")])


StoreCode = Callable[[Code, str, str, JobId], Awaitable[None]]
"""Function that makes code durable in a namespace, or raises.

Its last arguments are the namespace that has the code so far, and the job whose working folder the
code must fit, or "".
"""


async def refuse_code(code: Code, namespace: str, source: str, folder_of: JobId) -> None:
    raise InvalidDocument([Problem("code", "this node cannot store code", "remove it")])


class ReplicatedJobData(NamedTuple):
    """The data, other than its document, that a job shares with its copies in other regions."""

    id: JobId
    generation: int
    written: tuple[str, ...] = ()
    ping_key: str = ""
    authors: tuple[str, ...] = ()


class Jobs:
    """Write operations on jobs.

    Args:
        proposer: proposes the commands.
        view: the state with the jobs.
        fires: computes the jobs' fire times.
        policies: the rules that jobs must satisfy.
        clock: provides the timestamps for dry runs.
        defaults: the values for fields that a job's document omits.
        check: validates jobs with plugins. Do not call it in a thread that others wait for.
        fill_template: completes the documents that refer to a template.
        store_code: is awaited before a version with new code is proposed.
    """

    def __init__(
        self,
        proposer: Proposer,
        view: View,
        fires: FireTimes,
        policies: Policies,
        clock: Clock,
        defaults: Defaults,
        check: CheckJobs = lambda _: None,
        fill_template: FillTemplate = refuse_template,
        store_code: StoreCode = refuse_code,
    ):
        self._proposer = proposer
        self._view = view
        self._fires = fires
        self._edits = TimedEdits(fires)
        self._policies = policies
        self._clock = clock
        self._parser = JobParser(view, defaults)
        self._check = check
        self.fill_template = fill_template
        self.store_code = store_code

    @property
    def defaults(self) -> Defaults:
        return self._parser.defaults

    async def create(
        self,
        documents: Sequence[Mapping[str, Any]],
        *,
        actor: str,
        request_id: str,
        dry_run: bool = False,
        shared: Sequence[ReplicatedJobData] = (),
        restores: DeletedJob | None = None,
    ) -> list[Job]:
        """Create jobs atomically (all or none). `shared` has their data from other regions.

        With `restores`, the only document gets that job's ID and its next version.

        Raises:
            InvalidDocument: lists every problem in every document, in a batch as
                `jobs[3].schedule`.
            Refused: a name is already in use, or a policy denies a job.
        """
        if not 1 <= len(documents) <= limits.BATCH_JOBS.maximum:
            hint = f"send 1 to {limits.BATCH_JOBS.maximum} jobs"
            raise InvalidDocument(
                [Problem("jobs", f"the request contains {len(documents)} jobs", hint)]
            )

        def create() -> CreateJobs:
            command = self._create_command(documents, actor, request_id, shared, restores)
            self._check_creation(command, actor, request_id, is_new=not (restores or shared))
            if not (dry_run or self._was_accepted(request_id)):
                self._parser.warn_about_other_jobs([new.spec for new in command.jobs])
            return command

        if dry_run:
            command = await asyncio.to_thread(create)
            return [self._preview(new, actor) for new in command.jobs]
        if any(map(_may_have_code, documents)):
            specs = [new.spec for new in (await asyncio.to_thread(create)).jobs]
            for code, namespace in {(spec.code, spec.namespace) for spec in specs if spec.code}:
                await self.store_code(code, namespace, namespace, "")
        ids = await self._proposer.decide(create, actor, request_id)
        return [known_job(self._view, new) for new in ids]

    def preview_new(self, document: Mapping[str, Any], *, actor: str, request_id: str) -> Job:
        """Return the job that `create` would make, or raise the same errors. It blocks."""
        command = self._create_command([document], actor, request_id)
        self._check_creation(command, actor, request_id, is_new=True)
        return self._preview(command.jobs[0], actor)

    def _check_creation(
        self, command: CreateJobs, actor: str, request_id: str, *, is_new: bool
    ) -> None:
        """Check new jobs against the cluster. A restored or shared job has existed before."""
        self._proposer.check(command, actor)
        if self._was_accepted(request_id):
            return
        for new in command.jobs if self._view.adoptions() else ():
            check_creation(self._view, new.spec, actor)
        if is_new:
            check_deleted_folders(self._view, [new.spec for new in command.jobs])
            self._check_will_run(command.jobs)
        written = [(new.spec, new.enabled) for new in command.jobs]
        self._policies.check_jobs(written)
        self._check(written)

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
        shared: ReplicatedJobData | None = None,
        is_move: bool = False,
        is_restored: bool = False,
        secrets: TemplateSecrets | None = None,
        origin: VersionOrigin | None = None,
    ) -> Job:
        """Replace a job's spec with a new version, or with `dry_run` only preview the result.

        A dry run that would change nothing returns the job with its current version. `said` is the
        part of the document that the user wrote, if the rest was filled in from the stored job. If
        `is_kept` is true, the job is essentially unchanged, and only new policy violations are
        rejected. With a `canary`, the current version keeps running beside the new one. `shared` is
        the job's data from other regions. With `is_move`, a schedule that only moves fire times
        neither repeats nor skips the run of the current period. With `is_restored`, the document is
        a stored version, so a report without a namespace covers all. `secrets` is given if the
        caller has filled in a template. A feature that looks up its versions later gives an
        `origin` instead of a `comment`.

        Raises:
            InvalidDocument: the document is invalid.
            Refused: the job does not exist, the name is already in use, `if_version` is stale, or a
                policy denies the change.
        """
        stored = known_job(self._view, ref)
        job = self._view.opened(stored)
        check_rename_has_effect(self._view, job, document)
        if refers_to_template(document):
            document, secrets = await asyncio.to_thread(self.fill_template, document, job, actor)
        spec, enabled = self._parser.parse(document, job)
        if shared is None:
            check_command_passwords(spec, job)
            check_visible_secrets(spec, job)
            check_step_guarantees(self._view, spec, job, {})
            check_failure_handlers(self._view, spec, job)
            check_early_readers(spec, job)
            check_secrets_in_values(spec)
        spec = resolved_follower(self._view, spec, document, job)
        if canary and canary.trial and not allows_trial(self._view, job):
            reason = "a trial is not possible with covers, or in a chain that shares one schedule"
            hint = "move the first job of the chain without a trial"
            raise InvalidDocument([Problem("schedule", reason, hint)])
        if shared is None and not is_restored:
            check_ignored_fields(document, spec, job)
            spec = scoped_job(self._view, spec, job.spec, actor, document if said is None else said)
        if shared is not None:
            spec = structs.replace(spec, written=shared.written)
        else:
            spec = self._with_written_fields(spec, document, job, said)
        # Storing the secrets of an earlier release's job by variable is not worth a version.
        if spec != job.spec or job.spec.template_secrets is not None:
            spec = self._with_secrets(spec, secrets)
        self._check_key(spec, job.id)
        self._fires.next(spec, job.id)  # raises if the calendar is invalid
        sealed = with_stored_seals(spec, stored.spec, self._view.cipher)
        if (spec, enabled) != (job.spec, job.enabled) and not self._was_accepted(request_id):
            proposed = UpdateJob(id=job.id, spec=sealed, enabled=enabled, next_us=None)
            self._proposer.check(proposed, actor)
            check_edit(self._view, job, spec, actor, enabled=enabled)
            if enabled and spec.schedule != job.spec.schedule and not (shared or is_restored):
                self._fires.check_not_passed(spec)
            # The node's own edits, such as rebalancing, also count only new violations.
            before = job if is_kept or not isinstance(actor, Caller) else None
            self._policies.check_jobs([(spec, enabled)], before)
            if shared is None and not is_kept:
                check_request(spec, job.spec)
            if before is None:
                await asyncio.to_thread(self._check, [(spec, enabled)])

        if origin:
            comment = origin.comment
        elif comment:  # a stored origin keeps the user's text from being read as a former one
            origin = VersionOrigin()
        review = self._review(actor, job, spec, shared, enables=enabled and not job.enabled)
        holders = None
        if job.secret_holders or self._records_holders(job.spec) or self._records_holders(spec):
            holders = self._secret_holders(actor, job, document, secrets)
        job, spec = stored, sealed  # from here on, they are compared with the state

        def edit() -> UpdateJob:
            # This is called again after a conflict, so it must read the job anew.
            present = known_job(self._view, job.id)
            if not dry_run:
                self._parser.warn_about_other_jobs([spec])
                self._parser.warn_about_dependents(present, spec)
            if (spec.namespace, spec.name) != (present.namespace, present.name):
                renamed = structs.replace(present, spec=spec)
                check_references_to_renamed(self._view, present, renamed, actor)
            if spec.namespace != present.namespace and self._view.open_executions(job.id):
                reason = f"the job's open runs stay in {present.namespace}"
                hint = "later edits do not apply to them; cancel those that should not finish"
                warn(spec, Problem("namespace", reason, hint))
            version = (if_version or present.version) + 1
            command = structs.replace(
                self._edits.edit(present, spec, enabled, f"version {version} by {actor}"),
                if_version=_expected_version(present, spec, actor, if_version),
                comment=comment,
                origin=origin,
                canary=canary,
                generation=shared.generation if shared else 0,
                ping_key=self._ping_key(spec, present.spec, shared),
                review=review,
                secret_holders=holders,
            )
            command = self._edits.with_handover(command, present, is_move=is_move)
            changes = changed_followers(self._view, present, spec)
            keeps_periods = is_move and bool(present.spec.covers and spec.covers)
            check_lost_days(self._view, changes, actor, keeps_periods=keeps_periods)
            # Dependents that name this job, or follow its schedule, change in the same log entry.
            derived = tuple(
                self._edits.derived_edit(dependent, new, is_move=is_move)
                for dependent, new in with_renamed_dependents(self._view, present, spec, changes)
            )
            return structs.replace(command, derived=derived)

        if dry_run:
            self._proposer.check(await asyncio.to_thread(edit), actor)
            same = spec == job.spec and enabled == job.enabled
            version = job.version if same else job.version + 1
            preview = structs.replace(job, spec=spec, enabled=enabled, version=version)
            if holders is not None:
                preview = structs.replace(preview, secret_holders=holders)
            return preview if spec == job.spec else with_review(preview, review, actor)
        if spec.code and (spec.namespace, spec.code) != (job.namespace, job.spec.code):
            is_moved = spec.code == job.spec.code
            source = job.namespace if is_moved else spec.namespace
            await self.store_code(spec.code, spec.namespace, source, "" if spec.fresh else job.id)
        version = await self._proposer.decide(edit, actor, request_id)
        edited = structs.replace(job, spec=spec, enabled=enabled, version=version)
        return self._view.job(job.id) or edited  # the edit succeeded even if the job is now deleted

    def _with_secrets(self, spec: JobSpec, secrets: TemplateSecrets | None) -> JobSpec:
        if secrets is None:
            return spec
        return structs.replace(spec, template_secrets=secrets.by_variable)

    def _secret_holders(
        self,
        actor: str,
        before: Job | None,
        document: Mapping[str, Any],
        secrets: TemplateSecrets | None,
    ) -> tuple[SecretHolder, ...] | None:
        # A document that was filled in also has stored secrets, which the caller may not know.
        entered = written_credentials(document) if secrets is None else secrets.entered
        return holders_after(self._view, actor, before, entered)

    def _records_holders(self, spec: JobSpec) -> bool:
        return TEMPLATE_TAG in spec.tags and bool(spec.webhook.url)

    async def set_enabled(self, ref: str, enabled: bool, *, actor: str, request_id: str) -> Job:
        """Enable or disable a job. A user who enables it also approves its version.

        Raises:
            Refused: the job does not exist, or a policy forbids enabling it.
        """
        job = known_job(self._view, ref)
        if enabled and not job.enabled and not self._was_accepted(request_id):
            self._proposer.check(EnableJob(id=job.id, next_us=None), actor)
            check_edit(self._view, job, job.spec, actor, enabled=True)
            self._policies.check_jobs([(job.spec, True)], job)
            self._fires.warn_if_passed(job.spec)
            self._parser.warn_about_machine(job.spec)
        if enabled != job.enabled and (reason := why_git_reverts(self._view, job, enabled=enabled)):
            add_warning("job", (job.namespace, job.name), "enabled", reason)

        def switch() -> EnableJob | DisableJob:
            present = known_job(self._view, job.id)
            if enabled:
                by_calendar = self._fires.calendar_version(present.spec)
                return EnableJob(
                    id=job.id,
                    next_us=self._fires.resumed(present),
                    is_exact=True,
                    by_calendar=by_calendar,
                    generation=present.generation,
                    review=self._review(actor, job, job.spec, enables=True),
                )
            superseded = self._fires.due(present, f"the job was disabled by {actor}")
            return DisableJob(id=job.id, superseded=superseded, is_exact=True)

        await self._proposer.decide(switch, actor, request_id)
        return self._view.job(job.id) or structs.replace(job, enabled=enabled)

    async def approve(self, job: Job, version: int, *, actor: str, request_id: str) -> Job:
        """Approve a version of a job, without enabling the job.

        Raises:
            Refused: the version is not the current one, or the caller is one of its authors.
        """
        await self._proposer.barrier()  # the permission check must know that version's authors
        if version > known_job(self._view, job.id).version:
            raise Refused("CONFLICT", f"{job.name} has no version {version}")
        await self._proposer.propose(ApproveJob(id=job.id, version=version), actor, request_id)
        return known_job(self._view, job.id)

    def _review(
        self,
        actor: str,
        before: Job | None,
        spec: JobSpec,
        shared: ReplicatedJobData | None = None,
        *,
        enables: bool = False,
    ) -> Review | None:
        """Return how a write changes a job's review. A copy from another region brings its own."""
        if shared is not None:
            if shared.authors == (before.authored_by if before else ()):
                return None
            return Review(approves=before.version if before else 0, authors=shared.authors)
        return review_of_write(self._view, actor, before, spec, enables=enables)

    async def delete(
        self, ref: str, *, actor: str, request_id: str, deleted_with: tuple[JobId, ...] = ()
    ) -> Job:
        """Delete a job and cancel its unfinished runs. `deleted_with` is as in `DeleteJob`.

        Raises:
            Refused: the job does not exist, or something refers to it.
        """
        job = known_job(self._view, ref)
        if self._view.adoption_of(job):  # the refusal must not reveal another team's job
            self._proposer.check(DeleteJob(id=job.id), actor)
            check_deletion(self._view, job)

        def delete() -> DeleteJob:
            present = known_job(self._view, job.id)
            superseded = self._fires.due(present, f"the job was deleted by {actor}")
            return DeleteJob(
                id=job.id,
                superseded=superseded,
                is_exact=True,
                deleted_with=deleted_with,
            )

        await self._proposer.decide(delete, actor, request_id)
        return job

    def _was_accepted(self, request_id: str) -> bool:
        """Return whether a request was already accepted, in which case its result still stands."""
        return self._proposer.earlier_result(request_id) is not None

    def _with_written_fields(
        self,
        spec: JobSpec,
        document: Mapping[str, Any],
        job: Job | None = None,
        user_fields: Mapping[str, Any] | None = None,
    ) -> JobSpec:
        """Return a job spec that records which fields the user explicitly set to their defaults."""
        written = explicit_field_markers(document, spec, job.spec if job else None, user_fields)
        changed = structs.replace(spec, written=written)
        if job is None:
            return changed
        if {*written} == {*job.spec.written}:  # their order means nothing
            return structs.replace(spec, written=job.spec.written)
        if has_cronjob_timeout(changed) != has_cronjob_timeout(job.spec):
            return changed
        # Rewriting the same values counts as an edit only if a policy tells the two apart.
        same = structs.replace(spec, written=job.spec.written)
        return (
            same if same == job.spec and not self._policies.distinguishes(job, changed) else changed
        )

    def _create_command(
        self,
        documents: Sequence[Mapping[str, Any]],
        actor: str,
        request_id: str,
        shared: Sequence[ReplicatedJobData] = (),
        restores: DeletedJob | None = None,
    ) -> CreateJobs:
        """Validate job documents, and return the command that creates the jobs as of now.

        Raises:
            InvalidDocument: lists every problem in every document.
        """
        news, problems, unsaved = dict[int, NewJob](), dict[int, list[Problem]](), dict[str, Job]()
        has_followers = any(map(lacks_own_schedule, documents))
        deleted = restores.kept if restores else None
        kept = deleted and self._view.opened(deleted)
        for position in creation_order(documents) if has_followers else range(len(documents)):
            document, secrets = documents[position], None
            try:
                if refers_to_template(document):
                    document, secrets = self.fill_template(document, None, actor)
                spec, enabled = self._parser.parse(document, kept)
                spec = self._with_secrets(spec, secrets)
                check_not_renamed(self._view, document)
                spec = resolved_follower(self._view, spec, document, unsaved=unsaved)
                if shared:
                    identity = shared[position]
                    spec = structs.replace(spec, written=identity.written)
                else:
                    spec = scoped_job(self._view, spec, None, actor, document)
                    check_ignored_fields(document, spec, kept)
                    check_request(spec, kept.spec if kept else None)
                    check_command_passwords(spec, kept)
                    check_visible_secrets(spec, kept)
                    check_step_guarantees(self._view, spec, kept, unsaved)
                    check_failure_handlers(self._view, spec, kept)
                    check_early_readers(spec, None)
                    check_secrets_in_values(spec)
                    identity = ReplicatedJobData(
                        restores.id if restores else job_id(request_id, position), 1
                    )
                    spec = self._with_written_fields(spec, document)
                if deleted:
                    spec = with_stored_seals(spec, deleted.spec, self._view.cipher)
                self._check_key(spec)
                ping_key = self._ping_key(spec, None, identity if shared else None)
                review = self._review(actor, None, spec, identity if shared else None)
                new = self._new(identity, spec, enabled, ping_key, review)
                if restores:  # a past fire time may have run already, under the same ID
                    next_us = self._fires.next(spec, new.id) if enabled else None
                    new = structs.replace(new, version=restores.version + 1, next_us=next_us)
                if self._records_holders(spec):
                    holders = self._secret_holders(actor, None, document, secrets)
                    new = structs.replace(new, secret_holders=holders)
                news[position] = new
                if has_followers:
                    unsaved[f"{spec.namespace}/{spec.name}"] = unsaved_job(spec, job_id=new.id)
            except InvalidDocument as error:
                problems[position] = _with_batch_index(error.problems, position, len(documents))
        InvalidDocument.raise_if_any([each for key in sorted(problems) for each in problems[key]])
        return CreateJobs(jobs=tuple(news[position] for position in sorted(news)))

    def _check_will_run(self, jobs: Sequence[NewJob]) -> None:
        """Refuse one-time jobs that are too late. An exported one has a seed, and may have run."""
        for new in jobs:
            if new.enabled and new.next_us is None and not new.spec.schedule_seed:
                self._fires.check_not_passed(new.spec)

    def _check_key(self, spec: JobSpec, own_id: str = "") -> None:
        """Reject a heartbeat key that another job uses, as one of the two would lose its pings.

        Raises:
            InvalidDocument: another job already accepts this key.
        """
        heartbeat = heartbeat_of(spec)
        if heartbeat is None or not heartbeat.key:
            return
        for other in self._view.jobs():
            if other.id != own_id and accepts_key(other, heartbeat.key):
                reason = f"is already used by {other.namespace}/{other.name}"
                raise InvalidDocument(
                    [
                        Problem(
                            "dispatch.heartbeat.key", reason, "omit the key to get a generated one"
                        )
                    ]
                )

    def _ping_key(
        self, spec: JobSpec, before: JobSpec | None, shared: ReplicatedJobData | None
    ) -> str:
        """Return the random ping key that a write gives a job, or "" if it gives none.

        A heartbeat job gets one when it is created and whenever its `key` option changes, so that
        an earlier URL never becomes valid again.
        """
        heartbeat = heartbeat_of(spec)
        if heartbeat is None:
            return ""
        if shared is not None:
            return shared.ping_key
        earlier = heartbeat_of(before) if before else None
        return "" if earlier and earlier.key == heartbeat.key else new_ping_key()

    def _new(
        self,
        identity: ReplicatedJobData,
        spec: JobSpec,
        enabled: bool,
        ping_key: str,
        review: Review | None,
    ) -> NewJob:
        by_calendar = self._fires.calendar_version(spec)
        next_us = self._fires.next(spec, identity.id)
        if enabled and next_us is None:
            next_us = self._fires.overdue(spec)
        return NewJob(
            id=identity.id,
            spec=spec,
            enabled=enabled,
            next_us=next_us if enabled else None,
            by_calendar=by_calendar,
            generation=identity.generation,
            ping_key=ping_key,
            review=review,
        )

    def _preview(self, new: NewJob, actor: str) -> Job:
        now = self._clock.now_us()
        job = Job(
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
        return with_review(job, new.review, actor)


def _may_have_code(document: object) -> bool:
    has_own_code = isinstance(document, Mapping) and bool(document.get("code"))
    return has_own_code or refers_to_template(document)


def _expected_version(job: Job, spec: JobSpec, actor: str, if_version: int | None) -> int | None:
    """Return the version that an edit must replace, or None if any will do.

    A caller without `command:run` could otherwise restore a command that was replaced meanwhile.
    """
    if if_version is not None or not runs_commands(spec):
        return if_version
    return None if access_of(actor).permits(Need("command:run", spec.namespace)) else job.version


def _with_batch_index(problems: Iterable[Problem], position: int, count: int) -> list[Problem]:
    """Prefix each problem's field with the document's index, if it is part of a batch."""
    if count == 1:
        return list(problems)
    return [replace(problem, field=f"jobs[{position}].{problem.field}") for problem in problems]
