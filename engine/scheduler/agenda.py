"""Tracks what comes due while this node leads, and plans it for the scheduler loop to propose."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Executor
from functools import partial
from itertools import islice

import structlog

from engine.core.clock import Clock
from engine.core.containment import contained, describe_error, report_item_failure
from engine.core.ids import ExecutionId, Instant, JobId
from engine.guard.policy.cache import PolicyCache
from engine.guard.policy.runs import RunPolicies
from engine.model.runs.execution import Trigger
from engine.scheduler.advance_plans import AHEAD_US, AdvancePlans, Planned
from engine.scheduler.backfills import plan_backfills
from engine.scheduler.backlog import Backlog, backlog_after_run
from engine.scheduler.clock_watch import ClockJumpDetector
from engine.scheduler.planner import FAULT_PAUSE_US, GRACE_US, Plan, plan
from engine.scheduler.preparation import plan_preparations
from engine.scheduler.queue import DueQueue
from engine.scheduler.redrives import plan_redrives
from engine.scheduler.regions import RegionRouter
from engine.scheduler.steps_due import DueWorkflowRuns
from engine.scheduler.turns import Turns
from engine.scheduler.workflows import plan_workflows
from engine.state.messages import Committed, Event
from engine.state.messages.backfills import BeginBackfill
from engine.state.messages.executions import ExecutionEnded, PrepareRuns
from engine.state.messages.jobs import JobCreated, JobUpdated
from engine.state.messages.redrives import BeginRedrive
from engine.state.messages.repairs import AdvanceRepair
from engine.state.messages.time import JobsAimed, TimeSetBack
from engine.state.messages.workflows import AdvanceWorkflows
from engine.state.view import View

log = structlog.get_logger(__name__)

BATCH_MAX = 1000
"""The most jobs in one log entry, which is then about 60 KB."""

FIRST_BATCH_MAX = 200
"""The most jobs in the first entry for a fire time; a small entry lets its runs start sooner."""

POLICY_CHECK_BUDGET_US = 2_000
"""The time limit for checking one batch of upcoming jobs against changed policies."""
POLICY_CHECK_PAUSE_US = 1_000
"""The pause after such a batch, in which other threads have the CPU."""
POLICY_CHECK_BUSY_PAUSE_US = 10_000
"""The longer pause while attempts are being sent."""
CLOCK_JUMPS_RETAINED = 20
STEP_US_MAX = GRACE_US
"""The largest forward clock jump after which skipped fire times count as late, not missed."""

CORRECTION_LATE_WINDOW_US = 60_000_000
"""Fire times within this period before a time correction are late; earlier ones are missed."""
Repeats = BeginBackfill | BeginRedrive | AdvanceRepair


class Agenda:
    """Tracks what is due on the leader and plans it, following the log through `on_committed`.

    Args:
        on_planned: called with the jobs that are about to come due; it must not block.
        regions: decides which fire times belong to other regions.
    """

    def __init__(
        self,
        view: View,
        clock: Clock,
        *,
        on_planned: Callable[[Sequence[JobId]], None],
        regions: RegionRouter,
    ):
        self._view = view
        self._clock = clock
        self._on_planned = on_planned
        self._regions = regions
        self._queue = DueQueue(view)
        book = PolicyCache(view.resources, lambda: view.resource_changes)
        self._policies = RunPolicies(book, self._queue.soonest_first, view.suspensions, view.job)
        self.workflows = DueWorkflowRuns(view)
        self._lines: dict[JobId, Backlog] = {}
        self._watch = ClockJumpDetector(clock)
        self._epoch = 0
        self._since: Instant = 0
        self._suspended: dict[str, Instant] = {}
        """The backfills and redrives that the log rejected, each with its retry time."""
        self.advance_plans = AdvancePlans()
        self.errors: dict[JobId, str] = {}
        """The jobs that could not be planned because of an internal error, with that error."""
        self.steps: deque[tuple[Instant, int]] = deque(maxlen=CLOCK_JUMPS_RETAINED)
        """The clock jumps while this node led: the time and size of each, in microseconds."""

    def begin(self, epoch: int) -> None:
        """Start planning due work as the leader.

        Call `rebuild` once the runs of earlier leaders have been recovered.
        """
        # After a restart within an epoch, what came due meanwhile is late, not missed.
        if epoch != self._epoch:
            self._since, _ = self._watch.measure_jump()
        self._epoch = epoch
        self.errors.clear()
        self._policies.forget()

    def rebuild(self) -> None:
        """Rebuild the queues of due work from the state, discarding all plans."""
        self.advance_plans.drop()
        self._lines.clear()
        self._queue.rebuild()
        self.workflows.rebuild()

    # Following the log

    def on_committed(self, committed: Committed) -> None:
        """Update the queues and plans for a committed entry that has events."""
        if self._lines:
            self._note_ends(committed)
        self._queue.on_committed(committed)
        self.workflows.on_committed(committed)
        self._note_jobs(committed)
        self._handle_time_correction(committed.events[0])
        if self.advance_plans.is_changed_by(committed):
            self._discard_advance_plans()

    def _note_ends(self, committed: Committed) -> None:
        """Record ended runs, whose durations show which queued fire times would have overlapped."""
        for event in committed.events:
            if isinstance(event, ExecutionEnded) and event.execution.trigger is Trigger.SCHEDULE:
                job = event.execution.job_id
                if (line := self._lines.get(job)) is not None:
                    self._lines[job] = backlog_after_run(
                        line, event.execution, self._clock.now_us()
                    )

    def _note_jobs(self, committed: Committed) -> None:
        """Queue new and edited jobs for policy checks before they are due, if policies exist."""
        if committed.event_types & {JobCreated, JobUpdated} and self._policies:
            for event in committed.events:
                if type(event) is JobCreated or type(event) is JobUpdated:
                    self._policies.note(event.job.id)

    def _handle_time_correction(self, event: Event) -> None:
        """Adopt a backward clock correction, once all jobs have been rescheduled for it."""
        if isinstance(event, TimeSetBack):
            # Fire times that passed while the time was wrong are late rather than missed, up to a
            # limit.
            self._since = min(self._since, event.to_us - CORRECTION_LATE_WINDOW_US)
        if isinstance(event, TimeSetBack | JobsAimed) and not self._view.jobs_to_reschedule(0)[0]:
            self.rebuild()

    def check_clock(self) -> Instant:
        """Return the current time, and handle any clock jump since the last call.

        Fire times that a forward jump skipped count as missed, not late.
        """
        now, step_us = self._watch.measure_jump()
        if self._regions.is_changed():
            self._discard_advance_plans()
            self._queue.wake_up()
        if abs(step_us) > STEP_US_MAX:
            self._discard_advance_plans()
            self.steps.append((now, step_us))
            log.error("clock jumped while this node was leader", seconds=step_us / 1e6)
        if step_us > STEP_US_MAX:
            self._since = now
        return now

    def _discard_advance_plans(self) -> None:
        """Discard the plans made in advance; their jobs are planned again when they are due."""
        view = self._view
        for jobs, _ in self.advance_plans.drop():
            # A paused job's fire time is earlier than the time at which it is checked again.
            fires = ((view.next_us(job), job) for job in jobs)
            self._queue.postpone(
                (fire_us, job, fire_us) for fire_us, job in fires if fire_us is not None
            )

    # Timing

    def wait_us(self, now: Instant, log_now: Instant) -> int | None:
        """Return the microseconds until something is due; 0 or less if it already is."""
        waits = [self._queue.wait_us(now, log_now)]
        if self.advance_plans.at is not None:
            waits.append(self.advance_plans.at - now)
        return min((wait for wait in waits if wait is not None), default=None)

    def idle_time_us(self, now: Instant, most_us: int, is_sending: Callable[[], bool]) -> int:
        """Do some pending policy checks, then return how long the scheduler has nothing to plan."""
        if (soon := self._queue.next_fire(now)) is not None and soon - AHEAD_US > now:
            most_us = min(most_us, soon - AHEAD_US - now)
        if self._policies and self._check_policies():
            pause_us = POLICY_CHECK_BUSY_PAUSE_US if is_sending() else POLICY_CHECK_PAUSE_US
            return min(most_us, pause_us)
        return most_us

    def _check_policies(self) -> bool:
        """Check some jobs against policies in advance, and return whether more are waiting."""
        end_us = self._clock.monotonic_us() + POLICY_CHECK_BUDGET_US
        return self._policies.evaluate_ahead(
            self._view.job, lambda: self._clock.monotonic_us() < end_us
        )

    # Planning

    def plan_ahead(self, now: Instant) -> bool:
        """Plan a batch of jobs that are due soon; return False if there is nothing to plan yet."""
        fire_us = self._queue.next_fire(now)
        if fire_us is None or not self.advance_plans.can_plan(fire_us, now):
            return False
        limit = FIRST_BATCH_MAX if self.advance_plans.is_empty else BATCH_MAX
        if jobs := self._queue.pop_fires(fire_us, limit):
            self.advance_plans.add(fire_us, jobs, self._plan(fire_us, jobs))
            self._on_planned(jobs)
        return True

    def plan_due(self, now: Instant, log_now: Instant, most: int) -> Planned | None:
        """Plan up to `most` due jobs that were not planned ahead; None if nothing is due."""
        wait_us = self._queue.wait_us(now, log_now)
        if wait_us is None or wait_us > 0:
            return None
        jobs = self._queue.pop_fires(now, most)
        return jobs, self._plan(now, jobs, self._queue.pop_starts(log_now, BATCH_MAX), log_now)

    def _plan(
        self,
        now: Instant,
        jobs: list[JobId],
        executions: Iterable[ExecutionId] = (),
        log_now: Instant = 0,
    ) -> Plan:
        planned = plan(
            self._view,
            epoch=self._epoch,
            now=now,
            log_now=log_now,
            since=self._since,
            jobs=jobs,
            executions=executions,
            lines=self._lines,
            policies=self._policies or None,
            regions=self._regions,
        )
        for job, line in planned.lines.items():
            if line is None:
                self._lines.pop(job, None)
            else:
                self._lines[job] = line
                self._queue.recheck_after_run(job)
        return planned

    def record_plan(self, jobs: Iterable[JobId], planned: Plan) -> None:
        """Record a proposed plan, so that its postponed and failed jobs are checked again later."""
        self._queue.postpone(planned.postponed)
        for job in self.errors.keys() & jobs:
            del self.errors[job]
        for job, error in planned.errors:
            self._record_job_error(job, error)

    @property
    def has_unprepared_runs(self) -> bool:
        """Whether any run waits for its inputs and request to be evaluated."""
        return bool(self._queue.unprepared)

    def pop_unprepared(self) -> dict[ExecutionId, str]:
        """Remove some runs of each namespace that wait for preparation, with their namespaces."""
        unprepared, runs = self._queue.unprepared, {}
        share = max(1, FIRST_BATCH_MAX // (len(unprepared) or 1))
        for namespace, waiting in [*unprepared.items()]:
            for run in [*islice(waiting, share)]:
                del waiting[run]
                runs[run] = namespace
            if not waiting:
                del unprepared[namespace]
        return runs

    async def plan_preparations(self, log_now: Instant, executor: Executor) -> PrepareRuns | None:
        """Prepare a batch of runs in a thread, because expressions can be slow."""
        if not (runs := self.pop_unprepared()):
            return None
        if self._view.cipher:
            await self._view.cipher.ensure_key()
        turns = Turns(self._clock.monotonic_us)
        prepare = partial(
            plan_preparations, self._view, runs, epoch=self._epoch, now=log_now, turns=turns
        )
        command = await asyncio.get_running_loop().run_in_executor(executor, prepare)
        unprepared = self._queue.unprepared
        for namespace in {runs[run] for run in turns.deferred}:  # they stay first in line
            first = dict.fromkeys(run for run in turns.deferred if runs[run] == namespace)
            unprepared[namespace] = first | unprepared.get(namespace, {})
        return command

    async def plan_steps(self, log_now: Instant, executor: Executor) -> AdvanceWorkflows | None:
        """Plan the next steps of workflow runs in a thread, because expressions can be slow."""
        if deadlocked := self.workflows.check_deadlock(log_now, self._epoch):
            return deadlocked
        runs = self.workflows.pop_due(log_now)
        if not runs:
            return None
        if self._view.cipher:
            await self._view.cipher.ensure_key()
        plan_runs = partial(
            plan_workflows,
            self._view,
            runs,
            epoch=self._epoch,
            now=log_now,
            policies=self._policies or None,
            monotonic_us=self._clock.monotonic_us,
        )
        loop = asyncio.get_running_loop()
        return self.workflows.note(await loop.run_in_executor(executor, plan_runs))

    def plan_repeats(self, now: Instant) -> Sequence[Repeats]:
        """Plan as many runs of backfills, redrives and repairs as there is capacity for."""
        view, epoch = self._view, self._epoch
        commands, errors = plan_backfills(view, epoch=epoch, now=now)
        for job, error in errors:
            self._record_job_error(job, error)
        redrives = plan_redrives(view, epoch=epoch, now=now)
        planned: list[Repeats] = [*commands, *redrives]
        for repair_id in view.running_repairs():
            with contained("repair", repair_id):
                if view.can_advance(repair_id, now):
                    planned.append(AdvanceRepair(epoch=epoch, id=repair_id))
        if not self._suspended:
            return planned
        self._suspended = {key: until for key, until in self._suspended.items() if until > now}
        return [command for command in planned if command.id not in self._suspended]

    # Errors

    def suspend_job(self, job: JobId, error: Exception) -> None:
        """Postpone planning a job, because the log rejected its fire time."""
        self._record_job_error(job, error)
        if (fire_us := self._view.next_us(job)) is not None:
            self._queue.postpone([(self._clock.now_us() + FAULT_PAUSE_US, job, fire_us)])

    def suspend_repeats(self, command: Repeats, error: Exception) -> None:
        """Postpone a backfill, redrive or repair, because the log rejected its command."""
        kind = {BeginBackfill: "backfill", BeginRedrive: "redrive"}.get(type(command), "repair")
        report_item_failure(kind, command.id, error)
        self._suspended[command.id] = self._clock.now_us() + FAULT_PAUSE_US

    def _record_job_error(self, job: JobId, error: Exception) -> None:
        self.errors[job] = describe_error(error)
        report_item_failure("job", job, error)
