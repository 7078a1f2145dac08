"""REST routes to find, preview, install and publish templates, and upgrade their jobs."""

from __future__ import annotations

from typing import Annotated, Any, Final

from fastapi import Depends, Query
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import (
    DEFAULT_CLIENT_TYPES,
    YAML_TYPES,
    body_of,
    content_type,
    read_json,
    read_object,
    text_of,
    unsupported,
)
from app.api.deps import (
    Key,
    actor_of,
    confirm_read,
    find_job,
    job_response,
    services_of,
)
from app.api.envelope import Envelope, documents, json_body
from app.api.fire_times import timing_document
from app.api.problems import Refusal, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.jobs.schemas import Job
from app.features.templates.marketplace import (
    BUILT_IN,
    CatalogEntry,
    TemplateInstance,
    by_name,
    catalogue,
    find,
    job_from_template,
    parse_template_job,
    redact_template_secrets,
    search,
    stored_template_values,
    template_instance,
    template_secrets,
)
from app.features.templates.schemas import (
    TemplateDetail,
    TemplateDocument,
    TemplateInstances,
    TemplatePreview,
    TemplateRequest,
    Templates,
    TemplateUpgrade,
    TemplateWithdrawn,
    UpgradeRequest,
)
from app.features.templates.upgrade import (
    UpgradePlan,
    plan_upgrade,
    redacted_changes,
    secrets_of_plan,
)
from app.features.templates.writes import TemplateWrites
from app.formats.definitions import TEXT_BYTES_MAX, read_yaml
from app.formats.document import write_yaml
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import Document
from engine.model.jobs.job import Job as StoredJob
from engine.model.templates.template import CATEGORIES, Template, version_order
from engine.model.templates.template_document import (
    parse_template,
    template_document,
    validate_template_values,
    variable_document,
)

router = ApiRouter(
    prefix="/api/v1/templates",
    needs="job:read",
    tags=["templates"],
    dependencies=[Depends(confirm_read)],
)
of_jobs = ApiRouter(
    prefix="/api/v1/jobs",
    needs="job:read",
    tags=["templates"],
    dependencies=[Depends(confirm_read)],
)

FIRES_SHOWN: Final = 5
YAML: Final = "application/yaml"
_INSTALL_KEYS: Final = ("values", "name", "namespace", "enabled", "version")
_UPGRADE_KEYS: Final = ("values", "version", "dry_run", "resolve")

Namespace = Annotated[
    str | None,
    Query(
        description=(
            "Namespace whose custom templates to use. They take precedence over built-in templates."
        )
    ),
]
Version = Annotated[str, Query(description="Version of the template. Defaults to the newest.")]


# ---- find ---------------------------------------------------------------------------------------


@router.get("", responses=documents(200, Envelope[Templates], 400))
async def list_templates(
    request: Request,
    q: Annotated[
        str,
        Query(
            description=("Words to search for in the template's name, title, tags or description.")
        ),
    ] = "",
    category: str = "",
    tag: str = "",
    namespace: Namespace = None,
) -> Response:
    """List the built-in templates, and the custom templates of one or all namespaces."""
    if category and category not in CATEGORIES:
        raise invalid(
            "category", f"{category[:60]!r} is unknown", "one of " + ", ".join(CATEGORIES)
        )
    shelves = _catalogue(services_of(request))
    matches = search(shelves, q=q, category=category, tag=tag, namespace=namespace)
    counts = dict.fromkeys(CATEGORIES, 0)
    for shelf in search(shelves, q=q, tag=tag, namespace=namespace):
        counts[shelf.newest.category] += 1
    data = {
        "templates": [_card(shelf) for shelf in matches],
        "total": len(matches),
        "categories": counts,
    }
    return fetched(request, data)


