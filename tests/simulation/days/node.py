"""A single node whose clock jumps from one event to the next, so that days pass quickly.

It has the real write services, agenda, planners and state machine, but no Raft and no dispatcher.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from pathlib import Path

from app.writes.gate import Gate
from engine.core.ids import Instant
from engine.history.queries.run_contexts import contexts_of
from engine.history.queries.work import work_of
from engine.raft.replica import Replica
from engine.scheduler.agenda import BATCH_MAX, Agenda
from engine.scheduler.planner import CHAIN_RECHECK_US
from engine.scheduler.preparation import plan_preparations
from engine.scheduler.regions import RegionRouter
from engine.state.messages import Accepted, Command, Committed
from engine.state.messages.cluster import ClaimLeadership
from tests.kit.api_node import LogStore
from tests.kit.clocks import SetClock
from tests.simulation.mixes.history import MemoryHistory
from tests.simulation.mixes.node import PlainKeyring
from tests.simulation.referee import ensure

ENTRY_US = 1_000
"""The time that a log entry takes."""
ROUNDS_MAX = 1_000


class SteppedNode:
    def __init__(self, start_us: Instant, *, is_all_sql: bool):
        self.clock = clock = SetClock()
        clock.wall = start_us
        self.log: list[Committed] = []
        self._replica = Replica(watermark=self.log.__len__, on_gap=lambda *_: None)
        self._replica.subscribe(self._on_committed)
        self.view = view = self._replica.view
        self._store = LogStore(self._replica, clock)
        self.history = history = MemoryHistory(self.log, is_all_sql=is_all_sql)
        self.gate = Gate(
            self._store,
            clock,
            find_version=history.version,
            find_execution=history.execution,
            find_imported=lambda _label, _ids, latest, _wait: (latest, set()),
            find_work=partial(work_of, history),
            find_contexts=partial(contexts_of, history),
            keyring=PlainKeyring(Path("none")),
        )
        regions = RegionRouter(view, clock, lambda: None)
        self._agenda = Agenda(view, clock, on_planned=lambda _: None, regions=regions)
        self._events = 0
        self.apply(ClaimLeadership(node="n1", nonce="n"))
        self._agenda.begin(view.epoch)
        self._agenda.rebuild()

    def apply(self, command: Command) -> None:
        result = self._store.apply(command)
        ensure(isinstance(result, Accepted), f"{type(command).__name__} is rejected: {result}")

    def restart_at(self, time_us: Instant) -> None:
        """Continue from a snapshot after an outage, during which fire times were missed."""
        self.clock.step(time_us - self.clock.wall)
        self._replica.restore([*self._replica.snapshot()], len(self.log))
        self._agenda.check_clock()
        self._agenda.rebuild()

    def schedule(self) -> None:
        """Propose what is due until nothing changes, even when postponed jobs are checked again."""
        has_rechecked = False
        for _ in range(ROUNDS_MAX):
            before = self._events
            for command in self._due_commands():
                self.apply(command)
            wait_us = self._agenda.wait_us(self.clock.wall, self.clock.wall)
            if self._events > before:
                has_rechecked = False
            elif has_rechecked or wait_us is None or wait_us > CHAIN_RECHECK_US:
                return
            else:
                self.clock.pass_(max(0, wait_us))
                has_rechecked = True
        ensure(False, "progress: the scheduler never rests")

    def wake_up_times(self) -> Iterator[Instant]:
        """Yield the future times at which something comes due."""
        times = [*self.view.next_fires().values()]
        times += [run.due_us for run in self.view.open_executions()]
        return (time_us for time_us in times if time_us and time_us > self.clock.wall)

    def _due_commands(self) -> Iterator[Command]:
        agenda, view, now_us = self._agenda, self.view, self.clock.wall
        if due := agenda.plan_due(now_us, now_us, BATCH_MAX):
            jobs, planned = due
            ensure(not planned.errors, f"a job cannot be planned: {planned.errors}")
            agenda.record_plan(jobs, planned)
            yield planned.command
        if runs := view.next_in_line(BATCH_MAX):
            yield view.begin_command(runs, view.epoch, now_us)
        if command := plan_preparations(
            view, agenda.pop_unprepared(), epoch=view.epoch, now=now_us
        ):
            yield command
        yield from agenda.plan_repeats(now_us)

    def _on_committed(self, committed: Committed) -> None:
        self.log.append(committed)
        self.clock.pass_(ENTRY_US)
        if committed.events:
            self._events += len(committed.events)
            self._agenda.on_committed(committed)
