"""REST routes that list workers for users, and that workers use to claim and report runs."""

from __future__ import annotations

from itertools import islice
from typing import Annotated, Final

import msgspec
from fastapi import Query
from starlette.requests import Request

from app.api.body import accepts, body_of
from app.api.deps import Key, actor_of, node_of, node_services, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, invalid
from app.api.routing import ApiRouter, needs
from app.features.workers.clones import refuse_clone, refuse_while_commands_wait
from app.features.workers.exchange import (
    CLAIM_MAX,
    REPORT_MAX,
    WAIT_S_MAX,
    AdoptedHost,
    Claim,
    LogUpload,
    Register,
    Report,
)
from app.features.workers.log_uploads import accept_logs
from app.features.workers.schemas import (
    ClaimDocument,
    Dismissed,
    HandedOver,
    LogsTaken,
    MissingWorker,
    Registered,
    ReportTaken,
    WorkerDocument,
    WorkerLogs,
    WorkerReport,
    WorkerRun,
    Workers,
)
from app.features.workers.schemas import Worker as WorkerStatus
from app.features.workers.wiring import worker_service
from app.features.workers.writes import WorkerWrites
from engine.core import limits
from engine.core.clock import rfc3339
from engine.model.machine import Machine
from engine.model.runs.execution import Execution
from engine.state.view import View
from engine.state.worker_registry import SILENCE_US, Worker
from engine.state.workers import runs_by_worker

router = ApiRouter(prefix="/api/v1/workers", needs="worker:run", tags=["workers"])

RUNS_SHOWN: Final = 20


@router.get("", responses=errors(400))
@needs("job:read")
async def list_workers(request: Request) -> Reply[Workers]:
    """List the workers, and the labels that waiting runs need but no worker has."""
    services = services_of(request)
    view, now = services.view, services.clock.now_us()
    everyones = runs_by_worker(node_services(request).view.open_executions())
    visible_runs = runs_by_worker(view.open_executions())
    rows = [
        _worker_document(view, worker, len(everyones[worker.name]), visible_runs[worker.name])
        for worker in view.workers()
    ]
    missing: list[MissingWorker] = [
        {"labels": demand.labels, "runs": demand.runs, "since": rfc3339(demand.since_us)}
        for demand in view.missed_workers(now)
    ]
    return fetched(request, {"workers": rows, "missing": missing})


def _worker_document(
    view: View, worker: Worker, running: int, runs: list[Execution]
) -> WorkerStatus:
    machine = worker.machine or Machine()
    return {
        "name": worker.name,
        "labels": dict(label.split("=", 1) for label in worker.labels),
        "state": "silent" if worker.is_lost else "ready",
        "version": worker.version,
        "slots": worker.places,
        "running": running,
        "runs": [_run_document(view, run) for run in islice(runs, RUNS_SHOWN)],
        "since": rfc3339(worker.since_us),
        "last_seen": rfc3339(worker.heard_us),
        "users": [*machine.users],
        "modes": [*machine.modes],
        "timezone": machine.timezone,
        "booted_at": rfc3339(machine.booted_us or None),
        "boot_id": machine.boot_id,
    }


def _run_document(view: View, execution: Execution) -> WorkerRun:
    job = view.sent_by(execution)
    return {
        "execution_id": execution.id,
        "job_id": execution.job_id,
        "job_name": job.name if job else "",
        "namespace": job.namespace if job else "",
        "started_at": rfc3339(execution.attempt_started_us),
    }


@router.put(
    "/{name}",
    responses=errors(400, 409, 503),
    openapi_extra=json_body(WorkerDocument),
)
async def register_worker(request: Request, name: str, key: Key) -> Reply[Registered]:
    """Register a worker.

    The runs of an earlier process with the same worker name are marked as lost, except for those
    in `holds`. A copy of its machine is refused while that process is still claiming runs, and so
    is any other machine while commands may be waiting for its restart. Both can repeat the request.
    """
    registration = await _read(request, Register)
    node = node_of(request)
    await refuse_clone(node, name, registration, actor_of(request))
    await refuse_while_commands_wait(node, name, registration, actor_of(request))
    await (
        services_of(request)
        .gate.writer(WorkerWrites)
        .register(
            name,
            session=registration.session,
            labels=registration.labels,
            version=registration.version,
            places=registration.places,
            machine=registration.machine,
            holds=[(held.execution_id, held.attempt) for held in registration.holds or ()],
            actor=actor_of(request),
            request_id=key,
        )
    )
    return answer({"name": name, "silence_s": SILENCE_US / 1e6, "index": node.view.applied_index})