@router.get("/instances", responses=documents(200, Envelope[TemplateInstances]))
async def list_instances(
    request: Request,
    template: Annotated[str, Query(description="`category/name`")] = "",
    namespace: str | None = None,
) -> Response:
    """List the jobs created from templates, and whether each can be upgraded."""
    services = services_of(request)
    index = by_name(_catalogue(services))
    instances = []
    for job in services.view.jobs():
        instance = template_instance(job, index)
        if instance is None or (template and instance.ref != template):
            continue
        if namespace is None or job.namespace == namespace:
            instances.append(_instance_document(instance))
    upgradable = sum(item["state"] == "upgradable" for item in instances)
    data = {"instances": instances, "total": len(instances), "upgradable": upgradable}
    return fetched(request, data)


@router.get("/{category}/{name}", responses=documents(200, Envelope[TemplateDetail], 404))
async def read_template(
    request: Request, category: str, name: str, namespace: Namespace = None, version: Version = ""
) -> Response:
    """Show a template with its variables, its job definition and its earlier versions."""
    shelf, template = _find(services_of(request), category, name, namespace, version)
    return fetched(request, _detail(shelf, template))


@router.get(
    "/{category}/{name}/export",
    responses={
        **documents(200, None, 404),
        200: {"content": {YAML: {}}, "description": "The template as a YAML document."},
    },
)
async def export_template(
    request: Request, category: str, name: str, namespace: Namespace = None, version: Version = ""
) -> Response:
    """Export a template as YAML that can be published on another cluster.

    A custom template is returned exactly as it was published.
    """
    shelf, template = _find(services_of(request), category, name, namespace, version)
    texts = [
        published.text for published in shelf.published if published.version == template.version
    ]
    text = texts[0] if texts else write_yaml(template_document(template))
    return Response(text, media_type=YAML)


# ---- use ----------------------------------------------------------------------------------------


@router.post(
    "/{category}/{name}/preview",
    responses=documents(200, Envelope[TemplatePreview], 400, 404),
    openapi_extra=json_body(TemplateRequest),
)
async def preview_template(
    request: Request, category: str, name: str, namespace: Namespace = None
) -> Response:
    """Preview the job that a template would create from the given values.

    The response includes the job's next fire times. Nothing is created.
    """
    services = services_of(request)
    body = await read_object(request)
    shelf, template = _requested_template(services, category, name, namespace, body)
    document, secrets = _fill_template(services, shelf, template, body)
    parse_template_job(document, secrets, services.gate.jobs.defaults)
    jobs = await services.gate.jobs.create(
        [document], actor=actor_of(request), request_id="preview", dry_run=True
    )
    spec = jobs[0].spec
    job = job_response(services, jobs[0])
    fires = services.view.fires(jobs[0])
    timing = timing_document(jobs[0], fires, services.clock.now_us(), FIRES_SHOWN, services.view)
    is_name_taken = services.view.job(f"{spec.namespace}/{spec.name}") is not None
    return answer(
        {
            "job": redact_template_secrets(job, secrets),
            "words": timing["words"],
            "next": timing["next"],
            "name_taken": is_name_taken,
        }
    )


@router.post(
    "/{category}/{name}/install",
    status_code=201,
    responses=documents(201, Envelope[Job], 400, 404, 409, 503),
    openapi_extra=json_body(TemplateRequest),
)
@needs("job:create")
async def install_template(
    request: Request, category: str, name: str, key: Key, namespace: Namespace = None
) -> Response:
    """Create a job from a template and the given values.

    The job's tags record which template it came from.
    """
    services = services_of(request)
    body = await read_object(request)
    shelf, template = _requested_template(services, category, name, namespace, body)
    document, secrets = _fill_template(services, shelf, template, body)
    parse_template_job(document, secrets, services.gate.jobs.defaults)
    jobs = await services.gate.jobs.create([document], actor=actor_of(request), request_id=key)
    headers = {"Location": f"/api/v1/jobs/{jobs[0].id}"}
    return answer(job_response(services, jobs[0]), 201, headers)


def _requested_template(
    services: Services, category: str, name: str, namespace: str | None, body: Document
) -> tuple[CatalogEntry, Template]:
    _reject_unknown_fields(body, _INSTALL_KEYS)
    for key in ("name", "namespace", "version"):
        if not isinstance(body.get(key, ""), str):
            raise invalid(key, f"{body[key]!r:.60} is not a string", "put it in quotes")
    if not isinstance(body.get("enabled", True), bool):
        raise invalid("enabled", f"{body['enabled']!r:.60} is not a boolean", "true or false")
    if namespace is None:
        namespace = body.get("namespace") or None
    return _find(services, category, name, namespace, body.get("version", ""))


