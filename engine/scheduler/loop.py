"""The leader's scheduling loop: sleep until something is due, plan it and propose the plan.

The loop makes no decisions itself. The tick is the longest sleep, not the precision: the loop wakes
exactly when the next item is due.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Executor, ThreadPoolExecutor

import structlog

from engine.core.clock import Clock
from engine.core.containment import describe_error, report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.waiting import wait_for_event
from engine.model.runs.reason import Reason
from engine.model.workflows.workflow import StepStatus
from engine.raft.batches import propose_batch
from engine.raft.store import Store, accepted
from engine.scheduler.agenda import BATCH_MAX, FIRST_BATCH_MAX, Agenda, Repeats
from engine.scheduler.planner import Plan
from engine.scheduler.regions import RegionRouter
from engine.state.messages import Command, Committed, Rejected
from engine.state.messages.executions import (
    Begin,
    CancelExecution,
    Fire,
    PreparedRun,
    PrepareRuns,
    RecoverExecutions,
    Skip,
)
from engine.state.messages.workflows import AdvanceWorkflows, InternalStepResult, Spread, StepStart

log = structlog.get_logger(__name__)

HEAD_START_S = 0.2
"""The longest that other claims wait for the runs of a fire time's first entry to be sent."""
SEND_POLL_INTERVAL_S = 0.001

OPEN_CLAIMS_MAX = 4
"""The most entries of claims that may be waiting to be applied, apart from those planned ahead.

If a large burst were proposed at once, its last entries would time out and be planned again.
"""

RETRY_S = 0.05


