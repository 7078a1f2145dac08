"""Routes with which a client restarts the nodes in turn."""

from __future__ import annotations

from starlette.requests import Request

from app.api.body import read_model
from app.api.deps import actor_of, node_of
from app.api.envelope import ApiModel, ResponseModel, errors, json_body
from app.api.problems import Reply, answer, fetched
from app.api.routing import ApiRouter
from app.auth.audit_events import AccessEvent
from app.features.cluster_settings.restart import node_states, request_restart
from engine.guard.caller import address_of

router = ApiRouter(prefix="/api/v1/cluster", needs="admin:cluster", tags=["cluster"])


class NodeReadiness(ResponseModel):
    """Whether a node is ready for a restart, or back from one."""

    node_id: str
    instance: str
    """An ID that changes with each restart. It is empty if the node does not respond."""
    problem: str
    """Why the node is not ready, such as "does not respond". It is empty if the node is ready."""


class RestartReadiness(ResponseModel):
    """The readiness of all nodes."""

    leader: str | None
    nodes: list[NodeReadiness]


class NodeRestart(ApiModel):
    """A request to restart one node."""

    node_id: str
    instance: str
    """The node's current instance. With another value nothing happens, so a retry is safe."""


class AcceptedRestart(ResponseModel):
    """An accepted restart. It is complete once the node is ready with another instance."""

    node_id: str


@router.get("/restart", responses=errors(409))
async def get_restart_readiness(request: Request) -> Reply[RestartReadiness]:
    """Ask every node whether it is ready for a restart, or back from one."""
    node = node_of(request)
    nodes: list[NodeReadiness] = [
        {"node_id": name, "instance": state.instance, "problem": state.problem}
        for name, state in (await node_states(node)).items()
    ]
    return fetched(request, {"leader": node.control.leader(), "nodes": nodes})


@router.post(
    "/restart",
    status_code=202,
    responses=errors(400, 404, 409),
    openapi_extra=json_body(NodeRestart),
)
async def restart_node(request: Request) -> Reply[AcceptedRestart]:
    """Restart a node, which first hands over leadership and finishes its runs.

    This is refused while another node is not ready, or if the node's configuration is invalid.
    """
    node, actor = node_of(request), actor_of(request)
    restart = await read_model(request, NodeRestart)
    await request_restart(node, restart.node_id, restart.instance)
    node.replication.attempts.note(
        AccessEvent("restart_node", str(actor), address_of(actor), restart.node_id)
    )
    return answer({"node_id": restart.node_id}, 202)
