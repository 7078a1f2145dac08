"""Ping URLs to which external jobs report, compatible with Healthchecks.

Running `curl http://node:8080/ping/UUID` after the job's command reports success. Append `/start`,
`/fail`, `/log` or an exit status to report more. The `/ping` prefix is optional, as on
`hc-ping.com`. No API key is needed: anyone who knows the URL can ping. The response is sent once
the cluster has committed the ping.
"""

from __future__ import annotations

from typing import Annotated, Any, Final
from uuid import UUID

from fastapi import APIRouter, Query
from fastapi.routing import APIRoute
from starlette.datastructures import QueryParams
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response
from starlette.types import Receive, Scope, Send

from app.api.deps import node_services
from app.api.middleware import header_value
from app.features.heartbeats.writes import PingWrites
from engine.model.jobs.job import Job
from engine.model.runs.report import NO_REPORT, AttemptReport
from engine.state.messages.pings import Signal
from engine.state.rules.pings import RUN_OUTPUT_MAX

READ_MAX: Final = 1 << 20
RUN_MAX: Final = 100
EXIT_STATUS_MAX: Final = 255
_SIGNALS: Final = {signal.value: signal for signal in Signal if signal is not Signal.OVERDUE}
_NO_QUERY: Final = QueryParams()
_TEXT: Final = {"text/plain": {"schema": {"type": "string"}}}
_HEADERS: Final = {
    "Ping-Body-Limit": str(RUN_OUTPUT_MAX),
    "Access-Control-Allow-Origin": "*",
    # A proxy that caches the response would swallow later pings.
    "Cache-Control": "no-store, no-cache, max-age=0, private",
}

_RESPONSES: Final[dict[int | str, dict[str, Any]]] = {
    200: {"description": "The cluster has recorded the ping."},
    400: {
        "description": "The ping URL has an unknown signal, or the run ID is too long.",
        "content": _TEXT,
    },
    404: {"description": "No heartbeat monitor has this ping URL.", "content": _TEXT},
}

Run = Annotated[
    str,
    Query(
        alias="rid",
        description="Run ID, used to distinguish overlapping runs of the external job.",
    ),
]
Metrics = Annotated[
    list[str] | None,
    Query(description="A metric of the run as `name:value`, such as `count:0`. Can be repeated."),
]
Warnings = Annotated[
    list[str] | None, Query(description="A warning to store with the run. Can be repeated.")
]


async def ping(
    request: Request,
    key: UUID,
    signal: str = "",
    rid: Run = "",
    metric: Metrics = None,
    warning: Warnings = None,
) -> Response:
    """Record a ping from an external job.

    The signal is `success` (the default), `start`, `fail`, `log` or an exit status.
    """
    services = node_services(request)
    meaning = parse_ping_signal(signal.strip("/").lower())
    if meaning is None or len(rid) > RUN_MAX:
        return PlainTextResponse("invalid url format", 400, _HEADERS)
    job = await services.gate.writer(PingWrites).find(str(key))
    if job is None:
        return PlainTextResponse("not found", 404, _HEADERS)
    await take_ping(request, job, meaning, rid, report=ping_report(metric, warning))
    return PlainTextResponse("OK", headers=_HEADERS)


async def take_ping(
    request: Request,
    job: Job,
    meaning: tuple[Signal, int],
    rid: str,
    sender: str = "",
    *,
    report: AttemptReport | None = None,
) -> None:
    """Record a ping with the request's body as its output. A ping URL has no `sender`."""
    signal, exit_status = meaning
    client = request.scope.get("client")
    await (
        node_services(request)
        .gate.writer(PingWrites)
        .take(
            job,
            signal,
            run=rid,
            exit_status=exit_status,
            text=await _read_output(request) if _has_body(request.scope) else "",
            source=client[0] if client else "",
            sender=sender,
            report=report,
        )
    )


def ping_report(metrics: list[str] | None, warnings: list[str] | None) -> AttemptReport | None:
    """Return what a ping's parameters report. Like Cronitor, accept `name:1` and `name=1`."""
    if not (metrics or warnings):
        return None
    pairs = (text.replace("=", ":", 1).partition(":") for text in metrics or ())
    texts = (text.replace("\0", "").strip() for text in warnings or ())
    return NO_REPORT.with_warnings(*filter(None, texts)).with_metrics(
        (name.strip(), value.strip()) for name, _, value in pairs
    )


def parse_ping_signal(written: str) -> tuple[Signal, int] | None:
    """Parse a ping URL's suffix into a signal and exit status, or None if it is unknown."""
    if written.isdecimal():
        status = int(written[:9])
        failed = Signal.FAIL if status else Signal.SUCCESS
        return (failed, status) if status <= EXIT_STATUS_MAX else None
    signal = _SIGNALS.get(written or Signal.SUCCESS)
    return (signal, 0) if signal else None


def _has_body(scope: Scope) -> bool:
    return bool(header_value(scope, b"content-length") or header_value(scope, b"transfer-encoding"))


async def _read_output(request: Request) -> str:
    """Return the ping's body as text, keeping only the end of long output.

    The cause of a failure is usually at the end.
    """
    body = bytearray()
    async for chunk in request.stream():
        body += chunk
        del body[:-READ_MAX]
    return (
        bytes(body[-4 * RUN_OUTPUT_MAX :])
        .decode(errors="replace")
        .replace("\0", "")[-RUN_OUTPUT_MAX:]
    )


class PingRoute(APIRoute):
    """A route that calls `ping` itself, and leaves only its documentation to FastAPI.

    The parameters need no validation, and having FastAPI resolve them costs more than the ping.
    """

    def __init__(self, *arguments: Any, **options: Any):
        super().__init__(*arguments, **options)
        self.app = self._respond

    async def _respond(self, scope: Scope, receive: Receive, send: Send) -> None:
        request = Request(scope, receive)
        query = request.query_params if scope["query_string"] else _NO_QUERY
        path = request.path_params
        signal = path.get("signal", query.get("signal", ""))
        response = await ping(
            request,
            path["key"],
            signal,
            query.get("rid", ""),
            query.getlist("metric"),
            query.getlist("warning"),
        )
        await response(scope, receive, send)


router = APIRouter(tags=["heartbeats"], route_class=PingRoute)

for _start in ("/ping", ""):
    for _end in ("/{key:uuid}", "/{key:uuid}/{signal:path}"):
        for _method in ("GET", "POST"):
            router.add_api_route(
                _start + _end,
                ping,
                methods=[_method],
                operation_id=f"ping{'_signal' * (len(_end) > 12)}{'_posted' * (_method == 'POST')}",
                include_in_schema=bool(_start),
                response_class=PlainTextResponse,
                responses=_RESPONSES,
            )
