"""Creates the KEDA server if it is configured and gRPC is installed."""

from __future__ import annotations

from typing import TYPE_CHECKING

import structlog

from app.auth.callers import Callers
from app.config.load import Config
from app.features.autoscaling.decisions import ScaleDecider
from engine.core.clock import Clock
from engine.core.extras import missing_extra
from engine.guard.access import Access
from engine.state.view import View

if TYPE_CHECKING:
    from app.features.autoscaling.keda import KedaServer

log = structlog.get_logger(__name__)


def keda_server(
    config: Config, callers: Callers, view: View, decider: ScaleDecider, clock: Clock
) -> KedaServer | None:
    """Return the KEDA server, or None if it is not configured or gRPC is not installed."""
    address = config.server.keda.address
    if address is None:
        return None
    if (reason := missing_extra("grpc")) is not None:
        log.error("KEDA server not started", reason=reason)
        return None
    from app.features.autoscaling.keda import KedaServer

    def access_of(key: str) -> Access | None:
        caller = callers.by_key(key) if key else None
        return caller.access if caller is not None else None

    return KedaServer(
        address,
        view,
        decider,
        clock,
        access_of=None if config.auth.type == "none" else access_of,
        files=config.server.http.tls.files,
    )