@router.post(
    "/{name}/claim",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(ClaimDocument),
)
@accepts(limits.BULK_BODY)
async def claim_runs(request: Request, name: str) -> Reply[HandedOver]:
    """Claim runs that match this worker, waiting until some are available (long poll)."""
    claim = await _read(request, Claim)
    if not 0 <= claim.most <= CLAIM_MAX or not 0 <= claim.wait_s <= WAIT_S_MAX:
        hint = f"request at most {CLAIM_MAX} runs, and wait at most {WAIT_S_MAX:g} seconds"
        raise invalid(
            "most",
            "the number of runs to claim (most) or the wait time (wait_s) is out of range",
            hint,
        )
    node = node_of(request)
    claimed = await node.get(worker_service).claim(
        name, claim, actor_of(request), request.is_disconnected
    )
    own = [node.peers.url(member) for member in node.view.nodes() if member.node == node.id]
    claimed = msgspec.structs.replace(
        claimed,
        nodes=tuple(map(str, own + node.peers.urls())),
        adoption=_adopted_host(node.view, name, actor_of(request)),
    )
    body = msgspec.json.encode({"success": True, "data": claimed, "error": None})
    return Reply(body, media_type="application/json")


def _adopted_host(view: View, name: str, actor: str) -> AdoptedHost | None:
    worker = view.worker(name)
    labels = dict(label.split("=", 1) for label in worker.labels) if worker else {}
    adoption = view.adoption(labels.get("host", ""))
    if adoption is None or (adoption.worker, adoption.worker_key) != (name, actor):
        return None
    return AdoptedHost(adoption.host, adoption.root, adoption.adopted_us)


@router.post(
    "/{name}/report",
    responses=errors(400, 503),
    openapi_extra=json_body(WorkerReport),
)
@accepts(limits.BULK_BODY)
async def report_runs(request: Request, name: str) -> Reply[ReportTaken]:
    """Report a worker's finished commands, and the output of those still running.

    An empty report serves as the worker's heartbeat.
    """
    report = await _read(request, Report)
    if len(report.ended) > REPORT_MAX or len(report.wrote) > REPORT_MAX:
        raise invalid("ended", "has too many entries", f"send at most {REPORT_MAX} per report")
    late = await node_of(request).get(worker_service).report(name, report, actor_of(request))
    return answer({"late": late})


@router.post("/{name}/logs", responses=errors(400, 503), openapi_extra=json_body(WorkerLogs))
@accepts(limits.BULK_BODY)
async def upload_logs(request: Request, name: str) -> Reply[LogsTaken]:
    """Upload pieces of the logs of a worker's commands."""
    upload = await _read(request, LogUpload)
    if len(upload.pieces) > REPORT_MAX:
        raise invalid("pieces", "has too many entries", f"send at most {REPORT_MAX} at once")
    return answer({"sizes": await accept_logs(node_of(request), name, upload, actor_of(request))})


@router.delete("/{name}", responses=errors(400, 404, 409, 503))
async def dismiss_worker(
    request: Request,
    name: str,
    session: Annotated[
        str, Query(description="Session ID of the worker process that is shutting down.")
    ] = "",
) -> Reply[Dismissed]:
    """Deregister a worker. The runs that it still held are retried immediately.

    Its name stays reserved for 24 hours. A request without `session` releases the name of a worker
    that has stopped or no longer responds.
    """
    await node_of(request).get(worker_service).dismiss(name, session, actor_of(request))
    return answer({"name": name})


async def _read[T](request: Request, kind: type[T]) -> T:
    try:
        return msgspec.json.decode(await body_of(request), type=kind)
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise invalid("body", f"cannot be parsed: {error}", "see /openapi.json") from error
