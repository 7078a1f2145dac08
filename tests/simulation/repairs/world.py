"""Simulates an operator who repairs failures while targets, workers and nodes fail.

Then everything recovers. All runs must end, all losses must be reported, and a last backfill must
do the work that is left.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

from app.features.jobs.finished_jobs import POLL_INTERVAL_S, FinishedJobCleaner
from engine.core.ids import Instant
from engine.core.supervisor import Work
from engine.dispatch.commands import Order, Ran
from engine.dispatch.dispatcher import Request
from engine.state.messages import Accepted, Committed
from tests.simulation.mixes.checks import LogObserver
from tests.simulation.mixes.dispatch import Response
from tests.simulation.mixes.history import MemoryHistory
from tests.simulation.mixes.node import MixNode
from tests.simulation.mixes.world import DRAIN_S, MixWorld
from tests.simulation.referee import ensure
from tests.simulation.repairs.losses import Losses
from tests.simulation.repairs.model import Model
from tests.simulation.repairs.scenario import SCHEDULED_S, WORKER, generate
from tests.simulation.repairs.user import Operator
from tests.simulation.sim_workers import SimWorker

FAILURES_S = SCHEDULED_S + 2
LATE_PROPOSALS_S = 6
"""How long after the faults a delayed proposal can still be committed."""
ALL_SQL_EVERY = 100
"""One seed in this many also runs every query in DuckDB, which is many times slower."""


class RepairObserver(LogObserver):
    """Passes the log to the models."""

    def __init__(self) -> None:
        super().__init__()
        self.model = Model()
        self.alerting = Losses(self.model)

    def _on_entry(self, entry: Committed) -> None:
        if entry.kind == "CancelExecution" and isinstance(entry.result, Accepted):
            self.alerting.on_cancel(entry.result.value)
        for event in entry.events:
            self.seen[type(event).__name__] += 1
            self.model.on_event(event, entry)
            self.alerting.on_event(event, entry)


class RepairNode(MixNode):
    """A node that also deletes finished jobs, and whose history lags with its state."""

    def _make_history(self) -> MemoryHistory:
        is_all_sql = self._world.seed % ALL_SQL_EVERY == ALL_SQL_EVERY - 1
        return MemoryHistory(self.referee.facts, lambda: self.applied, is_all_sql=is_all_sql)

    def _send(self, request: Request) -> Response:
        run = request.execution
        return self._world.receive(run.id, run.scheduled_us, request.job.spec.url)

    def _leader_tasks(self) -> dict[str, Work]:
        return super()._leader_tasks() | {"cleaner": FinishedJobCleaner(self.id, self.store).run}


class RepairWorker(SimWorker):
    """A worker whose commands call the target."""

    async def _run(self, order: Order, _log: object, _lease: object) -> Ran:
        url = order.options["env"]["URL"]
        response = self._world.receive(order.execution_id, order.scheduled_us, url)
        await asyncio.sleep(response.seconds)
        return Ran(began=True, exit_status=0 if response.status == 200 else 3)


class RepairWorld(MixWorld):
    def _make_referee(self) -> Any:
        return RepairObserver()

    def _make_node(self, number: int) -> RepairNode:
        return RepairNode(self, number, skew_us=0)

    def receive(self, run: str, fire_us: Instant, url: str) -> Response:
        """Handle a request as the target, which fails less often as time passes."""
        rng = self.random
        fails = self.hostile and rng.random() < 0.7 - 0.5 * self.loop.passed / FAILURES_S
        try:
            self.referee.model.on_request(run, fire_us, url, is_accepted=not fails)
        except Exception as error:  # the sender would turn it into a failed attempt
            self.fails(error)
        seconds = rng.uniform(0.3, 3.0) if self.hostile and rng.random() < 0.25 else 0.02
        return Response(seconds, rng.choice((400, 500)) if fails else 200, "receipt")

    async def _story(self) -> None:
        harm = await self._start_cluster()
        operator, losses = Operator(self), self.referee.alerting
        await operator.create(generate(self.random, has_worker=self.has_crew))
        if self.has_crew:
            self.loop.call_later(
                self.random.uniform(0, 6), lambda: self._spawn(RepairWorker(self, WORKER).live())
            )
        await self._inject_faults(operator, harm, FAILURES_S)
        await self._wait(LATE_PROPOSALS_S if self.has_node_faults else POLL_INTERVAL_S)
        await self._wait_for_none(self._open_work, "progress: this work never ends")
        await self._wait_for_none(losses.unreported, "loss: no channel is notified of")
        await self._backfill_losses(operator)
        self.referee.seen.update(
            f"{run.kind} {run.status}" for run in self.referee.model.runs.values()
        )

    async def _backfill_losses(self, operator: Operator) -> None:
        """Check for one job that a backfill leaves none of its failed or skipped work undone."""
        lost = [run for run in self.referee.alerting.unrepaired() if run.status != "cancelled"]
        job = self.some_view().job(self.random.choice(lost).job) if lost else None
        if job is None or self.random.random() < 0.6:
            return
        asked = len(self.group.log)
        await self._watch(operator.backfill(job.id, "undone"))
        await self._wait_for_none(self._open_work, "progress: this work never ends")
        for run in (run for run in lost if run.job == job.id):
            last = self.referee.model.by_work[run.work][-1]
            is_final = self.referee.model.was_stopped(run.work)
            ensure(last.created > asked or is_final, f"loss: a backfill leaves out {run}")

    def _open_work(self) -> list[Any]:
        nodes = self.group.nodes
        if behind := [node.id for node in nodes if node.applied < len(self.group.log)]:
            return behind
        view = nodes[0].replica.view
        return [
            *(job for job, fire_us in view.next_fires().items() if fire_us),
            *((run.id, run.waits_for) for run in view.open_executions()),
            *(repair.id for repair in view.repairs() if repair.ended_us is None),
            *(batch.id for batch in view.event_batches()),
            *(work.id for work in (*view.backfills(), *view.redrives()) if work.state == "running"),
        ]

    async def _wait_for_none(self, find: Callable[[], list[Any]], problem: str) -> None:
        deadline = self.loop.passed + DRAIN_S
        while remaining := find():
            ensure(self.loop.passed < deadline, f"{problem}: {remaining}")
            await self._wait(0.5)


def broken_by(seed: int) -> str | None:
    """Return the invariant violation that a seed finds, or None."""
    try:
        RepairWorld(seed).run()
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    return None
