"""The current cluster state, filtered to what one caller may see."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from heapq import nsmallest
from operator import itemgetter
from typing import Any

from app.auth.scoped.jobs import VisibleJobCache
from engine.core.ids import ExecutionId, Instant, JobId
from engine.dispatch.target_names import job_target_name
from engine.guard.access import Access
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.guard.visibility import visibility_of
from engine.model.adoption import Adoption
from engine.model.backup_progress import BackupProgress
from engine.model.circuit import Circuit
from engine.model.egress import EgressPolicy
from engine.model.events.event_batch import EventBatch
from engine.model.finding import Finding
from engine.model.incident import Incident
from engine.model.jobs.canary import Canary
from engine.model.jobs.health import Health, LastRun, Loss
from engine.model.jobs.job import Job, JobSpec
from engine.model.kinds import KINDS
from engine.model.model_card import ModelCard
from engine.model.ownership import Ownership
from engine.model.pause import Pause, Scope, ScopeKind
from engine.model.repository_sync import RepositorySyncState
from engine.model.resource import (
    BACKUP,
    EXPERIMENT,
    NAMESPACE,
    REPOSITORY,
    SEMAPHORE,
    Resource,
    delegated_namespace,
    key_of,
)
from engine.model.runs.backfill import Backfill
from engine.model.runs.execution import Execution
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Obstacle
from engine.model.runs.redrive import Redrive
from engine.model.runs.repair import Repair
from engine.model.runs.work import WorkRecord
from engine.model.templates.template import SHARED, PublishedTemplate
from engine.model.trial import Trial
from engine.state.caps import ReachedLimit
from engine.state.flow_progress import Progress
from engine.state.slots import SemaphoreUsage
from engine.state.subscriptions import DeliveryPosition
from engine.state.view import View
from engine.state.worker_registry import Worker
from engine.state.workers import UnservedRuns


class VisibleView(View):
    """A `View` of the cluster state, restricted to the namespaces that a caller may read.

    Args:
        unscoped: the node's unfiltered view.
        access: the caller's permissions.
        jobs: the shared cache of job lists filtered by namespace.
    """

    def __init__(self, unscoped: View, access: Access, jobs: VisibleJobCache):
        self._unscoped = unscoped
        self._access = access
        self._visibility = visibility_of(access)
        self._job_cache = jobs

    def __getattr__(self, name: str) -> Any:
        """Read the base class's instance attributes from the unfiltered view."""
        return getattr(self._unscoped, name)

    def current_or_deleted_job(self, job_id: JobId) -> Job | None:
        if self.deleted_spec(job_id):
            return self._unscoped.current_or_deleted_job(job_id)
        return self.job(job_id)

    def deleted_jobs_with_folders(self) -> dict[str, JobId]:
        jobs = self._unscoped.deleted_jobs_with_folders()
        return {name: job_id for name, job_id in jobs.items() if self.deleted_spec(job_id)}

    def deleted_spec(self, job_id: JobId) -> JobSpec | None:
        spec = self._unscoped.deleted_spec(job_id)
        return spec if spec and spec.namespace in self._visibility.jobs else None

    def _can_see_job(self, job_id: JobId) -> bool:
        """Return whether the caller may see a job."""
        job = self._unscoped.job(job_id)
        return job is not None and job.namespace in self._visibility.jobs

    def _can_see_runs(self, job_id: JobId) -> bool:
        """Return whether the caller may see a job's runs."""
        job = self._unscoped.job(job_id)
        return job is not None and job.namespace in self._visibility.runs

    def _can_see_run(self, run: Execution) -> bool:
        """Return whether the caller may see an open run, whose job may have moved since."""
        job = self._unscoped.sent_by(run)
        return job is not None and job.namespace in self._visibility.runs

    def job(self, ref: str) -> Job | None:
        job = self._unscoped.job(ref)
        return job if job is not None and job.namespace in self._visibility.jobs else None

    def _jobs_by(self, key: Callable[[Job], Any]) -> Sequence[Job]:
        return self._job_cache.sorted_by(key, self._visibility.jobs)

    def oldest_jobs(self, most: int | None = None) -> list[Job]:
        return sorted(self.jobs(), key=lambda job: job.created_at)[:most]

    def jobs_to_reschedule(self, most: int) -> tuple[int, list[Job]]:
        total, _ = self._unscoped.jobs_to_reschedule(0)
        jobs = [
            job
            for job in self._unscoped.jobs_to_reschedule(total)[1]
            if job.namespace in self._visibility.jobs
        ]
        return len(jobs), jobs[:most]

    def health(self, job: Job, at: Instant) -> Health:
        """Return a job's health, which everyone who can see the job may know."""
        return self._unscoped.health(job, at)

    def health_lookup(self, at: Instant) -> Callable[[Job], Health]:
        return self._unscoped.health_lookup(at)

    def count_due(self, before_us: Instant) -> int:
        due = [self.job(key) for key, fire_us in self.next_fires().items() if fire_us < before_us]
        return sum(
            job is not None
            and not job.spec.runs_elsewhere
            and not self._unscoped.is_busy(job.id)
            and self.pause_at(job, self.now_us) is None
            for job in due
        )

    def count_jobs(self) -> tuple[int, int]:
        jobs = self.jobs()
        return len(jobs), sum(job.enabled for job in jobs)

    def next_us(self, job_id: JobId) -> Instant | None:
        return self._unscoped.next_us(job_id) if self._can_see_job(job_id) else None

    def next_fires(self) -> dict[JobId, Instant]:
        next_us = self._unscoped.next_us
        return {job.id: fire_us for job in self.jobs() if (fire_us := next_us(job.id)) is not None}

    def upcoming_jobs(self, most: int) -> list[tuple[JobId, Instant]]:
        return nsmallest(most, self.next_fires().items(), key=itemgetter(1))

    def event_batches(self) -> list[EventBatch]:
        return [
            batch for batch in self._unscoped.event_batches() if self._can_see_runs(batch.job_id)
        ]

    def held_bytes(self) -> dict[str, int]:
        held = self._unscoped.held_bytes()
        return {name: size for name, size in held.items() if name in self._visibility.runs}

    def reached_limits(self) -> list[ReachedLimit]:
        reached = self._unscoped.reached_limits()
        return [limit for limit in reached if limit.namespace in self._visibility.jobs]

    def event_batch(self, run: ExecutionId) -> EventBatch | None:
        batch = self._unscoped.event_batch(run)
        return batch if batch is not None and self._can_see_runs(batch.job_id) else None

    def pauses(self) -> list[Pause]:
        """Return the pauses that the caller may see. Cluster-wide ones are visible to all."""
        return [pause for pause in self._unscoped.pauses() if self._can_see_scope(pause.scope)]

    def _can_see_scope(self, scope: Scope) -> bool:
        if scope.kind is ScopeKind.JOB:
            return self._can_see_job(scope.value)
        return not scope.covered_namespace or scope.covered_namespace in self._visibility.jobs

    def pause_at(self, job: Job, instant: Instant) -> Pause | None:
        return self._unscoped.pause_at(job, instant)

    def backfills(self) -> list[Backfill]:
        return [
            backfill
            for backfill in self._unscoped.backfills()
            if self._can_see_job(backfill.job_id)
        ]

    def redrives(self) -> list[Redrive]:
        """Return the dead-letter redrives for which the caller may see every namespace's runs."""
        runs = self._visibility.runs
        return [
            redrive
            for redrive in self._unscoped.redrives()
            if all(n in runs for n in redrive.namespaces)
        ]

    def canary(self, job_id: JobId) -> Canary | None:
        return self._unscoped.canary(job_id) if self._can_see_job(job_id) else None

    def canaries(self) -> dict[JobId, Canary]:
        return {
            key: canary
            for key, canary in self._unscoped.canaries().items()
            if self._can_see_job(key)
        }

    def dependency_outcome(self, job_id: JobId, fire_us: Instant) -> WorkRecord | None:
        is_visible = self._can_see_runs(job_id)
        return self._unscoped.dependency_outcome(job_id, fire_us) if is_visible else None

    def repairs(self) -> list[Repair]:
        return [*filter(None, map(self._visible_part, self._unscoped.repairs()))]

    def repair(self, identity: str) -> Repair | None:
        repair = self._unscoped.repair(identity)
        return repair and self._visible_part(repair)

    def _visible_part(self, repair: Repair) -> Repair | None:
        """Return the caller's items of a repair. The note may be about the others' work."""
        visible = tuple(name for name in repair.namespaces if name in self._visibility.runs)
        if visible == repair.namespaces:
            return repair
        items = {
            key: item
            for key, item in repair.items.items()
            if (job := self._unscoped.job(item.job_id)) and job.namespace in visible
        }
        return replace(repair, items=items, namespaces=visible, note="") if items else None

    def upstream_outputs(self, job: Job) -> dict[str, dict[str, str]]:
        return self._unscoped.upstream_outputs(job) if self._can_see_runs(job.id) else {}

    def loss(self, job_id: JobId) -> Loss | None:
        return self._unscoped.loss(job_id) if self._can_see_runs(job_id) else None

    def last_run(self, job_id: JobId) -> LastRun | None:
        return self._unscoped.last_run(job_id) if self._can_see_runs(job_id) else None

    def execution(self, execution_id: ExecutionId) -> Execution | None:
        execution = self._unscoped.execution(execution_id)
        return execution if execution is not None and self._can_see_run(execution) else None

    def is_busy(self, job_id: JobId) -> bool:
        return self._can_see_runs(job_id) and self._unscoped.is_busy(job_id)

    def sent_by(self, execution: Execution) -> Job | None:
        return self._unscoped.sent_by(execution) if self._can_see_run(execution) else None

    def job_of(self, execution: Execution) -> Job | None:
        return self._unscoped.job_of(execution) if self._can_see_run(execution) else None

    def obstacle(self, run: Execution, at: Instant) -> Obstacle | None:
        return self._unscoped.obstacle(run, at) if self._can_see_run(run) else None

    def restrictions(self, runs: Iterable[Execution], at: Instant) -> dict[JobId, Obstacle]:
        """Return all restrictions, because one that the caller cannot see must still apply."""
        return self._unscoped.restrictions(runs, at)

    def recent_outcome(self, job_id: JobId, work: str, since_us: Instant = 0) -> Outcome | None:
        is_visible = self._can_see_runs(job_id)
        return self._unscoped.recent_outcome(job_id, work, since_us) if is_visible else None

    def open_executions(self, job_id: JobId | None = None) -> list[Execution]:
        return [
            execution
            for execution in self._unscoped.open_executions(job_id)
            if self._can_see_run(execution)
        ]

    def circuits(self) -> list[Circuit]:
        """Return the circuit breakers of the targets that the caller's visible jobs use."""
        circuits = self._unscoped.circuits()
        used = {job_target_name(job.spec) for job in self.jobs()} if circuits else ()
        return [circuit for circuit in circuits if circuit.target in used]

    def findings(self) -> list[Finding]:
        return [
            anomaly for anomaly in self._unscoped.findings() if self._can_see_runs(anomaly.job_id)
        ]

    def finding(self, finding_id: str) -> Finding | None:
        anomaly = self._unscoped.finding(finding_id)
        return anomaly if anomaly is not None and self._can_see_runs(anomaly.job_id) else None

    def models(self) -> list[tuple[ModelCard, ...]]:
        """Return the prediction models of visible jobs, and global ones, which expose no job."""
        return [
            cards
            for cards in self._unscoped.models()
            if not cards[0].job_id or self._can_see_runs(cards[0].job_id)
        ]

    def model(self, kind: str, job_id: JobId = "") -> ModelCard | None:
        return (
            self._unscoped.model(kind, job_id) if not job_id or self._can_see_runs(job_id) else None
        )

    def trainings(self) -> dict[JobId, Instant]:
        trainings = self._unscoped.trainings()
        return {
            job: since for job, since in trainings.items() if not job or self._can_see_runs(job)
        }

    def templates(self) -> list[tuple[PublishedTemplate, ...]]:
        return [
            versions
            for versions in self._unscoped.templates()
            if versions[0].namespace == SHARED or versions[0].namespace in self._visibility.jobs
        ]

    def next_in_line(self, most: int) -> list[Execution]:
        return [
            execution
            for execution in self._unscoped.next_in_line(most)
            if self._can_see_run(execution)
        ]

    def is_awaited(self, execution_id: ExecutionId) -> bool:
        return self.execution(execution_id) is not None and self._unscoped.is_awaited(execution_id)

    def reboot_jobs(self) -> tuple[JobId, ...]:
        return tuple(filter(self._can_see_job, self._unscoped.reboot_jobs()))

    def spent_jobs(self, at: Instant) -> list[Job]:
        return [job for job in self._unscoped.spent_jobs(at) if self._can_see_job(job.id)]

    def unmet_dependencies(self, job: Job, fire_us: Instant) -> str:
        if not all(map(self._can_see_runs, (job.id, *job.spec.depends_on))):
            return ""
        return self._unscoped.unmet_dependencies(job, fire_us)

    def waited_for_by(self, job_id: JobId) -> list[Job]:
        return [job for job in self._unscoped.waited_for_by(job_id) if self._can_see_job(job.id)]

    def use_of(self, semaphore: str, most: int) -> SemaphoreUsage:
        """Return a semaphore's usage, listing only the runs that the caller may see.

        The totals include hidden runs, since anyone who can see the semaphore may know them.
        """
        use = self._unscoped.use_of(semaphore, most)
        holders, line = (
            tuple(run for run in runs if self._can_see_run(run)) for runs in (use.holders, use.line)
        )
        return use._replace(holders=holders, line=line)

    def fair_share(self, worker: Worker, at: Instant) -> int | None:
        return None  # it depends on runs that the caller may not see

    def has_work(self, worker: Worker, places: NamespaceSet, *, is_full: bool = False) -> bool:
        return self._unscoped.has_work(
            worker, places.within(self._visibility.runs), is_full=is_full
        )

    def missed_workers(self, at: Instant, places: NamespaceSet = EVERYWHERE) -> list[UnservedRuns]:
        return self._unscoped.missed_workers(at, places.within(self._visibility.runs))

    def quotas(self, namespace: str) -> dict[str, int]:
        return self._unscoped.quotas(namespace) if namespace in self._visibility.jobs else {}

    def reach(self, namespace: str) -> EgressPolicy | None:
        return self._unscoped.reach(namespace) if namespace in self._visibility.jobs else None

    def begun_this_minute(self, namespace: str) -> int:
        return (
            self._unscoped.begun_this_minute(namespace) if namespace in self._visibility.runs else 0
        )

    def _can_see_resource(self, resource: Resource) -> bool:
        if resource.kind == NAMESPACE:
            return resource.name in self._visibility.jobs
        if resource.kind == SEMAPHORE:
            return resource.namespace in self._visibility.jobs
        kind = KINDS.get(resource.kind)
        # Users always see what they own. A caller who is no user has an empty name, and owns
        # nothing.
        if kind and kind.owner and resource.body.get(kind.owner) == self._access.person != "":
            return True
        permission = kind.permission("read") if kind else ""
        namespaces = self._access.namespaces_with(permission)
        delegated = delegated_namespace(resource)
        # A global resource that belongs to one namespace is for that namespace's administrators.
        if delegated and resource.kind != "schema" and not namespaces.is_everywhere:
            namespaces = self._access.administered(permission)
        owner = resource.namespace or delegated
        return owner in namespaces if owner else namespaces.is_everywhere

    def resources(self, kind: str = "") -> list[Resource]:
        return [
            resource
            for resource in self._unscoped.resources(kind)
            if self._can_see_resource(resource)
        ]

    def resource(self, key: str) -> Resource | None:
        resource = self._unscoped.resource(key)
        return resource if resource is not None and self._can_see_resource(resource) else None

    def _can_see_owned(self, key: str) -> bool:
        return self.resource(key) is not None or self._can_see_job(key)

    def ownerships(self) -> dict[str, Ownership]:
        owned = self._unscoped.ownerships().items()
        return {key: ownership for key, ownership in owned if self._can_see_owned(key)}

    def suspensions(self) -> Mapping[str, str]:
        reasons = self._unscoped.suspensions().items()
        return {key: reason for key, reason in reasons if self._can_see_owned(key)}

    def suspension(self, key: str) -> str:
        return self._unscoped.suspension(key) if self._can_see_owned(key) else ""

    def delivery_position(self, subscription: str) -> DeliveryPosition | None:
        return (
            self._unscoped.delivery_position(subscription) if self.resource(subscription) else None
        )

    def adoptions(self) -> list[Adoption]:
        """Return the adopted machines whose jobs the caller may see."""
        adoptions = self._unscoped.adoptions()
        return [adoption for adoption in adoptions if adoption.namespace in self._visibility.jobs]

    def adoption(self, host: str) -> Adoption | None:
        """Return an adopted machine, if the caller may see its jobs."""
        adoption = self._unscoped.adoption(host)
        return adoption if adoption and adoption.namespace in self._visibility.jobs else None

    def sync_state(self, repository: str) -> RepositorySyncState:
        resource = self.resource(key_of(REPOSITORY, "", repository))
        return self._unscoped.sync_state(repository) if resource else RepositorySyncState()

    def backup_progress(self, backup: str) -> BackupProgress:
        resource = self.resource(key_of(BACKUP, "", backup))
        return self._unscoped.backup_progress(backup) if resource else BackupProgress()

    def trial(self, experiment: str) -> Trial:
        resource = self.resource(f"{EXPERIMENT}/{experiment}")
        return self._unscoped.trial(experiment) if resource else Trial()

    def erased_names(self) -> dict[str, str]:
        """Return no erased user names, because callers must not learn whose data was erased."""
        return {}

    def flows(self) -> list[ExecutionId]:
        return [run for run in self._unscoped.flows() if self.flow(run) is not None]

    def flow(self, run: ExecutionId) -> Progress | None:
        progress = self._unscoped.flow(run)
        return (
            progress if progress and progress.workflow.namespace in self._visibility.runs else None
        )

    def incidents(self) -> list[Incident]:
        """Return the incidents of the namespaces whose runs the caller may see."""
        return [
            incident for incident in self._unscoped.incidents() if self._can_see_incident(incident)
        ]

    def incident(self, identity: str) -> Incident | None:
        incident = self._unscoped.incident(identity)
        return incident if incident is not None and self._can_see_incident(incident) else None

    def _can_see_incident(self, incident: Incident) -> bool:
        if incident.namespace:  # it stays there when one of its jobs is deleted or moved
            return incident.namespace in self._visibility.runs
        is_whole = 0 < len(incident.jobs) == incident.jobs_total
        return is_whole and all(map(self._can_see_runs, incident.jobs))
