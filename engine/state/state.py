"""What every node agrees on: plain maps of nouns.

Only `engine.state.rules` writes here. Maps keep insertion order, which is log order, so that equal
indexes have equal bytes on every node; those are `engine/state/snapshot.py`'s.
"""

from __future__ import annotations

from dataclasses import dataclass, field

import msgspec
from msgspec import structs

from engine.core.ids import ExecutionId, Instant, JobId, RequestId
from engine.federation.register import Register
from engine.model.archived import Archived
from engine.model.backfill import Backfill
from engine.model.calendar import Calendar
from engine.model.canary import Canary
from engine.model.circuit import Circuit
from engine.model.execution import Execution, Status
from engine.model.finding import Finding
from engine.model.incident import Incident
from engine.model.job import Job
from engine.model.kinds.user import Identity
from engine.model.model_card import ModelCard
from engine.model.ownership import Ownership
from engine.model.pause import Pause
from engine.model.redrive import Redrive
from engine.model.resource import Resource
from engine.model.saved_query import SavedQuery
from engine.model.synced import Synced
from engine.model.template import PublishedTemplate
from engine.model.trial import Trial
from engine.model.workflow import step_job
from engine.proof.head import AuditHead
from engine.state.awaited import Awaited
from engine.state.event_batches import EventBatches
from engine.state.flows import Flow
from engine.state.messages import Accepted, Rejected, Result
from engine.state.messages.audit import AuditCheck
from engine.state.messages.cluster import NodeRegistered, NodeStarted
from engine.state.messages.time import TimeSetBack
from engine.state.replicas import Replicas
from engine.state.shares import Shares
from engine.state.subscriptions import Subscriptions
from engine.state.workers import Workers
from engine.timing.schedule import Span

REQUESTS_MAX = 10_000
IMPORT_LABELS_MAX = 1_000
REQUEST_AGE_US_MAX = 24 * 3600 * 1_000_000
BELIEVED_US = 3600 * 1_000_000
"""So long after a leap the log's time is taken for right."""


def full_name(namespace: str, name: str) -> str:
    """The name by which people address a job.

    >>> full_name("default", "backup")
    'default/backup'
    """
    return f"{namespace}/{name}"


class LastRun(msgspec.Struct, frozen=True, gc=False):
    """How a job's latest execution went.

    Attributes:
        failures: real failures in a row.
        before_experiment: set if an experiment caused this outcome; see `real`.
    """

    scheduled_us: Instant
    status: Status
    failures: int = 0
    before_experiment: LastRun | msgspec.UnsetType | None = msgspec.UNSET

    @property
    def real(self) -> LastRun | None:
        """The latest run whose outcome no experiment caused."""
        return self if self.before_experiment is msgspec.UNSET else self.before_experiment


class Erased(msgspec.Struct, frozen=True, gc=False):
    """A name that nodes which were away have to forget, too, and when it was erased."""

    name: str
    at: Instant


@dataclass(slots=True)
class Remembered:
    """The answer given to a request, kept so that a retry gets the same one.

    `sent` is a digest of what the caller sent; empty where that is not known.
    """

    at: Instant
    accepted: Accepted | None
    rejected: Rejected | None
    sent: str = ""

    @property
    def result(self) -> Result:
        """The answer, whichever it was."""
        result = self.accepted or self.rejected
        assert result is not None
        return result


