"""Deterministic simulation of a cluster: real components, virtual time, seeded faults.

Simulated users write to simulated nodes, which share a log and call simulated targets. The referee
checks the invariants after every step. Faults are injected for a while, then everything is healed
and all due work must finish.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import logging
import random
from collections.abc import Iterator
from typing import Any
from uuid import UUID

import structlog

import app.node.registration
import engine.raft.leadership
from app.features.workers import worker_service
from app.features.workers.agent import program
from app.writes import jobs as job_writes
from engine.core.ids import Instant
from engine.dispatch import watchdog
from engine.scheduler import leases
from engine.state import origin, worker_registry
from engine.state.view import View
from tests.simulation.edge import FaultRates, Group
from tests.simulation.loop import VirtualLoop
from tests.simulation.node import START, SimNode
from tests.simulation.referee import Broken, Referee
from tests.simulation.sim_workers import LABELS, SimWorker
from tests.simulation.targets import Targets
from tests.simulation.users import Person, document

HOSTILE_S = 9.0
CALM_S = 240.0
"""Time allowed for all due work to finish after the faults have stopped."""
PEOPLE = 2
LOOK_S = 1.0
SILENCE_US = 3_000_000
"""Worker timeout. It is short because workers are killed every few seconds."""
OUTAGE_SHARE = 0.15
"""Share of seeds in which the whole cluster is down for a while."""
SKEW_US = 250_000
WORKER_SHARE = 0.2
"""Share of seeds that have workers."""
DEPENDENCY_SHARE = 0.25
"""Share of seeds in which jobs have dependencies."""
WRONG_CLOCK_SHARE = 0.2
"""Share of seeds in which all clocks are wrong for a while."""
WRONG_S = (20, 60, 3_600, 315_360_000, -60, -3_600)


class World:
    """One simulation, started with `run`."""

    SIZES = (1, 3, 3, 3, 3, 3, 5)
    FAULT_INTERVAL_S = (0.05, 0.6)

    def __init__(self, seed: int):
        self.seed = seed
        self.random = rng = random.Random(seed)
        self.loop = VirtualLoop()
        self.count = rng.choice(self.SIZES)
        self.hostile = True
        self.has_crew = rng.random() < WORKER_SHARE
        self.has_chains = random.Random(f"chains {seed}").random() < DEPENDENCY_SHARE
        self.wrong_us = 0
        """The error shared by the clocks of all nodes."""
        self.flush_s = rng.choice((0.05, 0.2, 3.0))
        self.referee = self._make_referee()
        self.targets = Targets(rng)
        self.group = Group(self.loop, rng, harm=_random_fault_rates(rng))
        self.crashing, self.cutting = rng.random() < 0.8, rng.random() < 0.8
        self.group.nodes = [self._make_node(number) for number in range(self.count)]
        self._fault: BaseException | None = None

    def _make_referee(self) -> Any:
        return Referee()

    def _make_node(self, number: int) -> SimNode:
        return SimNode(self, number, self.random.randrange(-SKEW_US, SKEW_US))

    @property
    def now_us(self) -> Instant:
        """The true time."""
        return START + int(self.loop.passed * 1e6)

    def some_view(self) -> View:
        """Return the view of a random running node, or of any node if none is running."""
        nodes = self.group.up() or self.group.nodes
        return self.random.choice(nodes).replica.view

    def fails(self, error: BaseException | None) -> None:
        """Record that a node's task failed, which ends the simulation."""
        self._fault = self._fault or error

    def run(self) -> None:
        """Inject faults, heal the cluster and check that it recovers.

        Raises:
            Broken: an invariant was violated.
        """
        self.loop.set_exception_handler(self._raised)
        with deterministic(self.random):
            try:
                self.loop.run_until_complete(self._story())
            finally:
                while tasks := asyncio.all_tasks(self.loop):  # nested tasks end one after another
                    for task in tasks:
                        task.cancel()
                    self.loop.run_until_complete(asyncio.sleep(0))
                self.loop.close()

    def _raised(self, _loop: object, context: dict[str, Any]) -> None:
        self.fails(context.get("exception") or Broken(context["message"]))

    async def _story(self) -> None:
        for node in self.group.nodes:
            node.start()
        self.group.elect(self.random.choice(self.group.nodes))
        people = [Person(self, f"p{k}") for k in range(PEOPLE)]
        first = [document(self, f"j{k}") for k in range(4)]
        await self._watch(
            people[0].ask(lambda gate, key: gate.jobs.create(first, actor="p0", request_id=key))
        )
        lives = [self.loop.create_task(person.live()) for person in people]
        lives.append(self.loop.create_task(self._vote()))
        if self.has_crew:
            workers = (SimWorker(self, name, self.referee.commands) for name in LABELS)
            lives += [self.loop.create_task(worker.live()) for worker in workers]
        await self._storm(HOSTILE_S / 2)
        if self.random.random() < OUTAGE_SHARE:
            await self._night()
        await self._storm(HOSTILE_S / 2)
        self.hostile = False
        self._heal()
        await self._watch(asyncio.gather(*lives[:PEOPLE]))
        for _ in range(2):  # twice, for pauses that were still in flight
            await self._watch(people[0].resume_all())
            await self._watch(asyncio.sleep(1.5))
        await self._finish()

    async def _watch(self, work: Any) -> None:
        """Wait for `work`, but raise as soon as a failure is recorded."""
        task = asyncio.ensure_future(work)
        while not task.done():
            await asyncio.wait({task}, timeout=0.5)
            self._look()
        task.result()

    def _look(self) -> None:
        if self._fault is not None:
            raise self._fault

    async def _finish(self) -> None:
        end = self.loop.passed + CALM_S
        while unfinished := self.referee.unfinished(self.now_us, self.group.nodes):
            if self.loop.passed > end:
                raise Broken(unfinished)
            await self._watch(asyncio.sleep(0.25))
        self.referee.closes(self.group.nodes)

    # ---- faults ---------------------------------------------------------------------------------

    def _heal(self) -> None:
        self.group.harm = FaultRates()
        self.targets.calm, self.flush_s = True, 0.05
        for node in self.group.nodes:
            node.linked = True
            if node.up:
                node.stir()
            else:
                self._start(node)

    async def _vote(self) -> None:
        """Replace a lost leader. While faults are active, sometimes replace a healthy one."""
        while True:
            await asyncio.sleep(self.random.uniform(0.3, 1.5))
            able = self.group.in_touch()
            leader = self.group.leader
            lost = leader is None or not leader.linked or not leader.up
            fickle = self.hostile and self.random.random() < 0.15
            if len(able) * 2 > self.count and (lost or fickle):
                self.group.elect(self.random.choice(able))

    async def _hurt(self) -> None:
        acts = [self._crash] * 4 * self.crashing + [self._cut] * 4 * self.cutting
        acts += [self._snapshot, self._snapshot, self._ship, self._step, self._mend]
        while True:
            await asyncio.sleep(self.random.uniform(*self.FAULT_INTERVAL_S))
            self.random.choice(acts)()
            for node in self.group.nodes:
                if not node.up and self.random.random() < 0.25:
                    self._start(node)

    async def _storm(self, seconds: float) -> None:
        hurting = self.loop.create_task(self._hurt())
        if self.random.random() < WRONG_CLOCK_SHARE:
            wrong_s = self.random.uniform(0.2, seconds / 2)
            await self._watch(asyncio.sleep(self.random.uniform(0.0, seconds / 2)))
            self.wrong_us = self.random.choice(WRONG_S) * 1_000_000
            self.referee.knows_when = False
            await self._watch(asyncio.sleep(wrong_s))
            self.wrong_us = 0
            seconds /= 4
        await self._watch(asyncio.sleep(seconds))
        hurting.cancel()

    async def _night(self) -> None:
        """Stop all nodes for long enough that fire times are missed, not just late."""
        for node in self.group.up():
            node.crash()
        await self._watch(asyncio.sleep(self.random.uniform(5.0, 30.0)))
        for node in self.group.nodes:
            node.linked = True
            self._start(node)

    def _most_live(self) -> bool:
        return (len(self.group.in_touch()) - 1) * 2 > self.count or self.random.random() < 0.2

    def _some(self) -> SimNode:
        """Return a random node, with a bias towards the leader."""
        leader = self.group.leader
        if leader is not None and self.random.random() < 0.4:
            return leader
        return self.random.choice(self.group.nodes)

    def _crash(self) -> None:
        node = self._some()
        if node.up and self._most_live():
            node.crash()

    def _start(self, node: SimNode) -> None:
        donors = [peer for peer in self.group.in_touch() if peer is not node]
        ships = bool(donors) and self.random.random() < 0.3
        node.start(self.random.choice(donors) if ships else None)

    def _cut(self) -> None:
        node = self._some()
        if node.linked and self._most_live():
            node.linked = False
        else:
            self._mend()

    def _mend(self) -> None:
        for node in self.group.nodes:
            node.linked = True
            node.stir()

    def _snapshot(self) -> None:
        if up := self.group.up():
            self.random.choice(up).snapshot()

    def _ship(self) -> None:
        """Install a snapshot on the running follower that lags the most."""
        nodes = self.group.in_touch()
        followers = [peer for peer in nodes if peer is not self.group.leader and not peer.believes]
        if followers:
            last = min(followers, key=lambda node: node.applied)
            last.install(max(nodes, key=lambda node: node.applied))

    def _step(self) -> None:
        self._some().clock.skew_us = self.random.randrange(-SKEW_US, SKEW_US)


