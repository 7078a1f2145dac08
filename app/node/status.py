"""Builds the response of `GET /api/v1/cluster/status` for a node and its peers."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from app.node.task_monitor import NodeReport, task_documents
from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.core.version import VERSION
from engine.dispatch.outbox import Outbox
from engine.dispatch.worker import Worker
from engine.history.retention.policy import describe_retention
from engine.history.store import History
from engine.raft.cluster_time import agree
from engine.raft.pysync.node import PeerStatus, RaftStatus
from engine.state.messages.cluster import NodeRegistered
from engine.state.view import View


def describe(
    *,
    raft: RaftStatus,
    view: View,
    history: History,
    own_address: str,
    node_id: str,
    is_leader: bool,
    backfilling: bool,
) -> dict[str, Any]:
    """Return this node's view of the Raft log, its peers and its own history.

    `own_address` is this node's Raft address, which identifies it among the registered nodes.
    `is_leader` is whether it owns scheduling. `backfilling` is whether it is waiting for history
    rows from a peer.
    """
    return {
        "node_id": node_id,
        "is_leader": is_leader,
        "leader": leader_of(raft, view),
        "term": raft.term,
        "epoch": view.epoch,
        "commit_index": raft.commit_index,
        "applied_index": raft.applied_index,
        "log_entries": raft.log_entries,
        "lease_valid": raft.lease_valid,
        "leader_silence_s": round(raft.silence_s, 3),
        "nodes": _node_statuses(raft, view, own_address, node_id),
        "history": {
            "watermark": history.progress.watermark,
            "lag_entries": max(0, raft.applied_index - history.progress.watermark),
            "rows": history.rows,
            "bytes": history.size_bytes,
            "oldest": rfc3339(history.writer.oldest_us),
            "retention": list(describe_retention(history.retention)),
            "backfilling": backfilling,
            "error": history.writer.write_error,
        },
    }


def add_reports(nodes: list[dict[str, Any]], reports: Mapping[str, NodeReport]) -> None:
    """Complete the members' statuses with what they and the leader last reported, by node ID."""
    leader = next(
        (reports.get(node["node_id"]) for node in nodes if node["role"] == "leader"), None
    )
    for node in nodes:
        report = reports.get(node["node_id"])
        node["failing_tasks"] = task_documents(report.failing_tasks) if report else None
        node["progress"] = report.progress if report and node["connected"] else None
        if leader and (node["lag"] is None or node["progress"]):
            node["lag"] = leader.lags.get(node["address"], node["lag"])
        # A new node cannot be polled until it has registered.
        if node["connected"] and node["lag"] and not node["http_address"] and not report:
            node["progress"] = f"copying the log, {node['lag']:,} entries behind"


def describe_dispatch(
    worker: Worker, outbox: Outbox, *, in_flight_max: int, now_us: Instant
) -> dict[str, Any]:
    """Return counts of this node's running and queued attempts, and the longest wait."""
    since_us = worker.waiting_since_us
    waits_us = 0 if since_us is None else max(0, now_us - since_us)
    return {
        "in_flight": worker.in_flight,
        "in_flight_max": in_flight_max,
        "queued": worker.queued,
        "longest_wait_s": round(waits_us / 1e6, 1),
        "unrecorded": outbox.size,
    }


def leader_of(raft: RaftStatus, view: View) -> str | None:
    """Return the ID of the node that owns scheduling, or None if there is no leader."""
    return (view.leader_node or None) if raft.leader is not None else None


def _node_statuses(
    raft: RaftStatus, view: View, own_address: str, node_id: str
) -> list[dict[str, Any]]:
    """Return the status of each cluster member, with this node first."""
    book = {node.raft_address: node for node in view.members()}
    own = PeerStatus(
        address=own_address,
        connected=True,
        match_index=raft.last_log_index,
        clock_offset_us=raft.clock_offset_us,
        is_voter=raft.is_voter,
    )
    this_node, *peers = (_node_status(book.get(p.address), p, raft) for p in (own, *raft.peers))
    # Just after an upgrade, the log still holds the version that this node ran before.
    this_node |= {"node_id": node_id, "version": VERSION, "applied_index": raft.applied_index}
    return [this_node, *peers]


def _node_status(
    registration: NodeRegistered | None, peer: PeerStatus, raft: RaftStatus
) -> dict[str, Any]:
    address, match_index, clock_offset_us = peer.address, peer.match_index, peer.clock_offset_us
    role = ("follower" if peer.is_voter else "learner") if peer.connected else "unreachable"
    return {
        "node_id": registration.node if registration else peer.name or address,
        "address": address,
        "http_address": registration.http_address if registration else None,
        "version": registration.version if registration else None,
        "role": "leader" if address == raft.leader else role,
        "connected": peer.connected,
        "voter": peer.is_voter,
        "match_index": match_index,
        "applied_index": None,
        "lag": None if match_index is None else max(0, raft.last_log_index - match_index),
        "clock_offset_us": clock_offset_us,
        "clock_agrees": None if clock_offset_us is None else agree(clock_offset_us),
    }
