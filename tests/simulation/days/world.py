"""Simulates some days of a pipeline, with failures, outages, edits and repeats.

Then everything recovers, and one downstream repair must give each period a current result.
"""

from __future__ import annotations

import random
from collections import Counter
from datetime import datetime
from typing import NamedTuple

from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, SECOND_US, from_datetime, to_datetime
from engine.core.ids import ExecutionId, Instant
from engine.model.runs.change import job_with_change
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from engine.state.messages.executions import RecordExecutions
from tests.simulation.days.model import RERUN, SCHEDULE, Request, Warehouse
from tests.simulation.days.node import SteppedNode
from tests.simulation.days.scenario import generate
from tests.simulation.days.user import Owner
from tests.simulation.loop import VirtualLoop
from tests.simulation.referee import ensure
from tests.simulation.repairs.world import ALL_SQL_EVERY
from tests.simulation.world import deterministic

PAUSES_US = (MINUTE_US, HOUR_US, 12 * HOUR_US, DAY_US)
"""The longest times between two actions of the owner."""
OUTAGE_SHARE = 0.12
"""The share of those times in which the node is down instead."""
OUTAGE_US_MAX = 3 * DAY_US
CALM_US = 30 * HOUR_US
"""The time after the last edit, in which each job has another fire time."""


class Response(NamedTuple):
    request: Request
    at_us: Instant
    succeeds: bool


class DayWorld:
    """One simulation, started with `run`. `seen` counts what has happened in it."""

    def __init__(self, seed: int):
        self.random = rng = random.Random(seed)
        self.scenario = generate(rng)
        self.warehouse = Warehouse(self.scenario)
        self.seen: Counter[str] = Counter()
        self._is_all_sql = seed % ALL_SQL_EVERY == ALL_SQL_EVERY - 1
        self._failure_share, self._slow_share = 0.0, 0.0
        self._responses: dict[ExecutionId, Response] = {}

    def run(self) -> None:
        """Raise `Broken` if an invariant is violated."""
        loop = VirtualLoop()
        try:
            with deterministic(self.random):
                loop.run_until_complete(self._story())
        finally:
            loop.close()

    async def _story(self) -> None:
        scenario = self.scenario
        self.node = SteppedNode(from_datetime(scenario.start), is_all_sql=self._is_all_sql)
        owner = Owner(self.random, scenario, self.node, self.warehouse)
        await owner.create_jobs()
        self._run_until(from_datetime(scenario.trouble_start))
        await self._cause_trouble(owner)
        self._run_until(self._now_us + CALM_US)
        owner.cancel_repairs()  # they may wait for work that only the next repair does
        self._finish_requests()

        await owner.repair_all()
        self._finish_requests()
        ensure(not self.node.view.running_repairs(), "progress: the last repair does not end")
        self.warehouse.check_results(self._now)
        again = await owner.repair_all()
        ensure(not again.items, f"repeat: current work is still outstanding: {[*again.items]}")

    async def _cause_trouble(self, owner: Owner) -> None:
        rng = self.random
        self._failure_share, self._slow_share = rng.choice((0, 0.1, 0.3)), rng.choice((0, 0.3, 0.8))
        while self._now < self.scenario.trouble_end:
            if rng.random() < OUTAGE_SHARE:
                start = self._now
                self.node.restart_at(self._now_us + rng.randrange(HOUR_US, OUTAGE_US_MAX))
                self.warehouse.outages.append((start, self._now))
                self.seen["outage"] += 1
            else:
                self._run_until(self._now_us + rng.randrange(rng.choice(PAUSES_US)))
            self.seen[await owner.act()] += 1
            self._settle()
        self._failure_share, self._slow_share = 0, 0

    @property
    def _now_us(self) -> Instant:
        return self.node.clock.wall

    @property
    def _now(self) -> datetime:
        return to_datetime(self._now_us)

    def _run_until(self, end_us: Instant) -> None:
        self._settle()
        while self._now_us < end_us:
            self._step(end_us)

    def _finish_requests(self) -> None:
        self._settle()
        while self._responses:
            self._step(self._now_us + DAY_US)

    def _step(self, end_us: Instant) -> None:
        responses = (response.at_us for response in self._responses.values())
        next_us = min([end_us, *responses, *self.node.wake_up_times()])
        self.node.clock.pass_(max(0, next_us - self._now_us))
        self._settle()

    def _settle(self) -> None:
        """Report the responses that are due, and send the requests that the node starts."""
        for identity, response in [*self._responses.items()]:
            if response.at_us <= self._now_us:
                self._respond(self.node.view.execution(identity))
        self.node.schedule()
        for run in self.node.view.open_executions():
            if run.status is Status.RUNNING and run.id not in self._responses:
                self._send(run)

    def _send(self, run: Execution) -> None:
        url = job_with_change(self.node.view.job_of(run), run.change).spec.url
        origin = run.repair or (SCHEDULE if run.trigger is Trigger.SCHEDULE else RERUN)
        fire_time = to_datetime(run.scheduled_us)
        request = self.warehouse.receive(url, run.id, origin, fire_time, self._now)
        rng, unit = self.random, request.work.link.unit
        is_hourly = unit == "hour"
        longest_us = 20 * MINUTE_US if is_hourly else 3 * HOUR_US
        took_us = rng.randrange(longest_us) if rng.random() < self._slow_share else 0
        fails = rng.random() < self._failure_share / (8 if is_hourly else 1)
        self._responses[run.id] = Response(request, self._now_us + SECOND_US + took_us, not fails)
        self.seen[f"{'repair' if run.repair else origin} {unit}"] += 1

    def _respond(self, run: Execution) -> None:
        request, _, succeeds = self._responses.pop(run.id)
        self.warehouse.finish(request, succeeds=succeeds)
        result = AttemptResult(
            execution_id=run.id,
            attempt=run.attempt,
            started_us=run.attempt_started_us,
            finished_us=self._now_us,
            outcome=AttemptOutcome.SUCCESS if succeeds else AttemptOutcome.FAILED,
            status_code=200 if succeeds else 500,
            error="" if succeeds else "HTTP 500",
        )
        self.node.apply(RecordExecutions(results=(result,)))


def broken_by(seed: int) -> str | None:
    """Return the invariant violation that a seed finds, or None."""
    try:
        DayWorld(seed).run()
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    return None
