"""Who may see a capability URL: an address that lets anyone who knows it write without a key."""

from __future__ import annotations

from engine.guard.access import Access
from engine.guard.need import Need
from engine.model.job import Job
from engine.model.resource import Resource


def may_ping(access: Access, job: Job) -> bool:
    """Whether a caller may run a heartbeat job, or edit it and thereby choose its ping URL."""
    return any(
        access.permits(Need(permission, job.namespace, job.spec.tags))
        for permission in ("job:trigger", "job:update")
    )


def may_fill(access: Access, request_bin: Resource) -> bool:
    """Whether a caller may add requests to a request bin."""
    return access.permits(Need("bin:update", request_bin.namespace))
