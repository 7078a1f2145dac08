"""Read-only queries on the current state, which are safe to call from any thread.

The tick thread modifies the state under `lock`. Each query holds the lock only for its own
duration, and returns frozen values or copies.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from heapq import nsmallest
from itertools import islice
from operator import itemgetter
from typing import Any, Final

from engine.core.ids import ExecutionId, Instant, JobId, RequestId
from engine.core.version import LEVEL, RELEASED_LEVEL
from engine.federation.job_locator import JobLocator
from engine.federation.register import Register
from engine.guard.delegation import job_delegations, resource_delegations
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.guard.need import Need
from engine.guard.policy.cache import PolicyCache
from engine.guard.policy.runs import Denial, RunPolicies
from engine.model.backup_progress import BackupProgress
from engine.model.calendar import Calendar
from engine.model.circuit import Circuit
from engine.model.egress import EgressPolicy, egress_policy_of
from engine.model.events.event_batch import EventBatch
from engine.model.finding import Finding
from engine.model.incident import Incident
from engine.model.jobs.canary import Canary
from engine.model.jobs.job import AfterLastRun, Job, JobSpec
from engine.model.kinds.namespace import HISTORY_BYTES
from engine.model.kinds.user import Identity
from engine.model.model_card import ModelCard
from engine.model.ownership import Ownership
from engine.model.pause import Pause, pause_of
from engine.model.repository_sync import RepositorySyncState
from engine.model.resource import NAMESPACE, Resource, key_of
from engine.model.runs.backfill import Backfill
from engine.model.runs.execution import Execution
from engine.model.runs.redrive import Redrive
from engine.model.saved_query import SavedQuery
from engine.model.templates.template import PublishedTemplate
from engine.model.trial import Trial
from engine.model.workflows.workflow import is_step, step_job, workflow_id
from engine.proof.head import AuditHead
from engine.state.deadlocks import Deadlock, find_deadlock
from engine.state.dependencies import runs_to_recheck
from engine.state.flow_progress import Progress, progress_of
from engine.state.long_waits import long_waits
from engine.state.messages import Result
from engine.state.messages.audit import AuditCheck
from engine.state.messages.cluster import NodeRegistered
from engine.state.messages.time import TimeSetBack
from engine.state.referrers import is_referenced
from engine.state.replicated import ReplicationView
from engine.state.slots import (
    SemaphoreUsage,
    begun_this_minute,
    semaphore_usage,
    startable_queued_runs,
    weight_of,
)
from engine.state.spent import is_spent
from engine.state.state import LastRun, State
from engine.state.step_overlap import blockers
from engine.state.subscriptions import DeliveryPosition
from engine.state.worker_registry import Worker
from engine.state.workers import (
    UnservedRuns,
    matching_queues,
    next_run_for_worker,
    silent_workers_to_handle,
    unserved_runs,
)
from engine.timing.closures import Closures
from engine.timing.parse import is_reboot
from engine.timing.schedule import Schedule, excluding_spans

BLOCKED_FIRES_MAX: Final = 14
"""Number of consecutive blocked fire times after which the search for a next run stops.

