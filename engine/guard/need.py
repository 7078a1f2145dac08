"""What a command needs of whoever proposes it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple, Protocol

from engine.model.backfill import Backfill
from engine.model.execution import Execution
from engine.model.finding import Finding
from engine.model.incident import Incident
from engine.model.job import Job, JobSpec
from engine.model.pause import Pause
from engine.model.permission import VERBS
from engine.model.redrive import Redrive
from engine.model.references import in_vault, is_local
from engine.model.resource import Resource
from engine.model.saved_query import SavedQuery
from engine.model.targets import is_login
from engine.model.workflow import jobs_run_by


class Need(NamedTuple):
    """A permission in a namespace; in all of them where none is named.

    `tags` are those of the job, and `author` wrote last what it is about. `found` says what was
    looked up: for who may not see it, it is not there. Whose thing it is, its `owner`, needs no
    permission. `is_new`: about what is written just now, by whoever asks: refused only to who may
    do it otherwise, but not with what they wrote.
    """

    permission: str
    namespace: str = ""
    tags: Mapping[str, str] = {}
    author: str = ""
    found: str = ""
    owner: str = ""
    is_new: bool = False


class Known(Protocol):
    """What there is now, to look up what a command is about."""

    def job(self, ref: str) -> Job | None:
        """A job by its id."""
        ...

    def asked(self, job: Job, version: int = 0) -> Job:
        """The job in the version that its canary would replace; the job itself without a canary."""
        ...

    def delegations(self, key: str) -> Iterable[Need]:
        """The delegated permissions of a job or resource."""
        ...

    def execution(self, execution_id: str) -> Execution | None:
        """An open execution."""
        ...

    def pauses(self) -> Iterable[Pause]:
        """All pauses."""
        ...

    def backfills(self) -> Iterable[Backfill]:
        """All backfills."""
        ...

    def redrives(self) -> Iterable[Redrive]:
        """All redrives."""
        ...

    def finding(self, finding_id: str) -> Finding | None:
        """A finding by its id."""
        ...

    def incident(self, identity: str) -> Incident | None:
        """An incident by its id."""
        ...

    def saved_query(self, name: str) -> SavedQuery | None:
        """A saved query by its name."""
        ...

    def resource(self, key: str) -> Resource | None:
        """A resource by its key."""
        ...

    def resources(self, kind: str) -> Iterable[Resource]:
        """The resources of a kind."""
        ...


def on_job(permission: str, job: Job | None) -> list[Need]:
    """A permission where a job is; nothing where there is none, as the command will be refused."""
    if job is None:
        return []
    # Not its id: by that others could report its runs.
    permission = of_kind(permission, job.spec)
    return [Need(permission, job.namespace, job.spec.tags, job.updated_by, "such job")]


def of_kind(permission: str, spec: JobSpec) -> str:
    """The permission for a job, where that is a workflow: to write these is one of its own.

    >>> of_kind("job:update", JobSpec(name="a", schedule="@daily"))
    'job:update'
    """
    kind, _, verb = permission.partition(":")
    is_own = spec.is_workflow and kind == "job" and verb in VERBS
    return f"workflow:{verb}" if is_own else permission


def of_target(spec: JobSpec, before: JobSpec | None = None) -> Iterator[Need]:
    """For what a job does with others' things: secrets, connections, semaphores, runs.

    What the job did before is its own, but for commands and the like: whoever changes their job may
    run any.
    """
    for step in spec.steps.values():
        yield from of_target(step)
    for ref in jobs_run_by(spec):
        yield Need("job:trigger", ref.partition("/")[0])
    if is_login(spec.target):
        yield Need("command:run", spec.namespace)
    for permission, names, known in (
        ("semaphore:use", spec.semaphores, before.semaphores if before else ()),
        ("execution:read", spec.depends_on, before.depends_on if before else ()),
    ):
        for name in names:
            namespace = name.partition("/")[0]
            had_it = before is not None and name in known and before.namespace != namespace
            if namespace != spec.namespace and not had_it:
                yield Need(permission, namespace)
    # When a job moves, the same text names the secrets and connections of another namespace.
    if (
        before is not None
        and before.calls_like(spec)
        and (before.namespace, before.secrets) == (spec.namespace, spec.secrets)
    ):
        return
    for name in spec.secrets:
        if in_vault(name):  # which says itself whose jobs it is for
            yield Need("secret:use", spec.namespace)
        else:
            yield Need("secret:use", "" if is_local(name) else name.partition("/")[0])
    if spec.connection:
        yield Need("connection:use", spec.connection.partition("/")[0])
    if spec.report:
        place = spec.report.namespace or spec.report.job.rpartition("/")[0]
        yield Need("execution:read", place)
