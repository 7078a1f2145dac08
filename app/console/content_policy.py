"""Keeps the browser from loading anything from another site on the console's pages.

They show what jobs wrote, and a request for an image in that would report each visit, with any data
in its URL. One policy covers Markdown and Plotly figures, and the frames of results inherit it.
"""

from __future__ import annotations

from typing import Final

from starlette.types import ASGIApp, Message, Receive, Scope, Send

_HEADER: Final = (
    b"content-security-policy",
    # Streamlit's components and self-contained results consist of inline scripts.
    b"default-src 'self' data: blob: 'unsafe-inline' 'unsafe-eval'",
)


class ContentPolicy:
    """Middleware that adds the policy to every response. Browsers also enforce any other one."""

    def __init__(self, app: ASGIApp):
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def send_with_policy(message: Message) -> None:
            if message["type"] == "http.response.start":
                message = {**message, "headers": [*message.get("headers", ()), _HEADER]}
            await send(message)

        await self._app(scope, receive, send_with_policy)
