"""A simulated node: real leadership, scheduler, outbox, write service and replica.

It runs on a virtual clock. Parts that need threads, sockets or files are faked: Raft, dispatch, and
DuckDB, of which only durability is modelled.
"""

from __future__ import annotations

import asyncio
import random
from pathlib import Path
from typing import TYPE_CHECKING, Any

from app.features.workers.worker_service import WorkerService
from app.node.attempt_monitor import AttemptMonitor
from app.node.dispatch_feed import DispatchFeed
from app.node.history_feed import HistoryFeed
from app.node.keyring import Keyring
from app.node.leader_work import LeaderWork
from app.node.registration import keep_registered
from app.writes.executions import FindExecution
from app.writes.gate import Gate
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.core.supervisor import Supervisor, Work
from engine.core.version import LEVEL, VERSION
from engine.dispatch.commands.leases import CommandLeases
from engine.dispatch.outbox import Outbox
from engine.dispatch.secrets.substitution import no_secrets
from engine.dispatch.watchdog import Watchdog
from engine.raft.leadership import Leadership
from engine.raft.replica import Replica
from engine.raft.store import RaftStore
from engine.scheduler.leases import LeaseMonitor
from engine.scheduler.loop import Scheduler
from engine.scheduler.time_correction import LogTimeCorrector
from engine.state.messages import Committed
from engine.state.messages.cluster import RegisterNode
from engine.state.view.cluster import Roster
from tests.simulation.clock_history import SimPast
from tests.simulation.edge import Group, Port
from tests.simulation.targets import SimDispatcher

if TYPE_CHECKING:
    from tests.simulation.world import World

START: Instant = 1_800_000_000_000_000
TICK_US = 1_000_000
SNAPSHOTS_KEPT = 3


class SimClock:
    """A node's view of cluster time, off by `skew_us`, which can change at run time.

    The world's `wrong_us` is added too, to model all clocks being wrong together.
    """

    is_known = True

    def __init__(self, world: World, skew_us: int):
        self._world, self._loop, self.skew_us = world, world.loop, skew_us

    def now_us(self) -> Instant:
        return START + int(self._loop.passed * 1e6) + self.skew_us + self._world.wrong_us

    def monotonic_us(self) -> int:
        return int(self._loop.passed * 1e6)


class Rows:
    """Replacement for DuckDB that tracks which log entries are queued and which are durable.

    Flushed entries survive a crash.
    """

    def __init__(self) -> None:
        self.durable: list[int] = []
        self.queue: list[int] = []

    @property
    def watermark(self) -> int:
        return self.durable[-1] if self.durable else 0

    @property
    def progress(self) -> Rows:
        return self

    def project(self, committed: Committed) -> None:
        """Queue an entry unless it was already received, like `History.project`."""
        last_index = self.queue[-1] if self.queue else self.watermark
        if committed.index > last_index:
            self.queue.append(committed.index)

    def flush(self) -> None:
        self.durable += [index for index in self.queue if index > self.watermark]
        self.queue.clear()

    def crash(self) -> None:
        self.queue.clear()


class Feed(HistoryFeed):
    """The real history feed, except that it copies from peers directly, not over HTTP."""

    def __init__(self, node: SimNode):
        super().__init__(node.rows, peers=list)  # type: ignore[arg-type]
        self._node = node

    def gap(self, held: int, through: int) -> None:
        self._node.gaps += 1
        self.gap_end = max(self.gap_end, through)
        if not self._is_filling_gap:
            self._is_filling_gap = True
            self._node.spawn(self._fill_soon())

    async def _fill_soon(self) -> None:
        while not self._finish_if_filled():
            await asyncio.sleep(0.3)
            self._fetch()
        self._node.flush_soon()

    def _fetch(self) -> bool:
        """Copy the missing rows from a peer that has them all. Return whether one did."""
        rows = self._node.rows
        peers = self._node.group.in_touch() if self._node.linked else []
        for peer in peers:
            if peer.rows.watermark >= self.gap_end:
                after = rows.watermark
                rows.durable += [
                    index for index in peer.rows.durable if after < index <= self.gap_end
                ]
                return True
        return False