def _fill_template(
    services: Services, shelf: CatalogEntry, template: Template, body: Document
) -> tuple[Document, tuple[str, ...]]:
    """Fill in a template, returning the job document and the secret values in it."""
    namespace = body.get("namespace") or shelf.namespace or "default"
    if shelf.namespace not in (BUILT_IN, namespace):
        reason = f"{namespace!r} differs from the template's namespace, {shelf.namespace!r}"
        raise invalid(
            "namespace", reason, "publish the template in that namespace too, or omit namespace"
        )
    values = validate_template_values(template, body.get("values") or {})
    document = job_from_template(
        template,
        values,
        namespace=namespace,
        name=body.get("name") or "",
        enabled=body.get("enabled"),
    )
    return document, template_secrets(template, values)


@of_jobs.post(
    "/{ref:jobref}/template/upgrade",
    responses=documents(200, Envelope[TemplateUpgrade], 400, 404, 409, 503),
    openapi_extra=json_body(UpgradeRequest),
)
@needs("job:update")
async def upgrade_job(request: Request, ref: str, key: Key) -> Response:
    """Upgrade a job to another version of its template or to other values.

    Local edits to the job are preserved. With `dry_run`, the response only shows what would change
    and which fields both sides changed. Otherwise the request is refused until every such conflict
    is decided in `resolve`, such as `{"timeout": "mine", "*": "theirs"}`.

    `base` is the old template version with its values filled in, `mine` is the current job, and
    `theirs` is the new version with its values filled in. `needs` lists the variables that must
    first be given in `values`.
    """
    services = services_of(request)
    job = find_job(services, ref)
    body = await read_object(request)
    _reject_unknown_fields(body, _UPGRADE_KEYS)
    dry_run, values, resolve = (
        body.get("dry_run", False),
        body.get("values") or {},
        body.get("resolve") or {},
    )
    if not isinstance(dry_run, bool):
        raise invalid("dry_run", f"{dry_run!r:.60} is not a boolean", "true or false")
    for field, value in (("values", values), ("resolve", resolve)):
        if not isinstance(value, dict):
            raise invalid(field, f"{value!r:.60} is not an object", 'send {"key": ...}')
    instance = _instance(services, job)
    new = _target_version(instance, body.get("version") or "")
    plan = plan_upgrade(instance, new, values, resolve, services.gate.jobs.defaults)
    if dry_run:
        would = await _preview_upgrade(services, plan, job, actor_of(request))
        return answer(_plan_document(services, instance, plan, would))
    _refuse_unfinished(plan)
    if plan.new.version == plan.old.version and not values:
        # The job is already at this version, so a repeated request does not create an empty job
        # version.
        return answer(_plan_document(services, instance, plan, job))
    changed = await services.gate.jobs.update(
        job.id,
        plan.document,
        actor=actor_of(request),
        request_id=key,
        if_version=job.version,
        comment=f"template {instance.ref} {plan.old.version} to {plan.new.version}",
    )
    return answer(_plan_document(services, instance, plan, changed))


async def _preview_upgrade(
    services: Services, plan: UpgradePlan, job: StoredJob, actor: str
) -> StoredJob:
    """Return the job as the upgrade would leave it, or unchanged if values are missing."""
    if plan.needs:
        return job
    return await services.gate.jobs.update(
        job.id, plan.document, actor=actor, request_id="preview", dry_run=True
    )


