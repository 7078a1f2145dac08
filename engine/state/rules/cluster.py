"""State machine rules for leadership claims, node addresses and cluster startup."""

from __future__ import annotations

from collections.abc import Collection

from engine.core.ids import Instant
from engine.model.jobs.job import Job
from engine.state.machines import follows_boots, runs_at_start
from engine.state.messages import Accepted, Rejected
from engine.state.messages.cluster import (
    Barrier,
    ClaimLeadership,
    ClusterStarted,
    LeadershipClaimed,
    NodeRegistered,
    NodeStarted,
    RegisterNode,
    ReportNodeStart,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State


@decides(ClaimLeadership)
def claim(state: State, command: ClaimLeadership, context: Context) -> Decision:
    """Accept a leadership claim. Its log index becomes the epoch that fences older leaders."""
    yield LeadershipClaimed(node=command.node, epoch=context.index)
    return Accepted(value=context.index)


@evolves(LeadershipClaimed)
def claimed(state: State, event: LeadershipClaimed) -> None:
    """Store the new leader and its epoch."""
    state.epoch, state.leader = event.epoch, event.node


def reject_stale_epoch(state: State, epoch: int) -> Rejected | None:
    """Return a rejection if a command comes from a leader whose epoch has ended, else None."""
    if epoch == state.epoch:
        return None
    message = f"epoch {epoch} is over, the leader's is {state.epoch}"
    return Rejected(code="NO_LEADER", message=message)


@decides(RegisterNode)
def register(state: State, command: RegisterNode, context: Context) -> Decision:
    """Register a node's addresses, replacing any previous ones."""
    yield NodeRegistered(
        node=command.node,
        raft_address=command.raft_address,
        http_address=command.http_address,
        version=command.version,
        level=command.level,
        certificate=command.certificate,
        timezone=command.timezone,
    )
    return Accepted()


@evolves(NodeRegistered)
def registered(state: State, event: NodeRegistered) -> None:
    """Store a node's addresses and version."""
    if event.timezone and not (state.nodes or state.jobs):  # the cluster is new
        state.timezone = event.timezone
    before = state.nodes.get(event.node)
    if before and before.level < event.level and not state.has_marked_jobs:
        state.replaced_level = before.level
    state.nodes[event.node] = event


@decides(ReportNodeStart)
def report_start(state: State, command: ReportNodeStart, context: Context) -> Decision:
    """Record a node's start, and a cluster start if a majority was starting at the same time.

    That never happens in a failover or a rolling restart, and does not depend on the leader.
    """
    previous, started_us = state.node_starts.get(command.node), command.started_us
    if previous is not None and previous.started_us == started_us:  # a repeated proposal
        return Accepted()
    yield NodeStarted(node=command.node, started_us=started_us, joined_us=context.at)
    starts = [start for start in state.node_starts.values() if start.joined_us >= started_us]
    # A single node compares no times, because its clock may be behind after a boot.
    is_new = command.quorum == 1 or started_us > state.cluster_started_us
    if is_new and _max_concurrent_starts(starts) >= command.quorum:
        jobs = (state.jobs.get(key) for key in command.jobs if key not in state.next_us)
        due = tuple(
            job.id
            for job in jobs
            if job and _runs_at_cluster_start(state, job, started_us, context.at)
        )
        yield ClusterStarted(at=context.at, jobs=due)
    return Accepted()


def _max_concurrent_starts(starts: Collection[NodeStarted]) -> int:
    """Return the largest number of nodes that were starting at the same time."""
    moments = (start.joined_us for start in starts)
    counts = (sum(start.started_us <= at <= start.joined_us for start in starts) for at in moments)
    return max(counts, default=0)


def _runs_at_cluster_start(state: State, job: Job, started_us: Instant, now: Instant) -> bool:
    return runs_at_start(job, now) and job.created_at < started_us and not follows_boots(state, job)


@evolves(NodeStarted)
def node_started(state: State, event: NodeStarted) -> None:
    """Store a node's latest start, replacing the previous one."""
    state.node_starts[event.node] = event


@evolves(ClusterStarted)
def cluster_started(state: State, event: ClusterStarted) -> None:
    """Make the `@reboot` jobs due. The scheduler handles that fire time like any other."""
    state.cluster_started_us = event.at
    state.next_us.update(dict.fromkeys(event.jobs, event.at))


@decides(Barrier)
def barrier(state: State, command: Barrier, context: Context) -> Decision:
    """Accept a barrier, a command that changes nothing, and return its log index."""
    yield from ()
    return Accepted(value=context.index)