class StrictSupervisor(Supervisor):
    """Fails the run when a task fails, so that a restart cannot hide a bug."""

    def __init__(self, world: World):
        super().__init__(now=world.loop.time)
        self._world = world

    def _report(self, task: Any, error: BaseException, delay_s_max: float) -> float:
        self._world.fails(error)
        return super()._report(task, error, delay_s_max)


class SimNode:
    def __init__(self, world: World, number: int, skew_us: int):
        self.id = f"n{number + 1}"
        self.group: Group = world.group
        self.random: random.Random = world.random
        self.clock = SimClock(world, skew_us)
        self.rows = Rows()
        self.up, self.linked = False, True
        self.applied = 0
        self.snapshots: list[tuple[list[bytes], int]] = []
        self._world, self._sim, self.referee = world, world.loop, world.referee
        self._members = {f"raft-{k + 1}": f"n{k + 1}" for k in range(world.count)}
        self._registration = RegisterNode(
            node=self.id,
            raft_address=f"raft-{number + 1}",
            http_address=f"http-{number + 1}",
            version=VERSION,
            level=LEVEL,
        )
        self._tasks: dict[asyncio.Task[Any], None] = {}
        self._supervisor = StrictSupervisor(world)
        self.gaps = 0
        self._life = 0
        self._flushing = False
        self._stirred = False

    # ---- lifecycle ------------------------------------------------------------------------------

    def start(self, donor: SimNode | None = None) -> None:
        """Start the process from its own snapshot, or from a donor's if it lags too far."""
        self._life += 1
        self.up, self.applied, self.believes, self._flushing = True, 0, False, False
        clock = self.clock
        self.feed = Feed(self)
        self.replica = Replica(watermark=lambda: self.rows.watermark, on_gap=self.feed.gap)
        self.replica.view.roster = Roster(tuple(self._members), self._members)
        self.port = Port(self.group, self)
        self.store = RaftStore(self.port, self.replica, clock)  # type: ignore[arg-type]
        self.outbox = Outbox(self.id, self.store)
        self.worker: Any = self._make_worker()
        view = self.replica.view
        dispatch_feed = DispatchFeed(
            view, self.worker, lambda: self.leadership.epoch, on_unsent=self.outbox.put_unsent
        )
        monitor = AttemptMonitor(
            self.id,
            self.store,
            CommandLeases(),
            self.worker,
            self.outbox,
            leading_epoch=lambda: self.leadership.epoch,
            stop_sessions=dispatch_feed.poll_accepted,
        )
        self.watchdog = Watchdog(self.id, self.store, self.worker, self.outbox)
        self.scheduler = Scheduler(
            self.id,
            self.store,
            clock,
            tick_us=TICK_US,
            on_planned=dispatch_feed.expect,
            live_nodes=lambda: tuple(node.id for node in self.group.in_touch()),
        )
        keeper = LogTimeCorrector(self.id, self.store, clock, SimPast(self))
        leases = LeaseMonitor(
            self.id,
            self.store,
            clock,
            poll_targets=dispatch_feed.poll_accepted,
        )
        beside = {"leases": leases.run} | self._leader_tasks()
        work = LeaderWork(self.scheduler, self.watchdog, keeper, self.worker, beside)
        self.leadership = Leadership(self.id, self.store, work.run)
        self.gate = self._make_gate(lambda _id: None, Keyring(Path("none")))
        self.worker_service = WorkerService(self.gate.proposer, view, clock, no_secrets)
        for sink in (
            self._keep,
            self.worker_service.on_committed,
            self.scheduler.on_committed,
            dispatch_feed.on_committed,
            monitor.on_committed,
            lambda committed: self._world.referee.hears(self, committed),
        ):
            self.replica.subscribe(sink)
        self._supervisor.activate()
        for task in (
            self.outbox.run(lambda: self.worker.queued > 0),
            self.leadership.run(),
            monitor.run(runs_commands=True),
            monitor.renew_in_log(),
            keep_registered(self.store, lambda: self._registration),
        ):
            self.spawn(task)
        if donor is not None:
            self.install(donor)
        elif self.snapshots:
            data, applied = self.random.choice(self.snapshots)
            self._restore(data, applied)
        self.stir()

    def _make_worker(self) -> Any:
        return SimDispatcher(
            self._sim,
            self._world.targets,
            self.store.log_time,
            may_send=self.port.lease_valid,
            on_results=self.outbox.put,
            on_unsent=self.outbox.put_unsent,
            watch=lambda request: self._world.referee.sends(self, request),
        )

    def _make_gate(self, find_execution: FindExecution, keyring: Keyring) -> Gate:
        return Gate(
            self.store,
            self.clock,
            find_version=lambda _id, _version: None,
            find_execution=find_execution,
            find_imported=lambda _label, _ids, latest, _wait: (latest, set()),
            keyring=keyring,
        )

    def _leader_tasks(self) -> dict[str, Work]:
        """Return additional background tasks that run while this node leads, by name."""
        return {}

    def crash(self) -> None:
        """Simulate `kill -9` with a power failure: unflushed data is lost."""
        self.up = False
        self.port.close()
        self.worker.close()
        self.rows.crash()
        tasks, self._tasks = self._tasks, {}
        for task in (*tasks, *filter(None, [self.worker_service._liveness_task])):
            task.cancel()
        if self.group.leader is self:
            self.group.leader = None

    def spawn(self, work: Any, *, asked: bool = False) -> asyncio.Task[Any]:
        """Run a coroutine that dies with the process.

        `asked` marks a user's request, for which a `ChronosError` does not fail the simulation.
        """
        task = self._sim.create_task(work)
        self._tasks[task] = None

        def ended(_task: object) -> None:
            self._tasks.pop(task, None)
            error = None if task.cancelled() else task.exception()
            if error is not None and not (asked and isinstance(error, ChronosError)):
                self._world.fails(error)

        task.add_done_callback(ended)
        return task

    def hear(self, role: str, after: float) -> None:
        """Notify the node of its Raft role after a delay in seconds."""
        life = self._life

        def told() -> None:
            leads = self.group.leader is self
            if self.up and self._life == life and leads == (role == "leader"):
                self.believes = leads
                self.leadership.on_role(role)

        self._sim.call_later(after, told)

    # ---- the log --------------------------------------------------------------------------------

    def stir(self) -> None:
        """Schedule the application of some pending log entries."""
        if self.up and self.linked and not self._stirred:
            self._stirred = True
            wait = self.random.uniform(0.001, 0.01 + self.group.harm.lag_s)
            self._sim.call_later(wait, self._apply)

    def _apply(self) -> None:
        self._stirred = False
        if not (self.up and self.linked):
            return
        end = len(self.group.log)
        if self.group.harm.lag_s and self.random.random() < 0.3:
            end = self.random.randint(self.applied, end)
        while self.applied < end:
            index = self.applied + 1
            raw = self.group.log[index - 1]
            result = self.replica.apply(index, raw)
            self.applied = index
            self._world.referee.compares(self, index)
            self.port.applied(index, result)
        if self.applied < len(self.group.log):
            self.stir()

    def snapshot(self) -> None:
        """Store a snapshot, as the forked child process does."""
        self.snapshots.append((list(self.replica.snapshot()), self.applied))
        del self.snapshots[:-SNAPSHOTS_KEPT]

    def install(self, donor: SimNode) -> None:
        """Install a donor's snapshot, as Raft does when the missing log was compacted."""
        data, applied = list(donor.replica.snapshot()), donor.applied
        if applied > self.applied:
            self._restore(data, applied)
            self.snapshots = [(data, applied)]

    def _restore(self, data: list[bytes], applied: int) -> None:
        self.replica.restore(data, applied)
        self.applied = applied

    # ---- the history ----------------------------------------------------------------------------

    def _keep(self, committed: Committed) -> None:
        self.feed.on_committed(committed)
        self.flush_soon()

    def flush_soon(self) -> None:
        """Schedule a batched flush of the history."""
        if not self._flushing:
            self._flushing = True
            wait = self.random.uniform(0.01, self._world.flush_s)
            self._sim.call_later(wait, self._flush, self._life)

    def _flush(self, life: int) -> None:
        if self.up and self._life == life:
            self._flushing = False
            self.rows.flush()
