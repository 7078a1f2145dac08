"""Request bin endpoints, which store each request and send the configured response.

Anyone who knows a bin's URL can call it, so request sizes are limited. Responses are sandboxed in
their own origin and cannot run scripts, so a browser never treats them as pages of this node.
"""

from __future__ import annotations

import asyncio
from typing import Any, Final

from starlette.responses import Response
from starlette.routing import Route
from starlette.types import Receive, Scope, Send

from app.api.middleware.refusals import REFUSAL_AUDITED
from app.api.problems import Refusal, not_found
from app.api.wire import WIRE, Wire
from app.features.webhook_studio.capture import Capture
from app.features.webhook_studio.store import CaptureNotStored
from app.features.webhook_studio.wiring import request_bins
from app.node.services import Services
from engine.core import limits
from engine.core.durations import parse_duration
from engine.model.kinds.bin import BinSpec, PlayedAnswer
from engine.model.resource import Resource

IN_FLIGHT_BYTES_MAX: Final = 256 * 1024 * 1024
"""Maximum total bytes being received by all request bins of a node at the same time."""
SLOW_MAX: Final = 100
"""Maximum number of concurrent delayed responses per node. Each one holds a connection."""
PIECES: Final = 20
"""Number of chunks in which a slow response body is sent."""
CAPTURE: Final = b"x-chronos-capture"
_SECURITY_HEADERS: Final = (
    (b"content-security-policy", b"sandbox; default-src 'none'"),
    (b"x-content-type-options", b"nosniff"),
)


class RequestBinReceiver:
    """The ASGI application that serves all request bin URLs."""

    def __init__(self) -> None:
        self._bytes_in_flight = 0
        self._slow_responses = 0

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Store a request in its bin and send the bin's configured response.

        Raises:
            Refusal: the bin does not exist, or a size or rate limit is exceeded.
        """
        services: Services = scope["app"].state.visible.unscoped
        scope["route"] = ROUTE
        request_bin = await _find(services, **scope["path_params"])
        studio = services.context.get(request_bins)
        if self._slow_responses >= SLOW_MAX or not studio.consume_rate_limit(request_bin):
            raise Refusal(
                "RATE_LIMITED",
                "this request bin is not accepting more requests at the moment; try again later",
            )
        wire = scope.get("state", {}).get(WIRE) or _wire_of(scope)
        body = await self._read(receive)
        if body is None:
            return
        response = studio.next_response(request_bin)
        capture = Capture(
            at_us=0,
            node=studio.node,
            bin=f"{request_bin.namespace}/{request_bin.name}",
            head=wire.head,
            body=body,
            path=_path_suffix(wire.head, BinSpec.address(request_bin)),
            client=str((scope.get("client") or ("",))[0]),
            status=0 if response.drop == "before" else response.status,
        )
        try:
            stored = await studio.store_capture(request_bin, capture)
        except CaptureNotStored as error:
            raise Refusal("NO_LEADER", str(error)) from None
        scope[REFUSAL_AUDITED] = ""  # a simulated error response is not a real refusal
        is_slow = bool(response.delay or response.body_time)
        self._slow_responses += is_slow
        try:
            await send_simulated_response(response, stored.id, wire, receive, send)
        finally:
            self._slow_responses -= is_slow

    async def _read(self, receive: Receive) -> bytes | None:
        """Read a request's body, or return None if the client disconnected."""
        body = bytearray()
        try:
            while True:
                message = await receive()
                if message["type"] != "http.request":
                    return None
                piece = message.get("body", b"")
                body += piece
                self._bytes_in_flight += len(piece)
                if len(body) > limits.CAPTURED_BODY.maximum:
                    reason = f"the body {limits.CAPTURED_BODY.reason}, and was not stored"
                    raise Refusal("TOO_LARGE", reason)
                if self._bytes_in_flight > IN_FLIGHT_BYTES_MAX:
                    raise Refusal(
                        "RATE_LIMITED",
                        "the request bins on this node are receiving too much data at once; "
                        "try again later",
                    )
                if not message.get("more_body"):
                    return bytes(body)
        finally:
            self._bytes_in_flight -= len(body)


ROUTE: Final = Route(
    "/in/{namespace}/{name}/{key}{rest:path}", RequestBinReceiver(), name="take_capture"
)


async def _find(services: Services, namespace: str, name: str, key: str, rest: str) -> Resource:
    """Return the request bin that a URL refers to.

    Raises:
        Refusal: NOT_FOUND if there is no such bin.
    """
    request_bin = None
    if not rest or rest.startswith("/"):
        request_bin = services.context.get(request_bins).find(namespace, name, key)
        if request_bin is None:
            await services.gate.proposer.barrier()  # catch up, in case another node just created it
            request_bin = services.context.get(request_bins).find(namespace, name, key)
    if request_bin is None:
        raise not_found(
            "bin", f"{namespace}/{name}", "use the complete URL shown on the bin's page"
        )
    return request_bin


def _wire_of(scope: Scope) -> Wire:
    """Rebuild the head of a request that did not arrive through this server's connections.

    Header names are in lower case.
    """
    query = b"?" + scope["query_string"] if scope["query_string"] else b""
    target = scope.get("raw_path", scope["path"].encode()).partition(b"?")[0] + query
    version = scope.get("http_version", "1.1").encode()
    line = b"%b %b HTTP/%b" % (scope["method"].encode(), target, version)
    headers = (b"%b: %b" % header for header in scope["headers"])
    return Wire(b"\r\n".join([line, *headers, b"\r\n"]), lambda: None)


def _path_suffix(head: bytes, address: str) -> str:
    """Return the part of the request target that follows the bin's address."""
    target = head.split(b" ", 2)[1].decode("latin-1")
    return target.partition(address)[2]


async def send_simulated_response(
    configured: PlayedAnswer, identity: str, wire: Wire, receive: Receive, send: Send
) -> None:
    """Send a request bin's response, simulating its delay, slow body or dropped connection."""
    if configured.delay:
        await asyncio.sleep(parse_duration(configured.delay) / 1e6)
    if configured.drop == "before":
        await _drop(wire, receive)
        return
    body = configured.body.encode()
    bodiless = configured.status in (204, 205, 304)
    response = Response(b"" if bodiless else body, configured.status, configured.headers)
    headers = [*response.raw_headers, *_SECURITY_HEADERS, (CAPTURE, identity.encode())]
    await send({"type": "http.response.start", "status": configured.status, "headers": headers})
    pieces = _pieces(response.body, slowly=bool(configured.body_time or configured.drop))
    pause_s = (
        parse_duration(configured.body_time) / 1e6 / len(pieces) if configured.body_time else 0
    )
    for number, piece in enumerate(pieces, 1):
        if pause_s:
            await asyncio.sleep(pause_s)
        if configured.drop and number > len(pieces) // 2:
            await _drop(wire, receive)
            return
        await send({"type": "http.response.body", "body": piece, "more_body": True})
    await send({"type": "http.response.body", "body": b""})


def _pieces(body: Any, *, slowly: bool) -> list[bytes]:
    text = bytes(body)
    size = max(1, -(-len(text) // PIECES)) if slowly else max(1, len(text))
    return [text[offset : offset + size] for offset in range(0, len(text), size)] or [b""]


async def _drop(wire: Wire, receive: Receive) -> None:
    """Close the connection and wait until the server reports the disconnect."""
    wire.hang_up()
    while (await receive())["type"] != "http.disconnect":
        pass
