"""The permissions that a Raft log command requires of the caller who proposes it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple, Protocol

from engine.guard.command_edits import changed_command_field, rule_with_changed_tag, runs_commands
from engine.model.calendar import Calendar
from engine.model.credentials.references import is_local, parse_vault_reference
from engine.model.finding import Finding
from engine.model.incident import Incident
from engine.model.jobs.job import Job, JobSpec
from engine.model.pause import Pause
from engine.model.permission import VERBS
from engine.model.resource import Resource
from engine.model.runs.backfill import Backfill
from engine.model.runs.execution import Execution
from engine.model.runs.redrive import Redrive
from engine.model.runs.repair import Repair
from engine.model.workflows.workflow import jobs_run_by


class Need(NamedTuple):
    """A required permission in a namespace, or in all namespaces if none is named.

    `tags` are the job's tags, and `author` is the last editor of the affected resource. `found`
    describes what was looked up, so that a caller who may not see it gets a "not found" error. The
    resource's `owner` needs no permission, and neither does an administrator of the namespace
    `delegated_to`.

    `is_new` marks a check on what the caller is writing right now. It fails only for callers who
    have the permission in general, but not for their own changes. `action` says in a refusal what
    the permission is needed for. `is_for_upstream` marks a new use of a dependency's results.
    """

    permission: str
    namespace: str = ""
    tags: Mapping[str, str] = {}
    author: str = ""
    found: str = ""
    owner: str = ""
    is_new: bool = False
    delegated_to: str = ""
    action: str = "do this"
    is_for_upstream: bool = False


class StateLookup(Protocol):
    """Read access to the current state, for looking up what a Raft log command refers to."""

    def job(self, ref: str) -> Job | None:
        """Return a job by its id, or None."""
        ...

    def requested_version(self, job: Job, version: int = 0) -> Job:
        """Return the job version that its canary would replace, or the job if it has no canary."""
        ...

    def delegations(self, key: str) -> Iterable[Need]:
        """Return the permissions that a job or resource uses on behalf of its owner."""
        ...

    def execution(self, execution_id: str) -> Execution | None:
        """Return an unfinished run by its id, or None."""
        ...

    def sent_by(self, execution: Execution) -> Job | None:
        """Return the job version that an unfinished run uses."""
        ...

    def calendar(self, name: str) -> Calendar | None:
        """Return a calendar by its name, or None."""
        ...

    def pauses(self) -> Iterable[Pause]:
        """Return all pauses of job scheduling."""
        ...

    def backfills(self) -> Iterable[Backfill]:
        """Return all backfills."""
        ...

    def redrives(self) -> Iterable[Redrive]:
        """Return all redrives (bulk replays of failed runs)."""
        ...

    def repair(self, identity: str) -> Repair | None:
        """Return a repair by its id, or None."""
        ...

    def finding(self, finding_id: str) -> Finding | None:
        """Return an anomaly by its id, or None."""
        ...

    def incident(self, identity: str) -> Incident | None:
        """Return an incident by its id, or None."""
        ...

    def resource(self, key: str) -> Resource | None:
        """Return a resource by its key, or None."""
        ...

    def resources(self, kind: str) -> Iterable[Resource]:
        """Return all resources of a kind."""
        ...


def needs_on_job(permission: str, job: Job | None) -> list[Need]:
    """Return the requirement of a permission in a job's namespace.

    Nothing is required if the job does not exist, because the command will be refused anyway.
    """
    if job is None:
        return []
    # Do not reveal the job's id, with which others could report its runs.
    permission = permission_for_spec(permission, job.spec)
    return [Need(permission, job.namespace, job.spec.tags, job.updated_by, "such job")]


def job_of_run(known: StateLookup, run_id: str) -> Job | None:
    """Return the job that decides access to an open run: after a move, the run's own version."""
    if (run := known.execution(run_id)) is None:
        return None
    current, own = known.job(run.job_id), known.sent_by(run)
    return current if current and (not own or own.namespace == current.namespace) else own


