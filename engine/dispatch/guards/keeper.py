"""The leader's keeper of targets: has the log know what must outlive the leader, and no more.

That is which targets are open, and which runs wait for them. A run is begun again when its target
takes it, and given up when it has waited for as long as its job implies.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from typing import Final

import structlog

from engine.core.clock import SECOND_US
from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.core.ids import Instant, JobId
from engine.dispatch.guards.guard import ALL, Aside, Guards, Shown
from engine.dispatch.guards.limits import LimitBook
from engine.dispatch.reached import reached_by
from engine.model.circuit import Circuit, State
from engine.model.execution import Execution, Trigger
from engine.model.job import MissedRunPolicy
from engine.raft.store import Store, accepted
from engine.state.messages.executions import Begin, StartExecutions
from engine.state.messages.targets import (
    GiveUpRuns,
    PutOff,
    PutOffAttempts,
    RecordTargets,
)
from engine.state.view import View

log = structlog.get_logger(__name__)

PACE_S: Final = 0.25
BATCH_MAX: Final = 1_000


def waits_until(view: View, aside: Aside, now: Instant) -> Instant:
    """How long a run may wait for its target.

    As long as its job makes up for what was missed; else until the job's next fire time, which
    takes its place, unless each one counts; and never longer than is said of the target.
    """
    execution, spec = aside.request.execution, aside.request.job.spec
    if execution.due_us > now:  # it waited before
        return execution.due_us
    until = (execution.started_us or now) + aside.wait_us
    if execution.trigger is Trigger.SCHEDULE:
        if spec.catch_up_us is not None:
            until = execution.scheduled_us + spec.catch_up_us
        following = view.next_us(execution.job_id)
        if following is not None and spec.missed_run_policy is not MissedRunPolicy.EXECUTE_ALL:
            until = min(until, following - SECOND_US)
    return max(until, now)


class TargetKeeper:
    """See the module.

    Args:
        node: this node's id, the actor of what is proposed.
        guards: of this node's dispatch.
        epoch: under which this node leads; 0 where it does not.
        level: what all members understand.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        guards: Guards,
        *,
        epoch: Callable[[], int],
        level: Callable[[], int],
    ):
        self._node = node
        self._store = store
        self._guards = guards
        self._epoch = epoch
        self._level = level
        self._forget()

    def _forget(self) -> None:
        self._told: tuple[list[Circuit], int] | None = None
        self._book = LimitBook()
        self._seen: Mapping[str, Shown] | None = None
        self._may_wait = True
        """Whether a run may wait for a target."""

    async def run(self) -> None:
        """Keep until cancelled; what fails is tried again in the next round."""
        self._forget()
        while True:
            epoch = self._epoch()
            if epoch and self._level() >= PutOffAttempts.LEVEL:
                try:
                    await self.look(epoch)
                except (ChronosError, ValueError) as error:
                    log.warning("targets not answered, looked at again", error=str(error))
            await asyncio.sleep(PACE_S)

    async def look(self, epoch: int) -> None:
        """One round under `epoch`."""
        view = self._store.view
        self._tell(view)
        if self._guards.aside:
            await self._put_off(epoch)
        shown = self._guards.shown
        if shown is None or shown is self._seen:
            return
        circuits = view.circuits()
        if shown or circuits:
            await self._record(epoch, shown, circuits)
        if self._may_wait:
            await self._begin(epoch, shown)
        self._seen = shown

    def _tell(self, view: View) -> None:
        """Have the guards know what is said of targets."""
        news = view.circuits(), view.resource_changes
        if news == self._told:
            return
        if self._told is None or news[1] != self._told[1]:
            described = view.resources("target")
            self._book = LimitBook(described) if described or self._book else self._book
        self._told = news
        self._guards.heed(news[0], self._book, self._failed_jobs() if news[0] else ())

    def _failed_jobs(self) -> list[tuple[str, JobId]]:
        """The target and job of each waiting run whose job is failing."""
        runs = self._store.view.open_executions()
        return [(run.awaits, run.job_id) for run in runs if run.awaits and self._failures(run)]

    async def _put_off(self, epoch: int) -> None:
        """Have what was not sent wait in the log."""
        view, now = self._store.view, self._store.now_us()
        asides = tuple(self._guards.aside.copy().items())[:BATCH_MAX]
        attempts = tuple(
            PutOff(
                execution_id=key[0],
                attempt=key[1],
                begun_us=one.request.execution.attempt_started_us,
                target=one.target,
                waited=one.waited,
                until_us=waits_until(view, one, now),
            )
            for key, one in asides
        )
        command = PutOffAttempts(epoch=epoch, attempts=attempts)
        if accepted(await self._store.propose(command, actor=self._node)):
            self._may_wait = True
            for key, _ in asides:
                self._guards.aside.pop(key, None)

    async def _record(
        self, epoch: int, shown: Mapping[str, Shown], circuits: Sequence[Circuit]
    ) -> None:
        """Have the log know which targets are open, or tried, for whoever leads next."""
        known, now = {one.target: one for one in circuits}, self._store.now_us()
        opened = tuple(
            Circuit(
                target=name,
                is_open=True,
                reason=one.reason,
                is_tried=one.state is State.HALF_OPEN,
            )
            for name, one in shown.items()
            if one.state is not State.CLOSED
            and (name not in known or known[name].state is not one.state)
        )
        closed = tuple(
            name
            for name, one in known.items()
            if (one.until_us <= now if one.by else name not in shown or _is_well(shown[name]))
        )
        if opened or closed:
            for one in opened:
                if one.target not in known:
                    log.warning("a target is open", target=one.target, reason=one.reason)
            command = RecordTargets(epoch=epoch, opened=opened, closed=closed)
            await self._store.propose(command, actor=self._node)

    async def _begin(self, epoch: int, shown: Mapping[str, Shown]) -> None:
        """Begin those whose targets take them, the oldest first, and give up who waited enough."""
        now = self._store.now_us()
        waiting = [one for one in self._store.view.open_executions() if one.awaits]
        self._may_wait = bool(waiting)
        late = tuple(one.id for one in waiting if one.due_us <= now)[:BATCH_MAX]
        if late:
            await self._store.propose(GiveUpRuns(epoch=epoch, executions=late), actor=self._node)
        able = self._able([one for one in waiting if one.due_us > now], shown)
        if able:
            begins = tuple(Begin(one.id, one.attempt) for one in able[:BATCH_MAX])
            await self._store.propose(StartExecutions(epoch=epoch, begins=begins), actor=self._node)

    def _able(self, waiting: Sequence[Execution], shown: Mapping[str, Shown]) -> list[Execution]:
        """The runs for which their targets have room, and those whose jobs call others by now.

        The probes of a half-open breaker go to the jobs with the fewest failures. A job that the
        breaker does not hold back may begin one new run in each round without being a probe.
        """
        exempt: defaultdict[str, set[JobId]] = defaultdict(set)
        begun: defaultdict[tuple[str, bool], int] = defaultdict(int)
        able = []
        if tried := {name for name, one in shown.items() if one.state is State.HALF_OPEN}:
            waiting = sorted(waiting, key=lambda run: run.awaits in tried and self._failures(run))
        for one in waiting:
            target, is_retry = shown.get(one.awaits), one.failures > 0
            room, retries = (target.room, target.retries) if target else (ALL, ALL)
            all_begun = begun[one.awaits, False] + begun[one.awaits, True]
            if all_begun < room and (not is_retry or begun[one.awaits, True] < retries):
                begun[one.awaits, is_retry] += 1
                able.append(one)
            elif target and _is_exempt(one, target, exempt[one.awaits]):
                exempt[one.awaits].add(one.job_id)
                able.append(one)
            elif one.change is None and self._calls_another(one):
                able.append(one)
        return able

    def _failures(self, run: Execution) -> int:
        """The failed attempts of a run plus the consecutive failed runs of its job."""
        last = self._store.view.last_run(run.job_id)
        return run.failures + (last.failures if last else 0)

    def _calls_another(self, one: Execution) -> bool:
        view = self._store.view
        job = view.job(one.job_id)
        if job is not None:
            with contained("run", one.id):
                return reached_by(view.asked(job, one.job_version).spec) != one.awaits
        return False


def _is_exempt(run: Execution, target: Shown, begun: set[JobId]) -> bool:
    """Whether a run may pass a breaker that is not closed, after those of the jobs in `begun`."""
    return (
        not run.failures
        and run.job_id not in target.failed_jobs
        and run.job_id not in begun
        and len(begun) < target.exempt_room
    )


def _is_well(shown: Shown) -> bool:
    return shown.state is State.CLOSED
