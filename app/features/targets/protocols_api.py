"""REST route that lists the protocols jobs can use to reach targets, with their options."""

from __future__ import annotations

from functools import cache

from starlette.requests import Request

from app.api.deps import services_of
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.targets.protocols_schemas import ProtocolOfJobs, Protocols
from engine.core.extras import LIBRARIES, missing_extra
from engine.model.targets import PROTOCOLS, protocol_summary
from engine.model.targets.server import Server

router = ApiRouter(prefix="/api/v1", needs="", tags=["kinds"])


@router.get("/protocols")
async def list_protocols(request: Request) -> Reply[Protocols]:
    """List the protocols that jobs can use besides HTTP and reports, with option schemas."""
    settings = services_of(request).config.dispatcher
    return fetched(
        request,
        {
            "protocols": known_protocols(),
            "command_modes": list(settings.commands.modes),
            "has_container_engine": settings.containers.socket is not None,
        },
    )


@cache
def known_protocols() -> list[ProtocolOfJobs]:
    """Describe all protocols. The result is cached, as it is fixed for the process."""
    protocols: list[ProtocolOfJobs] = []
    for name, options in PROTOCOLS.items():
        title, about = protocol_summary(name)
        protocols.append(
            {
                "name": name,
                "title": title,
                "about": about,
                "method": options.METHOD,
                "schemes": list(options.PORTS) if issubclass(options, Server) else [],
                "lacks": (missing_extra(name) if name in LIBRARIES else None) or "",
                "schema": options.model_json_schema(),
            }
        )
    return sorted(protocols, key=lambda protocol: protocol["title"].casefold())
