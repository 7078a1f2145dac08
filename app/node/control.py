"""What a door may ask of this node as a whole, answered by its parts."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from app.config.load import Config
from app.features.audit.verifier import AuditVerifier
from app.features.autoscaling.applier import ScaleApplier
from app.features.backups.metrics import backup_alarms
from app.features.chaos.experiments import experiment_alarms
from app.features.chaos.fault_injector import NodeFaultInjector
from app.features.chaos.faults import Effects, FaultOrder
from app.features.fleet.states import FleetStates
from app.features.gitops.alarms import repository_alarms
from app.features.gitops.pulls import PullPlans
from app.features.regions.health import region_alarms
from app.features.subscriptions.metrics import subscription_alarms
from app.features.tracing.exporter import TraceExporter
from app.features.triggers.metrics import SourceStates
from app.node.health import (
    HealthProblem,
    alarms,
    clock_alarms,
    find_health_problem,
    missing_worker_alarms,
    silent_worker_alarms,
    suspension_alarms,
    time_alarm,
    wait_alarms,
)
from app.node.history_feed import HistoryFeed
from app.node.keyring import Keyring
from app.node.leader_calls import LeaderClient
from app.node.leadership_transfer import LeadershipTransfer
from app.node.standby import StandbyGate
from app.node.status import describe, describe_dispatch, leader_of
from app.node.task_monitor import TaskMonitor, task_alarms, task_documents
from engine.core.clock import Clock, rfc3339
from engine.core.version import LEVEL, VERSION
from engine.dispatch.outbox import Outbox
from engine.dispatch.worker import Worker
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.history.store import History
from engine.raft.leadership import Leadership
from engine.raft.pysync.node import RaftNode
from engine.scheduler.loop import Scheduler
from engine.state.view import View

ROWS_WAIT_S: Final = 3.0
HELD: Final = "this node is held: it runs no job until it is released"


@dataclass(frozen=True, slots=True, kw_only=True)
class Control:
    """Keeps the promises of `NodeControl`.

    Attributes:
        tokens: what a peer must show, one of them.
        started_us: when the node started, by the clock's monotonic time.
    """

    config: Config
    tokens: tuple[str, ...]
    started_us: int
    clock: Clock
    raft: RaftNode
    view: View
    history: History
    feed: HistoryFeed
    worker: Worker
    outbox: Outbox
    scheduler: Scheduler
    leadership: Leadership
    tasks: TaskMonitor
    hold: StandbyGate
    leader_calls: LeaderClient
    hand_over: LeadershipTransfer
    keyring: Keyring
    audit_keeper: AuditVerifier
    sources: SourceStates
    fleet: FleetStates
    pull_plans: PullPlans
    disturbed: NodeFaultInjector
    scalers: ScaleApplier
    traces: TraceExporter | None = None

    def status(self, namespaces: NamespaceSet = EVERYWHERE) -> dict[str, Any]:
        """As in `NodeControl`, without the counts of jobs."""
        cluster = self.config.cluster
        address, peers = cluster.raft.address, cluster.raft.peers
        known = describe(
            raft=self.raft.status(),
            view=self.view,
            history=self.history,
            own_address=address,
            node_id=cluster.node_id,
            is_leader=bool(self.leadership.epoch),
            backfilling=self.feed.filling,
        )
        failing_tasks = self.tasks.failing_by_node()
        for node in known["nodes"]:
            tasks = failing_tasks.get(node["node_id"])
            node["failing_tasks"] = None if tasks is None else task_documents(tasks)
        return known | {
            "uptime_s": round(self.uptime_s(), 1),
            "version": VERSION,
            "level": LEVEL,
            "cluster_level": self.view.level((address, *peers)),
            "dispatch": describe_dispatch(
                self.worker,
                self.outbox,
                in_flight_max=self.config.dispatcher.concurrency.max_concurrent_jobs,
                now_us=self.clock.now_us(),
            ),
            "healthy": self.ailment() is None,
            "held": self.hold.is_held,
            "alarms": [
                *([HELD] if self.hold.is_held else []),
                *alarms(self.raft, self.history, self.feed.lost, cluster.node_id),
                *task_alarms(failing_tasks),
                *clock_alarms(known["nodes"]),
                *time_alarm(self.clock.now_us(), self.view.now_us),
                *missing_worker_alarms(self.view, self.clock.now_us()),
                *silent_worker_alarms(self.view),
                *suspension_alarms(self.view),
                *self.keyring.alarms(cluster.node_id),
                *self.audit_keeper.alarms(),
                *region_alarms(self.view, self.scheduler.regions.peer),
                *(
                    self.scheduler.regions.handoffs.alarms
                    if self.scheduler.regions.handoffs
                    else ()
                ),
                *repository_alarms(self.view),
                *self.disturbed.alarms(),
                *backup_alarms(self.view, self.clock.now_us(), self.uptime_s()),
                *(self.traces.alarms() if self.traces else ()),
                *self._restricted_alarms(namespaces),
            ],
            "traces": self.traces
            and {"to": self.traces.url, "sent": self.traces.sent, "dropped": self.traces.dropped},
            "planning_faults": [
                {"job_id": job, "error": error} for job, error in self.scheduler.faults.items()
            ],
            "clock_steps": [
                {"at": rfc3339(at), "seconds": round(step_us / 1e6, 3)}
                for at, step_us in self.scheduler.steps
            ],
        }

    def _restricted_alarms(self, namespaces: NamespaceSet) -> Iterator[str]:
        """The alarms that name a team's jobs or resources, or quote another server's error."""
        limit_us = self.config.scheduler.wait_alarm_us
        yield from wait_alarms(self.view, self.clock.now_us(), limit_us, namespaces)
        yield from self.sources.alarms(namespaces)
        yield from subscription_alarms(self.view, self.view.now_us, namespaces)
        yield from experiment_alarms(self.view, namespaces)
        if namespaces.is_everywhere:
            yield from self.fleet.alarms()
            yield from self.pull_plans.alarms()
            yield from self.history.elsewhere.alarms()

    def ailment(self) -> HealthProblem | None:
        """What keeps this node from serving; without a leader it can neither write nor promise."""
        return find_health_problem(self.raft, self.config.cluster.node_id)

    def leader(self) -> str | None:
        """The node id of the owner of scheduling."""
        return leader_of(self.raft.status(), self.view)

    def uptime_s(self) -> float:
        """Seconds since the node started."""
        return (self.clock.monotonic_us() - self.started_us) / 1e6

    def clock_offset_us(self) -> int:
        """How far this node's clock is ahead of the cluster's time, microseconds."""
        return self.raft.status().clock_offset_us

    def in_flight(self) -> int:
        """Attempts at their targets."""
        return self.worker.in_flight

    def queued(self) -> int:
        """Attempts that wait for a place."""
        return self.worker.queued

    async def transfer(self, to: str | None, *, forward: bool = True) -> None:
        """Hand leadership on; see `LeadershipTransfer`."""
        await self.hand_over.transfer(to, forward=forward)

    async def trigger_sources(self, *, forward: bool = True) -> list[dict[str, Any]]:
        """How the sources of triggers do, as the leader knows it."""
        if forward and not self.leader_calls.is_here:
            found: list[dict[str, Any]] = await self.leader_calls.ask("GET", "/internal/sources")
            return found
        return self.sources.told()

    async def fleet_states(self, *, forward: bool = True) -> dict[str, dict[str, Any]]:
        """How the clusters of the fleet do, as the leader knows it."""
        if forward and not self.leader_calls.is_here:
            found: dict[str, dict[str, Any]] = await self.leader_calls.ask("GET", "/internal/fleet")
            return found
        return self.fleet.told()

    async def scaler_states(self, *, forward: bool = True) -> dict[str, dict[str, Any]]:
        """Which numbers of workers arrived, as the leader knows it."""
        if forward and not self.leader_calls.is_here:
            found: dict[str, dict[str, Any]] = await self.leader_calls.ask(
                "GET", "/internal/scalers"
            )
            return found
        return self.scalers.told

    def obey(self, order: FaultOrder) -> None:
        """Have a fault on purpose for some seconds."""
        self.disturbed.obey(order)

    def fault_effects(self) -> Effects:
        """What this node has observed of injected faults."""
        return self.disturbed.effects()

    def release(self) -> None:
        """Have a held node run jobs."""
        self.hold.release()

    def stored(self) -> dict[str, float]:
        """What the history of this node holds, by the names of its gauges."""
        return {
            "chronos_history_rows": self.history.rows,
            "chronos_history_bytes": self.history.size_bytes,
            "chronos_history_oldest_timestamp_seconds": (self.history.oldest_us or 0) / 1e6,
            "chronos_history_removed_rows": self.history.removed,
        }

    def history_range(self, after: int, upto: int, schema: int) -> bytes:
        """Rows for a peer; waits until this node has them itself."""
        self.history.wait_for(upto, ROWS_WAIT_S)
        return self.history.export_range(after, upto, schema=schema)

    def peer_tokens(self) -> tuple[str, ...]:
        """What a peer must show, one of them."""
        return self.tokens
