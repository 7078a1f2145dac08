"""Leases that keep an attempt open until its node has finished it.

An attempt stays open while its command is being stopped, and while a former leader may still be
running it. It keeps its permits meanwhile, so nothing that it excludes can start beside it.
"""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.model.jobs.grace_period import extra_grace_us
from engine.model.jobs.job import Job
from engine.model.runs.execution import EXTERNAL_EPOCH, Execution, Lease
from engine.state.worker_registry import SILENCE_US

NODE_LEASE_US: Final = 10 * SECOND_US
"""How long a node lets a command run after the cluster last confirmed that it may."""
TAKEOVER_US: Final = NODE_LEASE_US + 5 * SECOND_US
"""How long the cluster waits for a command's node: the node's lease, and time to terminate it."""


def is_command(job: Job) -> bool:
    """Return whether a job's attempts run as processes on a node or worker."""
    return job.spec.protocol == "command"


def is_node_command(execution: Execution, job: Job) -> bool:
    """Return whether a running attempt is a command on a node rather than on a worker."""
    return is_command(job) and not (execution.lease and execution.lease.worker)


def is_on_node(execution: Execution, job: Job) -> bool:
    """Return whether a running attempt stays with its node, whichever node leads."""
    return bool(execution.lease and execution.lease.on_node) or is_node_command(execution, job)


def takeover_us(job: Job) -> int:
    """Return how long the cluster waits for a silent node to terminate a job's command."""
    return TAKEOVER_US + extra_grace_us(job.spec)


def lease_to_former_leader(execution: Execution, job: Job, at: Instant) -> Execution:
    """Return the attempt with a lease that the former leader renews until it has a result."""
    lease = Lease(silence_us=takeover_us(job), heard_us=at)
    if not is_command(job):
        lease = structs.replace(lease, on_node=True, stop_reason=execution.stop_reason)
    return structs.replace(execution, epoch=EXTERNAL_EPOCH, lease=lease)


def mark_stopping(execution: Execution, job: Job, reason: str, at: Instant) -> Execution:
    """Return the attempt marked as stopping while its node or worker ends the command."""
    lease = execution.lease or Lease(heard_us=at)
    wait_us = SILENCE_US if lease.worker else TAKEOVER_US  # until its own lease has expired
    wait_us += extra_grace_us(job.spec)
    lease = structs.replace(lease, until_us=at + wait_us, stop_reason=reason or "cancelled")
    return structs.replace(execution, epoch=EXTERNAL_EPOCH, lease=lease)
