"""The replicated state that all nodes agree on, as plain maps of records.

Only the state machine's rules modify it. Maps keep their insertion order, which is log order, so
that a snapshot at a given log index has the same bytes on every node.
"""

from __future__ import annotations

from dataclasses import dataclass, field

import msgspec
from msgspec import structs

from engine.core.clock import FOREVER_US
from engine.core.ids import ExecutionId, Instant, JobId, RequestId
from engine.federation.register import Register
from engine.model.adoption import Adoption
from engine.model.backup_progress import BackupProgress
from engine.model.calendar import Calendar
from engine.model.circuit import Circuit
from engine.model.finding import Finding
from engine.model.incident import Incident
from engine.model.jobs.canary import Canary
from engine.model.jobs.health import LastRun
from engine.model.jobs.job import Job
from engine.model.kinds.user import Identity
from engine.model.model_card import ModelCard
from engine.model.ownership import Ownership
from engine.model.pause import Pause
from engine.model.repository_sync import RepositorySyncState
from engine.model.resource import Resource
from engine.model.runs.backfill import Backfill
from engine.model.runs.execution import Execution
from engine.model.runs.redaction import ErasureScope, Redaction
from engine.model.runs.redrive import Redrive
from engine.model.templates.template import PublishedTemplate
from engine.model.trial import Trial
from engine.model.workflows.workflow import step_job
from engine.proof.head import AuditHead
from engine.state.deleted_jobs import KeptJob
from engine.state.dependency_state import DependencyState
from engine.state.event_batches import EventBatches
from engine.state.flows import Flow
from engine.state.levels import Rules, rules_at
from engine.state.messages import Accepted, Rejected, Result
from engine.state.messages.audit import AuditCheck
from engine.state.messages.cluster import NodeRegistered, NodeStarted
from engine.state.messages.time import TimeSetBack
from engine.state.migrations.saved_queries import SavedQuery
from engine.state.replicas import Replicas
from engine.state.slot_usage import SlotUsage
from engine.state.subscriptions import Subscriptions
from engine.state.work_ledger import WorkLedger
from engine.state.worker_registry import Workers
from engine.state.working_folders import JobFolder
from engine.timing.periods import PastDating
from engine.timing.schedule import Span

REQUESTS_MAX = 10_000
IMPORT_LABELS_MAX = 1_000
REQUEST_AGE_US_MAX = 24 * 3600 * 1_000_000
TIME_TRUSTED_AFTER_US = 3600 * 1_000_000
"""How long after a large jump the log's time is trusted again."""


def full_name(namespace: str, name: str) -> str:
    """Return the `namespace/name` by which users refer to a job.

    >>> full_name("default", "backup")
    'default/backup'
    """
    return f"{namespace}/{name}"


class Erased(msgspec.Struct, frozen=True, gc=False):
    """An erased name and the time of erasure, stored so that offline nodes can erase it later."""

    name: str
    at: Instant


class UpgradeNotice(msgspec.Struct, frozen=True, gc=False):
    """The behaviors that a job has lost. It applies until the job has a later version."""

    version: int
    behaviors: tuple[str, ...]


@dataclass(slots=True)
class RememberedResult:
    """The stored result of a request, so that a retry gets the same result.

    `sent` is a digest of the caller's request, or empty if it is unknown.
    """

    at: Instant
    accepted: Accepted | None
    rejected: Rejected | None
    sent: str = ""

    @property
    def result(self) -> Result:
        """The request's result, whether it was accepted or rejected."""
        result = self.accepted or self.rejected
        assert result is not None
        return result


