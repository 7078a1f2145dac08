"""Read-only questions about the present, from any thread.

The tick thread writes the state under `lock`; each question holds the lock for its own length and
hands out frozen values or copies.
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
from engine.federation.register import Register
from engine.federation.whereabouts import Whereabouts
from engine.guard.delegation import job_delegations, resource_delegations
from engine.guard.need import Need
from engine.guard.places import EVERYWHERE, Places
from engine.guard.policy.book import Book
from engine.guard.policy.runs import Denial, RunPolicies
from engine.model.archived import Archived
from engine.model.backfill import Backfill
from engine.model.calendar import Calendar
from engine.model.canary import Canary
from engine.model.circuit import Circuit
from engine.model.event_batch import EventBatch
from engine.model.execution import Execution
from engine.model.finding import Finding
from engine.model.incident import Incident
from engine.model.job import AfterLastRun, Job, JobSpec
from engine.model.kinds.namespace import HISTORY_BYTES
from engine.model.kinds.user import Identity
from engine.model.model_card import ModelCard
from engine.model.ownership import Ownership
from engine.model.pause import Pause, pause_of
from engine.model.reach import Reach, reach_of
from engine.model.redrive import Redrive
from engine.model.resource import NAMESPACE, Resource, key_of
from engine.model.saved_query import SavedQuery
from engine.model.synced import Synced
from engine.model.template import PublishedTemplate
from engine.model.trial import Trial
from engine.model.workflow import is_step, step_job, workflow_id
from engine.proof.head import AuditHead
from engine.state.awaited import next_asked
from engine.state.deadlocks import Deadlock, find_deadlock
from engine.state.flows import Progress, progress_of
from engine.state.long_waits import long_waits
from engine.state.messages import Result
from engine.state.messages.audit import AuditCheck
from engine.state.messages.cluster import NodeRegistered
from engine.state.messages.time import TimeSetBack
from engine.state.referrers import is_referenced
from engine.state.replicated import Replicated
from engine.state.shares import Use, begun_this_minute, next_in_line, use_of, weight_of
from engine.state.spent import is_spent
from engine.state.state import LastRun, State
from engine.state.step_overlap import blockers
from engine.state.subscriptions import Delivered
from engine.state.workers import Missed, Worker, lines_for, missed, next_for, silent
from engine.timing.closures import Closures
from engine.timing.parse import is_reboot
from engine.timing.schedule import Schedule, without

HELD_MAX: Final = 14
"""After so many fire times in a row at which a job is held, none is looked for any more: policies
repeat by the week, and lists ask this of each job."""


def _place(job: Job) -> tuple[str, str]:
    spec = job.spec
    return spec.namespace, spec.name


def name_key(job: Job) -> tuple[str, str, str]:
    """Where a job stands among the others by name."""
    spec = job.spec
    return spec.name, spec.namespace, job.id


class View:
    """What this node knows now. `lock` is shared with the replica that writes.

    A look at one key, or a copy of a map's values, is whole without the lock; those that readers
    ask for all the time do without, since a writer with much to apply hardly ever lets go of it.
    """

    def __init__(
        self, state: State, lock: AbstractContextManager[object], members: Collection[str] = ()
    ):
        self._state = state
        self._configured_members = members
        self._lock = lock
        self._sorted: dict[Callable[[Job], Any], tuple[Job, ...]] = {}
        self._passing: tuple[Job, ...] | None = None
        self._edition = 0
        self._changes = 0
        self._resource_changes = 0
        self._closures: dict[str, tuple[Calendar, Closures]] = {}
        self._suspensions: tuple[int, Mapping[str, str]] = -1, {}
        book = Book(self.resources, lambda: self.resource_changes)
        self._policies = RunPolicies(book, suspensions=self.suspensions)
        self.replicated = Replicated(lambda: self._state, lock)
        self.whereabouts = Whereabouts(
            self.resources,
            lambda: self.resource_changes,
            lambda: self.register.value,
            self.replicated,
        )
        """Says in which regions jobs run."""

    def replace_state(self, state: State) -> None:
        """A snapshot was installed."""
        with self._lock:
            self._state = state
            self.changed(jobs=True, resources=True)

    def changed(self, *, jobs: bool, resources: bool) -> None:
        """Hear of an entry with facts, and whether any lists jobs or resources anew.

        The writer calls it.
        """
        self._changes += 1
        self._resource_changes += resources
        if jobs:
            self._sorted = {}
            self._passing = None
            self._edition += 1

    @property
    def changes(self) -> int:
        """How often something changed since the start: an equal number, equal answers."""
        return self._changes

    @property
    def resource_changes(self) -> int:
        """The same, of resources and single sign-on identities alone."""
        return self._resource_changes

    @property
    def job_changes(self) -> int:
        """The same, of jobs alone."""
        return self._edition

    @property
    def applied_index(self) -> int:
        """The index of the last entry applied here."""
        return self._state.applied_index

    @property
    def epoch(self) -> int:
        """The index of the latest claim of leadership."""
        return self._state.epoch

    @property
    def leader_node(self) -> str:
        """The node that made that claim."""
        return self._state.leader

    @property
    def now_us(self) -> Instant:
        """The largest time any entry carried since the time was set back, if it ever was."""
        return self._state.now

    @property
    def clock(self) -> int:
        """The entry by which the log's time was set right last; 0 where none did."""
        return self._state.clock

    @property
    def set_back(self) -> TimeSetBack | None:
        """How the log's time was set back last."""
        return self._state.set_back

    def unaimed(self, most: int) -> tuple[int, list[Job]]:
        """How many jobs are still due by a time that was wrong, and the first `most` of them."""
        if not self._state.unaimed:
            return 0, []
        with self._lock:
            first = islice(self._state.unaimed, most)
            return len(self._state.unaimed), [self._state.jobs[job_id] for job_id in first]

    def answer_to(self, request_id: RequestId) -> Result | None:
        """The answer that a request got, while it is remembered."""
        known = self._state.requests.get(request_id)
        return known.result if known else None

    def sent_under(self, request_id: RequestId) -> str:
        """The digest of what was sent under a request id; empty where it is not remembered."""
        known = self._state.requests.get(request_id)
        return known.sent if known else ""

    def job(self, ref: str) -> Job | None:
        """A job by id or by namespace/name."""
        found = self._state.jobs.get(ref)  # one look needs no lock, and every attempt looks
        if found is not None:
            return found
        if "/" not in ref:
            workflow, _, step = ref.partition(".")
            found = self._state.jobs.get(workflow) if step else None
            return step_job(found, step) if found else None
        with self._lock:
            state = self._state
            namespace, _, name = ref.partition("/")
            names = state.by_name.get(namespace, {})
            if name not in names:
                workflow, _, step = name.rpartition(".")
                found = state.jobs.get(names.get(workflow, ""))
                return step_job(found, step) if found else None
            return state.jobs[names[name]]

    def jobs(self) -> Sequence[Job]:
        """All jobs by namespace and name."""
        return self._jobs_by(_place)

    def jobs_by_name(self) -> Sequence[Job]:
        """All jobs by `name_key`."""
        return self._jobs_by(name_key)

    def _jobs_by(self, key: Callable[[Job], Any]) -> Sequence[Job]:
        known = self._sorted.get(key)
        if known is not None:
            return known
        edition, jobs = self._edition, list(self._state.jobs.values())
        # Not under the lock: a million jobs take a second, and entries wait for it.
        jobs.sort(key=key)
        known = tuple(jobs)
        with self._lock:
            if self._edition == edition:
                self._sorted[key] = known
        return known

    def oldest_jobs(self, most: int) -> list[Job]:
        """The first `most` jobs that were made and still exist, oldest first."""
        with self._lock:
            return list(islice(self._state.jobs.values(), most))

    def count_failing(self) -> int:
        """How many enabled jobs failed when they ran last."""
        state = self._state
        failing = [key for key, last in list(state.last_runs.items()) if last.failures]
        jobs = [state.jobs.get(key) for key in failing]
        return sum(job is not None and job.enabled for job in jobs)

    def count_due(self, before_us: Instant) -> int:
        """How many jobs have a fire time before an instant that nobody has decided.

        One that waits for the end of a run, of a pause or for a ping is not counted, nor one that
        another region runs.
        """
        due = [key for key, at in list(self._state.next_us.items()) if at < before_us]
        jobs = [job for key in due if not self.is_busy(key) and (job := self.job(key)) is not None]
        return sum(
            not job.spec.runs_elsewhere
            and self.pause_at(job, self.now_us) is None
            and not self.run_elsewhere(job)
            for job in jobs
        )

    def count_jobs(self) -> tuple[int, int]:
        """How many jobs there are, and how many of them are enabled."""
        jobs = list(self._state.jobs.values())
        return len(jobs), sum(job.enabled for job in jobs)

    def next_us(self, job_id: JobId) -> Instant | None:
        """The next fire time that nobody has claimed."""
        return self._state.next_us.get(job_id)

    def next_fires(self) -> dict[JobId, Instant]:
        """Every job's next fire time that nobody has claimed, in no order; a copy."""
        return self._state.next_us.copy()

    def soonest(self, most: int) -> list[tuple[JobId, Instant]]:
        """The `most` jobs that fire soonest, soonest first, each with its next fire time."""
        with self._lock:
            fires = list(self._state.next_us.items())
        return nsmallest(most, fires, key=itemgetter(1))

    def fires(self, job: Job) -> Schedule:
        """When a job fires, by its timing and the calendar that it observes."""
        return self.fires_of(job.spec, job.id)

    def fires_of(self, spec: JobSpec, key: str, closures: Closures | None = None) -> Schedule:
        """When a job of a spec would fire; a calendar that is not there closes nothing.

        Args:
            spec: of the job.
            key: the job's id.
            closures: what its calendar will close, where that is being edited.

        Raises:
            InvalidDocument: the timing is at fault.
        """
        is_edited = closures is not None
        if closures is None and spec.calendar:
            closures = self._closures_of(spec.calendar)
        schedule = spec.fires(key, closures)
        ran = self._state.ran.get(key)
        # A changed schedule, or calendar, begins a generation of its own.
        if ran and not is_edited and self._state.jobs[key].spec.fires_like(spec):
            return without(schedule, ran)
        return schedule

    def _closures_of(self, name: str) -> Closures | None:
        calendar = self._state.calendars.get(name)
        if calendar is None:
            return None
        known = self._closures.get(name)
        if known is None or known[0] is not calendar:
            known = self._closures[name] = (calendar, calendar.closures)
        return known[1]

    def calendars(self) -> list[Calendar]:
        """The calendars, by name."""
        with self._lock:
            calendars = self._state.calendars
            return [calendars[name] for name in sorted(calendars)]

    def calendar(self, name: str) -> Calendar | None:
        """The calendar of that name."""
        return self._state.calendars.get(name)

    def pauses(self) -> list[Pause]:
        """The pauses that are not forgotten, over or planned ones included, in their order."""
        with self._lock:
            return list(self._state.pauses.values())

    def pause_at(self, job: Job, instant: Instant) -> Pause | None:
        """The pause that a fire time of a job falls into; of several the one that ends last."""
        if not self._state.pauses:
            return None
        return pause_of(self.pauses(), job, instant)

    def denial_at(self, job: Job, instant: Instant) -> Denial | None:
        """What a policy has against a fire time of a job; of several the one that ends last."""
        if not self._policies:
            return None
        return pause_of(self._policies.denials(job, instant, instant), job, instant)

    def denial_of_change(self, job: Job, changed: Job, instant: Instant) -> str:
        """Why policies forbid one run to send a changed request; empty if they do not."""
        return self._policies.denial_of_change(job, changed, instant)

    def held_at(self, job: Job, instant: Instant) -> Pause | None:
        """What keeps a job from running at a fire time: a pause, or a policy that denies it."""
        return self.pause_at(job, instant) or self.denial_at(job, instant)

    def next_run(self, job: Job) -> Instant | None:
        """The next fire time at which a job will run: undecided, and not held."""
        at = self.next_us(job.id)
        return None if at is None else next(self.runs_from(job, at), None)

    def runs_from(self, job: Job, first: Instant) -> Iterator[Instant]:
        """The fire times of a job at which it is not held, from a fire time on."""
        at: Instant | None = first
        skipped = 0
        while at is not None and skipped < HELD_MAX:
            held = self.held_at(job, at)
            if held is None:
                yield at
                after, skipped = at, 0
            elif held.until_us is None:
                return
            else:
                after, skipped = held.until_us - 1, skipped + 1
            at = self.fires(job).next_after(after)

    def backfills(self) -> list[Backfill]:
        """The backfills that are not forgotten, in the order in which they were asked for."""
        if not self._state.backfills:
            return []
        with self._lock:
            return list(self._state.backfills.values())

    def redrives(self) -> list[Redrive]:
        """The redrives that are not forgotten, in the order in which they were asked for."""
        if not self._state.redrives:
            return []
        with self._lock:
            return list(self._state.redrives.values())

    def event_batches(self) -> list[EventBatch]:
        """The batches of events that wait for their runs, the oldest first."""
        with self._lock:
            return list(self._state.batches.waiting.values())

    def event_batch(self, run: ExecutionId) -> EventBatch | None:
        """The batch that waits for this run."""
        return self._state.batches.waiting.get(run)

    def is_taken(self, mark: int) -> bool:
        """Whether an event was taken by a trigger lately."""
        return mark in self._state.batches.taken

    def delivered(self, subscription: str) -> Delivered | None:
        """How far events were delivered to a subscription, by its key."""
        return self._state.subscriptions.delivered.get(subscription)

    def synced(self, repository: str) -> Synced:
        """How far the cluster keeps to a Git repository, by its name."""
        return self._state.repositories.get(repository) or Synced()

    def archived(self, backup: str) -> Archived:
        """How far a backup is, by its name."""
        return self._state.backups.get(backup) or Archived()

    def barred(self, job: Job) -> str:
        """Why nothing of a job may be sent from this cluster; empty where it may.

        What a workflow may, its steps may.
        """
        whole = self.job(workflow_id(job.id)) if is_step(job.id) else None
        return self.whereabouts.barred((whole or job).spec)

    def run_elsewhere(self, job: Job) -> str:
        """Where a job runs, and why there, if that is not here; else empty."""
        choice = self.whereabouts.choice(job)
        if choice is None or self.whereabouts.region in choice.regions:
            return ""
        if not choice.regions:
            return f"no region runs it: {choice.reason}"
        return f"it is assigned to {' and '.join(choice.regions)}: {choice.reason}"

    @property
    def register(self) -> Register:
        """What this cluster agreed on with other regions."""
        return self._state.register

    def trial(self, experiment: str) -> Trial:
        """The latest run of an experiment, by its `namespace/name`."""
        return self._state.trials.get(experiment) or Trial()

    @property
    def heard_jobs(self) -> int:
        """The entry up to which ends of jobs were given to triggers."""
        return self._state.batches.heard

    @property
    def forgotten_events(self) -> int:
        """The latest entry that took events which only the history knows; 0: there is none."""
        return self._state.batches.forgotten

    def canary(self, job_id: JobId) -> Canary | None:
        """How a job's new version is tried, if it is."""
        return self._state.canaries.get(job_id)

    def canaries(self) -> dict[JobId, Canary]:
        """All versions that are tried, by their jobs."""
        with self._lock:
            return dict(self._state.canaries)

    def asked(self, job: Job, version: int = 0) -> Job:
        """The job by a version that is in use; by the one that is not tried where none is named."""
        with self._lock:
            return self._state.asked(job, version)

    def shared_out(self, job: Job, ahead: int) -> Job:
        """The job by the version that takes its next run, with so many `ahead` of it."""
        with self._lock:
            return self._state.shared_out(job, ahead)

    def last_run(self, job_id: JobId) -> LastRun | None:
        """How the job's latest decided fire time went."""
        return self._state.last_runs.get(job_id)

    def execution(self, execution_id: ExecutionId) -> Execution | None:
        """An open execution."""
        return self._state.executions.get(execution_id)

    def enclosing_runs(self, execution: Execution) -> list[tuple[Execution, Job]]:
        """The open workflow runs that an execution is a step of, outermost first."""
        with self._lock:
            return [
                (run, self._state.sent_by(run)) for run in self._state.lineage(execution)[:0:-1]
            ]

    def is_busy(self, job_id: JobId) -> bool:
        """Whether a job has any open execution."""
        return job_id in self._state.open_by_job

    def sent_by(self, execution: Execution) -> Job | None:
        """The version of its job that sent an open execution's latest attempt, if it sent any."""
        with self._lock:
            part = execution.part
            is_known = execution.job_id in self._state.jobs or (
                part is not None and part.run in self._state.executions
            )
            return self._state.sent_by(execution) if is_known else None

    def open_executions(self, job_id: JobId | None = None) -> list[Execution]:
        """Executions that are not over, oldest first."""
        state = self._state
        if job_id is None:
            return list(state.executions.values())
        with self._lock:
            return [state.executions[key] for key in state.open_by_job.get(job_id, ())]

    def next_in_line(self, most: int) -> list[Execution]:
        """Up to `most` executions that waited for places which are free now, first come first.

        Those come first that waited for other jobs, where something was decided of these.
        """
        if not (self._state.shares.lines or self._state.awaited.ready):
            return []
        with self._lock:
            return next_asked(self._state, most) or next_in_line(self._state, most)

    def is_awaited(self, execution_id: ExecutionId) -> bool:
        """Whether something waits for its end: runs of other jobs, or the next step.

        It is asked for each that ends.
        """
        waiting = self._state.awaited.waiting
        run = None
        if waiting or self._state.flows:
            run = self._state.executions.get(execution_id)
        is_step = run is not None and run.part is not None and run.part.item < 0
        return is_step or (run is not None and run.job_id in waiting)

    def reboot_jobs(self) -> tuple[JobId, ...]:
        """The enabled jobs with the schedule `@reboot`; reads all jobs."""
        jobs = list(self._state.jobs.values())
        return tuple(job.id for job in jobs if job.enabled and is_reboot(job.spec.schedule))

    def spent_jobs(self) -> list[Job]:
        """The jobs that are to be deleted after their last run, where that is over."""
        known = self._passing
        if known is None:
            edition, jobs = self._edition, list(self._state.jobs.values())
            known = tuple(job for job in jobs if job.spec.after_last_run is AfterLastRun.DELETE)
            with self._lock:
                if self._edition == edition:
                    self._passing = known
        with self._lock:
            state = self._state
            return [job for job in known if job.id in state.jobs and is_spent(state, job)]

    def waited_for_by(self, job_id: JobId) -> list[Job]:
        """The jobs that wait for a job."""
        if not self._state.awaited.users:
            return []
        with self._lock:
            users = self._state.awaited.users.get(job_id, ())
            return [self._state.jobs[user] for user in users]

    def is_referenced(self, job: Job) -> bool:
        """Whether a dependency, a workflow step or a trigger refers to a job."""
        with self._lock:
            return is_referenced(self._state, job)

    def use_of(self, semaphore: str, most: int) -> Use:
        """Who has a permit of a semaphore, by its key, and who waits for one; `most` of each."""
        with self._lock:
            return use_of(self._state, semaphore, most)

    def quotas(self, namespace: str) -> dict[str, int]:
        """The quotas of a namespace, by their names; without a bound where there is none."""
        return self._state.shares.quotas.get(namespace, {})

    def history_quotas(self) -> dict[str, int]:
        """How much text the runs of namespaces may leave in a history, in bytes."""
        quotas = list(self._state.shares.quotas.items())
        return {name: one[HISTORY_BYTES] for name, one in quotas if HISTORY_BYTES in one}

    def begun_this_minute(self, namespace: str) -> int:
        """How many runs a namespace has begun in this minute, if it has a quota of them."""
        with self._lock:
            return begun_this_minute(self._state, namespace)

    def weight(self, namespace: str) -> float:
        """The share of dispatch that a namespace has beside others, each of which has 1."""
        return weight_of(self._state, namespace)

    def reach(self, namespace: str) -> Reach | None:
        """What the jobs of a namespace may call; None where that is anything."""
        described = self._state.resources.get(key_of(NAMESPACE, "", namespace))
        return reach_of(namespace, described.body) if described else None

    def workers(self) -> list[Worker]:
        """The workers, by name."""
        with self._lock:
            known = self._state.workers.known
            return [known[name] for name in sorted(known)]

    @property
    def has_workers(self) -> bool:
        """Whether there are any workers; asked for each entry, so it is quick."""
        return bool(self._state.workers.known)

    def worker(self, name: str) -> Worker | None:
        """The worker of that name."""
        return self._state.workers.known.get(name)

    def silent_workers(self, at: Instant) -> list[str]:
        """The workers of whose silence something follows now."""
        if not self._state.workers.known:
            return []
        with self._lock:
            return silent(self._state, at)

    def has_work(self, worker: Worker, places: Places) -> bool:
        """Whether a run of these namespaces waits for a worker like this one."""
        if not self._state.workers.waiting:
            return False
        with self._lock:
            lines = lines_for(self._state, worker.all_labels)
            return next_for(self._state, lines, places) is not None

    def missed_workers(self, at: Instant, places: Places = EVERYWHERE) -> list[Missed]:
        """What waits for workers that are not there, of some namespaces."""
        if not self._state.workers.waiting:
            return []
        with self._lock:
            return list(missed(self._state, at, places))

    def flows(self) -> list[ExecutionId]:
        """The runs of workflows that are under way."""
        return list(self._state.flows)

    def flow(self, run: ExecutionId) -> Progress | None:
        """How far a run of a workflow is; None where no such run is open."""
        with self._lock:
            return progress_of(self._state, run)

    def is_step_blocked(self, job: Job, run: Execution) -> bool:
        """Whether a step of a workflow run has to wait for other open runs of its job."""
        with self._lock:
            return bool(blockers(self._state, job, run))

    def deadlock(self) -> Deadlock | None:
        """A deadlock between workflow runs that the state machine can resolve, if there is any."""
        if not self._state.flows or self._state.level < 4:
            return None
        with self._lock:
            return find_deadlock(self._state)

    def long_waits(
        self, now: Instant, limit_us: int, namespaces: Places = EVERYWHERE
    ) -> dict[str, int]:
        """How many runs of these namespaces have waited longer than `limit_us`, by cause."""
        with self._lock:
            return long_waits(self._state, now, limit_us, namespaces)

    @property
    def has_queued_runs(self) -> bool:
        """Whether any run waits for a semaphore or for a slot of its namespace."""
        return bool(self._state.shares.lines)

    def circuits(self) -> list[Circuit]:
        """The targets that are not called as usual."""
        return list(self._state.circuits.values())

    def findings(self) -> list[Finding]:
        """The findings that are not forgotten, in the order in which they were first reported."""
        with self._lock:
            return list(self._state.findings.values())

    def finding(self, finding_id: str) -> Finding | None:
        """The finding with this id, unless it is forgotten."""
        return self._state.findings.get(finding_id)

    def templates(self) -> list[tuple[PublishedTemplate, ...]]:
        """Own templates by namespace, category and name; the versions of each, newest first."""
        with self._lock:
            templates = self._state.templates
            return [tuple(templates[key]) for key in sorted(templates)]

    def models(self) -> list[tuple[ModelCard, ...]]:
        """The versions of each kind and job, newest first; in the order of the first trainings."""
        with self._lock:
            return [tuple(versions) for versions in self._state.models.values()]

    def model(self, kind: str, job_id: JobId = "") -> ModelCard | None:
        """The latest card of a kind, of a job or of the cluster."""
        with self._lock:
            versions = self._state.models.get(f"{job_id}/{kind}")
            return versions[0] if versions else None

    def trainings(self) -> dict[JobId, Instant]:
        """The trainings that wait, and since when; the empty id is that of all jobs."""
        with self._lock:
            return dict(self._state.trainings)

    def saved_queries(self) -> list[SavedQuery]:
        """The saved queries, by name."""
        with self._lock:
            queries = self._state.queries
            return [queries[name] for name in sorted(queries)]

    def saved_query(self, name: str) -> SavedQuery | None:
        """The saved query of that name."""
        return self._state.queries.get(name)

    def resources(self, kind: str = "") -> list[Resource]:
        """The resources of a kind, or of all, known here or not, by namespace and name."""
        with self._lock:
            resources = [one for one in self._state.resources.values() if kind in ("", one.kind)]
        return sorted(resources, key=lambda one: (one.namespace, one.name))

    def resource(self, key: str) -> Resource | None:
        """The resource of that key; see `key_of`."""
        return self._state.resources.get(key)

    def ownerships(self) -> dict[str, Ownership]:
        """The owners of what uses delegated permissions, by job id or resource key; a copy."""
        return self._state.ownerships.copy()

    def suspensions(self) -> Mapping[str, str]:
        """Why jobs and resources are suspended, by job id or resource key."""
        if self._suspensions[0] != (changes := self._resource_changes):
            owned = self._state.ownerships.copy().items()
            self._suspensions = changes, {key: one.suspension for key, one in owned if one.missing}
        return self._suspensions[1]

    def suspension(self, key: str) -> str:
        """Why a job or resource is suspended; empty if it is not."""
        ownership = self._state.ownerships.get(key)
        return ownership.suspension if ownership else ""

    def is_active(self, resource: Resource) -> bool:
        """Whether a resource may act: it is neither disabled nor suspended."""
        return bool(resource.body.get("enabled", True)) and not self.suspension(resource.key)

    def delegations(self, key: str) -> list[Need]:
        """The delegated permissions of a resource, or of all versions of a job that are in use."""
        if (resource := self.resource(key)) is not None:
            return list(resource_delegations(resource, self))
        job = self.job(key)
        versions = (job, *self._state.former.get(job.id, ())) if job else ()
        return [need for version in versions for need in job_delegations(version.spec, self)]

    def last_use(self, key: str) -> Instant | None:
        """When the key of a resource was used last, a few minutes late."""
        return self._state.last_uses.get(key)

    def ended_until(self, session: str) -> Instant:
        """Until when sessions would have lasted that somebody ended by this name; 0 if none."""
        return self._state.ended_sessions.get(session, 0)

    def identity(self, name: str) -> Identity | None:
        """The single sign-on binding and last known groups of a user or service client."""
        return self._state.identities.get(name)

    def identities(self) -> dict[str, Identity]:
        """All single sign-on identities by name, oldest first."""
        return self._state.identities.copy()

    def incidents(self) -> list[Incident]:
        """The incidents that are not forgotten, in the order in which they began."""
        if not self._state.incidents:
            return []
        with self._lock:
            return list(self._state.incidents.values())

    def incident(self, identity: str) -> Incident | None:
        """The incident with this id, unless it is forgotten."""
        return self._state.incidents.get(identity)

    @property
    def audit_head(self) -> AuditHead | None:
        """What was signed of the audit last."""
        return self._state.audit_head

    @property
    def audit_signed(self) -> int:
        """The entry by which it was signed; 0 where none was."""
        return self._state.audit_signed

    def audit_checks(self) -> dict[str, AuditCheck]:
        """The latest check of the audit log by each node, including former members."""
        with self._lock:
            return dict(self._state.audit_checks)

    def member_ids(self) -> list[str]:
        """The ids of the registered nodes that are still members."""
        return [node.node for node in self._members(self._configured_members)]

    def erased(self) -> dict[str, str]:
        """The names that were erased lately, by what stands in their place."""
        with self._lock:
            return {person: one.name for person, one in self._state.erased.items()}

    def erased_at(self, person: str) -> Instant:
        """When the name behind a pseudonym was erased; 0 if that was long ago or never."""
        erased = self._state.erased.get(person)
        return erased.at if erased else 0

    def last_import(self, label: str) -> int:
        """The index of the latest entry that may have imported executions under `label`."""
        return self._state.imports.get(label, self._state.imports_floor)

    def level(self, members: Collection[str] = ()) -> int:
        """Up to which level of the log all nodes understand it; this build's while none is known.

        Args:
            members: the Raft addresses of the cluster. Where each of them is in the address book,
                other entries of it are of nodes that are gone, and do not count. One that is not
                there may be of the first release: a node that is new has no address book yet.
                The default is the members in this node's configuration.
        """
        members = members or self._configured_members
        least = min((node.level for node in self._members(members)), default=LEVEL)
        return min(least, RELEASED_LEVEL) if self._unheard(members) else least

    def older_than(self, level: int, members: Collection[str] = ()) -> list[str]:
        """The members that may not understand a level; arguments as `level`."""
        older = [node.node for node in self._members(members) if node.level < level]
        return older + (self._unheard(members) if level > RELEASED_LEVEL else [])

    def _unheard(self, members: Collection[str]) -> list[str]:
        """The members that are not in the address book; a cluster of one knows itself."""
        if len(members) < 2:
            return []
        known = {node.raft_address for node in self.nodes()}
        return [address for address in members if address not in known]

    def _members(self, members: Collection[str]) -> list[NodeRegistered]:
        nodes = self.nodes()  # no lock: the child that writes a snapshot asks
        known = {node.raft_address for node in nodes}
        if members and known.issuperset(members):
            return [node for node in nodes if node.raft_address in members]
        return nodes

    def nodes(self) -> list[NodeRegistered]:
        """The address book."""
        return list(self._state.nodes.values())