def permission_for_spec(permission: str, spec: JobSpec) -> str:
    """Return the permission that applies to a job. Editing a workflow needs a separate one.

    >>> permission_for_spec("job:update", JobSpec(name="a", schedule="@daily"))
    'job:update'
    """
    kind, _, verb = permission.partition(":")
    is_own = spec.is_workflow and kind == "job" and verb in VERBS
    return f"workflow:{verb}" if is_own else permission


def resumes_on_ping(spec: JobSpec) -> bool:
    """Return whether a job is a heartbeat that a ping enables."""
    return bool(spec.runs_elsewhere and spec.target and spec.target.options.get("resume_on_ping"))


def target_needs(spec: JobSpec, before: JobSpec | None = None) -> Iterator[Need]:
    """Yield the permissions for a job's commands, secrets, connections, semaphores and runs.

    What the job already had `before` an edit is not checked again.
    """
    if runs_commands(spec):
        if before is None:
            yield Need("command:run", spec.namespace)
        elif field := changed_command_field(before, spec):
            action = f"change the {field} of a job that runs commands"
            yield Need("command:run", spec.namespace, action=action)
    yield from _resource_needs(spec, before)
    if before is not None and _uses_upstream_results_anew(spec, before):
        for namespace in sorted({name.partition("/")[0] for name in spec.depends_on}):
            if namespace != spec.namespace:
                action = "change a job that receives the results of another namespace's job"
                yield Need("execution:read", namespace, action=action, is_for_upstream=True)


def _uses_upstream_results_anew(spec: JobSpec, before: JobSpec) -> bool:
    """Return whether an edit changes what happens to the outputs and files of upstream jobs."""
    is_unchanged = before.has_same_request(spec) and (
        (before.steps, before.inputs) == (spec.steps, spec.inputs)
    )
    if is_unchanged or not spec.depends_on:
        return False
    return spec.reads_upstream or spec.reads_upstream_files


def tag_needs(spec: JobSpec, before: JobSpec, known: StateLookup) -> Iterator[Need]:
    """Yield the permission to change a tag that decides where or how a job's commands run."""
    if runs_commands(spec) and (rule := rule_with_changed_tag(before, spec, known.resources)):
        action = f"change a tag by which a {rule.kind} selects a job that runs commands"
        yield Need("command:run", spec.namespace, action=action)


def _resource_needs(spec: JobSpec, before: JobSpec | None = None) -> Iterator[Need]:
    for step in spec.steps.values():
        yield from _resource_needs(step)
    for ref in jobs_run_by(spec):
        yield Need("job:trigger", ref.partition("/")[0])
    if resumes_on_ping(spec) and not (before and resumes_on_ping(before)):
        yield Need("job:enable", spec.namespace, spec.tags, is_new=True)
    for permission, names, previous_names in (
        ("semaphore:use", spec.semaphores, before.semaphores if before else ()),
        ("execution:read", spec.depends_on, before.depends_on if before else ()),
    ):
        for name in names:
            namespace = name.partition("/")[0]
            had_it = before is not None and name in previous_names and before.namespace != namespace
            if namespace != spec.namespace and not had_it:
                yield Need(permission, namespace)
    # When a job moves, the same text names the secrets and connections of another namespace.
    if (
        before is not None
        and before.has_same_request(spec)
        and (before.namespace, before.secrets) == (spec.namespace, spec.secrets)
    ):
        return
    for name in spec.secrets:
        if parse_vault_reference(name):  # the vault itself restricts which jobs may use it
            yield Need("secret:use", spec.namespace)
        else:
            yield Need("secret:use", "" if is_local(name) else name.partition("/")[0])
    if spec.connection:
        yield Need("connection:use", spec.connection.partition("/")[0])
    if spec.report:
        yield Need("execution:read", spec.report.scope)
        if namespace := spec.report.kind.rpartition("/")[0]:  # users' SQL can read jobs too
            yield from (Need("execution:read", namespace), Need("job:read", spec.report.scope))