Policies repeat weekly, and job listings run this search for every job.
"""


def _namespace_and_name(job: Job) -> tuple[str, str]:
    spec = job.spec
    return spec.namespace, spec.name


def name_key(job: Job) -> tuple[str, str, str]:
    """Return the key that sorts jobs by name, then namespace, then id."""
    spec = job.spec
    return spec.name, spec.namespace, job.id


class View:
    """A read-only view of this node's current state. It shares `lock` with the writer.

    Looking up one key, or copying a map's values, is atomic without the lock. Frequent queries rely
    on that, because a writer with a large backlog rarely releases the lock.
    """

    def __init__(
        self, state: State, lock: AbstractContextManager[object], members: Collection[str] = ()
    ):
        self._state = state
        self._configured_members = members
        self._lock = lock
        self._sorted: dict[Callable[[Job], Any], tuple[Job, ...]] = {}
        self._self_deleting_jobs: tuple[Job, ...] | None = None
        self._job_changes = 0
        self._changes = 0
        self._resource_changes = 0
        self._closures: dict[str, tuple[Calendar, Closures]] = {}
        self._suspensions: tuple[int, Mapping[str, str]] = -1, {}
        book = PolicyCache(self.resources, lambda: self.resource_changes)
        self._policies = RunPolicies(book, suspensions=self.suspensions)
        self.replicated = ReplicationView(lambda: self._state, lock)
        self.whereabouts = JobLocator(
            self.resources,
            lambda: self.resource_changes,
            lambda: self.register.value,
            self.replicated,
        )
        """Determines the regions in which each job runs."""

    def replace_state(self, state: State) -> None:
        """Switch to the state from a newly installed snapshot."""
        with self._lock:
            self._state = state
            self.changed(jobs=True, resources=True)

    def changed(self, *, jobs: bool, resources: bool) -> None:
        """Record that a log entry changed the state, and whether jobs or resources changed.

        Only the writer calls this.
        """
        self._changes += 1
        self._resource_changes += resources
        if jobs:
            self._sorted = {}
            self._self_deleting_jobs = None
            self._job_changes += 1

    @property
    def changes(self) -> int:
        """A counter of state changes since startup. While it is unchanged, so are query results."""
        return self._changes

    @property
    def resource_changes(self) -> int:
        """A counter of changes to resources and single sign-on identities since startup."""
        return self._resource_changes

    @property
    def job_changes(self) -> int:
        """A counter of changes to jobs since startup."""
        return self._job_changes

    @property
    def applied_index(self) -> int:
        """The index of the last log entry applied on this node."""
        return self._state.applied_index

    @property
    def epoch(self) -> int:
        """The current epoch, which is the log index of the latest leadership claim."""
        return self._state.epoch

    @property
    def leader_node(self) -> str:
        """The id of the node that made the latest leadership claim."""
        return self._state.leader

    @property
    def now_us(self) -> Instant:
        """The log's time: the latest time of any entry since the time was last set back."""
        return self._state.now

    @property
    def clock(self) -> int:
        """The index of the log entry that last corrected the log's time, or 0 if none has."""
        return self._state.clock

    @property
    def set_back(self) -> TimeSetBack | None:
        """The latest event that set the log's time back, if any."""
        return self._state.set_back

    def unaimed(self, most: int) -> tuple[int, list[Job]]:
        """Return how many jobs are still scheduled by a wrong time, and the first `most`."""
        if not self._state.unaimed:
            return 0, []
        with self._lock:
            first = islice(self._state.unaimed, most)
            return len(self._state.unaimed), [self._state.jobs[job_id] for job_id in first]

    def result_of_request(self, request_id: RequestId) -> Result | None:
        """Return the stored result of a request, or None if it is no longer remembered."""
        remembered = self._state.requests.get(request_id)
        return remembered.result if remembered else None

    def request_digest(self, request_id: RequestId) -> str:
        """Return the digest of the request with this id, or "" if it is not remembered."""
        remembered = self._state.requests.get(request_id)
        return remembered.sent if remembered else ""

    def job(self, ref: str) -> Job | None:
        """Return a job by its id or its `namespace/name`, or None."""
        job = self._state.jobs.get(ref)  # one lookup needs no lock; every attempt does this
        if job is not None:
            return job
        if "/" not in ref:
            workflow, _, step = ref.partition(".")
            job = self._state.jobs.get(workflow) if step else None
            return step_job(job, step) if job else None
        with self._lock:
            state = self._state
            namespace, _, name = ref.partition("/")
            names = state.by_name.get(namespace, {})
            if name not in names:
                workflow, _, step = name.rpartition(".")
                job = state.jobs.get(names.get(workflow, ""))
                return step_job(job, step) if job else None
            return state.jobs[names[name]]

    def jobs(self) -> Sequence[Job]:
        """Return all jobs, sorted by namespace and name."""
        return self._jobs_by(_namespace_and_name)

    def jobs_by_name(self) -> Sequence[Job]:
        """Return all jobs, sorted by `name_key`."""
        return self._jobs_by(name_key)

    def _jobs_by(self, key: Callable[[Job], Any]) -> Sequence[Job]:
        sorted_jobs = self._sorted.get(key)
        if sorted_jobs is not None:
            return sorted_jobs
        edition, jobs = self._job_changes, list(self._state.jobs.values())
        # Sort outside the lock: a million jobs take a second, which would block log entries.
        jobs.sort(key=key)
        sorted_jobs = tuple(jobs)
        with self._lock:
            if self._job_changes == edition:
                self._sorted[key] = sorted_jobs
        return sorted_jobs

    def oldest_jobs(self, most: int) -> list[Job]:
        """Return up to `most` of the oldest existing jobs, oldest first."""
        with self._lock:
            return list(islice(self._state.jobs.values(), most))

    def count_failing(self) -> int:
        """Return the number of enabled jobs whose last run failed."""
        state = self._state
        failing = [key for key, last in list(state.last_runs.items()) if last.failures]
        jobs = [state.jobs.get(key) for key in failing]
        return sum(job is not None and job.enabled for job in jobs)

    def count_due(self, before_us: Instant) -> int:
        """Return the number of jobs with an undecided fire time before `before_us`.

        Jobs that wait for a run or a pause to end, or for a heartbeat ping, are not counted. Nor
        are jobs that another region runs.
        """
        due = [key for key, fire_us in list(self._state.next_us.items()) if fire_us < before_us]
        jobs = [job for key in due if not self.is_busy(key) and (job := self.job(key)) is not None]
        return sum(
            not job.spec.runs_elsewhere
            and self.pause_at(job, self.now_us) is None
            and not self.run_elsewhere(job)
            for job in jobs
        )

    def count_jobs(self) -> tuple[int, int]:
        """Return the total number of jobs and the number of enabled jobs."""
        jobs = list(self._state.jobs.values())
        return len(jobs), sum(job.enabled for job in jobs)

    def next_us(self, job_id: JobId) -> Instant | None:
        """Return a job's next unclaimed fire time, or None if it has none."""
        return self._state.next_us.get(job_id)

    def next_fires(self) -> dict[JobId, Instant]:
        """Return a copy of every job's next unclaimed fire time, in no particular order."""
        return self._state.next_us.copy()

    def soonest(self, most: int) -> list[tuple[JobId, Instant]]:
        """Return the `most` jobs that fire soonest with their next fire times, earliest first."""
        with self._lock:
            fires = list(self._state.next_us.items())
        return nsmallest(most, fires, key=itemgetter(1))

    def fires(self, job: Job) -> Schedule:
        """Return a job's effective schedule, including the effect of its calendar."""
        return self.fires_of(job.spec, job.id)

    def fires_of(self, spec: JobSpec, key: str, closures: Closures | None = None) -> Schedule:
        """Return the effective schedule of a job spec. A missing calendar has no effect.

        Args:
            spec: the job's spec.
            key: the job's id.
            closures: the calendar's new closures, if the calendar is being edited.

        Raises:
            InvalidDocument: the spec's schedule is invalid.
        """
        is_edited = closures is not None
        if closures is None and spec.calendar:
            closures = self._closures_of(spec.calendar)
        schedule = spec.fires(key, closures)
        ran = self._state.ran.get(key)
        # A changed schedule or calendar starts a new generation, so `ran` does not apply to it.
        if ran and not is_edited and self._state.jobs[key].spec.has_same_fire_times(spec):
            return excluding_spans(schedule, ran)
        return schedule

    def _closures_of(self, name: str) -> Closures | None:
        calendar = self._state.calendars.get(name)
        if calendar is None:
            return None
        cached = self._closures.get(name)
        if cached is None or cached[0] is not calendar:
            cached = self._closures[name] = (calendar, calendar.closures)
        return cached[1]

    def calendars(self) -> list[Calendar]:
        """Return all calendars, sorted by name."""
        with self._lock:
            calendars = self._state.calendars
            return [calendars[name] for name in sorted(calendars)]

    def calendar(self, name: str) -> Calendar | None:
        """Return the calendar with this name, or None."""
        return self._state.calendars.get(name)

    def pauses(self) -> list[Pause]:
        """Return all stored pauses in creation order, including ended and future ones."""
        with self._lock:
            return list(self._state.pauses.values())

    def pause_at(self, job: Job, instant: Instant) -> Pause | None:
        """Return the pause that covers a job's fire time; if several do, the one that ends last."""
        if not self._state.pauses:
            return None
        return pause_of(self.pauses(), job, instant)

    def denial_at(self, job: Job, instant: Instant) -> Denial | None:
        """Return the policy denial that covers a job's fire time; of several, the last to end."""
        if not self._policies:
            return None
        return pause_of(self._policies.denials(job, instant, instant), job, instant)

    def denial_of_change(self, job: Job, changed: Job, instant: Instant) -> str:
        """Return why policies forbid a run to send a modified request, or "" if they allow it."""
        return self._policies.denial_of_change(job, changed, instant)

    def held_at(self, job: Job, instant: Instant) -> Pause | None:
        """Return the pause or policy denial that blocks a job at a fire time, if any."""
        return self.pause_at(job, instant) or self.denial_at(job, instant)

    def next_run(self, job: Job) -> Instant | None:
        """Return a job's next undecided fire time that no pause or policy blocks."""
        fire_us = self.next_us(job.id)
        return None if fire_us is None else next(self.runs_from(job, fire_us), None)

    def runs_from(self, job: Job, first: Instant) -> Iterator[Instant]:
        """Yield a job's fire times from `first` on that no pause or policy blocks."""
        fire_us: Instant | None = first
        skipped = 0
        while fire_us is not None and skipped < BLOCKED_FIRES_MAX:
            blocker = self.held_at(job, fire_us)
            if blocker is None:
                yield fire_us
                after, skipped = fire_us, 0
            elif blocker.until_us is None:
                return
            else:
                after, skipped = blocker.until_us - 1, skipped + 1
            fire_us = self.fires(job).next_after(after)

    def backfills(self) -> list[Backfill]:
        """Return all stored backfills, in the order in which they were requested."""
        if not self._state.backfills:
            return []
        with self._lock:
            return list(self._state.backfills.values())

    def redrives(self) -> list[Redrive]:
        """Return all stored redrives, in the order in which they were requested."""
        if not self._state.redrives:
            return []
        with self._lock:
            return list(self._state.redrives.values())

    def event_batches(self) -> list[EventBatch]:
        """Return the event batches that are waiting for their runs, oldest first."""
        with self._lock:
            return list(self._state.batches.waiting.values())

    def event_batch(self, run: ExecutionId) -> EventBatch | None:
        """Return the event batch that is waiting for this run, or None."""
        return self._state.batches.waiting.get(run)

    def is_event_accepted(self, mark: int) -> bool:
        """Return whether a trigger recently accepted the event with this fingerprint."""
        return mark in self._state.batches.taken

    def delivered(self, subscription: str) -> DeliveryPosition | None:
        """Return the delivery position of the subscription with this resource key."""
        return self._state.subscriptions.delivered.get(subscription)

    def synced(self, repository: str) -> RepositorySyncState:
        """Return the sync status of the Git repository with this name."""
        return self._state.repositories.get(repository) or RepositorySyncState()

    def archived(self, backup: str) -> BackupProgress:
        """Return the progress of the backup with this name."""
        return self._state.backups.get(backup) or BackupProgress()

    def barred(self, job: Job) -> str:
        """Return why this cluster must not dispatch a job, or "" if it may.

        A workflow's steps follow the same rule as the workflow.
        """
        workflow = self.job(workflow_id(job.id)) if is_step(job.id) else None
        return self.whereabouts.barred((workflow or job).spec)

    def run_elsewhere(self, job: Job) -> str:
        """Describe which other region runs a job and why, or return "" if it runs in this one."""
        choice = self.whereabouts.choice(job)
        if choice is None or self.whereabouts.region in choice.regions:
            return ""
        if not choice.regions:
            return f"no region runs it: {choice.reason}"
        return f"it is assigned to {' and '.join(choice.regions)}: {choice.reason}"

    @property
    def register(self) -> Register:
        """The state of this cluster's consensus with other regions."""
        return self._state.register

    def trial(self, experiment: str) -> Trial:
        """Return the latest run of the chaos experiment called `namespace/name`."""
        return self._state.trials.get(experiment) or Trial()

    @property
    def job_completions_index(self) -> int:
        """The log index up to which job completions have been passed to triggers."""
        return self._state.batches.heard

    @property
    def evicted_events_index(self) -> int:
        """The latest log index whose accepted events are only in the history, or 0 if none."""
        return self._state.batches.forgotten

    def canary(self, job_id: JobId) -> Canary | None:
        """Return a job's canary, or None if it has none."""
        return self._state.canaries.get(job_id)

    def canaries(self) -> dict[JobId, Canary]:
        """Return all canaries, by job id."""
        with self._lock:
            return dict(self._state.canaries)

    def asked(self, job: Job, version: int = 0) -> Job:
        """Return a job's canary version if `version` selects it, else its stable version."""
        with self._lock:
            return self._state.asked(job, version)

    def version_for_next_run(self, job: Job, ahead: int) -> Job:
        """Return the job version for its next run, or for the run after `ahead` more."""
        with self._lock:
            return self._state.version_for_next_run(job, ahead)

    def last_run(self, job_id: JobId) -> LastRun | None:
        """Return the outcome of a job's latest decided fire time."""
        return self._state.last_runs.get(job_id)

    def execution(self, execution_id: ExecutionId) -> Execution | None:
        """Return the open run with this id, or None."""
        return self._state.executions.get(execution_id)

    def enclosing_runs(self, execution: Execution) -> list[tuple[Execution, Job]]:
        """Return the open workflow runs that contain a run, with their jobs, outermost first."""
        with self._lock:
            return [
                (run, self._state.sent_by(run)) for run in self._state.lineage(execution)[:0:-1]
            ]

    def is_busy(self, job_id: JobId) -> bool:
        """Return whether a job has any open run."""
        return job_id in self._state.open_by_job

    def sent_by(self, execution: Execution) -> Job | None:
        """Return the job version that dispatched an open run's latest attempt, if it is known."""
        with self._lock:
            part = execution.part
            is_known = execution.job_id in self._state.jobs or (
                part is not None and part.run in self._state.executions
            )
            return self._state.sent_by(execution) if is_known else None

    def open_executions(self, job_id: JobId | None = None) -> list[Execution]:
        """Return the open runs of one job or of all jobs, oldest first."""
        state = self._state
        if job_id is None:
            return list(state.executions.values())
        with self._lock:
            return [state.executions[key] for key in state.open_by_job.get(job_id, ())]

    def next_in_line(self, most: int) -> list[Execution]:
        """Return up to `most` waiting runs that may now proceed, in the order they were queued.

        Runs whose dependencies changed take precedence over runs whose slots became free.
        """
        if not (self._state.shares.lines or self._state.awaited.ready):
            return []
        with self._lock:
            return runs_to_recheck(self._state, most) or startable_queued_runs(self._state, most)

    def is_awaited(self, execution_id: ExecutionId) -> bool:
        """Return whether dependent runs or a workflow's next step wait for this run to end.

        This is called for every run that ends.
        """
        waiting = self._state.awaited.waiting
        run = None
        if waiting or self._state.flows:
            run = self._state.executions.get(execution_id)
        is_step = run is not None and run.part is not None and run.part.item < 0
        return is_step or (run is not None and run.job_id in waiting)

    def reboot_jobs(self) -> tuple[JobId, ...]:
        """Return the ids of the enabled jobs with the schedule `@reboot`. This scans all jobs."""
        jobs = list(self._state.jobs.values())
        return tuple(job.id for job in jobs if job.enabled and is_reboot(job.spec.schedule))

    def spent_jobs(self) -> list[Job]:
        """Return the jobs that are set to be deleted after their last run and have finished it."""
        candidates = self._self_deleting_jobs
        if candidates is None:
            edition, jobs = self._job_changes, list(self._state.jobs.values())
            candidates = tuple(
                job for job in jobs if job.spec.after_last_run is AfterLastRun.DELETE
            )
            with self._lock:
                if self._job_changes == edition:
                    self._self_deleting_jobs = candidates
        with self._lock:
            state = self._state
            return [job for job in candidates if job.id in state.jobs and is_spent(state, job)]

    def waited_for_by(self, job_id: JobId) -> list[Job]:
        """Return the jobs that depend on a job."""
        if not self._state.awaited.users:
            return []
        with self._lock:
            users = self._state.awaited.users.get(job_id, ())
            return [self._state.jobs[user] for user in users]

    def is_referenced(self, job: Job) -> bool:
        """Return whether a dependency, a workflow step or a trigger refers to a job."""
        with self._lock:
            return is_referenced(self._state, job)

    def use_of(self, semaphore: str, most: int) -> SemaphoreUsage:
        """Return a semaphore's usage by resource key, with up to `most` holders and waiters."""
        with self._lock:
            return semaphore_usage(self._state, semaphore, most)

    def quotas(self, namespace: str) -> dict[str, int]:
        """Return a namespace's quotas by name. A quota that is absent is unlimited."""
        return self._state.shares.quotas.get(namespace, {})

    def history_quotas(self) -> dict[str, int]:
        """Return the bytes of text that each namespace's runs may store in the history."""
        quotas = list(self._state.shares.quotas.items())
        return {name: limits[HISTORY_BYTES] for name, limits in quotas if HISTORY_BYTES in limits}

    def begun_this_minute(self, namespace: str) -> int:
        """Return how many runs a namespace with a per-minute quota has started this minute."""
        with self._lock:
            return begun_this_minute(self._state, namespace)

    def weight(self, namespace: str) -> float:
        """Return a namespace's dispatch weight relative to others. The default is 1."""
        return weight_of(self._state, namespace)

    def reach(self, namespace: str) -> EgressPolicy | None:
        """Return the targets that a namespace's jobs may call, or None if unrestricted."""
        described = self._state.resources.get(key_of(NAMESPACE, "", namespace))
        return egress_policy_of(namespace, described.body) if described else None

    def workers(self) -> list[Worker]:
        """Return all workers, sorted by name."""
        with self._lock:
            workers = self._state.workers.known
            return [workers[name] for name in sorted(workers)]

    @property
    def has_workers(self) -> bool:
        """Whether any worker is registered. This is fast, as it is read for every log entry."""
        return bool(self._state.workers.known)

    def worker(self, name: str) -> Worker | None:
        """Return the worker with this name, or None."""
        return self._state.workers.known.get(name)

    def silent_workers(self, at: Instant) -> list[str]:
        """Return the unresponsive workers that must now be marked lost, lose runs or be removed."""
        if not self._state.workers.known:
            return []
        with self._lock:
            return silent_workers_to_handle(self._state, at)

    def has_work(self, worker: Worker, namespaces: NamespaceSet) -> bool:
        """Return whether a run in these namespaces is waiting for a worker like this one."""
        if not self._state.workers.waiting:
            return False
        with self._lock:
            lines = matching_queues(self._state, worker.all_labels)
            return next_run_for_worker(self._state, lines, namespaces) is not None

    def missed_workers(
        self, at: Instant, namespaces: NamespaceSet = EVERYWHERE
    ) -> list[UnservedRuns]:
        """Return the groups of runs in these namespaces that no available worker can run."""
        if not self._state.workers.waiting:
            return []
        with self._lock:
            return list(unserved_runs(self._state, at, namespaces))

    def flows(self) -> list[ExecutionId]:
        """Return the ids of the workflow runs in progress."""
        return list(self._state.flows)

    def flow(self, run: ExecutionId) -> Progress | None:
        """Return the progress of a workflow run, or None if no such run is open."""
        with self._lock:
            return progress_of(self._state, run)

    def is_step_blocked(self, job: Job, run: Execution) -> bool:
        """Return whether a step of a workflow run must wait for other open runs of its job."""
        with self._lock:
            return bool(blockers(self._state, job, run))

    def deadlock(self) -> Deadlock | None:
        """Return a deadlock between workflow runs that the state machine can resolve, if any."""
        if not self._state.flows or self._state.level < 4:
            return None
        with self._lock:
            return find_deadlock(self._state)

    def long_waits(
        self, now: Instant, limit_us: int, namespaces: NamespaceSet = EVERYWHERE
    ) -> dict[str, int]:
        """Count the runs in these namespaces that have waited longer than `limit_us`, by cause."""
        with self._lock:
            return long_waits(self._state, now, limit_us, namespaces)

    @property
    def has_queued_runs(self) -> bool:
        """Whether any run waits for a semaphore or for a slot of its namespace."""
        return bool(self._state.shares.lines)

    def circuits(self) -> list[Circuit]:
        """Return the circuit breakers that are open or were set manually."""
        return list(self._state.circuits.values())

    def findings(self) -> list[Finding]:
        """Return all stored anomalies, in the order in which they were first reported."""
        with self._lock:
            return list(self._state.findings.values())

    def finding(self, finding_id: str) -> Finding | None:
        """Return the anomaly with this id, or None if it is no longer stored."""
        return self._state.findings.get(finding_id)

    def templates(self) -> list[tuple[PublishedTemplate, ...]]:
        """Return user-defined templates, sorted by id, each with its versions newest first."""
        with self._lock:
            templates = self._state.templates
            return [tuple(templates[key]) for key in sorted(templates)]

    def models(self) -> list[tuple[ModelCard, ...]]:
        """Return each model's versions, newest first.

        Models are ordered by their first training.
        """
        with self._lock:
            return [tuple(versions) for versions in self._state.models.values()]

    def model(self, kind: str, job_id: JobId = "") -> ModelCard | None:
        """Return the latest model card of a kind, for one job or for the whole cluster."""
        with self._lock:
            versions = self._state.models.get(f"{job_id}/{kind}")
            return versions[0] if versions else None

    def trainings(self) -> dict[JobId, Instant]:
        """Return when each pending training was requested, by job id; "" means all jobs."""
        with self._lock:
            return dict(self._state.trainings)

    def saved_queries(self) -> list[SavedQuery]:
        """Return all saved queries, sorted by name."""
        with self._lock:
            queries = self._state.queries
            return [queries[name] for name in sorted(queries)]

    def saved_query(self, name: str) -> SavedQuery | None:
        """Return the saved query with this name, or None."""
        return self._state.queries.get(name)

    def resources(self, kind: str = "") -> list[Resource]:
        """Return the resources of one kind, or all resources, sorted by namespace and name.

        This includes kinds that this node does not know.
        """
        with self._lock:
            resources = [
                resource
                for resource in self._state.resources.values()
                if kind in ("", resource.kind)
            ]
        return sorted(resources, key=lambda resource: (resource.namespace, resource.name))

    def resource(self, key: str) -> Resource | None:
        """Return the resource with this key (see `key_of`), or None."""
        return self._state.resources.get(key)

    def ownerships(self) -> dict[str, Ownership]:
        """Return a copy of the owners of jobs and resources, by job id or resource key."""
        return self._state.ownerships.copy()

    def suspensions(self) -> Mapping[str, str]:
        """Return the reason for each suspension, by job id or resource key."""
        if self._suspensions[0] != (changes := self._resource_changes):
            owned = self._state.ownerships.copy().items()
            self._suspensions = (
                changes,
                {key: ownership.suspension for key, ownership in owned if ownership.missing},
            )
        return self._suspensions[1]

    def suspension(self, key: str) -> str:
        """Return why a job or resource is suspended, or "" if it is not."""
        ownership = self._state.ownerships.get(key)
        return ownership.suspension if ownership else ""

    def is_active(self, resource: Resource) -> bool:
        """Return whether a resource is active, that is, neither disabled nor suspended."""
        return bool(resource.body.get("enabled", True)) and not self.suspension(resource.key)

    def delegations(self, key: str) -> list[Need]:
        """Return the delegated permissions of a resource, or of a job's versions in use."""
        if (resource := self.resource(key)) is not None:
            return list(resource_delegations(resource, self))
        job = self.job(key)
        versions = (job, *self._state.former.get(job.id, ())) if job else ()
        return [need for version in versions for need in job_delegations(version.spec, self)]

    def last_use(self, key: str) -> Instant | None:
        """Return when an API key was last used, by resource key. It lags by a few minutes."""
        return self._state.last_uses.get(key)

    def ended_until(self, session: str) -> Instant:
        """Return when the sessions revoked under this id would have expired, or 0 if none were."""
        return self._state.ended_sessions.get(session, 0)

    def identity(self, name: str) -> Identity | None:
        """Return the single sign-on binding and last known groups of a user or service client."""
        return self._state.identities.get(name)

    def identities(self) -> dict[str, Identity]:
        """Return all single sign-on identities by name, oldest first."""
        return self._state.identities.copy()

    def incidents(self) -> list[Incident]:
        """Return all stored incidents, in the order in which they were opened."""
        if not self._state.incidents:
            return []
        with self._lock:
            return list(self._state.incidents.values())

    def incident(self, identity: str) -> Incident | None:
        """Return the incident with this id, or None if it is no longer stored."""
        return self._state.incidents.get(identity)

    @property
    def audit_head(self) -> AuditHead | None:
        """The latest signed head of the audit log."""
        return self._state.audit_head

    @property
    def audit_signed(self) -> int:
        """The index of the log entry that last signed the audit log, or 0 if none has."""
        return self._state.audit_signed

    def audit_checks(self) -> dict[str, AuditCheck]:
        """Return each node's latest check of the audit log, including former members."""
        with self._lock:
            return dict(self._state.audit_checks)

    def member_ids(self) -> list[str]:
        """Return the ids of the registered nodes that are still cluster members."""
        return [node.node for node in self._members(self._configured_members)]

    def erased(self) -> dict[str, str]:
        """Return the recently erased names, by the pseudonym that replaced each."""
        with self._lock:
            return {person: erasure.name for person, erasure in self._state.erased.items()}

    def erased_at(self, person: str) -> Instant:
        """Return when the name behind a pseudonym was erased, or 0 if long ago or never."""
        erased = self._state.erased.get(person)
        return erased.at if erased else 0

    def last_import(self, label: str) -> int:
        """Return the index of the latest log entry that may have imported runs under `label`."""
        return self._state.imports.get(label, self._state.imports_floor)

    def level(self, members: Collection[str] = ()) -> int:
        """Return the highest log format level that all nodes support.

        If no node is registered yet, return this build's level.

        Args:
            members: the Raft addresses of the cluster's members, by default from this node's
                configuration. If all of them are registered, other registered nodes have left and
                are ignored. An unregistered member may be running the first release, because a new
                node has no node registrations yet.
        """
        members = members or self._configured_members
        least = min((node.level for node in self._members(members)), default=LEVEL)
        return min(least, RELEASED_LEVEL) if self._unregistered(members) else least

    def older_than(self, level: int, members: Collection[str] = ()) -> list[str]:
        """Return the members that may not support a log format level.

        `members` is as in `level`.
        """
        older = [node.node for node in self._members(members) if node.level < level]
        return older + (self._unregistered(members) if level > RELEASED_LEVEL else [])

    def _unregistered(self, members: Collection[str]) -> list[str]:
        """Return the members that have not registered. A single-node cluster has none."""
        if len(members) < 2:
            return []
        registered = {node.raft_address for node in self.nodes()}
        return [address for address in members if address not in registered]

    def _members(self, members: Collection[str]) -> list[NodeRegistered]:
        nodes = self.nodes()  # no lock: the child process that writes snapshots calls this
        registered = {node.raft_address for node in nodes}
        if members and registered.issuperset(members):
            return [node for node in nodes if node.raft_address in members]
        return nodes

    def nodes(self) -> list[NodeRegistered]:
        """Return the registered nodes with their addresses."""
        return list(self._state.nodes.values())
