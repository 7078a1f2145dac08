"""An in-process node API behind a real HTTP server on loopback."""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable
from pathlib import Path

import uvicorn
from starlette.types import ASGIApp

from app.api.connections import connection_limited_protocol
from app.config.load import Config
from app.node.hooks import call_all
from engine.core.clock import Clock
from tests.kit.api_node import ApiNode


class ServedNode:
    """A served node and its URL. `seen` can wrap the application in middleware."""

    def __init__(
        self,
        data_dir: Path,
        config: Config | None = None,
        seen: Callable[[ASGIApp], ASGIApp] = lambda app: app,
        *,
        websockets: bool = False,
        clock: Clock | None = None,
    ):
        self.api_node = ApiNode(data_dir, config, clock=clock)
        self.api_node.start()
        self.socket = socket.create_server(("127.0.0.1", 0))
        # Accepted connections inherit this. Without it, each response waits for a delayed ACK.
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.url = f"http://127.0.0.1:{self.socket.getsockname()[1]}"
        server_config = uvicorn.Config(
            seen(self.api_node.app),
            log_config=None,
            lifespan="off",
            ws="websockets-sansio" if websockets else "none",
            http=connection_limited_protocol(2_000),
        )
        self.server = uvicorn.Server(server_config)
        self.thread = threading.Thread(target=self.server.run, args=([self.socket],), daemon=True)
        self.thread.start()

    def stop(self) -> None:
        self.api_node.live.stop()
        call_all(self.api_node.hooks.before_api_stop)
        self.server.should_exit = True
        self.thread.join(10)
        self.socket.close()
        self.api_node.stop()