def _instance(services: Services, job: StoredJob) -> TemplateInstance:
    instance = template_instance(job, by_name(_catalogue(services)))
    if instance is None:
        hint = "install one with POST /api/v1/templates/{category}/{name}/install"
        raise Refusal(
            "CONFLICT",
            f"job {job.name} was not created from a template",
            [Problem("ref", "refers to a job that has no template", hint)],
        )
    if instance.shelf is None:
        raise not_found(
            "template", instance.ref, "publish the template again, or edit the job manually"
        )
    if instance.shelf.version(instance.version) is None or not instance.version:
        reason = f"version {instance.version!r} of {instance.ref} is no longer stored"
        hint = (
            "edit the job manually: without that version, local edits cannot be separated "
            "from the template"
        )
        raise Refusal("CONFLICT", reason, [Problem("version", reason, hint)])
    return instance


def _target_version(instance: TemplateInstance, version: str) -> Template:
    assert instance.shelf is not None, "checked before"
    new = instance.shelf.version(version) if isinstance(version, str) else None
    if new is None:
        versions = ", ".join(template.version for template in instance.shelf.versions)
        raise invalid(
            "version", f"{version!r:.60} is not a version of this template", f"one of {versions}"
        )
    return new


def _refuse_unfinished(plan: UpgradePlan) -> None:
    """Refuse an upgrade plan that has missing values or unresolved conflicts."""
    if plan.needs:
        raise InvalidDocument(
            Problem(f"values.{variable.name}", reason, variable.description or variable.title)
            for variable, reason in plan.needs
        )
    if plan.conflicts:
        raise Refusal(
            "CONFLICT",
            "the job and the template both changed " + ", ".join(plan.conflicts),
            [
                Problem(
                    name,
                    "was changed in both the job and the template",
                    "set resolve to mine or theirs",
                )
                for name in plan.conflicts
            ],
        )


def _plan_document(
    services: Services, instance: TemplateInstance, plan: UpgradePlan, job: StoredJob
) -> Document:
    assert instance.shelf is not None, "checked before"
    news = [
        {"version": template.version, "changes": template.changes}
        for template in instance.shelf.versions
        if (version_order(plan.old.version) or ())
        < (version_order(template.version) or ())
        <= (version_order(plan.new.version) or ())
    ]
    return {
        "job": redact_template_secrets(job_response(services, job), secrets_of_plan(plan)),
        "template": instance.ref,
        "from_version": plan.old.version,
        "to_version": plan.new.version,
        "news": news,
        "changes": redacted_changes(plan),
        "conflicts": plan.conflicts,
        "needs": [
            {"name": variable.name, "reason": reason, **variable_document(variable)}
            for variable, reason in plan.needs
        ],
    }


# ---- publish ------------------------------------------------------------------------------------


@router.post(
    "",
    status_code=201,
    responses=documents(
        201, Envelope[TemplateDetail], 400, 409, 503, dry_run=Envelope[TemplateDetail]
    ),
    openapi_extra=json_body(TemplateDocument),
)
@needs("template:create")
async def publish_template(
    request: Request, key: Key, namespace: Namespace = None, dry_run: bool = False
) -> Response:
    """Publish a custom template, or a new version of one, in a namespace.

    The body is YAML or JSON. With `dry_run`, the template is only validated and the status is 200.
    """
    services = services_of(request)
    text = await _text_of(request)
    loaded = read_yaml(text)
    if len(loaded) != 1:
        raise invalid(
            "template", f"contains {len(loaded)} documents", "send one template at a time"
        )
    template = parse_template(loaded[0])
    target_namespace = namespace or "default"
    if find(by_name(_catalogue(services)), template.ref) is not None:
        reason = f"{template.ref} is the name of a built-in template"
        problem = Problem("name", reason, "choose another name")
        raise Refusal("CONFLICT", reason, [problem])
    if not dry_run:
        await services.gate.writer(TemplateWrites).publish(
            template, text, namespace=target_namespace, actor=actor_of(request), request_id=key
        )
    detail = _detail(CatalogEntry(target_namespace, (template,)), template)
    if dry_run:
        return answer(detail)
    location = f"/api/v1/templates/{template.ref}?namespace={target_namespace}"
    return answer(detail, 201, {"Location": location})


