"""Checks the cluster's invariants after each log entry and at the end of a simulation.

The referee is an independent model built from the log's events. It derives each job's fire times
from its definition and edits, and requires that the leader decides each one exactly once, in order.
It does not use the state's internal maps. It also checks that all nodes have identical state at the
same index.
"""

from __future__ import annotations

import dataclasses
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any
from zlib import crc32

from msgspec import UNSET
from msgspec.structs import replace

from engine.core.ids import Instant, execution_id
from engine.dispatch.dispatcher import Request
from engine.history.storage.rows import empty_rows, project
from engine.model.calendar import Calendar
from engine.model.jobs.job import Concurrency, Guarantee, Job, MissedRunPolicy
from engine.model.jobs.upgrade_fields import spec_without_upgrade_values
from engine.model.pause import Pause, pause_of
from engine.model.runs.backfill import BackfillState
from engine.model.runs.execution import EXTERNAL_EPOCH, Execution, Status, Trigger
from engine.state.messages import Committed, Rejected
from engine.state.messages.calendars import CalendarSaved
from engine.state.messages.cluster import LeadershipClaimed
from engine.state.messages.executions import (
    AttemptBegun,
    AttemptEnded,
    ExecutionAdded,
    ExecutionEnded,
    FiresSkipped,
    RetryScheduled,
)
from engine.state.messages.jobs import JobCreated, JobDeleted, JobSwitched, JobUpdated
from engine.state.messages.pauses import JobsPaused, JobsResumed
from engine.state.messages.resources import ResourceSaved
from engine.state.messages.time import JobsAimed, TimeSetBack
from engine.state.messages.workers import AttemptLeased
from engine.state.migrations.former_defaults import with_former_defaults
from engine.timing.schedule import Schedule, excluding_spans
from tests.simulation.clock_history import is_open_again

if TYPE_CHECKING:
    from tests.simulation.node import SimNode

SECOND = 1_000_000
GRACE_US = 10 * SECOND
"""A fire time older than this when a leader takes over counts as missed."""
SKEW_US = SECOND
BEHIND_US = 3 * SECOND
"""Without faults, a fire time is decided well within this time."""


class Broken(AssertionError):
    """An invariant was violated. The message says which."""


def ensure(promise: object, text: object) -> None:
    """Raise `Broken` unless the condition is true."""
    if not promise:
        raise Broken(str(text))


@dataclass
class Run:
    """A run that has not ended."""

    execution: Execution
    running: bool
    doubtful: bool = False
    """Whether the effect of the last attempt is unknown."""
    semaphores: tuple[str, ...] | None = None
    """The semaphores whose permits the run holds, once it has begun."""
    is_stopping: bool = False
    """Whether it was cancelled, and its command is being terminated."""
    behind: list[str] = field(default_factory=list)
    """The runs that must end before this one starts, unless the job is edited."""


def _is_dated_registration(committed: Committed) -> bool:
    """A node that does not know the cluster's level yet leaves out a worker's start time."""
    if committed.kind != "RegisterWorker":
        return False
    machine = committed.events[-1].worker.machine
    return bool(machine) and machine.started_us is not UNSET


