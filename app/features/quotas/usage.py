"""Usage reports: namespaces against their quotas, and semaphores with their holders."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any, Final

from app.features.quotas.schemas import NamespaceUse, PlacedRun, SemaphoreUse
from engine.core.clock import rfc3339
from engine.model.kinds import KINDS
from engine.model.resource import NAMESPACE, SEMAPHORE
from engine.model.runs.execution import Execution
from engine.state.view import View

RUNS_MAX: Final = 20
"""The maximum number of holders, and of waiting runs, listed for each semaphore."""


def namespaces_in_use(view: View, sizes: Mapping[str, int]) -> list[NamespaceUse]:
    """Return the usage and quotas of each namespace that has jobs or a definition, by name.

    Args:
        view: the cluster state that the caller may see.
        sizes: the bytes of text that each namespace's runs occupy in this node's history.
    """
    jobs = Counter(job.namespace for job in view.jobs())
    running, waiting = Counter[str](), Counter[str]()
    for execution in view.open_executions():
        job = view.sent_by(execution)
        if job is not None and not execution.is_reported:
            running[job.namespace] += bool(execution.started_us)
            waiting[job.namespace] += bool(execution.waited and not execution.started_us)
    described = {namespace.name: namespace for namespace in view.resources(NAMESPACE)}
    kind = KINDS[NAMESPACE]

    def row(name: str) -> NamespaceUse:
        resource = described.get(name)
        definition: dict[str, Any] = kind.document(resource) if resource else {}
        return {
            "name": name,
            "title": definition.get("title", ""),
            "owner": definition.get("owner", ""),
            "is_described": resource is not None,
            "weight": definition.get("weight", 1.0),
            "quotas": definition.get("quotas", {}),
            "jobs": jobs[name],
            "running": running[name],
            "waiting": waiting[name],
            "begun_this_minute": view.begun_this_minute(name),
            "history_bytes": sizes.get(name),
        }

    return [row(name) for name in sorted(jobs.keys() | described.keys())]


def semaphores_in_use(view: View) -> list[SemaphoreUse]:
    """Return each semaphore's usage, with the first runs that hold or wait for a permit."""
    kind = KINDS[SEMAPHORE]
    rows: list[SemaphoreUse] = []
    for resource in view.resources(SEMAPHORE):
        use, definition = view.use_of(resource.key, RUNS_MAX), kind.document(resource)
        rows.append(
            {
                "namespace": resource.namespace,
                "name": resource.name,
                "description": definition["description"],
                "permits": use.permits,
                "taken": use.taken,
                "waiting": use.waiting,
                "holders": [_run(view, execution) for execution in use.holders],
                "line": [_run(view, execution) for execution in use.line],
            }
        )
    return rows


def _run(view: View, execution: Execution) -> PlacedRun:
    job = view.sent_by(execution)
    return {
        "execution_id": execution.id,
        "job": f"{job.namespace}/{job.name}" if job else "",
        "scheduled_time": rfc3339(execution.scheduled_us),
        "started_at": rfc3339(execution.started_us or None),
    }