async def _text_of(request: Request) -> str:
    """Return the request body as YAML text, converting JSON so that it is easier to read."""
    kind, body = content_type(request), await body_of(request, TEXT_BYTES_MAX)
    if "json" in kind:
        return write_yaml(await read_json(request))
    if kind not in YAML_TYPES | DEFAULT_CLIENT_TYPES:
        raise unsupported(kind)
    try:
        return text_of(request, body)
    except InvalidDocument as error:
        problem = Problem("body", f"cannot be decoded as text: {error}", "YAML or JSON in UTF-8")
        raise Refusal("INVALID_JSON", str(problem), [problem]) from None


@router.delete(
    "/{category}/{name}", responses=documents(200, Envelope[TemplateWithdrawn], 404, 409, 503)
)
@needs("template:delete")
async def withdraw_template(
    request: Request,
    category: str,
    name: str,
    key: Key,
    namespace: str = "default",
    version: Annotated[
        str, Query(description=("The version to withdraw. By default, all versions are withdrawn."))
    ] = "",
) -> Response:
    """Withdraw a custom template, or one version of it.

    Jobs that were created from the template are not affected.
    """
    services = services_of(request)
    ref = f"{category}/{name}"
    index = by_name(_catalogue(services))
    is_custom = (namespace, ref) in index
    if not is_custom and (BUILT_IN, ref) in index:
        reason = f"{ref} is a built-in template and cannot be withdrawn"
        raise Refusal(
            "CONFLICT", reason, [Problem("name", reason, "only custom templates can be withdrawn")]
        )
    await services.gate.writer(TemplateWrites).withdraw(
        ref, namespace=namespace, version=version, actor=actor_of(request), request_id=key
    )
    return answer({"template": ref, "namespace": namespace, "version": version})


# ---- helpers ------------------------------------------------------------------------------------


def _catalogue(services: Services) -> list[CatalogEntry]:
    return catalogue(services.view.templates())


def _find(
    services: Services, category: str, name: str, namespace: str | None, version: str
) -> tuple[CatalogEntry, Template]:
    """Return a template's catalog entry and the requested version.

    Raises:
        Refusal: NOT_FOUND, if the template or version does not exist.
    """
    ref = f"{category}/{name}"
    shelf = find(by_name(_catalogue(services)), ref, namespace or "default")
    if shelf is None:
        raise not_found(
            "template",
            ref,
            "GET /api/v1/templates lists the templates; for a custom template, also pass namespace",
        )
    template = shelf.version(version)
    if template is None:
        versions = ", ".join(candidate.version for candidate in shelf.versions)
        raise not_found("version", version, f"one of {versions}")
    return shelf, template


def _reject_unknown_fields(body: Document, allowed: tuple[str, ...]) -> None:
    unknown = [name for name in body if name not in allowed]
    if unknown:
        raise InvalidDocument(
            Problem(name, "is not a known field", "one of " + ", ".join(allowed))
            for name in unknown
        )


def _card(shelf: CatalogEntry) -> Document:
    template = shelf.newest
    return {
        "category": template.category,
        "name": template.name,
        "version": template.version,
        "title": template.title,
        "description": template.description,
        "icon": template.icon,
        "tags": list(template.tags),
        "namespace": shelf.namespace or None,
        "built_in": shelf.namespace == BUILT_IN,
    }


def _detail(shelf: CatalogEntry, template: Template) -> Document:
    published = {entry.version: entry for entry in shelf.published}
    versions: list[dict[str, Any]] = [
        {
            "version": revision.version,
            "changes": revision.changes,
            "published_at": rfc3339(published[revision.version].published_at)
            if revision.version in published
            else None,
            "published_by": published[revision.version].published_by
            if revision.version in published
            else "",
        }
        for revision in shelf.versions
    ]
    return {
        **template_document(template),
        "namespace": shelf.namespace or None,
        "built_in": shelf.namespace == BUILT_IN,
        "versions": versions,
    }


def _instance_document(instance: TemplateInstance) -> Document:
    job, shelf = instance.job, instance.shelf
    return {
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "enabled": job.enabled,
        "template": instance.ref,
        "title": shelf.newest.title if shelf else "",
        "version": instance.version,
        "latest_version": shelf.newest.version if shelf else "",
        "state": instance.state,
        "values": stored_template_values(job),
    }
