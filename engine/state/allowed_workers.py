"""Applies a namespace's `allowed_machines` to registered workers."""

from __future__ import annotations

from engine.guard.caller import KEY_NAME_PREFIX
from engine.model.allowed_machines import (
    AllowedMachines,
    FindResource,
    MachineType,
    allowed_machines_for,
)
from engine.model.jobs.job import JobSpec
from engine.model.resource import key_of
from engine.state.worker_registry import Worker


def worker_refusal(
    spec: JobSpec,
    worker: Worker,
    find_resource: FindResource,
    machines: AllowedMachines | None = None,
) -> str:
    """Return why a command may not run on a worker, or "". `machines` replaces the stored list."""
    machines = machines or allowed_machines_for(spec, find_resource)
    if machines is None:
        return ""
    return machines.refusal_on_worker(
        spec, worker.name, _type(worker, find_resource), worker.labels
    )


def _type(worker: Worker, find_resource: FindResource) -> MachineType:
    """Return whether a worker is shared: only a cluster administrator can issue its credentials.

    Its name and labels prove nothing, because each worker chooses them itself.
    """
    if worker.others:
        return "shared_workers"
    if len(worker.namespaces) > 1 and worker.by.startswith(KEY_NAME_PREFIX):
        key = find_resource(key_of("key", "", worker.by.removeprefix(KEY_NAME_PREFIX)))
        if key and not key.body.get("owner"):
            return "shared_workers"
    return "own_workers"
