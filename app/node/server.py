"""REST API server with its own thread and event loop, so requests never delay jobs."""

from __future__ import annotations

import asyncio
import logging
import selectors
import ssl
from collections.abc import Callable
from typing import Final

import structlog
import uvicorn

from app.api import tls
from app.api.connections import (
    IDLE_S,
    Server,
    connection_limited_protocol,
    should_log_uvicorn_record,
)
from app.api.main import create_app
from app.api.websocket_limits import FRAME_MAX
from app.config.load import Config, split_address
from app.node.services import Services
from engine.core.supervisor import critical_thread

log = structlog.get_logger(__name__)

GRACE_S: Final = 3
"""How long shutdown waits for requests in progress, in seconds."""


class ApiServer:
    """Runs the REST API with uvicorn in a dedicated thread.

    Args:
        services: the services that the API exposes.
        config: the node's settings, including the listen address.
        on_over: called in the server's thread if the server exits without being stopped.
        callers_max: the maximum number of client connections.

    Attributes:
        tls: the TLS context, or None if the server uses plain HTTP.
    """

    def __init__(
        self, services: Services, config: Config, on_over: Callable[[], None], callers_max: int
    ):
        self._on_over = on_over
        self._address = config.server.http.bind_address
        host, port = split_address(self._address)
        files = config.server.http.tls.files
        self._callers_max = callers_max
        self._selector = selectors.DefaultSelector()
        self.tls = (
            tls.ReloadingTlsContext(files, self._has_too_many_connections)
            if files is not None
            else None
        )
        logging.getLogger("uvicorn.error").addFilter(should_log_uvicorn_record)
        self._server = Server(
            uvicorn.Config(
                create_app(services),
                host=host,
                port=port,
                log_config=None,
                access_log=False,
                timeout_graceful_shutdown=GRACE_S,
                timeout_keep_alive=IDLE_S,
                http=connection_limited_protocol(callers_max),
                ws="websockets-sansio",
                ws_max_size=FRAME_MAX,
                ssl_context_factory=self._ssl_context if self.tls is not None else None,
                forwarded_allow_ips=list(config.server.http.trusted_proxies),
            )
        )
        self._thread = critical_thread("api", self._run)

    def _ssl_context(self, *_: object) -> ssl.SSLContext:
        assert self.tls is not None
        return self.tls

    def _create_loop(self) -> asyncio.AbstractEventLoop:
        return asyncio.SelectorEventLoop(self._selector)

    def _has_too_many_connections(self) -> bool:
        """Return whether API clients are using file descriptors that target calls need."""
        return len(self._selector.get_map()) > self._callers_max + tls.HANDSHAKES_MAX

    def _run(self) -> None:
        # Only the main thread may handle signals, so uvicorn must not install handlers here.
        try:
            with asyncio.Runner(loop_factory=self._create_loop) as runner:
                runner.run(self._server.serve())
        except SystemExit:
            log.critical("API server cannot listen on its address", address=self._address)
        finally:
            if not self._server.should_exit:
                self._on_over()

    def start(self) -> None:
        """Start the server thread without waiting for it to listen."""
        self._thread.start()

    def stop(self) -> None:
        """Finish the requests in progress, then shut the server down."""
        if self._thread.ident is None:
            return
        self._server.request_exit()
        self._thread.join(GRACE_S + 1)
