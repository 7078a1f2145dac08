"""Gauges for `/metrics`: the current state of this node and the cluster."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from app.api.current_runs import count_open
from engine.core.clock import SECOND_US

if TYPE_CHECKING:
    from app.node.services import Services

OVERDUE_US: Final = 120 * SECOND_US
"""Age at which an undecided fire time is overdue. Even under a pause, deciding takes a minute."""


def read_gauges(services: Services) -> Mapping[str, float]:
    """Return the current value of each metric in `GAUGES`, by name."""
    view, node, history = services.view, services.node, services.history
    total, enabled = view.count_jobs()
    running, pending = count_open(view)
    applied = view.applied_index
    status = node.status()
    overdue = 0 if status.get("held") else view.count_due(services.clock.now_us() - OVERDUE_US)
    traces = status.get("traces") or {"sent": 0, "dropped": 0}
    is_leader = float(services.context.is_leader())
    return {
        "chronos_jobs": total,
        "chronos_jobs_total": total,
        "chronos_jobs_enabled": enabled,
        "chronos_jobs_failing": len(view.failing_jobs(services.clock.now_us())),
        "chronos_jobs_overdue": overdue,
        "chronos_executions_open": running + pending,
        "chronos_executions_running": running,
        "chronos_executions_in_progress": running,
        "chronos_dispatch_in_flight": node.in_flight(),
        "chronos_dispatch_queued": node.queued_attempts(),
        "chronos_raft_applied_index": applied,
        "chronos_raft_commit_index": status.get("commit_index", applied),
        "chronos_raft_is_leader": is_leader,
        "chronos_raft_last_contact_seconds": status.get("leader_silence_s", 0.0),
        "chronos_raft_peers": sum(bool(peer.get("connected")) for peer in status["nodes"]),
        "chronos_history_lag_entries": max(0, applied - history.watermark),
        **node.gauges(),
        "chronos_leader": is_leader,
        "chronos_ready": float(node.health_problem() is None),
        "chronos_alarms": len(status.get("alarms", ())),
        "chronos_traced_attempts": traces["sent"],
        "chronos_untraced_attempts": traces["dropped"],
        "chronos_uptime_seconds": node.uptime_s(),
        "chronos_clock_offset_seconds": node.clock_offset_us() / 1e6,
    }
