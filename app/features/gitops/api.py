"""REST routes for GitOps repositories: sync status, plans, promotion and push webhooks."""

from __future__ import annotations

import re
from typing import Annotated, Final, cast

from fastapi import Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, body_of, read_model, read_object
from app.api.changed_value import ChangedValue
from app.api.deps import Key, actor_of, node_of, node_services, services_of
from app.api.envelope import documents, errors, json_body
from app.api.problems import Refusal, Reply, answer, fetched, invalid, not_found
from app.api.resources import find_resource
from app.api.routing import ApiRouter
from app.api.status import StatusRouter, each
from app.features.gitops.comment import describe_run_count_change, summary
from app.features.gitops.drift import Drift
from app.features.gitops.errors import describe_ignored
from app.features.gitops.plan import drifted, templates_of
from app.features.gitops.preview import CREATED, REMOVED, UPDATED, Preview
from app.features.gitops.schemas import (
    Promote,
    Promotion,
    RepositoryPlan,
    RepositoryStates,
    RepositoryStatus,
    Sync,
    UnsavedRepository,
)
from app.features.gitops.sync_warnings import ignored_paths, stored_warnings
from app.features.gitops.wiring import planner, promoter
from app.features.gitops.writes import RepositoryWrites
from app.node.services import Services
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.ids import new_request_id
from engine.model.events.hooks import SENDERS
from engine.model.events.signatures import Hook
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS
from engine.model.resource import REPOSITORY, Resource, key_of

router = StatusRouter(REPOSITORY, needs="admin:cluster")
hooks = ApiRouter(prefix="/hooks/-/repositories", needs="", tags=["repositories"])
BRANCH: Final = r"[A-Za-z0-9_][A-Za-z0-9._/-]*"
DRIFTED_SHOWN: Final = 100
IGNORED_SHOWN: Final = 100
CHANGES_SHOWN: Final = 1_000


def _status_with_fields(services: Services, repository: Resource) -> RepositoryStatus:
    """Return a repository's sync status, with the locally edited fields of drifted items."""
    status, synced_items = (
        _status_document(services, repository),
        services.view.sync_state(repository.name).things,
    )
    drift = Drift(services.view, services.history)
    for item in status["drifted"]:
        synced_item = synced_items.get(item["resource"])
        edits = drift.edits(item["resource"], synced_item) if synced_item else ()
        item["fields"] = [
            {"field": edit.field, "git": edit.git, "here": edit.here, "by": edit.by}
            for edit in edits
        ]
    return status


def _status_document(services: Services, repository: Resource) -> RepositoryStatus:
    synced = services.view.sync_state(repository.name)
    error = services.view.suspension(repository.key) or synced.fault
    if not repository.body.get("enabled", True):
        state = "off"
    elif synced.removing:
        state = "asking"
    elif error:
        state = "failing"
    else:
        state = "synced" if synced.commit else "new"
    changed = drifted(services.view, synced.things)
    published = templates_of(services.view, repository.name)
    templates = {(each.namespace, each.category, each.name) for each in published}
    drift = Drift(services.view, services.history)
    return {
        "repository": repository.name,
        "state": state,
        "commit": synced.commit,
        "synced_at": rfc3339(synced.synced_us or None),
        "tried": synced.tried,
        "error": error,
        "resources": len(synced.things) + len(templates),
        "removing": list(synced.removing),
        "ignored": describe_ignored(ignored_paths(synced.ignored))[:IGNORED_SHOWN],
        "warnings": stored_warnings(synced.ignored),
        "drifted": [
            {"resource": key, "by": drift.changed_by(key, synced.things[key])}
            for key in changed[:DRIFTED_SHOWN]
        ],
    }


router.add_status_list(RepositoryStates, each(_status_document))
router.add_status(RepositoryStatus, each(_status_with_fields))


@router.get("/{ref:jobref}/-/plan", responses=errors(400, 404))
async def plan_repository(
    request: Request,
    ref: str,
    branch: Annotated[
        str,
        Query(
            max_length=1_000,
            pattern=rf"^({BRANCH})?$",
            description="Branch to plan as if it were merged, or a ref such as refs/pull/7/head.",
        ),
    ] = "",
) -> Reply[RepositoryPlan]:
    """Show what syncing a repository's latest commit would change, without applying it."""
    repository = find_resource(services_of(request), KINDS[REPOSITORY], ref)
    plan = await node_of(request).get(planner).plan(repository, branch)
    return fetched(request, _plan_document(repository, plan))