@dataclass(slots=True)
class State:
    """The replicated state. `now` is the largest time seen in an entry.

    It runs back by `SetTimeBack` alone. `set_back` is how it did last, `unaimed` the jobs whose
    next fire time is still by the wrong time, and `ran` has fire times to come that ran by it.
    `clock` is the entry by which the time was set back, or the last job aimed: what was proposed
    before it may go by the wrong time. `leapt_us` is the time to which the log leapt last.

    `by_name` has the jobs of each namespace by their name. `former` has versions of jobs that are
    not the latest any more, while open executions were sent by them, or `canaries` try the next.
    `last_uses` has when keys were used, `ended_sessions` until when sessions would have lasted.
    `identities` has the single sign-on bindings and last known groups of callers, by name.
    `imports` is the index of the latest import of each label; `imports_floor` is the largest index
    of those that were forgotten, for which it answers. `models` has the versions of each kind and
    job, newest first; `trainings` since when people wait for one, by job, of all under "".
    `people` has by name what stands for somebody in the audit, `erased` by that the names that were
    erased lately. `audit_head` is what was signed last, by the entry `audit_signed`.
    `audit_checks` has the latest check of the audit log by each node, with its open alarm.
    `flows` has how far the runs of workflows are, by their executions. `register` is what this
    cluster agreed on with other regions. `level` is that of the entry being applied, or of the
    latest one, and 0 below level 4. Rules that have no `Context` read it. `resumed` maps recently
    resumed workflow runs to the runs that resumed them.
    `run_by` indexes workflows by the `namespace/name` of each job that their steps run. Like
    `by_name`, it is rebuilt when a snapshot is read. `node_starts` and `cluster_started_us` hold
    the latest starts, and are updated only while there are `@reboot` jobs. `ownerships` has the
    owners of what uses delegated permissions, by job id or resource key.
    """

    format: int = 2
    applied_index: int = 0
    now: Instant = 0
    epoch: int = 0
    leader: str = ""
    nonce: str = ""
    nodes: dict[str, NodeRegistered] = field(default_factory=dict)
    jobs: dict[JobId, Job] = field(default_factory=dict)
    by_name: dict[str, dict[str, JobId]] = field(default_factory=dict)
    run_by: dict[str, set[JobId]] = field(default_factory=dict)
    former: dict[JobId, tuple[Job, ...]] = field(default_factory=dict)
    canaries: dict[JobId, Canary] = field(default_factory=dict)
    next_us: dict[JobId, Instant] = field(default_factory=dict)
    last_runs: dict[JobId, LastRun] = field(default_factory=dict)
    executions: dict[ExecutionId, Execution] = field(default_factory=dict)
    open_by_job: dict[JobId, list[ExecutionId]] = field(default_factory=dict)
    pauses: dict[str, Pause] = field(default_factory=dict)
    backfills: dict[str, Backfill] = field(default_factory=dict)
    redrives: dict[str, Redrive] = field(default_factory=dict)
    calendars: dict[str, Calendar] = field(default_factory=dict)
    findings: dict[str, Finding] = field(default_factory=dict)
    requests: dict[RequestId, Remembered] = field(default_factory=dict)
    templates: dict[str, list[PublishedTemplate]] = field(default_factory=dict)
    queries: dict[str, SavedQuery] = field(default_factory=dict)
    imports: dict[str, int] = field(default_factory=dict)
    imports_floor: int = 0
    models: dict[str, list[ModelCard]] = field(default_factory=dict)
    trainings: dict[JobId, Instant] = field(default_factory=dict)
    clock: int = 0
    leapt_us: Instant = 0
    set_back: TimeSetBack | None = None
    unaimed: dict[JobId, None] = field(default_factory=dict)
    ran: dict[JobId, tuple[Span, ...]] = field(default_factory=dict)
    resources: dict[str, Resource] = field(default_factory=dict)
    incidents: dict[str, Incident] = field(default_factory=dict)
    last_uses: dict[str, Instant] = field(default_factory=dict)
    ended_sessions: dict[str, Instant] = field(default_factory=dict)
    identities: dict[str, Identity] = field(default_factory=dict)
    shares: Shares = field(default_factory=Shares)
    circuits: dict[str, Circuit] = field(default_factory=dict)
    people: dict[str, str] = field(default_factory=dict)
    erased: dict[str, Erased] = field(default_factory=dict)
    audit_head: AuditHead | None = None
    audit_signed: int = 0
    audit_checks: dict[str, AuditCheck] = field(default_factory=dict)
    workers: Workers = field(default_factory=Workers)
    flows: dict[ExecutionId, Flow] = field(default_factory=dict)
    awaited: Awaited = field(default_factory=Awaited)
    batches: EventBatches = field(default_factory=EventBatches)
    subscriptions: Subscriptions = field(default_factory=Subscriptions)
    repositories: dict[str, Synced] = field(default_factory=dict)
    backups: dict[str, Archived] = field(default_factory=dict)
    trials: dict[str, Trial] = field(default_factory=dict)
    register: Register = field(default_factory=Register)
    replicas: Replicas = field(default_factory=Replicas)
    resumed: dict[ExecutionId, ExecutionId] = field(default_factory=dict)
    level: int = 0
    node_starts: dict[str, NodeStarted] = field(default_factory=dict)
    cluster_started_us: Instant = 0
    ownerships: dict[str, Ownership] = field(default_factory=dict)

    def long_ago(self, age_us: int) -> Instant:
        """Before when things are so old; never, while the time may be wrong.

        What is forgotten by its age would be gone when the time is set right.
        """
        is_believed = self.now - self.leapt_us >= BELIEVED_US
        return self.now - age_us if is_believed else 0

    def sent_by(self, execution: Execution) -> Job:
        """The version of its job that sent an execution's latest attempt.

        Where none was sent yet: that of which it was made.
        """
        job = self.jobs.get(execution.job_id)
        if job is None:
            return self._step(execution)
        if job.version != execution.job_version:
            for former in self.former.get(job.id, ()):
                if former.version == execution.job_version:
                    return former
        return job

    def job_of(self, execution: Execution) -> Job:
        """The job of an execution as it is now; a workflow's own step is as its run began.

        While a canary tries a version, only runs that began with that are sent by it.
        """
        job = self.jobs.get(execution.job_id) or self._step(execution)
        if self.canaries and (canary := self.canaries.get(job.id)):
            return job if execution.job_version >= canary.version else self.proven(job)
        return job

    def proven(self, job: Job) -> Job:
        """The job without what a canary tries: whatever is not shared out is sent by it."""
        canary = self.canaries.get(job.id)
        if canary is None:
            return job
        before = next(one for one in self.former[job.id] if one.version == canary.base)
        return structs.replace(job, spec=before.spec, version=before.version)

    def asked(self, job: Job, version: int) -> Job:
        """The job by a version that somebody asks for; else by the one that is proven."""
        canary = self.canaries.get(job.id)
        return job if canary and version >= canary.version else self.proven(job)

    def shared_out(self, job: Job, ahead: int = 0) -> Job:
        """The job by the version that takes its next run, or that with so many `ahead` of it."""
        canary = self.canaries.get(job.id)
        return job if canary is None or canary.takes(canary.runs + ahead) else self.proven(job)

    def lineage(self, execution: Execution) -> list[Execution]:
        """An execution and the workflow runs that it is a step of, the outermost last."""
        runs = [execution]
        while (part := runs[-1].part) and (parent := self.executions.get(part.run)):
            runs.append(parent)
        return runs

    def _step(self, execution: Execution) -> Job:
        assert execution.part is not None
        job = step_job(self.sent_by(self.executions[execution.part.run]), execution.part.node)
        assert job is not None
        return job
