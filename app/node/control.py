"""Status and operations that concern the node as a whole."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

from msgspec import structs

from app.config.load import Config
from app.node.catch_up import CatchUp
from app.node.cluster_health import ClusterHealth
from app.node.health import (
    HealthProblem,
    alarm_fields,
    find_health_problem,
)
from app.node.history_feed import HistoryFeed
from app.node.hooks import NodeHooks
from app.node.leadership_transfer import LeadershipTransfer
from app.node.standby import StandbyGate
from app.node.status import add_reports, describe, describe_dispatch, leader_of
from app.node.task_monitor import NodeReport, TaskMonitor
from engine.core.alarms import Alarm
from engine.core.clock import Clock, rfc3339
from engine.core.version import LEVEL, VERSION
from engine.dispatch.outbox import Outbox
from engine.dispatch.worker import Worker
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.history.store import History
from engine.logs.store import FOLDER as LOGS_FOLDER
from engine.raft.leadership import Leadership
from engine.raft.pysync.node import RaftNode
from engine.scheduler.loop import Scheduler
from engine.state.view import View

ROWS_WAIT_S: Final = 3.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Control:
    """Implements `NodeControl` on a real node.

    Attributes:
        tokens: the tokens that authenticate a peer.
        started_us: when the node started, in monotonic microseconds.
    """

    config: Config
    tokens: list[str]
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
    catch_up: CatchUp
    health: ClusterHealth
    hold: StandbyGate
    hand_over: LeadershipTransfer
    hooks: NodeHooks

    def status(self, namespaces: NamespaceSet = EVERYWHERE) -> dict[str, Any]:
        status = self._describe()
        return status | {
            "uptime_s": round(self.uptime_s(), 1),
            "version": VERSION,
            "level": LEVEL,
            "cluster_level": self.view.level(),
            "cluster_id": self.raft.membership.cluster_id,
            "dispatch": describe_dispatch(
                self.worker,
                self.outbox,
                in_flight_max=self.config.dispatcher.concurrency.max_concurrent_jobs,
                now_us=self.clock.now_us(),
            ),
            "healthy": self.health_problem() is None,
            "held": self.hold.is_held,
            **alarm_fields(self.health.alarms(namespaces)),
            **{name: read() for name, read in self.hooks.status_fields.items()},
            "planning_faults": [
                {"job_id": job, "error": error} for job, error in self.scheduler.errors.items()
            ],
            "clock_steps": [
                {"at": rfc3339(at), "seconds": round(step_us / 1e6, 3)}
                for at, step_us in self.scheduler.steps
            ],
        }

    def alarms(self) -> list[Alarm]:
        return self.health.alarms()

    def probe_alarms(self) -> list[Alarm]:
        return self.health.probe_alarms()

    def fallback_alarms(self) -> list[Alarm]:
        return self.health.fallback_alarms()

    def _describe(self) -> dict[str, Any]:
        cluster = self.config.cluster
        status = describe(
            raft=self.raft.status(),
            view=self.view,
            history=self.history,
            own_address=cluster.raft.address,
            node_id=cluster.node_id,
            is_leader=bool(self.leadership.epoch),
            backfilling=self.feed.is_filling_gap,
        )
        add_reports(
            status["nodes"], {cluster.node_id: self._progress_report(), **self.tasks.reports}
        )
        return status

    def report(self) -> NodeReport:
        return structs.replace(
            self._progress_report(),
            alarms=self.health.shared_alarms(),
            feature_alarms=self.health.shared_feature_alarms(),
            settings=self.health.node.settings.report(),
            has_logs=(self.config.cluster.data_dir / LOGS_FOLDER).exists(),
        )

    def _progress_report(self) -> NodeReport:
        cluster, raft = self.config.cluster, self.raft.status()
        lags = {
            peer.address: max(0, raft.last_log_index - peer.match_index)
            for peer in raft.peers
            if peer.match_index is not None
        }
        return NodeReport(
            failing_tasks=self.tasks.failing_tasks(),
            progress=self.catch_up.progress(),
            lags=lags | {cluster.raft.address: 0},
        )

    def is_serving(self) -> bool:
        return self.catch_up.is_serving

    def health_problem(self) -> HealthProblem | None:
        node_id, progress = self.config.cluster.node_id, self.catch_up.progress()
        problem = find_health_problem(self.raft, node_id)
        if problem or self.is_serving():
            return problem
        reason = f"{node_id} is catching up ({progress})"
        return HealthProblem("NO_LEADER", reason, "wait, or use another node")

    def leader(self) -> str | None:
        return leader_of(self.raft.status(), self.view)

    def uptime_s(self) -> float:
        return (self.clock.monotonic_us() - self.started_us) / 1e6

    def clock_offset_us(self) -> int:
        return self.raft.status().clock_offset_us

    def in_flight(self) -> int:
        return self.worker.in_flight

    def queued_attempts(self) -> int:
        return self.worker.queued

    async def transfer(self, to: str | None, *, forward: bool = True) -> None:
        await self.hand_over.transfer(to, forward=forward)

    def release(self) -> None:
        self.raft.release()
        self.hold.release()

    def gauges(self) -> dict[str, float]:
        gauges: dict[str, float] = {
            "chronos_history_rows": self.history.rows,
            "chronos_history_bytes": self.history.size_bytes,
            "chronos_history_oldest_timestamp_seconds": (self.history.writer.oldest_us or 0) / 1e6,
            "chronos_history_removed_rows": self.history.removed,
        }
        if expiry := self.health.certificate_expiry():
            gauges["chronos_certificate_expiry_timestamp_seconds"] = expiry.expires_us / 1e6
            gauges["chronos_certificate_expiring"] = float(self.clock.now_us() >= expiry.warning_us)
        return gauges

    def history_range(self, after: int, upto: int) -> bytes:
        self.history.wait_for(upto, ROWS_WAIT_S)
        return self.history.export_range(after, upto)

    def peer_tokens(self) -> tuple[str, ...]:
        return tuple(self.tokens)
