"""A test target for jobs that echoes requests, with configurable delays and failures."""

from __future__ import annotations

import asyncio
from contextlib import nullcontext
from itertools import count
from typing import Annotated, Final
from weakref import WeakValueDictionary

from fastapi import APIRouter, Query
from starlette.requests import Request
from starlette.responses import Response

from app.api.problems import answer, failure, invalid
from engine.core.durations import parse_duration
from engine.core.errors import Problem
from engine.model.credentials.redaction import redacted_headers

router = APIRouter(tags=["echo"])

DELAY_US_MAX: Final = 300_000_000
BODY_BYTES_MAX: Final = 64 * 1024
_calls = count(1)
_locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()


@router.get("/echo", operation_id="echo")
@router.post("/echo", operation_id="echo_posted")
async def echo(
    request: Request,
    delay: Annotated[
        str, Query(description="How long to wait before responding, at most 5m.")
    ] = "0s",
    status: Annotated[int, Query(ge=200, le=599)] = 200,
    fail_every: Annotated[
        int,
        Query(ge=0, le=1_000_000, description="Respond with 500 to every Nth call. 0 means never."),
    ] = 0,
    lock: Annotated[
        str,
        Query(max_length=64, description="Calls that name the same lock take turns to wait."),
    ] = "",
) -> Response:
    """Echo the request back after `delay`, with the HTTP status `status`."""
    delay_us = parse_duration(delay, "delay")
    if delay_us > DELAY_US_MAX:
        raise invalid("delay", f"the response delay {delay!r} is too long", "use at most 5m")
    body = bytearray()
    async for chunk in request.stream():
        if len(body) < BODY_BYTES_MAX:
            body += chunk[: BODY_BYTES_MAX - len(body)]
    number = next(_calls)
    if delay_us:
        async with _locks.setdefault(lock, asyncio.Lock()) if lock else nullcontext():
            await asyncio.sleep(delay_us / 1e6)
    if fail_every and number % fail_every == 0:
        problem = Problem(
            "fail_every",
            f"call {number} failed on purpose",
            "set fail_every=0 to turn off simulated failures",
        )
        return failure(
            "EXECUTION_ERROR", "this call failed on purpose, because of fail_every", [problem]
        )
    echoed = {
        "method": request.method,
        "url": str(request.url),
        "headers": redacted_headers(request.headers),
        "body": body.decode(errors="replace"),
        "call": number,
    }
    if status in (204, 205, 304):
        return Response(status_code=status)
    if status >= 400:
        problem = Problem(
            "status",
            f"the caller requested the HTTP error status {status}",
            "set status=200 for a successful response",
        )
        return failure(
            "EXECUTION_ERROR", f"responding with {status} as requested", [problem], status=status
        )
    return answer(echoed, status)
