"""Routes that begin and end the adoption of a machine, and accept its worker's reports."""

from __future__ import annotations

import msgspec
from msgspec import structs
from starlette.requests import Request

from app.api.body import accepts, body_of
from app.api.deps import Key, actor_of, node_of, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.imports.adoption.conversion import digests_of
from app.features.imports.adoption.holds import off_state
from app.features.imports.adoption.machine import MachineCrontabs
from app.features.imports.adoption.schemas import (
    AdoptedMachine,
    AdoptedMachines,
    AdoptionRequest,
    AdoptionResult,
    CrontabReport,
    CrontabReportTaken,
    LineProblem,
    MachineReleased,
)
from app.features.imports.adoption.sync import CrontabSync
from app.features.imports.adoption.watching import adoption_alarms
from app.writes.refused import Refused
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.ids import Instant, sub_request_id
from engine.guard.caller import access_of
from engine.model.adoption import Adoption, CrontabProblem, CrontabStatus
from engine.state.messages.adoptions import AdoptMachine, NoteCrontabs, ReleaseMachine
from engine.state.view import View
from engine.state.worker_registry import Worker

router = ApiRouter(prefix="/api/v1/adoptions", needs="admin:cluster", tags=["imports"])


class _Adopt(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    crontabs: MachineCrontabs
    namespace: str = "default"
    follow: bool = False
    root: str = "/"
    timezone: str = ""
    encoding: str = ""


class _Report(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    crontabs: MachineCrontabs


@router.get("")
@needs("job:read")
async def list_adoptions(request: Request) -> Reply[AdoptedMachines]:
    """List the machines whose crontabs are watched."""
    services = services_of(request)
    view, now = services.view, services.clock.now_us()
    adoptions = sorted(view.adoptions(), key=lambda adoption: adoption.host)
    return fetched(request, {"adoptions": [_document(view, each, now) for each in adoptions]})


def _document(view: View, adoption: Adoption, now: Instant) -> AdoptedMachine:
    status = adoption.status
    jobs, removed = (
        sorted(f"{job.namespace}/{job.name}" for job in map(view.job, ids) if job)
        for ids in (status.jobs, status.removed)
    )
    return {
        "host": adoption.host,
        "namespace": adoption.namespace,
        "worker": adoption.worker,
        "follow": adoption.follows,
        "root": adoption.root,
        "timezone": adoption.timezone,
        "encoding": adoption.encoding,
        "adopted_at": rfc3339(adoption.adopted_us),
        "is_cron_running": status.is_cron_running,
        "jobs": jobs,
        "removed_jobs": removed,
        "switched_off": {
            f"{job.namespace}/{job.name}": state
            for job in map(view.job, status.jobs)
            if job and (state := off_state(view, adoption, job, now))
        },
        "changed_files": [*status.changed_files],
        "problems": [*map(_problem_document, status.problems)],
        "alarms": [alarm.message for alarm in adoption_alarms(view, adoption, now)],
    }


def _problem_document(problem: CrontabProblem) -> LineProblem:
    return {"file": problem.file, "line": problem.line, "reason": problem.reason}


@router.put("/{host}", responses=errors(400, 409, 503), openapi_extra=json_body(AdoptionRequest))
@accepts(limits.BULK_BODY)
async def adopt_machine(
    request: Request, host: str, key: Key, dry_run: bool = False
) -> Reply[AdoptionResult]:
    """Have the worker with this label `host` watch its machine's crontabs and its cron.

    With `follow`, each line gets an enabled job, and from then on that worker's reports create,
    update and disable those jobs. `chronosctl cron adopt` also stops cron.
    """
    body, node = await _read(request, _Adopt), node_of(request)
    if not body.root.startswith("/"):
        raise invalid("root", "is not an absolute path", "use /")
    await node.gate.proposer.barrier()
    worker, earlier = _worker_of(node.view, host, body), node.view.adoption(host)
    if earlier and earlier.follows and (earlier.namespace, True) != (body.namespace, body.follow):
        message = f"{host} follows its crontabs in the namespace {earlier.namespace}"
        raise Refused("CONFLICT", f"{message}; to change that, run chronosctl cron restore first")
    now = node.clock.now_us()
    adoption = Adoption(
        host=host,
        namespace=body.namespace,
        worker=worker.name,
        worker_key=worker.by,
        adopted_us=now,
        follows=body.follow,
        root=body.root,
        timezone=body.timezone,
        encoding=body.encoding,
        digests={} if body.follow else dict(digests_of(body.crontabs)),
        status=_first_status(node.view, earlier or node.view.released_adoption(host), body, now),
        noted=earlier.noted if earlier else (),
    )
    sync = CrontabSync(node.gate, adoption, body.crontabs, now, takes_over=True, dry_run=dry_run)
    result = await sync.run()
    if not dry_run:
        command = AdoptMachine(adoption=structs.replace(adoption, status=result.status))
        await node.gate.proposer.propose(command, actor_of(request), key)
    return answer(
        {
            "lines": [
                {
                    "file": synced.line.file,
                    "line": synced.line.number,
                    "job": synced.job,
                    "action": synced.action,
                    "changes": [*synced.changes],
                }
                for synced in result.lines
            ],
            "switched_off": result.switched_off,
            "problems": [*map(_problem_document, result.problems)],
        }
    )


def _first_status(view: View, former: Adoption | None, body: _Adopt, now: Instant) -> CrontabStatus:
    """Return the status that an adoption begins with, which knows what users have disabled."""
    if former is None or former.namespace != body.namespace:
        return CrontabStatus()
    status = former.status
    if former.follows and body.follow:
        return status
    # Whoever makes or replaces a copy has decided what becomes of the other jobs without a line.
    jobs = filter(None, map(view.job, (*status.jobs, *status.removed)))
    return CrontabStatus(removed={job.id: now for job in jobs if status.is_disabled_by_user(job)})


def _worker_of(view: View, host: str, body: _Adopt) -> Worker:
    """Return the worker that will watch a machine, or raise `Refused`."""
    workers = [
        worker
        for worker in view.workers()
        if f"host={host}" in worker.labels and body.namespace in worker.scope and not worker.is_lost
    ]
    if not workers:
        message = f"no worker with host={host} is connected for the namespace {body.namespace}"
        raise Refused("CONFLICT", f"{message}; start one")
    # Workers on one machine have the same boot ID.
    if len({worker.machine.boot_id for worker in workers if worker.machine}) > 1:
        message = f"the workers of several machines have the label host={host}"
        raise Refused("CONFLICT", f"{message}; give each its own")
    worker = workers[0]
    # Another root directory, as in a test or a mounted image, may be readable without root.
    if body.root == "/" and worker.machine and worker.machine.users[:1] != ("root",):
        message = f"the worker {worker.name} cannot read all crontabs"
        raise Refused("CONFLICT", f"{message}; start it as root")
    return worker


@router.delete("/{host}", responses=errors(404, 409, 503))
async def release_machine(request: Request, host: str, key: Key) -> Reply[MachineReleased]:
    """Stop watching a machine, and disable the jobs that follow its crontabs.

    `chronosctl cron restore` also disables copied lines, and starts cron.
    """
    gate, actor = node_of(request).gate, actor_of(request)
    await gate.proposer.barrier()
    adoption = gate.view.adoption(host)
    await gate.proposer.propose(ReleaseMachine(host=host), actor, key)
    for job in map(gate.view.job, adoption.status.jobs if adoption and adoption.follows else ()):
        if job and job.enabled:
            request_id = sub_request_id(key, job.id)
            await gate.jobs.set_enabled(job.id, False, actor=actor, request_id=request_id)
    return answer({"host": host})


@router.post(
    "/{host}/report", responses=errors(400, 404, 503), openapi_extra=json_body(CrontabReport)
)
@needs("worker:run")
@accepts(limits.BULK_BODY)
async def report_crontabs(request: Request, host: str) -> Reply[CrontabReportTaken]:
    """Report the crontabs of an adopted machine. Only its worker's key may do this.

    A worker reports before it registers, because that starts the `@reboot` lines.
    """
    body, node, actor = await _read(request, _Report), node_of(request), actor_of(request)
    await node.gate.proposer.barrier()
    adoption = node.view.adoption(host)
    namespaces = access_of(actor).where_unconditional("worker:run")
    if not (adoption and adoption.worker_key == actor and adoption.namespace in namespaces):
        raise not_found("adopted machine", host, "a worker reports only on its own machine")
    sync = CrontabSync(node.gate, adoption, body.crontabs, node.clock.now_us())
    status = (await sync.run()).status
    if status != adoption.status:
        note = NoteCrontabs(host=host, adopted_us=adoption.adopted_us, status=status)
        try:
            await node.gate.proposer.propose(note, actor, "")
        except Refused:
            if adoption.follows and node.view.adoption(host) is None:
                await sync.disable_new_jobs()
            raise
    if adoption.follows:
        await sync.delete_unused(status)
    return answer({"problems": len(status.problems)})


async def _read[T](request: Request, kind: type[T]) -> T:
    try:
        return msgspec.json.decode(await body_of(request), type=kind)
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise invalid("body", f"cannot be parsed: {error}", "see /openapi.json") from error
