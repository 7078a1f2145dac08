"""Liveness and readiness endpoints for process supervisors and load balancers."""

from __future__ import annotations

from fastapi import APIRouter
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import node_services
from app.api.envelope import Envelope, documents
from app.api.problems import Reply, answer, failure
from app.api.routing import TypedRoute, operation_name
from app.features.cluster.schemas import Alive, Health
from app.node.health import alarm_fields, time_alarm
from app.node.task_monitor import task_alarms
from engine.core.clock import rfc3339
from engine.core.errors import Problem

router = APIRouter(
    route_class=TypedRoute, tags=["health"], generate_unique_id_function=operation_name
)


@router.get("/health", responses=documents(200, Envelope[Health], 503))
async def health(request: Request) -> Response:
    """Report whether this node can serve requests: it knows the leader and has caught up.

    A failing background task sets `degraded`. It changes neither the HTTP status nor `status`,
    because the node restarts the task itself and can still serve.
    """
    services = node_services(request)
    node_id = services.config.cluster.node_id
    issue = services.node.health_problem()
    if issue is not None:
        problem = Problem("node", issue.reason, issue.hint)
        return failure(
            issue.code, "this node cannot serve requests right now", [problem], status=503
        )
    failing = services.tasks.failing_tasks()
    alarms = [
        *time_alarm(services.clock.now_us(), services.view.now_us),
        *task_alarms({node_id: failing}),
        *services.node.probe_alarms(),
    ]
    report = {
        "status": "healthy",
        "degraded": bool(failing),
        "failing_tasks": [task.name for task in failing],
        "timestamp": rfc3339(services.clock.now_us()),
        "leader": services.node.leader(),
        "node_id": node_id,
    }
    return answer(report | alarm_fields(alarms))


@router.get("/ready", responses=documents(200, Envelope[Health], 503))
async def ready(request: Request) -> Response:
    """Report whether traffic should be sent to this node. Equivalent to `/health`."""
    return await health(request)


@router.get("/live")
async def live(request: Request) -> Reply[Alive]:
    """Report that this process is alive, even if the cluster has no quorum.

    A node with a hung thread exits by itself, so a node that responds here never needs a restart.
    """
    services = node_services(request)
    now = rfc3339(services.clock.now_us())
    return answer({"status": "alive", "timestamp": now, "node_id": services.config.cluster.node_id})