@router.post("/-/preview", responses=errors(400, 409), openapi_extra=json_body(UnsavedRepository))
async def preview_repository(request: Request) -> Reply[RepositoryPlan]:
    """Connect to a repository and show what syncing it would change, without saving it."""
    kind, document = KINDS[REPOSITORY], (await read_object(request)).get("repository")
    if not isinstance(document, dict):
        raise invalid("repository", "must be an object", "send the repository's document")
    written = kind.read(document)
    # The caller must be allowed to save the repository, which includes using its connection.
    await node_services(request).gate.resources.apply(
        [(kind, document)], actor=actor_of(request), request_id=new_request_id(), dry_run=True
    )
    repository = Resource(kind=REPOSITORY, namespace="", name=written.name, body=written.body)
    plan = await node_of(request).get(planner).plan(repository)
    return answer(_plan_document(repository, plan))


def _plan_document(repository: Resource, plan: Preview) -> RepositoryPlan:
    before, after = plan.fires
    return {
        "repository": repository.name,
        "commit": plan.commit,
        "summary": summary(plan),
        "created": plan.count(CREATED),
        "updated": plan.count(UPDATED),
        "removed": plan.count(REMOVED),
        "fires_before": before,
        "fires_after": after,
        "asks": plan.needs_approval,
        "errors": list(plan.errors),
        "warnings": list(plan.warnings),
        "ignored": list(plan.ignored[:IGNORED_SHOWN]),
        "changes": [
            {
                "resource": change.resource,
                "result": change.result,
                "path": change.path,
                "fields": list(change.fields),
                "values": cast(list[ChangedValue], [*change.values]),
                "effect": describe_run_count_change(change),
                "cost": change.cost,
            }
            for change in plan.changes[:CHANGES_SHOWN]
        ],
    }


@router.post(
    "/{ref:jobref}/-/promote",
    responses=errors(400, 404, 409),
    openapi_extra=json_body(Promote),
)
async def promote_branch(request: Request, ref: str, key: Key) -> Reply[Promotion]:
    """Promote another branch into the repository's branch, by pull request or direct merge."""
    services, actor = node_services(request), actor_of(request)
    repository = find_resource(services_of(request), KINDS[REPOSITORY], ref)
    wanted = await read_model(request, Promote)
    if not re.fullmatch(BRANCH, wanted.branch):
        raise invalid("branch", "is not a valid branch name", "use a name such as staging")
    done = (
        await node_of(request)
        .get(promoter)
        .promote(repository, wanted.branch, actor, merge=wanted.merge)
    )
    await services.gate.writer(RepositoryWrites).request_sync(
        repository.name, "", actor=actor, request_id=key
    )
    return answer(
        {"plan": _plan_document(repository, done.plan), "url": done.url, "commit": done.commit}
    )


@router.post(
    "/{ref:jobref}/-/sync",
    status_code=202,
    responses=errors(400, 404, 409),
    openapi_extra=json_body(Sync),
)
async def sync_repository(request: Request, ref: str, key: Key) -> Reply[RepositoryStatus]:
    """Sync a Git repository now, and carry out the deletions that a user has confirmed."""
    services = services_of(request)
    repository = find_resource(services, KINDS[REPOSITORY], ref)
    agreed = str((await read_object(request)).get("agreed") or "")
    await (
        node_services(request)
        .gate.writer(RepositoryWrites)
        .request_sync(repository.name, agreed, actor=actor_of(request), request_id=key)
    )
    return answer(await run_in_threadpool(_status_document, services, repository), 202)


@hooks.post("/{name}", status_code=202, responses=documents(202, None, 401, 404, 413, 503))
@accepts(limits.WEBHOOK_BODY)
async def take_push(request: Request, name: str) -> Reply[Document]:
    """Receive a push webhook from GitHub, GitLab or another host, and sync the repository."""
    services = node_services(request)
    key = key_of(REPOSITORY, "", name)
    repository = services.view.resource(key)
    sender = repository.body.get("webhook") if repository else None
    if repository is None or not sender:
        raise not_found("repository", name, "use a repository that has a webhook configured")
    hook = Hook(request.headers, await body_of(request))
    secret = services.keyring.open(repository.sealed["secret"], f"{key}.secret")
    if not SENDERS[sender].is_signed(secret, hook, services.clock.now_us()):
        reason = (
            f"the request is too old, or does not have a valid {sender} signature made with "
            "this repository's secret"
        )
        raise Refusal("UNAUTHENTICATED", reason)
    await services.gate.writer(RepositoryWrites).request_sync(
        name, "", actor="", request_id=new_request_id()
    )
    return answer({}, 202)