@dataclass(slots=True)
class State:
    """The replicated state of the cluster.

    Attributes:
        now: the latest time seen in a log entry. Only `SetTimeBack` moves it backwards.
        by_name: the job ids of each namespace, by job name. Rebuilt when a snapshot is read.
        run_by: workflows by the `namespace/name` of each job that their steps run. Rebuilt when a
            snapshot is read.
        pauses_by_job: see `pause_index.py`. Rebuilt when a snapshot is read.
        failed_jobs: the jobs with `pause_after_failures` that failed in the current log entry.
        former: earlier versions of jobs, while open runs or `canaries` still use them.
        imports: the log index of the latest import for each label.
        imports_floor: the largest log index among dropped labels, which is used in their place.
        models: the model versions of each kind and job, newest first.
        trainings: when each pending training was requested, by job id, or under "" for all jobs.
        clock: the index of the entry that set the time back, or that then rescheduled the last job.
            Commands proposed before it may be based on the wrong time.
        leapt_us: the time to which the log last jumped.
        set_back: the latest correction of the log's time.
        unaimed: the jobs whose next fire time is still based on the wrong time.
        ran: future fire times that already ran while the time was wrong.
        last_uses: when each API key was last used.
        ended_sessions: when each revoked session would have expired.
        identities: the single sign-on bindings and last known groups of callers, by name.
        people: each user's pseudonym in the audit log, by name.
        erased: recently erased names, by pseudonym.
        erasure_scopes: the scopes of recent erasures, and of those that left held runs, by name.
        redactions: recent replacements of a text in the output of runs, oldest first.
        audit_head: the latest signed head of the audit log.
        audit_signed: the index of the log entry that recorded that signature.
        audit_checks: each node's latest check of the audit log, with its open alarm.
        flows: the progress of each workflow run, by run id.
        register: what this cluster has agreed on with other regions.
        resumed: maps recently resumed workflow runs to the runs that resumed them.
        level: the log format level of the current or latest entry, or 0 below level 4.
        node_starts: each node's latest start. Like `cluster_started_us`, it is only updated while
            there are `@reboot` jobs.
        ownerships: the owners of jobs and resources that use delegated permissions, by job id or
            resource key.
        deleted_approvers: by workflow, the keys of the approvers that were deleted. Their names
            do not count, even if they exist again, until an edit adds them anew.
        deleted_jobs: see `deleted_jobs.py`. They are in the order of their deletion.
        alerted_index: the log index up to which alerts are recorded in incidents; 0 if unknown.
        active_key: the name of the encryption key in use; "" until the first rotation.
        replaced_level: the former level of the node that was upgraded last. Only proposers read it.
        has_marked_jobs: whether the jobs of an earlier release have been marked.
        has_converted_jobs: whether those marks have been converted to fields of the jobs.
        records_work: whether `work` has replaced the records of earlier releases, which it does at
            the first entry of level 6. `repairs` is one of those; see `migrations/`.
        adoptions: the machines whose crontabs are watched, by their label `host`.
        released_adoptions: those that were given back to cron, until they are adopted again.
        folders: the working folders that runs have changed, by job id.
        queries: the saved queries that are not resources yet; empty from level 8 on.
        upgrade_notices: the jobs whose behavior a migration has changed, by job id.
        has_explicit_defaults: whether the jobs of earlier releases state their former defaults.
        former_defaults_until_us: the versions that were recorded before then only imply those.
        timezone: the zone of new jobs, which a new cluster takes from its first machine.
        unredacted_until_us: the runs that started until then may show the passwords of their
            commands; 0 once they are redacted.
        has_unsealed_jobs: whether the jobs of earlier releases may have credentials in plain text.
        held: see `held_values.py`, also for `held_by_run`. Rebuilt when a snapshot is read.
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
    pauses_by_job: dict[JobId, list[str]] = field(default_factory=dict)
    failed_jobs: list[JobId] = field(default_factory=list)
    backfills: dict[str, Backfill] = field(default_factory=dict)
    redrives: dict[str, Redrive] = field(default_factory=dict)
    calendars: dict[str, Calendar] = field(default_factory=dict)
    findings: dict[str, Finding] = field(default_factory=dict)
    requests: dict[RequestId, RememberedResult] = field(default_factory=dict)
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
    shares: SlotUsage = field(default_factory=SlotUsage)
    circuits: dict[str, Circuit] = field(default_factory=dict)
    people: dict[str, str] = field(default_factory=dict)
    erased: dict[str, Erased] = field(default_factory=dict)
    erasure_scopes: dict[str, ErasureScope] = field(default_factory=dict)
    redactions: tuple[Redaction, ...] = ()
    audit_head: AuditHead | None = None
    audit_signed: int = 0
    audit_checks: dict[str, AuditCheck] = field(default_factory=dict)
    workers: Workers = field(default_factory=Workers)
    flows: dict[ExecutionId, Flow] = field(default_factory=dict)
    awaited: DependencyState = field(default_factory=DependencyState)
    batches: EventBatches = field(default_factory=EventBatches)
    subscriptions: Subscriptions = field(default_factory=Subscriptions)
    repositories: dict[str, RepositorySyncState] = field(default_factory=dict)
    backups: dict[str, BackupProgress] = field(default_factory=dict)
    trials: dict[str, Trial] = field(default_factory=dict)
    register: Register = field(default_factory=Register)
    replicas: Replicas = field(default_factory=Replicas)
    resumed: dict[ExecutionId, ExecutionId] = field(default_factory=dict)
    level: int = 0
    node_starts: dict[str, NodeStarted] = field(default_factory=dict)
    cluster_started_us: Instant = 0
    ownerships: dict[str, Ownership] = field(default_factory=dict)
    repairs: dict[str, Instant] = field(default_factory=dict)
    alerted_index: int = 0
    active_key: str = ""
    deleted_approvers: dict[JobId, tuple[str, ...]] = field(default_factory=dict)
    replaced_level: int = 0
    has_marked_jobs: bool = False
    has_converted_jobs: bool = False
    records_work: bool = False
    work: WorkLedger = field(default_factory=WorkLedger)
    adoptions: dict[str, Adoption] = field(default_factory=dict)
    released_adoptions: dict[str, Adoption] = field(default_factory=dict)
    deleted_jobs: dict[JobId, KeptJob] = field(default_factory=dict)
    folders: dict[JobId, JobFolder] = field(default_factory=dict)
    upgrade_notices: dict[JobId, UpgradeNotice] = field(default_factory=dict)
    unredacted_until_us: Instant = 0
    has_unsealed_jobs: bool = False
    has_explicit_defaults: bool = False
    former_defaults_until_us: Instant = 0
    timezone: str = "UTC"
    held: dict[str, int] = field(default_factory=dict, compare=False)
    held_by_run: dict[ExecutionId, tuple[str, dict[str, int]]] = field(
        default_factory=dict, compare=False
    )

    @property
    def rules(self) -> Rules:
        """The rules of the current or latest entry. Below level 4, use `Context.rules`."""
        return rules_at(self.level)

    def add_upgrade_notice(self, job: Job, behavior: str) -> None:
        """Record one more behavior that a migration has taken from a job."""
        earlier = self.upgrade_notices.get(job.id)
        behaviors = dict.fromkeys((*(earlier.behaviors if earlier else ()), behavior))
        self.upgrade_notices[job.id] = UpgradeNotice(job.version, tuple(behaviors))

    def expiry_cutoff(self, age_us: int) -> Instant:
        """Return the time before which records are older than `age_us` and may expire.

        Return 0 while the log's time may be wrong, because records that expired early would still
        be gone after the time is corrected.
        """
        is_believed = self.now - self.leapt_us >= TIME_TRUSTED_AFTER_US
        return self.now - age_us if is_believed else 0

    def live_versions(self) -> list[Job]:
        """Return all jobs, and their former versions that runs or canaries still use."""
        return [*self.jobs.values(), *(job for jobs in self.former.values() for job in jobs)]

    def dispatched_version(self, execution: Execution) -> Job:
        """Return the job version that dispatched a run's latest attempt.

        If no attempt was dispatched yet, return the version that the run was created from.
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
        """Return the current version of a run's job.

        An inline workflow step stays as it was when its workflow run started. During a canary, the
        new version only applies to runs that started with it. A run stays behind if its job moves.
        """
        job = self.jobs.get(execution.job_id) or self._step(execution)
        if self.former and (former := self.version_before_move(execution)):
            return structs.replace(former, enabled=job.enabled)
        if self.canaries and (canary := self.canaries.get(job.id)):
            return job if execution.job_version >= canary.version else self.stable_version(job)
        return job

    def version_before_move(self, run: Execution) -> Job | None:
        """Return the last version in a run's namespace, if its job has since moved to another."""
        moves = (job for job in self.former.get(run.job_id, ()) if job.is_last_in_namespace)
        return next((job for job in moves if job.version >= run.job_version), None)

    def stable_version(self, job: Job) -> Job:
        """Return a job's stable version, which handles all runs not assigned to its canary."""
        canary = self.canaries.get(job.id)
        if canary is None:
            return job
        before = next(version for version in self.former[job.id] if version.version == canary.base)
        return structs.replace(job, spec=before.spec, version=before.version)

    def requested_version(self, job: Job, version: int) -> Job:
        """Return a job's canary version if `version` selects it, else its stable version."""
        canary = self.canaries.get(job.id)
        return job if canary and version >= canary.version else self.stable_version(job)

    def version_for_next_run(self, job: Job, ahead: int = 0) -> Job:
        """Return the job version for its next run, or for the run after `ahead` more."""
        canary = self.canaries.get(job.id)
        if canary is None or canary.rule.trial or canary.selects_run(canary.runs + ahead):
            return job  # in a trial, both versions do the same
        return self.stable_version(job)

    def lineage(self, execution: Execution) -> list[Execution]:
        """Return a run and the workflow runs that contain it, with the outermost last."""
        runs = [execution]
        while (part := runs[-1].part) and (parent := self.executions.get(part.run)):
            runs.append(parent)
        return runs

    def _step(self, execution: Execution) -> Job:
        assert execution.part is not None
        run = self.executions[execution.part.run]
        job = step_job(self.dispatched_version(run), execution.part.node)
        assert job is not None
        if not (run.part and run.context and run.context.timezone):
            return job
        # The outermost workflow decides the date and the period.
        spec = structs.replace(job.spec, covers=run.context.covers or job.spec.covers)
        zone = PastDating(FOREVER_US, run.context.timezone, spec.covers)
        return structs.replace(job, spec=spec, past_dating=(zone,))
