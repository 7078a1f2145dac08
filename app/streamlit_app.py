"""Entry point of `streamlit run app`, which starts the console and an embedded node."""

from __future__ import annotations

import asyncio
import logging
import signal
import sys
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from types import FrameType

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
from app.console.changes import PATH, changes, end_streams  # noqa: E402  # as above
from app.console.compressed_files import (  # noqa: E402  # as above
    CompressedFiles,
    compress_first_files,
)
from app.console.content_policy import ContentPolicy  # noqa: E402  # as above
from app.console.early_start import EarlyStart  # noqa: E402  # as above
from app.console.embedded import EmbeddedNode, print_notice  # noqa: E402  # as above
from app.console.guard_policy import ConsolePolicy, logged_response  # noqa: E402  # as above
from app.console.rerun_queue import install_rerun_queue  # noqa: E402  # as above
from app.request_guard.middleware import RequestGuard  # noqa: E402  # as above


def on_stop_signal(callback: Callable[[], object]) -> None:
    """Call a function in the event loop on Ctrl+C or SIGTERM. A second Ctrl+C exits at once.

    The server waits for all responses before it ends the lifespan, which is too late for streams.
    """
    loop = asyncio.get_running_loop()
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}

    def handle(number: int, frame: FrameType | None) -> None:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        loop.call_soon_threadsafe(callback)
        if callable(stop_server := handlers[signal.Signals(number)]):
            stop_server(number, frame)

    for number in handlers:
        signal.signal(number, handle)


def prepare_first_visit() -> None:
    """Import the pages and compress the scripts, which would delay the first visit by seconds."""
    try:
        compress_first_files()
        # Importing a page registers its components, which needs Streamlit's runtime.
        from app.console.warm_up import warm_up_console

        warm_up_console()
    except Exception:  # the node must start anyway, and the first visit shows the error
        logging.getLogger(__name__).exception("the console's pages could not be prepared")


@asynccontextmanager
async def lifespan(_: object) -> AsyncIterator[None]:
    """Run an embedded node alongside the console, unless CHRONOS_URL is set."""
    node = None if has_node_url() else EmbeddedNode(ROOT, console_url())
    stopping = asyncio.Event()

    def begin_to_stop() -> None:
        print_notice("stopping")
        stopping.set()
        if node:  # Ctrl+C also reaches the node, which must not be restarted
            node.request_stop()

    on_stop_signal(begin_to_stop)
    preparing = asyncio.create_task(asyncio.to_thread(prepare_first_visit))
    if node:
        await anyio.to_thread.run_sync(node.start)
    else:
        print_notice("CHRONOS_URL is set, so the console uses that node and starts none of its own")
    await preparing
    ending_streams = asyncio.create_task(end_streams(stopping))
    yield
    ending_streams.cancel()
    if node:
        await anyio.to_thread.run_sync(node.stop)


install_rerun_queue()
app = st.App(
    ROOT / "app" / "console_script.py",
    lifespan=lifespan,
    middleware=[
        Middleware(RequestGuard, policy=ConsolePolicy(), render=logged_response),
        Middleware(ContentPolicy),
        Middleware(EarlyStart),
        Middleware(CompressedFiles),
    ],
    routes=[
        Route(PATH, changes),
        Route(cookie.PATH, cookie.session, methods=["POST", "DELETE"]),
        WebSocketRoute(f"{rooms.PATH}/{{room:path}}", rooms.proxy_room),
        *sso.ROUTES,
    ],
)
