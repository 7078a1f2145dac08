"""Tests for how errors with an external cause reach the client and the log."""

from __future__ import annotations

import orjson
from fastapi import FastAPI
from starlette.requests import Request

from app.api.body import body_of
from app.api.problems import from_chronos_error, install_handlers
from engine.core.errors import NotReady


def test_the_message_of_a_503_is_its_real_cause():
    response = from_chronos_error(
        NotReady("this node cannot accept writes: no space left on device")
    )
    error = orjson.loads(response.body)["error"]
    assert (response.status_code, error["code"]) == (503, "NO_LEADER")
    assert error["message"] == "this node cannot accept writes: no space left on device"


async def test_client_disconnect_mid_body_raises_no_exception():
    app = FastAPI()
    install_handlers(app)

    @app.post("/")
    async def read(request: Request):
        await body_of(request)

    incoming = iter(
        [{"type": "http.request", "body": b"{", "more_body": True}, {"type": "http.disconnect"}]
    )
    sent = []

    async def receive():
        return next(incoming)

    async def send(message):
        sent.append(message)

    scope = {"type": "http", "method": "POST", "path": "/", "headers": [], "query_string": b""}
    await app(scope, receive, send)
    assert sent[0]["status"] == 400
