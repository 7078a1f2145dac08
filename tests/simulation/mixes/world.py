"""Runs a random mix of features on a simulated cluster and checks the invariants of `checks.py`.

Endpoints, channels and, in some mixes, nodes fail for a while. Then everything recovers: the open
runs must end, and the failures must be reported.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import random
from collections.abc import Iterator
from unittest import mock

from app.features.heartbeats import writes as pings
from app.features.notifications import notifier
from app.features.notifications.sending import Undelivered
from app.features.triggers import writes as events
from engine.core.containment import ItemFailures
from engine.model.incident import Incident, Message
from tests.simulation.edge import FaultRates
from tests.simulation.mixes.checks import Observer
from tests.simulation.mixes.dispatch import Endpoints
from tests.simulation.mixes.history import MemoryHistory
from tests.simulation.mixes.node import InlineExecutor, MixNode
from tests.simulation.mixes.scenario import generate
from tests.simulation.mixes.user import User
from tests.simulation.referee import ensure
from tests.simulation.world import World

FAILURES_S = 14.0
DRAIN_S = 180.0
"""How long runs may take to end, and failures to be reported, once everything is healthy."""


class MixWorld(World):
    SIZES = (1, 1, 1, 1, 1, 3)
    FAULT_INTERVAL_S = (0.1, 1.5)

    def __init__(self, seed: int):
        super().__init__(seed)
        self.has_node_faults = self.count > 1 or self.random.random() < 0.25
        self.endpoints = Endpoints(self.loop, self.random, FAILURES_S)
        self.history = MemoryHistory(self.referee.facts)
        self.flush_s = 1.0
        self.abandoned_tasks: set[asyncio.Task[object]] = set()

    def _make_referee(self) -> Observer:
        self.scenario = generate(random.Random(f"scenario {self.seed}"))
        return Observer(self.scenario, lambda: self.now_us)

    def _make_node(self, number: int) -> MixNode:
        return MixNode(self, number, skew_us=0)

    def deliver(self, incident: Incident, message: Message) -> None:
        """Receive a notification as its channel."""
        if self.hostile and self.random.random() < 0.05:
            raise Undelivered("the channel is unavailable")
        self.referee.seen[f"message {message.news}"] += 1
        self.referee.alerting.on_message(incident, message)

    def run(self) -> None:
        with self._patched():
            super().run()

    @contextlib.contextmanager
    def _patched(self) -> Iterator[None]:
        """Remove threads and random ids, and fail on errors that the product would contain."""
        ids = (f"req_mix_{number}" for number in itertools.count())
        with (
            mock.patch.object(notifier, "DeliveryThreads", InlineExecutor),
            mock.patch.object(events, "new_request_id", ids.__next__),
            mock.patch.object(pings, "new_request_id", ids.__next__),
            mock.patch.object(ItemFailures, "record_failure", lambda *args: self.fails(args[-1])),
        ):
            yield

    def _step(self) -> None:
        """Clocks stay exact here; the `cluster` simulation covers their faults."""

    async def _story(self) -> None:
        harm = await self._start_cluster()
        user = User(self, "alice")
        await user.set_up()
        start_us = self.now_us
        self._spawn(user.send_pings())
        await self._inject_faults(user, harm, FAILURES_S)
        await self._drain()
        if not self.has_node_faults:
            self.referee.isolation.check_bystander(start_us, self.now_us)
            self.referee.waits.check_alarms()

    async def _start_cluster(self) -> FaultRates:
        """Start the nodes without faults, and return the seed's fault rates for later."""
        harm, self.group.harm = self.group.harm, FaultRates()
        for node in self.group.nodes:
            node.start()
        self.group.elect(self.group.nodes[0])
        await asyncio.sleep(0.1)  # the nodes register their log format level
        return harm

    async def _inject_faults(self, user: User, harm: FaultRates, seconds: float) -> None:
        """Let a user act under faults for some time, and then heal everything."""
        actions = self._spawn(user.live())
        if self.has_node_faults:
            self.group.harm = harm
            self._spawn(self._vote())
            faults = self._spawn(self._hurt())
        await self._wait(seconds)
        self.hostile = False
        if self.has_node_faults:
            faults.cancel()
            self._heal()
        await self._watch(actions)

    def _spawn(self, work: object) -> asyncio.Task[None]:
        task = self.loop.create_task(work)
        task.add_done_callback(lambda _: task.cancelled() or self.fails(task.exception()))
        return task

    async def _wait(self, seconds: float) -> None:
        await asyncio.sleep(seconds)
        self._look()

    async def _drain(self) -> None:
        """Wait for the runs that are open now, and for the notifications of earlier failures."""
        deadline = self.loop.passed + DRAIN_S
        while (leader := self.group.leader) is None or leader.applied < len(self.referee.facts):
            ensure(self.loop.passed < deadline, "progress: no leader catches up with the log")
            await self._wait(0.1)
        view, alerting = leader.replica.view, self.referee.alerting
        runs = [work.id for work in (*view.open_executions(), *view.event_batches())]
        while runs := [run for run in runs if view.execution(run) or view.event_batch(run)]:
            if self.loop.passed > deadline:
                stuck = {run.id: run.waits_for for run in view.open_executions()}
                ensure(False, f"progress: {runs} never end; open runs wait for {stuck}")
            await self._wait(0.5)
        deadline = self.loop.passed + DRAIN_S
        for job, at in alerting.failures():
            while not alerting.is_reported(job, at):
                ensure(self.loop.passed < deadline, f"alerts: {job.name} at {at} is never reported")
                await self._wait(0.5)


def broken_by(seed: int) -> str | None:
    """Return the invariant violation that a seed finds, or None."""
    try:
        MixWorld(seed).run()
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    return None