@dataclass
class Referee:
    """The model. `facts` holds the entries as first seen; the rest is derived from them."""

    facts: list[Committed] = field(default_factory=list)
    digests: list[int] = field(default_factory=list)
    epoch: int = 0
    leader: str = ""
    led_since: Instant = 0
    knows_when: bool = True
    """Whether log time is the true time. False after all clocks were wrong."""
    free: dict[str, Instant] = field(default_factory=dict)
    """By job, when its last scheduled run would have ended had it started on time."""
    jobs: dict[str, Job] = field(default_factory=dict)
    due: dict[str, Instant] = field(default_factory=dict)
    calendars: dict[str, Calendar] = field(default_factory=dict)
    pauses: dict[str, Pause] = field(default_factory=dict)
    permits: dict[str, int] = field(default_factory=dict)
    """Permits by semaphore. The empty name holds the limit on concurrent runs."""
    runs: dict[str, Run] = field(default_factory=dict)
    over: set[str] = field(default_factory=set)
    backfills: dict[str, list[Instant]] = field(default_factory=dict)
    """The fire times of each requested backfill."""
    filled: dict[str, list[Instant]] = field(default_factory=dict)
    effects: Counter[tuple[str, str]] = field(default_factory=Counter)
    told: list[tuple[str, str]] = field(default_factory=list)
    decided: int = 0
    seen: Counter[str] = field(default_factory=Counter)
    """Counts of events and outcomes by name, so that a test can check their coverage."""
    right_us: Instant = 0
    """The time to which the log was last corrected."""
    ran: dict[str, set[Instant]] = field(default_factory=dict)
    """The fire times of each job that were claimed."""
    ahead: dict[tuple[str, int], set[Instant]] = field(default_factory=dict)
    """By job and generation, the fire times already claimed when the time was corrected."""
    skips: dict[str, FiresSkipped] = field(default_factory=dict)
    opened: dict[str, list[Instant]] = field(default_factory=dict)
    """The first fire time of each undone skip, until its job is rescheduled."""
    commands: dict[tuple[str, int], object] = field(default_factory=dict)
    """The attempts that workers have started, unless they were terminated."""
    _schedules: dict[tuple[str, int], Schedule] = field(default_factory=dict)
    _sent: set[tuple[str, int]] = field(default_factory=set)

    # ---- reports from nodes and users -----------------------------------------------------------

    def hears(self, node: SimNode, committed: Committed) -> None:
        """Apply an entry the first time a node publishes it, and compare it after that."""
        position = committed.index - 1
        if position < len(self.facts):
            ensure(
                self.facts[position] == committed, f"{node.id} has other facts at {committed.index}"
            )
            return
        ensure(position == len(self.facts), f"entry {committed.index} was never heard by anyone")
        self.facts.append(committed)
        self._note(committed)
        for event in committed.events:
            act = _FOLDS.get(type(event))
            if act is not None:
                act(self, event, committed)
        self._project(committed)

    def compares(self, node: SimNode, index: int) -> None:
        """Check that all nodes have identical state at the same index."""
        digest = crc32(node.replica.state_bytes())
        if index <= len(self.digests):
            ensure(self.digests[index - 1] == digest, f"{node.id} differs at {index}")
        else:
            self.digests.append(digest)

    def was_told(self, kind: str, subject: str) -> None:
        """Record that a write was acknowledged."""
        self.told.append((kind, subject))

    def sends(self, node: SimNode, request: Request) -> None:
        """Check that an attempt is sent once, by the leader, and while it is still running."""
        execution = request.execution
        key = execution.id, execution.attempt
        ensure(key not in self._sent, f"{key} is sent twice")
        self._sent.add(key)
        ensure(node.group.leader is node, f"{node.id} sends {key}, and does not lead")
        current = node.replica.view.execution(execution.id)
        alive = current is not None and (current.status, current.attempt) == (
            Status.RUNNING,
            key[1],
        )
        ensure(alive, f"{node.id} sends {key}, and knows that it is over: {current}")

    def runs_at(self, worker: str, execution_id: str, attempt: int) -> None:
        """Check that an attempt runs only once, on one worker."""
        key = execution_id, attempt
        ensure(key not in self._sent, f"{key} is run twice, now by {worker}")
        self._sent.add(key)

    def _note(self, committed: Committed) -> None:
        seen, result = self.seen, committed.result
        seen.update(type(event).__name__ for event in committed.events)
        seen["repeated"] += committed.repeated
        seen[committed.kind] += bool(committed.events)
        if isinstance(result, Rejected):
            seen[f"{result.code} {committed.kind}"] += 1
        for event in committed.events:
            if isinstance(event, AttemptEnded):
                seen[f"attempt {event.result.outcome}"] += 1
                key = event.execution.id, event.execution.attempt
                is_dropped = key in self.commands and _is_dated_registration(committed)
                ensure(not is_dropped, f"the result of {key} is lost by a restart of its worker")
            elif isinstance(event, ExecutionEnded):
                seen[f"end {event.status}"] += 1
            elif isinstance(event, FiresSkipped):
                seen[f"skip {event.reason.split()[0].rstrip(':')}"] += 1
            elif isinstance(event, RetryScheduled) and event.execution.asks_first:
                seen["asks first"] += 1

    def _project(self, committed: Committed) -> None:
        """Check that the history gets exactly one row per finished run, skip and attempt."""
        rows = empty_rows()
        project(committed, rows)
        ends = [e for e in committed.events if type(e) in (ExecutionEnded, FiresSkipped)]
        ids = [row[3] for row in rows["executions"]]
        ended_ids = [e.execution.id if isinstance(e, ExecutionEnded) else e.id for e in ends]
        ensure(ids == ended_ids, f"the rows of {committed.index} are {ids}, its ends {ended_ids}")
        attempts = sum(isinstance(e, AttemptEnded) for e in committed.events)
        ensure(len(rows["attempts"]) == attempts, f"attempts without rows at {committed.index}")

    # ---- jobs and their fire times --------------------------------------------------------------

    def _fires(self, job: Job) -> Schedule:
        key = job.id, job.generation
        schedule = self._schedules.get(key)
        if schedule is None:
            calendar = self.calendars.get(job.spec.calendar)
            schedule = job.spec.fires(job.id, calendar.closures if calendar else None)
            self._schedules[key] = schedule
        # Fire times that ran early do not run again, unless the schedule was edited since.
        ran = sorted(self.ahead.get(key, ()))
        return excluding_spans(schedule, tuple((at, at + 1) for at in ran)) if ran else schedule

    def _must_be_decided(self, job: Job, at: Instant) -> None:
        """Check that an edit leaves no due fire time undecided."""
        due = self.due.get(job.id)
        ensure(due is None or due > at, f"{job.name}: an edit leaves {due} without a decision")

    def _aims(self, job: Job, next_us: Instant | None, at: Instant) -> None:
        """Check that an edited or re-enabled job next fires at its first time after the edit."""
        self.jobs[job.id] = job
        expected = self._fires(job).next_after(at) if job.enabled else None
        ensure(
            next_us == expected, f"{job.name} is to fire at {next_us}, its schedule says {expected}"
        )
        self._point(job.id, next_us)

    def _point(self, job_id: str, next_us: Instant | None) -> None:
        if next_us is None:
            self.due.pop(job_id, None)
        else:
            self.due[job_id] = next_us

    def created(self, event: JobCreated, committed: Committed) -> None:
        job, next_us = event.job, event.next_us
        ensure(job.id not in self.jobs, f"{job.id} is created twice")
        self.effects["created", job.id] += 1
        self.jobs[job.id] = job
        following = self._fires(job).next_after(committed.at) if job.enabled else None
        if next_us is None or following is None:
            ensure(next_us == following, f"{job.name} begins at {next_us}, not {following}")
        else:  # may be due already, as it is computed at request time
            ensure(next_us <= following, f"{job.name} begins at {next_us}, after {following}")
        self._point(job.id, next_us)

    def updated(self, event: JobUpdated, committed: Committed) -> None:
        job, old = event.job, self.jobs[event.job.id]
        self.effects["edited", event.comment] += 1
        ensure(job.version == old.version + 1, f"{job.name} leaps to version {job.version}")
        same = job.spec.has_same_fire_times(old.spec)
        ensure(job.generation == old.generation + (not same), f"{job.name} has a wrong generation")
        if same and job.enabled and old.enabled:
            ensure(event.next_us == self.due.get(job.id), f"{job.name} lost its place")
            self.jobs[job.id] = job
        else:
            self._must_be_decided(old, committed.at)
            self._aims(job, event.next_us, committed.at)
        self._rests(job)

    def _rests(self, job: Job) -> None:
        """Check that a disabled job has no scheduled run waiting for an attempt."""
        if not job.enabled:
            job_runs = [run for run in self.runs.values() if run.execution.job_id == job.id]
            waiting = [run for run in job_runs if not run.running and _of_schedule(run.execution)]
            ensure(not waiting, f"{job.name} is disabled, and {waiting} waits")

    def switched(self, event: JobSwitched, committed: Committed) -> None:
        old = self.jobs[event.job.id]
        ensure(event.job.enabled != old.enabled, f"{old.name} is switched to what it is")
        self._must_be_decided(old, committed.at)
        self._aims(event.job, event.next_us, committed.at)
        self._rests(event.job)

    def deleted(self, event: JobDeleted, committed: Committed) -> None:
        job = self.jobs.pop(event.job.id)
        self._must_be_decided(job, committed.at)
        self.due.pop(job.id, None)
        still_open = [run for run in self.runs.values() if run.execution.job_id == job.id]
        ensure(not still_open, f"{job.name} is deleted, and {still_open} is open")

    def moved(self, event: CalendarSaved, committed: Committed) -> None:
        observers = [j.id for j in self.jobs.values() if j.spec.calendar == event.calendar.name]
        stated = [job.id for job, _ in event.moved]
        ensure(sorted(observers) == sorted(stated), f"{stated} move, {observers} observe")
        self.calendars[event.calendar.name] = event.calendar
        for job, next_us in event.moved:
            self._hands_over(job, next_us, committed.at)

    def _hands_over(self, job: Job, next_us: Instant | None, at: Instant) -> None:
        """Check that a calendar edit leaves due fire times due, and repeats none."""
        decided = min(at, self.due.get(job.id, at + 1) - 1)
        if next_us is not None and next_us <= decided:  # it came due while the edit was proposed
            is_new = next_us not in self.ran.get(job.id, ()) or not self.knows_when
            ensure(is_new, f"{job.name} is to fire at {next_us} again")
            decided = next_us - 1
        self._aims(job, next_us, decided)

    def paused(self, event: JobsPaused | JobsResumed, _: Committed) -> None:
        if isinstance(event, JobsPaused):
            self.effects["paused", event.pause.id] += 1
        self.pauses[event.pause.id] = event.pause

    def defined(self, event: ResourceSaved, _: Committed) -> None:
        resource = event.resource
        if resource.kind == "semaphore":
            self.permits[f"{resource.namespace}/{resource.name}"] = resource.body.get("permits", 1)
        elif resource.kind == "namespace":
            self.permits[""] = resource.body.get("quotas", {}).get("max_concurrent_jobs", 1 << 30)

    def _takes_places(self, run: Run) -> None:
        """Give a starting run its permits and check that no limit is exceeded."""
        run.semaphores = self.jobs[run.execution.job_id].spec.semaphores
        for name in ("", *run.semaphores):
            having = [
                holder.execution.id
                for holder in self.runs.values()
                if holder.semaphores is not None and name in ("", *holder.semaphores)
            ]
            most = self.permits.get(name, 1 << 30)
            ensure(len(having) <= most, f"{having} run at once, and {name or 'all'} has {most}")

    # ---- clock corrections ----------------------------------------------------------------------

    def set_back(self, event: TimeSetBack, committed: Committed) -> None:
        self._leads(committed)
        ensure(event.to_us < event.from_us, f"the time is set back from {event.from_us}, forward")
        self.right_us = event.to_us
        for identity, skip in list(self.skips.items()):
            if is_open_again(skip, event.to_us):
                del self.skips[identity]
                self.over.discard(identity)
                job = self.jobs.get(skip.job.id)
                if job and identity == execution_id(job.id, job.generation, skip.first_us):
                    self.opened.setdefault(job.id, []).append(skip.first_us)
        for job in self.jobs.values():
            if job.updated_at > event.to_us:
                created_at = min(job.created_at, event.to_us)
                self.jobs[job.id] = replace(job, created_at=created_at, updated_at=event.to_us)

        ahead_us = event.from_us - event.to_us
        for pause in [
            candidate for candidate in self.pauses.values() if candidate.changed_us > event.to_us
        ]:
            start, end = (
                at - ahead_us if at and at > event.to_us else at
                for at in (pause.from_us, pause.until_us)
            )
            self.pauses[pause.id] = dataclasses.replace(pause, from_us=start, until_us=end)

    def aimed(self, event: JobsAimed, _: Committed) -> None:
        for job in self.jobs.values():
            self.ahead[job.id, job.generation] = set(self.ran.get(job.id, ()))
        for aim in event.aims:
            job, opened = self.jobs[aim.job_id], self.opened.pop(aim.job_id, [])
            following = self._fires(job).next_after(self.right_us)
            due = [*opened, *([following] if following else [])]
            expected = min(due, default=None) if job.enabled else None
            ensure(aim.next_us == expected, f"{job.name} is aimed at {aim.next_us}, not {expected}")
            self._point(job.id, aim.next_us)

    # ---- decisions ------------------------------------------------------------------------------

    def claimed_leadership(self, event: LeadershipClaimed, committed: Committed) -> None:
        self.epoch, self.leader, self.led_since = event.epoch, event.node, committed.at

    def _decides(
        self, job: Job, first: Instant, last: Instant, next_us: Instant | None, committed: Committed
    ) -> None:
        """Check and record the one decision on the fire times from `first` to `last`."""
        due, schedule = self.due.get(job.id), self._fires(job)
        ensure(first == due, f"{job.name}: {first} is decided, and {due} is next")
        ensure(last <= committed.at, f"{job.name}: {last} is decided at {committed.at}, too early")
        following = schedule.next_after(last)
        ensure(next_us == following, f"{job.name}: {next_us} follows {last}, not {following}")
        self.decided += schedule.count(first - 1, last)
        self._point(job.id, next_us)

    def skipped(self, event: FiresSkipped, committed: Committed) -> None:
        job = self.jobs[event.job.id]
        self._decides(job, event.first_us, event.last_us, event.next_us, committed)
        fires = self._fires(job).count(event.first_us - 1, event.last_us)
        ensure(
            event.fires == fires, f"{job.name}: a skip of {event.fires} fires, there are {fires}"
        )
        ensure(event.reason, f"{job.name}: {event.first_us} is skipped without a reason")
        overlaps = event.reason.startswith("concurrency") and self._was_missed(event.first_us)
        if overlaps and job.spec.missed_run_policy is MissedRunPolicy.EXECUTE_ALL:
            # The previous run would still be open even if it had started on time.
            is_long = event.last_us < self.free.get(job.id, 0)
            ensure(is_long, f"{job.name}: {event.first_us} is not made up for")
        self._ends(event.id)
        self.skips[event.id] = event

    def _was_missed(self, fire_us: Instant) -> bool:
        """Return whether the fire time passed while there was no leader."""
        return self.knows_when and fire_us < self.led_since - GRACE_US - SKEW_US

    def _claims(self, execution: Execution, next_us: Instant | None, committed: Committed) -> None:
        job, at = self.jobs[execution.job_id], execution.scheduled_us
        self._leads(committed)
        if self._was_missed(at) and job.spec.concurrency is not Concurrency.ALLOW:
            self.seen["made up for"] += 1
        pause = pause_of(self.pauses.values(), job, at)
        ensure(pause is None, f"{job.name} runs at {at}, in {pause}")
        expected = execution_id(job.id, job.generation, at)
        ensure(
            execution.id == expected, f"{job.name} at {at} runs as {execution.id}, not {expected}"
        )
        self._decides(job, at, at, next_us, committed)
        self.ran.setdefault(job.id, set()).add(at)

    def _leads(self, committed: Committed) -> None:
        ensure(
            committed.actor == self.leader,
            f"entry {committed.index} is of {committed.actor}, and {self.leader} leads",
        )

    # ---- executions -----------------------------------------------------------------------------

    def _opens(self, execution: Execution, running: bool) -> None:
        job = self.jobs[execution.job_id]
        fresh = execution.id not in self.runs and execution.id not in self.over
        ensure(fresh, f"{execution.id} of {job.name} runs twice")
        behind: list[str] = []
        may_queue = job.spec.concurrency is Concurrency.QUEUE and not running
        if job.spec.concurrency is not Concurrency.ALLOW and not may_queue:
            others = [key for key, run in self.runs.items() if run.execution.job_id == job.id]
            if job.spec.concurrency is Concurrency.REPLACE and not running:
                others = [key for key in others if not self.runs[key].is_stopping]
            if execution.is_repeat:  # it overtakes the runs that wait for their dependencies
                others = [key for key in others if not self.runs[key].execution.after]
            if not running:  # a backfill does other work, so the new run waits for its turn
                behind = [key for key in others if self.runs[key].execution.backfill]
            ensure(others == behind, f"{job.name}: {execution.id} overlaps {others}")
        self.runs[execution.id] = Run(execution, running, behind=behind)

    def leased(self, event: AttemptLeased, _: Committed) -> None:
        self.runs[event.execution.id].is_stopping = bool(event.execution.stop_reason)

    def _ends(self, identity: str) -> None:
        ensure(identity not in self.over, f"{identity} ends twice")
        self.over.add(identity)

    def added(self, event: ExecutionAdded, committed: Committed) -> None:
        execution = event.execution
        self._opens(execution, running=False)
        if event.claimed:
            self._claims(execution, event.next_us, committed)
        elif execution.backfill:
            self._leads(committed)
            self.filled.setdefault(execution.backfill, []).append(execution.scheduled_us)
        elif execution.trigger is Trigger.MANUAL:
            self.effects["triggered", execution.id] += 1

    def begun(self, event: AttemptBegun, committed: Committed) -> None:
        execution = event.execution
        worker = execution.lease.worker if execution.lease else ""
        if not worker:
            self._leads(committed)
        if event.claimed:
            self._opens(execution, running=True)
            self._claims(execution, event.next_us, committed)
        run = self.runs[execution.id]
        ensure(event.claimed or not run.running, f"{execution.id} begins while it runs")
        before = run.execution.attempt
        ensure(execution.attempt == before, f"{execution.id}: {execution.attempt} after {before}")
        mark = execution.epoch, execution.node
        expected = (EXTERNAL_EPOCH, committed.actor) if worker else (self.epoch, self.leader)
        ensure(mark == expected, f"{execution.id} begins under {mark}")
        version = self.jobs[execution.job_id].version
        ensure(execution.job_version == version, f"{execution.id} is not sent by version {version}")
        self._has_waited(execution)
        ahead = [key for key in run.behind if key in self.runs]
        is_edited, run.behind = run.execution.job_version != version, []
        ensure(is_edited or not ahead, f"{execution.id} starts before {ahead} ends")
        # Retries and offers to workers may predate an edit of the policy.
        is_first_start = run.semaphores is None and not worker
        if is_first_start and self.jobs[execution.job_id].spec.concurrency is Concurrency.QUEUE:
            job_runs = [
                key
                for key, other in self.runs.items()
                if other.execution.job_id == execution.job_id
            ]
            # A repeat overtakes a run that waits for its dependencies.
            may_pass = execution.is_repeat and self.runs[job_runs[0]].execution.after
            is_in_turn = job_runs[0] == execution.id or may_pass
            ensure(is_in_turn, f"{execution.id} passes {job_runs[0]} in the queue")
        run.execution, run.running = execution, True
        if run.semaphores is None:
            self._takes_places(run)
            self.seen["begins after a wait"] += bool(execution.waited)

    def _has_waited(self, execution: Execution) -> None:
        """Check that an `all_*` run starts after its dependencies' fire times are decided."""
        dependencies = self.jobs[execution.job_id].spec.dependencies
        waits = dependencies and dependencies.condition.startswith("all") and execution.attempt == 1
        if waits and self.knows_when and _of_schedule(execution):
            for job in self.jobs.values():
                due = self.due.get(job.id)
                is_named = dependencies and f"{job.namespace}/{job.name}" in dependencies.depends_on
                is_early = is_named and due is not None and due <= execution.scheduled_us
                ensure(not is_early, f"{execution.id} begins before {job.name} is at {due}")

    def attempt_ended(self, event: AttemptEnded, _: Committed) -> None:
        run, result = self.runs[event.execution.id], event.result
        ensure(run.running, f"an attempt of {event.execution.id} ends that never began")
        ensure(
            result.attempt == run.execution.attempt, f"{event.execution.id}: another attempt ends"
        )
        self._is_told_as_sent(event.execution, event.job)
        run.running = False
        run.doubtful = result.is_in_doubt
        key = result.execution_id, result.attempt
        ensure(not (result.is_unsent and key in self._sent), f"{key} is returned, but was sent")
        self.seen["returned unsent"] += bool(result.is_unsent)
        is_lost, lease = result.outcome.value == "lost", event.execution.lease
        self.seen["finished by a former leader"] += bool(lease and lease.on_node and not is_lost)
        self.seen["lost in doubt"] += is_lost and not result.is_unsent

    def retried(self, event: RetryScheduled, _: Committed) -> None:
        execution, run = event.execution, self.runs[event.execution.id]
        spec = self.jobs[execution.job_id].spec
        before = run.execution
        ensure(not run.running, f"{execution.id} waits while it runs")
        rests = not self.jobs[execution.job_id].enabled and _of_schedule(execution)
        ensure(not rests, f"{execution.id} is tried again, and its job is disabled")
        ensure(execution.attempt == before.attempt + 1, f"{execution.id} leaps over an attempt")
        if execution.failures > before.failures:
            ensure(
                execution.failures < spec.retry_policy.max_attempts, f"{execution.id}: too often"
            )
        self._doubt(run, execution, spec.guarantee)
        run.execution = execution

    @staticmethod
    def _doubt(run: Run, execution: Execution, guarantee: Guarantee) -> None:
        """Check that retrying an attempt in doubt respects the delivery guarantee."""
        if not run.doubtful:
            return
        ensure(guarantee is not Guarantee.AT_MOST_ONCE, f"{execution.id} is sent again")
        asks = execution.asks_first or guarantee is not Guarantee.EFFECT_ONCE
        ensure(asks, f"{execution.id} is sent again unasked")

    def ended(self, event: ExecutionEnded, committed: Committed) -> None:
        execution = event.execution
        run = self.runs.pop(execution.id, None)
        ensure(run is not None, f"{execution.id} ends and is not open")
        ensure(run and not run.running, f"{execution.id} ends, and its attempt does not")
        self._is_told_as_sent(execution, event.job)
        if _of_schedule(execution):
            took_us = committed.at - execution.started_us if execution.started_us else 0
            self.free[execution.job_id] = execution.scheduled_us + took_us + SKEW_US
        self._ends(execution.id)
        is_explained = event.reason or event.status is Status.SUCCESS
        ensure(is_explained, f"{execution.id} ends as {event.status} without a reason")

    @staticmethod
    def _is_told_as_sent(execution: Execution, job: Job) -> None:
        version = execution.job_version
        ensure(job.version == version, f"{execution.id} of {version} is told as of {job.version}")

    # ---- final checks ---------------------------------------------------------------------------

    def unfinished(self, now: Instant, nodes: list[SimNode]) -> str:
        """Describe what a healed cluster has not finished yet, or return an empty string."""
        ends = {node.id: node.applied for node in nodes}
        if len(set(ends.values())) > 1:
            return f"nodes are at {ends}"
        for node in nodes:
            if node.feed.is_filling_gap or node.rows.watermark != node.applied:
                return f"the history of {node.id} is at {node.rows.watermark} of {node.applied}"
        late = {job: at for job, at in self.due.items() if at < now - BEHIND_US}
        if late:
            return f"due and not decided at {now}: {late}"
        view = nodes[0].replica.view
        if view.now_us > now + BEHIND_US:
            return f"the log is {view.now_us - now} ahead of the time"
        silent = {
            job.name: self.due.get(job.id) for job in view.jobs() if self._is_silent(job, now)
        }
        if silent:
            return f"at {now} jobs wait for {silent}"
        old = now - 4 * SECOND
        for run in view.open_executions():
            if max(run.due_us, run.scheduled_us, run.attempt_started_us) < old:
                return f"{run} never ends"
        running = [
            backfill.id for backfill in view.backfills() if backfill.state is BackfillState.RUNNING
        ]
        return f"backfills never end: {running}" if running else ""

    def _is_silent(self, job: Job, now: Instant) -> bool:
        following = self._fires(job).next_after(now) if job.enabled else None
        due = self.due.get(job.id)
        return following is not None and (due is None or due > following)

    def closes(self, nodes: list[SimNode]) -> None:
        """Check the invariants that apply to the whole simulation."""
        all_indexes = list(range(1, len(self.facts) + 1))
        for node in nodes:
            ensure(
                node.rows.durable == all_indexes, f"the history of {node.id} has holes or doubles"
            )
        for (kind, subject), count in self.effects.items():
            ensure(count == 1 or not subject, f"{subject} was {kind} {count} times")
        for kind, subject in self.told:
            ensure(
                self.effects[kind, subject], f"{subject} was {kind}, it was said, and is not there"
            )
        for backfill in nodes[0].replica.view.backfills():
            requested, done = self.backfills[backfill.id], self.filled.get(backfill.id, [])
            whole_or_part = done == requested[: len(done)]
            ensure(whole_or_part, f"{backfill.id} ran {done} of {requested}")
            if backfill.state is BackfillState.DONE:
                ensure(
                    len(done) == len(requested),
                    f"{backfill.id} is done and ran {done} of {requested}",
                )
        view = nodes[0].replica.view
        ensure({run.id for run in view.open_executions()} == set(self.runs), "other runs are open")
        stored, expected = (
            {job.id: _without_upgrade(job) for job in jobs}
            for jobs in (view.jobs(), self.jobs.values())
        )
        ensure(stored == expected, "the state has other jobs")


