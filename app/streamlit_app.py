"""Entry point of `streamlit run app`, which starts the console and an embedded node."""

from __future__ import annotations

import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
if sys.path[0] != str(ROOT):  # Streamlit puts this file's folder first, not the project root
    sys.path.insert(0, str(ROOT))

import anyio  # noqa: E402  # needs the sys.path change above
import streamlit as st  # noqa: E402  # as above
from starlette.middleware import Middleware  # noqa: E402  # as above
from starlette.routing import Route, WebSocketRoute  # noqa: E402  # as above

from app.config.environment import has_node_url  # noqa: E402  # as above
from app.console import cookie, rooms, sso  # noqa: E402  # as above
from app.console.address import console_url  # noqa: E402  # as above
from app.console.changes import PATH, changes  # noqa: E402  # as above
from app.console.embedded import EmbeddedNode, print_notice  # noqa: E402  # as above
from app.console.guard_policy import ConsolePolicy, logged_response  # noqa: E402  # as above
from app.console.rerun_queue import install_rerun_queue  # noqa: E402  # as above
from app.request_guard.middleware import RequestGuard  # noqa: E402  # as above


@asynccontextmanager
async def lifespan(_: object) -> AsyncIterator[None]:
    """Run an embedded node alongside the console, unless CHRONOS_URL is set."""
    if has_node_url():
        print_notice("CHRONOS_URL is set, so the console uses that node and starts none of its own")
        yield
        return
    node = EmbeddedNode(ROOT, console_url())
    await anyio.to_thread.run_sync(node.start)
    yield
    await anyio.to_thread.run_sync(node.stop)


install_rerun_queue()
app = st.App(
    ROOT / "app" / "console_script.py",
    lifespan=lifespan,
    middleware=[Middleware(RequestGuard, policy=ConsolePolicy(), render=logged_response)],
    routes=[
        Route(PATH, changes),
        Route(cookie.PATH, cookie.session, methods=["POST", "DELETE"]),
        WebSocketRoute(f"{rooms.PATH}/{{room:path}}", rooms.proxy_room),
        *sso.ROUTES,
    ],
)