def _random_fault_rates(rng: random.Random) -> FaultRates:
    """Return random fault rates for the log."""
    much = rng.choice([0.0, 0.5, 1.0, 2.0])
    return FaultRates(
        lost=0.05 * much,
        late=0.05 * much,
        twice=0.04 * much,
        slow_s=rng.choice([0.0, 0.02, 0.2]),
        lag_s=rng.choice([0.0, 0.05, 0.5]),
    )


@contextlib.contextmanager
def deterministic(rng: random.Random) -> Iterator[None]:
    """Make all randomness depend on the seed, and silence the logs of expected failures."""
    fresh = itertools.count()
    draw = rng.randrange(1 << 30)
    modules: list[Any] = [engine.raft.leadership, app.node.registration, program]
    before = [module.new_request_id for module in modules]
    # leaders change often here
    look_s, watchdog.CHECK_INTERVAL_S = watchdog.CHECK_INTERVAL_S, LOOK_S
    quick = {
        (worker_registry, "SILENCE_US"): SILENCE_US,
        (worker_service, "LIVENESS_INTERVAL_S"): 0.5,
        (program, "CLAIM_WAIT_S"): 0.5,
    }
    quick[leases, "GRACE_US"] = SILENCE_US
    usual = {(owner, name): getattr(owner, name) for owner, name in quick}
    for (owner, name), value in quick.items():
        setattr(owner, name, value)
    settings = structlog.get_config()
    disabled = logging.root.manager.disable
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
    logging.disable(logging.CRITICAL)
    for module in modules:
        module.new_request_id = lambda: f"req_{draw}_{next(fresh)}"
    salt, origin.new_salt = origin.new_salt, lambda: f"{next(fresh):032x}"
    ping_key, job_writes.new_ping_key = job_writes.new_ping_key, lambda: str(UUID(int=next(fresh)))
    try:
        yield
    finally:
        job_writes.new_ping_key = ping_key
        for module, original in zip(modules, before, strict=True):
            module.new_request_id = original
        origin.new_salt = salt
        watchdog.CHECK_INTERVAL_S = look_s
        for (owner, name), value in usual.items():
            setattr(owner, name, value)
        structlog.configure(**settings)
        logging.disable(disabled)


def broken_by(seed: int) -> str | None:
    """Return the invariant violation that a seed finds, or None."""
    try:
        World(seed).run()
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    return None
