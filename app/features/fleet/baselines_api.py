"""Routes that plan and push fleet baselines and show their status."""

from __future__ import annotations

import asyncio
from typing import Final

from fastapi import Depends
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, node_of, node_services, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Refusal, Reply, answer, fetched, invalid
from app.api.resources import find_resource
from app.api.routing import ApiRouter, needs
from app.features.fleet.baselines import plan
from app.features.fleet.pushes import last_push, next_push
from app.features.fleet.schemas import BaselinePlan, BaselineStatus, Change, ClusterPlan, Push
from app.features.fleet.states import polled_states
from app.features.fleet.status import baseline_status_of
from app.node.remote_clusters import ClusterRequestError, cluster_connector
from engine.core.errors import ChronosError
from engine.model.kinds import KINDS
from engine.model.resource import BASELINE, CLUSTER, Resource

router = ApiRouter(
    prefix="/api/v1/baselines/{ref}/-",
    needs="baseline:read",
    tags=["fleet"],
    dependencies=[Depends(confirm_read)],
)
PLAN_TIMEOUT_S: Final = 20.0
MAX_CONCURRENT_CLUSTERS: Final = 50


@router.get("/plan", responses=errors(404))
async def plan_baseline(request: Request, ref: str) -> Reply[BaselinePlan]:
    """Show what pushing a baseline would change on each of the clusters that it selects."""
    services, view = services_of(request), node_services(request).view
    push = next_push(view, find_resource(services, KINDS[BASELINE], ref))
    clusters = [
        cluster for cluster in services.view.resources(CLUSTER) if cluster.name in push.members
    ]
    if len(clusters) < len(push.members):
        raise Refusal(
            "FORBIDDEN", "a plan lists clusters, which requires the permission cluster:read"
        )
    at_once = asyncio.Semaphore(MAX_CONCURRENT_CLUSTERS)

    async def ask(cluster: Resource) -> ClusterPlan:
        changes, error_text, is_refused = list[Change](), "", False
        try:
            async with (
                at_once,
                asyncio.timeout(PLAN_TIMEOUT_S),
                await node_of(request).get(cluster_connector).calls(cluster) as calls,
            ):
                planned = await plan(calls, view, cluster, push)
            changes = planned.changes()
        except TimeoutError:
            error_text = f"no answer within {PLAN_TIMEOUT_S:g} s"
        except (ChronosError, ValueError) as error:
            error_text, is_refused = (
                str(error),
                isinstance(error, ClusterRequestError) and error.is_refusal,
            )
        return {
            "cluster": cluster.name,
            "changes": changes,
            "error": error_text,
            "refused": is_refused,
        }

    return fetched(
        request,
        {
            "baseline": push.baseline,
            "version": push.version,
            "plan_id": push.plan_id,
            "clusters": await asyncio.gather(*map(ask, clusters)),
        },
    )


@router.post(
    "/push",
    status_code=202,
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(Push),
)
@needs("baseline:update")
async def push_baseline(request: Request, ref: str, key: Key) -> Reply[BaselineStatus]:
    """Enforce the current version of a baseline on the clusters that it selects now.

    A cluster that is unreachable receives it when it responds again.
    """
    body = await read_object(request)
    version, plan_id = body.get("version"), body.get("plan_id")
    if version is not None and not isinstance(version, int):
        raise invalid(
            "version",
            "the baseline version must be an integer",
            "send the version from the baseline's plan",
        )
    if plan_id is not None and not isinstance(plan_id, str):
        raise invalid(
            "plan_id", "the plan ID must be a string", "send the plan_id from the baseline's plan"
        )
    services, view = services_of(request), node_services(request).view
    await services.gate.proposer.barrier()  # the plan may have come from another node
    baseline = find_resource(services, KINDS[BASELINE], ref)
    push, last = next_push(view, baseline), last_push(baseline)
    # A push creates a new version, so a repeated request names the previous one.
    is_repeated = last is not None and last.plan_id == push.plan_id and version == last.version
    if version not in (None, push.version) and not is_repeated:
        message = f"the baseline is at version {push.version}, not {version}; plan again"
        raise Refusal("CONFLICT", message)
    if plan_id not in (None, push.plan_id):
        raise Refusal("CONFLICT", "the baseline or its clusters changed after the plan; plan again")
    if version in (None, push.version):
        baseline = await services.gate.resources.save_internal_data(
            baseline, push.stored(), actor=actor_of(request), request_id=key, comment="pushed"
        )
    return answer(await _status(request, baseline), 202)


@router.get("/status", responses=errors(404, 503))
async def baseline_status(request: Request, ref: str) -> Reply[BaselineStatus]:
    """Show whether each cluster matches the last push of a baseline."""
    baseline = find_resource(services_of(request), KINDS[BASELINE], ref)
    return fetched(request, await _status(request, baseline))


async def _status(request: Request, baseline: Resource) -> BaselineStatus:
    node = node_of(request)
    states = await polled_states(node)
    visible = services_of(request).view.resources(CLUSTER)
    return baseline_status_of(node.view, baseline, visible, states)
