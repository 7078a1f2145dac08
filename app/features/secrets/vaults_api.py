"""REST route that tests the connection to secret vaults from the node that is called."""

from __future__ import annotations

import asyncio
from typing import Annotated

from fastapi import Query
from starlette.requests import Request

from app.api.deps import services_of
from app.api.envelope import errors
from app.api.problems import Reply, answer
from app.api.resources import find_resource
from app.api.routing import ApiRouter
from app.features.secrets.schemas import VaultAnswer, VaultAnswers
from app.node.services import Services
from engine.model.kinds import KINDS
from engine.model.resource import VAULT

router = ApiRouter(prefix="/api/v1", needs="vault:read", tags=["vaults"])


@router.get("/vaults/-/answers", responses=errors(404))
async def ask_vaults(
    request: Request, name: Annotated[str | None, Query()] = None
) -> Reply[VaultAnswers]:
    """Test that this node can log in to one vault, or to all vaults in parallel.

    No secrets are read.
    """
    services = services_of(request)
    vaults = services.view.resources(VAULT)
    if name is not None:
        vaults = [find_resource(services, KINDS[VAULT], name)]
    checks = (_check_vault(services, vault.name) for vault in vaults)
    return answer({"vaults": list(await asyncio.gather(*checks))})


async def _check_vault(services: Services, name: str) -> VaultAnswer:
    begun_us = services.clock.monotonic_us()
    error = await services.vaults.check(name)
    took_us = services.clock.monotonic_us() - begun_us
    node = services.config.cluster.node_id
    return {"vault": name, "node": node, "took_ms": took_us / 1000, "error": error}
