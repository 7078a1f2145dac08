"""Workers: who is there, for people; and where they take runs and report them."""

from __future__ import annotations

from itertools import islice
from typing import Annotated, Any, Final, TypeVar

import msgspec
from fastapi import Query
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import body_of
from app.api.deps import Key, actor_of, node_services, services_of
from app.api.problems import answer, fetched, invalid
from app.api.routing import ApiRouter, needs
from app.api.schemas.envelope import Envelope, documents, takes
from app.api.schemas.workers import (
    ClaimDocument,
    Dismissed,
    HandedOver,
    Registered,
    ReportTaken,
    WorkerDocument,
    WorkerReport,
    Workers,
)
from app.leases.exchange import CLAIM_MAX, REPORT_MAX, WAIT_S_MAX, Claim, Register, Report, Taken
from engine.core.clock import rfc3339
from engine.model.execution import Execution
from engine.model.job import Document
from engine.state.view import View
from engine.state.workers import SILENCE_US, Worker, runs_by_worker

router = ApiRouter(prefix="/api/v1/workers", needs="worker:run", tags=["workers"])

RUNS_SHOWN: Final = 20
BODY_MAX: Final = 32 << 20
T = TypeVar("T")


@router.get("", responses=documents(200, Envelope[Workers], 400))
@needs("job:read")
async def list_workers(request: Request) -> Response:
    """List the workers, and the labels for which runs wait in vain."""
    services = services_of(request)
    view, now = services.view, services.clock.now_us()
    everyones = runs_by_worker(node_services(request).view.open_executions())
    mine = runs_by_worker(view.open_executions())
    rows = [_shown(view, one, len(everyones[one.name]), mine[one.name]) for one in view.workers()]
    missing = [
        {"labels": one.labels, "runs": one.runs, "since": rfc3339(one.since_us)}
        for one in view.missed_workers(now)
    ]
    return fetched(request, {"workers": rows, "missing": missing})


def _shown(view: View, worker: Worker, running: int, runs: list[Execution]) -> Document:
    return {
        "name": worker.name,
        "labels": dict(one.split("=", 1) for one in worker.labels),
        "state": "silent" if worker.is_lost else "ready",
        "version": worker.version,
        "places": worker.places,
        "running": running,
        "runs": [_run(view, one) for one in islice(runs, RUNS_SHOWN)],
        "since": rfc3339(worker.since_us),
        "last_heard": rfc3339(worker.heard_us),
    }


def _run(view: View, execution: Execution) -> Document:
    job = view.job(execution.job_id)
    return {
        "execution_id": execution.id,
        "job_id": execution.job_id,
        "job_name": job.name if job else "",
        "namespace": job.namespace if job else "",
        "started_at": rfc3339(execution.attempt_started_us),
    }


@router.put(
    "/{name}",
    responses=documents(200, Envelope[Registered], 400, 409, 503),
    openapi_extra=takes(WorkerDocument),
)
async def register_worker(request: Request, name: str, key: Key) -> Response:
    """Begin to be a worker; what an earlier process of that name still ran is lost."""
    told = await _read(request, Register)
    await services_of(request).gate.workers.register(
        name,
        session=told.session,
        labels=told.labels,
        version=told.version,
        places=told.places,
        actor=actor_of(request),
        request_id=key,
    )
    return answer({"name": name, "silence_s": SILENCE_US / 1e6})


@router.post(
    "/{name}/claim",
    responses=documents(200, Envelope[HandedOver], 400, 404, 409, 503),
    openapi_extra=takes(ClaimDocument),
)
async def claim_runs(request: Request, name: str) -> Response:
    """Take runs that wait for a worker like this one, as soon as there are any."""
    asked = await _read(request, Claim)
    if not 0 <= asked.most <= CLAIM_MAX or not 0 <= asked.wait_s <= WAIT_S_MAX:
        hint = f"at most {CLAIM_MAX} runs, and {WAIT_S_MAX:g} seconds"
        raise invalid("most", "or wait_s is out of range", hint)
    desk = node_services(request).desk
    return _answer(await desk.claim(name, asked, actor_of(request), request.is_disconnected))


@router.post(
    "/{name}/report",
    responses=documents(200, Envelope[ReportTaken], 400, 503),
    openapi_extra=takes(WorkerReport),
)
async def report_runs(request: Request, name: str) -> Response:
    """Report commands that are over, and what others have written; an empty report is a sign."""
    told = await _read(request, Report)
    if len(told.ended) > REPORT_MAX or len(told.wrote) > REPORT_MAX:
        raise invalid("ended", "is too long", f"at most {REPORT_MAX} at once")
    late = await node_services(request).desk.report(name, told, actor_of(request))
    return _answer(Taken(late))


@router.delete("/{name}", responses=documents(200, Envelope[Dismissed], 400, 404, 409, 503))
async def dismiss_worker(
    request: Request,
    name: str,
    session: Annotated[str, Query(description="Of the process that ends.")] = "",
) -> Response:
    """End being a worker: what it still had is tried again at once."""
    await node_services(request).desk.dismiss(name, session, actor_of(request))
    return answer({"name": name})


async def _read(request: Request, kind: type[T]) -> T:
    try:
        return msgspec.json.decode(await body_of(request, BODY_MAX), type=kind)
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise invalid("body", f"cannot be read: {error}", "see /openapi.json") from error


def _answer(data: Any) -> Response:
    """The envelope around what workers read by its type."""
    text = msgspec.json.encode(data)
    body = b'{"success":true,"data":' + text + b',"error":null}'
    return Response(body, media_type="application/json")
