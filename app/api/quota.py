"""The quota on test requests for webhooks, notification channels and connections."""

from __future__ import annotations

from starlette.requests import Request

from app.api.deps import node_services
from engine.model.kinds.namespace import PER_MINUTE
from engine.model.resource import key_of
from engine.state.messages.executions import CountTestRequest


async def count_test_request(request: Request, namespace: str) -> None:
    """Count a test request against `max_executions_per_minute`, before it is sent.

    Without that quota nothing is written, so tests also work while the cluster has no leader.

    Raises:
        Refused: the quota is used up.
    """
    services = node_services(request)
    described = services.view.resource(key_of("namespace", "", namespace))
    if described is None or PER_MINUTE not in described.body.get("quotas", {}):
        return
    command = CountTestRequest(namespace=namespace)
    await services.gate.proposer.propose(command, services.config.cluster.node_id, "")
