"""Event stream that notifies the browser that something changed, without any details.

The browser may be unable to reach the node, and a page only needs to know that it should refresh.
However many events occur, the browser is notified at most twice a second.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import Final

import httpx
from starlette.requests import Request
from starlette.responses import StreamingResponse

from app.client.connection import choose_node, connection_options
from app.config.environment import client_environment
from app.console.cookie import session_cookie_name
from engine.core.waiting import wait_for_event

PATH: Final = "/live/changes"
DEBOUNCE_S: Final = 0.4
"""Delay before notifying the browser, so that the history includes the change.

The history is written up to three times a second.
"""
HEARTBEAT_S: Final = 10.0
RETRY_MS: Final = 2_000
_TIMEOUT: Final = httpx.Timeout(10.0, read=3 * HEARTBEAT_S)  # the node sends data every 10 s
STOP_CHECK_S: Final = 0.1
_listeners: Final[set[asyncio.Task[None]]] = set()


async def changes(request: Request) -> StreamingResponse:
    """Relay the node's events that match the query as server-sent events without content.

    The stream ends when the node's stream does. The browser reconnects after two seconds.
    """
    headers = {"Cache-Control": "no-store", "X-Accel-Buffering": "no"}
    return StreamingResponse(
        change_frames(
            request.url.query, request.cookies.get(session_cookie_name(client_environment()[0]), "")
        ),
        media_type="text/event-stream",
        headers=headers,
    )


async def change_frames(query: str, token: str = "") -> AsyncIterator[bytes]:
    """Yield the server-sent event frames that notify the browser that something changed.

    `query` goes to the node's `GET /api/v1/events`.

    `token` is the user's session, so only events that the user may see cause a frame.
    """
    yield b"retry: %d\n\n" % RETRY_MS
    news = asyncio.Event()
    listening = asyncio.create_task(_listen(query, token, news))
    listening.add_done_callback(lambda _: news.set())
    _listeners.add(listening)
    try:
        while not listening.done():
            if not await wait_for_event(news, HEARTBEAT_S):
                yield b": nothing new\n\n"
                continue
            await asyncio.sleep(DEBOUNCE_S)
            news.clear()
            yield b"data: changed\n\n"
    finally:
        _listeners.discard(listening)
        listening.cancel()
        await asyncio.wait([listening])  # wait until its connection is closed


async def end_streams(stopping: asyncio.Event) -> None:
    """Once `stopping` is set, end every stream, including later ones, until cancelled."""
    await stopping.wait()
    while True:
        for listener in _listeners:
            listener.cancel()
        await asyncio.sleep(STOP_CHECK_S)


async def _listen(query: str, token: str, news: asyncio.Event) -> None:
    url, api_key = client_environment()
    credential = api_key or token
    headers = {"Authorization": f"Bearer {credential}"} if credential else {}
    address = f"{await choose_node(url)}/api/v1/events?{query}"
    try:
        async with (
            httpx.AsyncClient(timeout=_TIMEOUT, **connection_options(address)) as client,
            client.stream("GET", address, headers=headers) as response,
        ):
            if response.is_success:
                async for line in response.aiter_lines():
                    if line.startswith("data:"):
                        news.set()
    except httpx.HTTPError:
        pass  # the page detects the outage on its next request to the node