class Scheduler:
    """Runs the scheduling loop during the epochs in which this node leads.

    Args:
        node: this node's ID, used as the actor of its proposals.
        tick_us: the longest sleep, in microseconds.
        on_planned: called with the jobs that are about to come due; it must not block.
        is_sending: returns whether attempts are waiting that this node can send now.
        live_nodes: returns the nodes that can still finish the attempts that they began.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        clock: Clock,
        *,
        tick_us: int,
        on_planned: Callable[[Sequence[JobId]], None] = lambda _: None,
        is_sending: Callable[[], bool] = lambda: False,
        live_nodes: Callable[[], tuple[str, ...]] = tuple,
    ):
        self._node = node
        self._store = store
        self._tick_us = tick_us
        self._is_sending = is_sending
        self._live_nodes = live_nodes
        self.regions = RegionRouter(store.view, clock, self._wake_up)
        """Decides which fire times belong to other regions."""
        self._agenda = Agenda(store.view, clock, on_planned=on_planned, regions=self.regions)
        self._arrived: deque[Committed] = deque()
        self._wake = asyncio.Event()
        self._wake_workflows = asyncio.Event()
        self._loop: asyncio.AbstractEventLoop | None = None
        self.is_claiming = False
        """Whether the scheduler is claiming fire times, so that attempts are about to start."""
        self.errors, self.steps = self._agenda.errors, self._agenda.steps

    def on_committed(self, committed: Committed) -> None:
        """Handle a committed log entry. Called in the tick thread, and never blocks."""
        if self._loop is not None and committed.events:
            self._arrived.append(committed)
            self._loop.call_soon_threadsafe(self._wake.set)

    def _wake_up(self) -> None:
        """Make the scheduler check again what is due. Call this in the event loop."""
        self._wake.set()

    async def run(self, epoch: int) -> None:
        """Schedule jobs in `epoch` until cancelled, or until a newer epoch replaces it."""
        self._loop = asyncio.get_running_loop()
        self._arrived.clear()
        try:
            self._agenda.begin(epoch)
            if not await self._recover(epoch):
                return
            self._agenda.rebuild()
            await self._schedule(epoch)
        finally:
            self._loop = None

    async def _schedule(self, epoch: int) -> None:
        """Schedule jobs and workflow steps concurrently, until either loop is fenced or fails."""
        executor = ThreadPoolExecutor(1, "workflows")  # its thread starts with the first run
        workflows = asyncio.ensure_future(self._advance_workflows(executor))
        workflows.add_done_callback(lambda _: self._wake.set())
        try:
            while await self._tick(epoch):
                if workflows.done():
                    workflows.result()  # raises its error, if any
                    return
        finally:
            workflows.cancel()
            executor.shutdown(wait=False)

    async def _advance_workflows(self, executor: Executor) -> None:
        """Prepare runs and propose workflow steps. Job scheduling never waits for this."""
        due = self._agenda.workflows
        while True:
            self._wake_workflows.clear()
            prepared = await self._agenda.plan_preparations(self._store.now_us(), executor)
            if prepared and not await self._propose(prepared):
                return
            steps = await self._agenda.plan_steps(self._store.now_us(), executor)
            if steps and not await self._propose(steps):
                return
            if steps or self._agenda.has_unprepared_runs:
                await asyncio.sleep(0)
                continue
            wait_us = due.wait_us(self._store.now_us())
            await wait_for_event(
                self._wake_workflows, wait_us and min(wait_us, self._tick_us) / 1e6
            )

    async def _recover(self, epoch: int) -> bool:
        """Recover the attempts of earlier epochs; return False if this leader is fenced."""
        command = RecoverExecutions(epoch=epoch, alive=self._live_nodes())
        while True:
            try:
                return accepted(await self._store.propose(command, actor=self._node))
            except ChronosError as error:  # normal during an election, so no alarm
                log.warning("recovery of attempts not confirmed; retrying", error=str(error))
                await asyncio.sleep(RETRY_S)

    async def _tick(self, epoch: int) -> bool:
        """Propose what is due, then sleep until more is; return False if this leader is fenced."""
        agenda = self._agenda
        self._wake.clear()
        while self._arrived:
            agenda.on_committed(self._arrived.popleft())
        if agenda.workflows.has_work or agenda.has_unprepared_runs:
            self._wake_workflows.set()
        if self._store.view.epoch != epoch:  # otherwise noticed only when something is due
            return False
        now = agenda.check_clock()
        wait_us = agenda.wait_us(now, self._store.now_us())
        was_due = wait_us is not None and wait_us <= 0
        if was_due and not await self._propose_due(now):
            return False
        if not await self._begin_waiting(epoch):  # after due work, to keep that on time
            return False
        # The end of a run wakes the loop, and frees capacity for repeats of earlier work.
        past = [self._propose(command) for command in agenda.plan_repeats(now)]
        if not all(await asyncio.gather(*past)):
            return False
        if was_due:
            return True
        if agenda.plan_ahead(now):
            await asyncio.sleep(0)  # this event loop also proposes results
            return True
        most_us = self._tick_us if wait_us is None else min(self._tick_us, wait_us)
        idle_us = agenda.idle_time_us(now, most_us, self._is_sending)
        await wait_for_event(self._wake, idle_us / 1e6)
        return True

    async def _propose_due(self, now: Instant) -> bool:
        self.is_claiming = True
        try:
            return await self._claim_due(now)
        finally:
            self.is_claiming = False

    async def _claim_due(self, now: Instant) -> bool:
        proposals: list[asyncio.Future[bool]] = []
        agenda, log_now = self._agenda, self._store.now_us()

        async def begin(jobs: list[JobId], planned: Plan) -> None:
            agenda.record_plan(jobs, planned)
            command = planned.command
            if command.skips or command.fires or command.begins or command.in_line:
                # One entry is being committed while the next is planned.
                proposals.append(asyncio.ensure_future(self._propose(command)))
                await asyncio.sleep(0)

        while plans := agenda.advance_plans.pop(now):
            for jobs, planned in plans:
                await begin(jobs, planned)
            if agenda.advance_plans.is_due(now) and self._span_namespaces(plans[0][0]):
                # An edit may invalidate the remaining plans meanwhile, so return to the main loop.
                return await self._wait_until_sent(proposals)
        while due := agenda.plan_due(now, log_now, BATCH_MAX if proposals else FIRST_BATCH_MAX):
            is_first, jobs = not proposals, due[0]
            await begin(*due)
            is_burst = is_first and len(jobs) == FIRST_BATCH_MAX and self._span_namespaces(jobs)
            if is_burst and not await self._wait_until_sent(proposals):
                return False
            if len(proposals) >= OPEN_CLAIMS_MAX and not await proposals[-OPEN_CLAIMS_MAX]:
                return False
        return all(await asyncio.gather(*proposals))

    def _span_namespaces(self, jobs: Iterable[JobId]) -> bool:
        """Return whether jobs span several namespaces, so one's burst could delay the others."""
        existing = map(self._store.view.job, jobs)
        return len({job.namespace for job in existing if job is not None}) > 1

    async def _wait_until_sent(self, claims: Iterable[asyncio.Future[bool]]) -> bool:
        """Wait until the first batch of runs for a fire time is dispatched.

        Return False if a newer leader has fenced this one.

        Claiming thousands of other runs takes longer, and would compete with them for the CPU.
        """
        if not all(await asyncio.gather(*claims)):
            return False
        for _ in range(round(HEAD_START_S / SEND_POLL_INTERVAL_S)):
            if not self._is_sending():
                break
            await asyncio.sleep(SEND_POLL_INTERVAL_S)
        return True

    async def _begin_waiting(self, epoch: int) -> bool:
        """Start the runs waiting for slots that are now free; the result wakes the loop again."""
        waiting = self._store.view.next_in_line(BATCH_MAX)
        if not waiting:
            return True
        return await self._propose(
            self._store.view.begin_command(waiting, epoch, self._store.now_us())
        )

    async def _propose(self, command: Command) -> bool:
        try:
            result, rejected = await propose_batch(self._store, command, actor=self._node)
            for item, cause in rejected:
                await self._fail_item(command, item, cause)
        except ChronosError as error:
            # Claims are compare-and-set, so it is harmless to propose again what may be applied
            # already.
            log.warning("proposal of claims got no response; planning again", error=str(error))
            self._agenda.rebuild()
            await asyncio.sleep(RETRY_S)
            return True
        if isinstance(result, Rejected):
            log.warning("claims refused", message=result.message)
            self._agenda.rebuild()
            if result.code == "NO_LEADER":
                return False
            await asyncio.sleep(RETRY_S)
        return True

    async def _fail_item(self, command: Command, item: object, error: Exception) -> None:
        """Keep due work that the state machine rejected from being proposed again and again."""
        reason = f"the scheduler could not record it: {describe_error(error)}"
        if isinstance(command, Repeats):
            self._agenda.suspend_repeats(command, error)
        elif isinstance(command, PrepareRuns) and isinstance(item, PreparedRun):
            report_item_failure("run", item.id, error)
            unfit = PreparedRun(id=item.id, version=item.version, error=reason)
            await self._store.propose(
                PrepareRuns(epoch=command.epoch, runs=(unfit,)), actor=self._node
            )
        elif isinstance(item, Fire | Skip):
            self._agenda.suspend_job(item.job_id, error)
        elif isinstance(command, AdvanceWorkflows) and isinstance(
            item, StepStart | InternalStepResult | Spread
        ):
            report_item_failure("run", item.run, error)
            failed = InternalStepResult(item.run, item.node, StepStatus.FAILED, error=reason)
            failure = AdvanceWorkflows(epoch=command.epoch, settled=(failed,))
            if not accepted(await self._store.propose(failure, actor=self._node)):
                await self._cancel(item.run, reason)
        else:  # the start of an attempt, or the end of a workflow run
            run = item.execution_id if isinstance(item, Begin) else str(item)
            report_item_failure("run", run, error)
            await self._cancel(run, reason)

    async def _cancel(self, run: ExecutionId, reason: str) -> None:
        await self._store.propose(
            CancelExecution(id=run, reason=reason, reason_code=Reason.TOO_LATE), actor=self._node
        )
