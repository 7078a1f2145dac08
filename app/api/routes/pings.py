"""The addresses where jobs that run elsewhere report, as those of Healthchecks.

`curl http://node:8080/ping/UUID` after the job's own command is enough; `/start`, `/fail`, `/log`
and an exit status say more. The first part may be left out, as at `hc-ping.com`. Whoever knows the
address may ping: no key is needed. A ping is answered when the cluster has it.
"""

from __future__ import annotations

from typing import Annotated, Any, Final
from uuid import UUID

from fastapi import APIRouter, Query
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

from app.api.deps import node_services
from engine.model.job import Job
from engine.state.messages.pings import Signal
from engine.state.rules.pings import SAID_MAX

router = APIRouter(tags=["heartbeats"])

READ_MAX: Final = 1 << 20
RUN_MAX: Final = 100
EXIT_STATUS_MAX: Final = 255
_SIGNALS: Final = {one.value: one for one in Signal if one is not Signal.OVERDUE}
_TEXT: Final = {"text/plain": {"schema": {"type": "string"}}}
_HEADERS: Final = {"Ping-Body-Limit": str(SAID_MAX), "Access-Control-Allow-Origin": "*"}

_ANSWERS: Final[dict[int | str, dict[str, Any]]] = {
    200: {"description": "The cluster has it."},
    400: {"description": "The address says nothing that is known.", "content": _TEXT},
    404: {"description": "No job reports there.", "content": _TEXT},
}

Run = Annotated[str, Query(alias="rid", description="Tells runs apart that overlap.")]


async def ping(request: Request, key: UUID, signal: str = "", rid: Run = "") -> Response:
    """Take a ping: `success` or nothing, `start`, `fail`, `log`, or an exit status."""
    services = node_services(request)
    meaning = meaning_of(signal.strip("/").lower())
    if meaning is None or len(rid) > RUN_MAX:
        return PlainTextResponse("invalid url format", 400, _HEADERS)
    job = services.gate.pings.find(str(key))
    if job is None:
        await services.gate.proposer.barrier()  # another node may know it already
        job = services.gate.pings.find(str(key))
    if job is None:
        return PlainTextResponse("not found", 404, _HEADERS)
    await take_ping(request, job, meaning, rid)
    return PlainTextResponse("OK", headers=_HEADERS)


async def take_ping(request: Request, job: Job, meaning: tuple[Signal, int], rid: str) -> None:
    """Record a ping with the request's body as its output."""
    signal, exit_status = meaning
    await node_services(request).gate.pings.take(
        job,
        signal,
        run=rid,
        exit_status=exit_status,
        text=await _text(request),
        source=request.client.host if request.client else "",
    )


def meaning_of(written: str) -> tuple[Signal, int] | None:
    """The signal and the exit status that a word stands for, or None if it is unknown."""
    if written.isdecimal():
        status = int(written[:9])
        failed = Signal.FAIL if status else Signal.SUCCESS
        return (failed, status) if status <= EXIT_STATUS_MAX else None
    found = _SIGNALS.get(written or Signal.SUCCESS)
    return (found, 0) if found else None


async def _text(request: Request) -> str:
    """What came with the ping; of a long output the end, where the cause stands."""
    body = bytearray()
    async for chunk in request.stream():
        body += chunk
        del body[:-READ_MAX]
    return bytes(body[-4 * SAID_MAX :]).decode(errors="replace").replace("\0", "")[-SAID_MAX:]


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
                responses=_ANSWERS,
            )
