"""Cluster routes: status, node removal, leadership transfer, clock reset and standby release."""

from __future__ import annotations

from typing import Annotated, Any, Final, cast

from fastapi import Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_model, read_object
from app.api.current_runs import count_open, upcoming_runs
from app.api.deps import Key, actor_of, node_services, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, fetched, invalid
from app.api.routing import ApiRouter, needs
from app.features.cluster.schemas import (
    ClusterStatus,
    Release,
    Released,
    RemainingMembers,
    SetBack,
    Transfer,
    Transferred,
)
from app.features.pauses.writes import PauseWrites
from app.writes.refused import Refused
from engine.core.ids import sub_request_id
from engine.guard.caller import access_of
from engine.scheduler.time_correction import BEHIND_US
from engine.state.messages.time import SetTimeBack

router = ApiRouter(prefix="/api/v1/cluster", needs="admin:cluster", tags=["cluster"])

NEXT_RUNS_MAX: Final = 10


@router.get("/status")
@needs("")
async def cluster_status(request: Request) -> Reply[ClusterStatus]:
    """Show the status of this node, its peers and the Raft log, and the next runs."""
    services = services_of(request)
    view = services.view
    running, pending = count_open(view)
    runs = await run_in_threadpool(upcoming_runs, view, NEXT_RUNS_MAX)
    status: dict[str, Any] = {
        "jobs_total": view.count_jobs()[0],
        "running": running,
        "pending": pending,
        "next_runs": [{"job_id": run["job_id"], "next_run": run["next_run"]} for run in runs],
    }
    await run_in_threadpool(services.history.catch_up)  # deferred rows are not a lag
    status |= services.node.status(access_of(actor_of(request)).namespaces_with("job:read"))
    if details := status.get("alarm_details"):
        status["alarm_manual"] = {alarm["message"]: alarm["manual"] for alarm in details}
    if view is not node_services(request).view:
        errors = status["planning_faults"]
        status["planning_faults"] = [error for error in errors if view.job(error["job_id"])]
        # the other entries name namespaces and jobs
        retention = status["history"].get("retention", [])[-1:]
        status["history"] = status["history"] | {"retention": retention}
    return fetched(request, cast(ClusterStatus, status))


@router.delete("/members/{node}", responses=errors(404, 409, 503))
async def remove_member(
    request: Request,
    node: str,
    drain: Annotated[
        bool, Query(description="Respond with 409 while the node is still finishing runs.")
    ] = False,
) -> Reply[RemainingMembers]:
    """Remove a node, given by its ID or Raft address. A leader hands over leadership first.

    This is refused if the remaining nodes would have no quorum, or while they fetch its files. The
    node gets five seconds to finish its requests and statements. Any that remain are lost, unless
    `drain` is set.
    """
    from app.features.cluster.members import MemberChanges

    services = services_of(request)
    members = services.node.status()["nodes"]
    found = [member for member in members if node in (member["node_id"], member.get("address"))]
    if len(found) > 1:
        raise Refused("CONFLICT", f"several nodes are named {node}; use the Raft address")
    if not found:
        names = ", ".join(member["node_id"] for member in members)
        raise Refused("NOT_FOUND", f"{node[:60]!r} is not a node of this cluster; it has {names}")
    changes = services.context.get(MemberChanges)
    membership = await changes.remove(
        found[0]["address"], actor=str(actor_of(request)), must_drain=drain
    )
    return answer({"nodes": sorted(member.name for member in membership.members)})


@router.post("/set-time-back", responses=errors(409, 503))
async def set_time_back(request: Request, key: Key) -> Reply[SetBack]:
    """Reset schedules to the current time after a wrong clock moved them into the future."""
    services = services_of(request)
    if services.node.status().get("held"):  # a standby would not reschedule its jobs
        raise Refused("CONFLICT", "this node is held in standby: release it first")
    await services.gate.store.ready()
    now = services.gate.clock.now_us()
    if services.gate.view.now_us - now <= BEHIND_US:
        raise Refused(
            "CONFLICT",
            "schedules already follow the cluster's clocks, so there is nothing to set back",
        )
    command = SetTimeBack(epoch=services.gate.view.epoch, to_us=now)
    ahead_us = await services.gate.proposer.propose(command, actor_of(request), key)
    return answer({"seconds": ahead_us / 1e6})


@router.post(
    "/transfer",
    responses=errors(400, 409, 503),
    openapi_extra=json_body(Transfer),
)
async def transfer_leadership(request: Request) -> Reply[Transferred]:
    """Transfer leadership to the named node, or to the most up-to-date one.

    This is best effort: nothing happens while the successor lacks the newest log entry. Check
    `leader` in the response, and repeat if necessary.
    """
    services = services_of(request)
    document = await read_object(request)
    for name in document:
        if name != "to":
            raise invalid(name, "is not a known field", 'send {"to": "chronos-2"} or {"to": null}')
    to = document.get("to")
    if to is not None:
        nodes = [str(node["node_id"]) for node in services.node.status()["nodes"]]
        if not isinstance(to, str) or to not in nodes:
            reason = f"{str(to)[:60]!r} is not a node of this cluster"
            raise invalid("to", reason, f"one of {', '.join(nodes)}, or null")
    await services.node.transfer(to)
    return answer({"requested": to, "leader": services.node.leader()})


@router.post(
    "/release",
    responses=errors(400, 409, 503),
    openapi_extra=json_body(Release),
)
async def release_node(request: Request, key: Key) -> Reply[Released]:
    """Release a standby node, started with `--standby`, so that it begins to run jobs.

    By default it catches up on missed runs. With `from_now`, it skips them and cancels open runs.
    """
    services, actor = services_of(request), actor_of(request)
    from_now = (await read_model(request, Release)).from_now
    if not services.node.status().get("held"):
        raise Refused("CONFLICT", "this node is not held in standby")
    cancelled = services.view.open_executions() if from_now else []
    if from_now:
        note = "held, and released from now on"
        await services.gate.writer(PauseWrites).pass_over(note=note, actor=actor, request_id=key)
    for execution in cancelled:
        await services.gate.executions.cancel(
            execution.id, actor=actor, request_id=sub_request_id(key, execution.id)
        )
    services.node.release()
    return answer({"held": False, "cancelled": len(cancelled)})