def _without_upgrade(job: Job) -> Job:
    """Return a job without what an upgrade wrote into it, which no event announces."""
    spec = replace(spec_without_upgrade_values(with_former_defaults(job).spec), written=())
    return replace(job, spec=spec, upgraded_from=None, upgraded_version=0)


def _of_schedule(execution: Execution) -> bool:
    return execution.trigger is Trigger.SCHEDULE


Fold = Callable[[Referee, Any, Committed], None]
_FOLDS: dict[type, Fold] = {
    LeadershipClaimed: Referee.claimed_leadership,
    JobCreated: Referee.created,
    JobUpdated: Referee.updated,
    JobSwitched: Referee.switched,
    JobDeleted: Referee.deleted,
    CalendarSaved: Referee.moved,
    ResourceSaved: Referee.defined,
    JobsPaused: Referee.paused,
    JobsResumed: Referee.paused,
    FiresSkipped: Referee.skipped,
    TimeSetBack: Referee.set_back,
    JobsAimed: Referee.aimed,
    ExecutionAdded: Referee.added,
    AttemptBegun: Referee.begun,
    AttemptLeased: Referee.leased,
    AttemptEnded: Referee.attempt_ended,
    RetryScheduled: Referee.retried,
    ExecutionEnded: Referee.ended,
}
