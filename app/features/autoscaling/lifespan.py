"""Runs the KEDA external scaler beside the API, if the settings enable it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import structlog

from app.node.context import NodeContext
from engine.core.extras import missing_extra
from engine.guard.access import Access

log = structlog.get_logger(__name__)


@contextmanager
def serve_keda(node: NodeContext) -> Iterator[None]:
    config = node.config
    address = config.server.keda.address
    if address is not None and (reason := missing_extra("grpc")) is not None:
        log.error("KEDA server not started", reason=reason)
        address = None
    if address is None:
        yield
        return
    from app.features.autoscaling.keda import KedaServer
    from app.features.autoscaling.wiring import decider

    def access_of(key: str) -> Access | None:
        caller = node.callers.by_key(key) if key else None
        return caller.access if caller is not None else None

    server = KedaServer(
        address,
        node.view,
        node.get(decider),
        node.clock,
        access_of=None if config.auth.type == "none" else access_of,
        files=config.server.http.tls.files,
        is_serving=node.control.is_serving,
    )
    server.start()
    try:
        yield
    finally:
        server.stop()
