"""Leader task that records open circuit breakers and waiting runs in the Raft log.

Only state that must survive a leader change is recorded. A waiting run is started again when its
target accepts it, and is given up when its deadline passes.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final

import structlog

from engine.core.clock import SECOND_US
from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.core.ids import Instant, JobId
from engine.core.waiting import wait_for_next_poll
from engine.dispatch.guards.guard import ALL, DeferredAttempt, Guards, TargetStatus
from engine.dispatch.guards.limits import TargetLimitTable
from engine.dispatch.guards.waiting_runs import WaitingRuns
from engine.dispatch.target_names import job_target_name
from engine.model.circuit import Circuit, State
from engine.model.jobs.job import MissedRunPolicy
from engine.model.runs.execution import Execution, Trigger
from engine.raft.store import Store, accepted
from engine.state.messages.targets import (
    GiveUpRuns,
    PutOff,
    PutOffAttempts,
    RecordTargets,
)
from engine.state.view import View

log = structlog.get_logger(__name__)

POLL_INTERVAL_S: Final = 0.25
BATCH_MAX: Final = 1_000


def wait_deadline(view: View, aside: DeferredAttempt, now: Instant) -> Instant:
    """Return the time until which a deferred run may wait for its target.

    A scheduled run waits for its job's catch-up window, if there is one. Otherwise the target's own
    wait limit applies. Unless the job runs all missed fire times, the wait ends before its next
    fire time, which replaces this one.
    """
    execution, spec = aside.request.execution, aside.request.job.spec
    if execution.due_us > now:  # the run was deferred before, so keep its deadline
        return execution.due_us
    until = (execution.started_us or now) + aside.wait_us
    if execution.trigger is Trigger.SCHEDULE:
        if spec.catch_up_us is not None:
            until = execution.scheduled_us + spec.catch_up_us
        following = view.next_us(execution.job_id)
        if following is not None and spec.missed_run_policy is not MissedRunPolicy.EXECUTE_ALL:
            until = min(until, following - SECOND_US)
    return max(until, now)


class TargetCoordinator:
    """Syncs targets' circuit breakers with the Raft log, and restarts runs that wait for them.

    Args:
        node: this node's ID, recorded as the actor of its proposals.
        guards: the target guards of this node's dispatcher.
        epoch: returns this node's leadership epoch, or 0 if it is not the leader.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        guards: Guards,
        *,
        epoch: Callable[[], int],
    ):
        self._node = node
        self._store = store
        self._guards = guards
        self._epoch = epoch
        self._reset()

    def _reset(self) -> None:
        self._applied: tuple[list[Circuit], int] | None = None
        self._limit_table = TargetLimitTable()
        self._last_statuses: Mapping[str, TargetStatus] | None = None
        self._waiting = WaitingRuns(self._store.view)

    async def run(self) -> None:
        """Run until cancelled. A round that fails is retried in the next one."""
        self._reset()
        while True:
            epoch = self._epoch()
            if epoch:
                try:
                    await self.synchronize(epoch)
                except (ChronosError, ValueError) as error:
                    log.warning(
                        "failed to record the state of targets, will retry", error=str(error)
                    )
            await wait_for_next_poll(POLL_INTERVAL_S)

    async def synchronize(self, epoch: int) -> None:
        """Run one round of synchronizing circuit breakers with the log, as leader of `epoch`."""
        view = self._store.view
        self._update_guards(view)
        if self._guards.deferred:
            await self._put_off(epoch)
        statuses = self._guards.statuses
        if statuses is None or statuses is self._last_statuses:
            return
        circuits = view.circuits()
        if statuses or circuits:
            await self._record_breakers(epoch, statuses, circuits)
        await self._resume_waiting_runs(epoch, statuses)
        self._last_statuses = statuses

    def _update_guards(self, view: View) -> None:
        """Pass any changed circuit breaker states and target limits to the dispatch thread."""
        current = view.circuits(), view.resource_changes
        if current == self._applied:
            return
        if self._applied is None or current[1] != self._applied[1]:
            described = view.resources("target")
            self._limit_table = (
                TargetLimitTable(described) if described or self._limit_table else self._limit_table
            )
        # Finding the failed jobs scans all open runs, and only a new leader's guards need them.
        is_new = self._applied is None or self._guards.statuses is None
        self._applied = current
        self._guards.apply_state(
            current[0], self._limit_table, self._failed_jobs() if current[0] and is_new else ()
        )

    def _failed_jobs(self) -> list[tuple[str, JobId]]:
        """Return the target and job of each run that waits for a target and whose job fails."""
        runs = self._store.view.open_executions()
        return [(run.awaits, run.job_id) for run in runs if run.awaits and self._failures(run)]

    async def _put_off(self, epoch: int) -> None:
        """Record in the Raft log that attempts are waiting for their targets to accept them."""
        view, now = self._store.view, self._store.now_us()
        batch = self._guards.oldest_deferred(BATCH_MAX)
        attempts = tuple(
            PutOff(
                execution_id=key[0],
                attempt=key[1],
                begun_us=deferred.request.execution.attempt_started_us,
                target=deferred.target,
                waited=deferred.waited,
                until_us=wait_deadline(view, deferred, now),
            )
            for key, deferred in batch
        )
        command = PutOffAttempts(epoch=epoch, attempts=attempts)
        if accepted(await self._store.propose(command, actor=self._node)):
            self._waiting.add(view.execution(attempt.execution_id) for attempt in attempts)
            for key, _ in batch:
                self._guards.deferred.pop(key, None)

    async def _record_breakers(
        self, epoch: int, statuses: Mapping[str, TargetStatus], circuits: Sequence[Circuit]
    ) -> None:
        """Record changes of circuit breaker state in the Raft log, for the next leader."""
        recorded, now = {circuit.target: circuit for circuit in circuits}, self._store.now_us()
        opened = tuple(
            Circuit(
                target=name,
                is_open=True,
                reason=status.reason,
                is_tried=status.state is State.HALF_OPEN,
            )
            for name, status in statuses.items()
            if status.state is not State.CLOSED
            and (name not in recorded or recorded[name].state is not status.state)
        )
        closed = tuple(
            name
            for name, circuit in recorded.items()
            if (
                circuit.until_us <= now
                if circuit.by
                else name not in statuses or statuses[name].state is State.CLOSED
            )
        )
        if opened or closed:
            for circuit in opened:
                if circuit.target not in recorded:
                    log.warning(
                        "circuit breaker opened", target=circuit.target, reason=circuit.reason
                    )
            command = RecordTargets(epoch=epoch, opened=opened, closed=closed)
            await self._store.propose(command, actor=self._node)

    async def _resume_waiting_runs(self, epoch: int, statuses: Mapping[str, TargetStatus]) -> None:
        """Start the runs that their targets accept, oldest first, and give up on overdue ones."""
        now = self._store.now_us()
        waiting = self._waiting.sample(now, partial(_has_capacity, statuses))
        late = tuple(run.id for run in waiting if run.due_us <= now)[:BATCH_MAX]
        if late:
            await self._store.propose(GiveUpRuns(epoch=epoch, executions=late), actor=self._node)
        able = self._startable_runs([run for run in waiting if run.due_us > now], statuses)
        if able:
            command = self._store.view.begin_command(able[:BATCH_MAX], epoch, now)
            await self._store.propose(command, actor=self._node)

    def _startable_runs(
        self, waiting: Sequence[Execution], statuses: Mapping[str, TargetStatus]
    ) -> list[Execution]:
        """Return the waiting runs whose targets have capacity or whose jobs changed target.

        The probes of a half-open breaker go to the jobs with the fewest failures. A job that the
        breaker does not hold back may start one new run in each round without being a probe.
        """
        exempt: defaultdict[str, set[JobId]] = defaultdict(set)
        begun: defaultdict[tuple[str, bool], int] = defaultdict(int)
        able = []
        if tried := {name for name, status in statuses.items() if status.state is State.HALF_OPEN}:
            waiting = sorted(waiting, key=lambda run: run.awaits in tried and self._failures(run))
        for execution in waiting:
            target, is_retry = statuses.get(execution.awaits), execution.failures > 0
            capacity, retries = (target.free_slots, target.retries) if target else (ALL, ALL)
            all_begun = begun[execution.awaits, False] + begun[execution.awaits, True]
            if all_begun < capacity and (not is_retry or begun[execution.awaits, True] < retries):
                begun[execution.awaits, is_retry] += 1
                able.append(execution)
            elif target and _is_exempt(execution, target, exempt[execution.awaits]):
                exempt[execution.awaits].add(execution.job_id)
                able.append(execution)
            elif (
                execution.change is None or (execution.prepared_for and not execution.overrides)
            ) and self._target_changed(execution):
                able.append(execution)
        return able

    def _failures(self, run: Execution) -> int:
        """Return a run's failed attempts plus the consecutive failed runs of its job."""
        last = self._store.view.last_run(run.job_id)
        return run.failures + (last.failures if last else 0)

    def _target_changed(self, run: Execution) -> bool:
        view = self._store.view
        if view.job(run.job_id) and (job := view.job_of(run)):
            with contained("run", run.id):
                return job_target_name(job.spec) != run.awaits
        return False


def _has_capacity(statuses: Mapping[str, TargetStatus], target: str, is_retry: bool) -> bool:
    status = statuses.get(target)
    return status is None or (status.free_slots > 0 and (status.retries > 0 or not is_retry))


def _is_exempt(run: Execution, target: TargetStatus, begun: set[JobId]) -> bool:
    """Return whether a run may bypass an open circuit breaker.

    `begun` has the jobs whose runs have already bypassed it.
    """
    return (
        not run.failures
        and run.job_id not in target.failed_jobs
        and run.job_id not in begun
        and len(begun) < target.exempt_slots
    )
