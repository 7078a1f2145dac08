"""REST routes to find, preview and install templates."""

from __future__ import annotations

from typing import Annotated, Final, NamedTuple

from fastapi import Depends, Query
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import (
    read_object,
)
from app.api.deps import (
    Key,
    actor_of,
    confirm_read,
    job_response,
    node_of,
    services_of,
    timeout_us,
)
from app.api.envelope import documents, errors, json_body
from app.api.fire_times import timing_document
from app.api.problems import Refusal, Reply, answer, fetched, invalid
from app.api.routing import ApiRouter, needs
from app.features.files.code_api import code_response
from app.features.files.transfers import DOWNLOAD, fetch_content
from app.features.jobs.documents import job_model
from app.features.jobs.schemas import Job
from app.features.templates.api_common import (
    Namespace,
    catalogue_of,
    default_version,
    find_template,
    reject_unknown_fields,
)
from app.features.templates.check import check_job, run_check
from app.features.templates.documents import instance_document, template_card, template_detail
from app.features.templates.instances import job_from_template, template_instance, with_default_zone
from app.features.templates.marketplace import BUILT_IN, CatalogEntry, by_name, find, search
from app.features.templates.redaction import (
    parse_template_job,
    redact_template_secrets,
    template_secrets,
)
from app.features.templates.schemas import (
    TemplateCheck,
    TemplateDetail,
    TemplateInstances,
    TemplatePreview,
    TemplateRequest,
    Templates,
)
from app.formats.document import write_yaml
from app.node.services import Services
from engine.files.store import Area, ContentId
from engine.model.jobs.job import Document, JobSpec
from engine.model.templates.template import CATEGORIES, SHARED, Template
from engine.model.templates.template_document import (
    check_paths,
    template_document,
    validate_template_values,
)

router = ApiRouter(
    prefix="/api/v1/templates",
    needs="job:read",
    tags=["templates"],
    dependencies=[Depends(confirm_read)],
)

FIRES_SHOWN: Final = 5
YAML: Final = "application/yaml"
_INSTALL_KEYS: Final = ("values", "name", "namespace", "enabled", "version", "code")
Version = Annotated[str, Query(description="Version of the template. Defaults to the newest.")]


@router.get("", responses=errors(400))
async def list_templates(
    request: Request,
    q: Annotated[
        str,
        Query(
            description="Words to search for in the template's name, title, tags or description."
        ),
    ] = "",
    category: str = "",
    tag: str = "",
    namespace: Namespace = None,
) -> Reply[Templates]:
    """List all templates, or those that one namespace can use."""
    if category and category not in CATEGORIES:
        raise invalid(
            "category",
            f"{category[:60]!r} is not a template category",
            "one of " + ", ".join(CATEGORIES),
        )
    shelves = catalogue_of(services_of(request))
    matches = search(shelves, q=q, category=category, tag=tag, namespace=namespace)
    counts = dict.fromkeys(CATEGORIES, 0)
    for shelf in search(shelves, q=q, tag=tag, namespace=namespace):
        counts[shelf.newest.category] += 1
    cards = [template_card(shelf) for shelf in matches]
    return fetched(request, {"templates": cards, "total": len(cards), "categories": counts})


@router.get("/instances")
async def list_instances(
    request: Request,
    template: Annotated[
        str, Query(description="Only jobs from this template, given as `category/name`.")
    ] = "",
    namespace: str | None = None,
) -> Reply[TemplateInstances]:
    """List the jobs created from templates, and whether each can be upgraded."""
    services = services_of(request)
    index = by_name(catalogue_of(services))
    instances = []
    for job in services.view.jobs():
        instance = template_instance(job, index)
        if instance is None or (template and instance.ref != template):
            continue
        if namespace is None or job.namespace == namespace:
            instances.append(instance_document(instance))
    upgradable = sum(item["state"] == "upgradable" for item in instances)
    return fetched(
        request, {"instances": instances, "total": len(instances), "upgradable": upgradable}
    )


@router.get("/{category}/{name}", responses=errors(404))
async def read_template(
    request: Request, category: str, name: str, namespace: Namespace = None, version: Version = ""
) -> Reply[TemplateDetail]:
    """Show a template with its variables, its job definition and its earlier versions."""
    shelf, template = find_template(services_of(request), category, name, namespace, version)
    return fetched(request, template_detail(shelf, template))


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
    shelf, template = find_template(services_of(request), category, name, namespace, version)
    texts = [
        published.text for published in shelf.published if published.version == template.version
    ]
    text = texts[0] if texts else write_yaml(template_document(template))
    return Response(text, media_type=YAML)


@router.get(
    "/{category}/{name}/code/download",
    response_class=Response,
    responses=DOWNLOAD | errors(400, 404, 503),
)
async def download_template_code(
    request: Request,
    category: str,
    name: str,
    namespace: Namespace = None,
    version: Version = "",
    file: Annotated[str, Query(description="Only this file, instead of a tar archive.")] = "",
) -> Response:
    """Download the code that a template brings, or one of its files."""
    shelf, template = find_template(services_of(request), category, name, namespace, version)
    if template.code is None:
        raise Refusal("NOT_FOUND", f"{template.ref} {template.version} has no code")
    content = ContentId(Area.CODE, shelf.namespace, template.code.digest)
    path = await fetch_content(node_of(request), content, None, f"the code of {template.ref}")
    return await code_response(request, content, path, file)


@router.post(
    "/{category}/{name}/preview",
    responses=errors(400, 404),
    openapi_extra=json_body(TemplateRequest),
)
async def preview_template(
    request: Request, category: str, name: str, namespace: Namespace = None
) -> Reply[TemplatePreview]:
    """Preview the job that a template would create from the given values.

    The response includes the job's next fire times. Nothing is created.
    """
    services = services_of(request)
    body = await read_object(request)
    filled = _requested_job(services, category, name, namespace, body)
    jobs = await services.gate.jobs.create(
        [filled.reference], actor=actor_of(request), request_id="preview", dry_run=True
    )
    spec = jobs[0].spec
    job = job_response(services, jobs[0])
    fires = services.view.fires(jobs[0])
    timing = timing_document(jobs[0], fires, services.clock.now_us(), FIRES_SHOWN, services.view)
    is_name_taken = services.view.job(f"{spec.namespace}/{spec.name}") is not None
    return answer(
        {
            "job": redact_template_secrets(job, filled.secrets),
            "words": timing["words"],
            "next": timing["next"],
            "name_taken": is_name_taken,
            "document": services.context.hooks.template_form(jobs[0]),
        }
    )


@router.post(
    "/{category}/{name}/install",
    status_code=201,
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(TemplateRequest),
)
@needs("job:create")
async def install_template(
    request: Request, category: str, name: str, key: Key, namespace: Namespace = None
) -> Reply[Job]:
    """Create a job from a template and the given values.

    The job's tags record which template it came from.
    """
    services = services_of(request)
    body = await read_object(request)
    filled = _requested_job(services, category, name, namespace, body)
    jobs = await services.gate.jobs.create(
        [filled.reference], actor=actor_of(request), request_id=key
    )
    headers = {"Location": f"/api/v1/jobs/{jobs[0].id}"}
    return answer(job_model(services, jobs[0]), 201, headers)


@router.post(
    "/{category}/{name}/check",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(TemplateRequest),
)
@needs("job:create")
async def check_template(
    request: Request,
    category: str,
    name: str,
    key: Key,
    namespace: Namespace = None,
    wait: Annotated[str, Query(description="The check's timeout, at most 10m.")] = "30s",
) -> Reply[TemplateCheck]:
    """Test a template's requirements on the machine that would run its job.

    The check runs as a temporary job, and needs the permissions to create and run that job. The
    status is 409 if the template has no check, or if no machine can run it.
    """
    services = services_of(request)
    body = await read_object(request)
    filled = _requested_job(services, category, name, namespace, body)
    job = check_job(services, filled.template, filled.document, filled.spec)
    result = await run_check(services, job, timeout_us(wait), actor=actor_of(request), key=key)
    return answer(redact_template_secrets(result, filled.secrets))


class _RequestedJob(NamedTuple):
    """A valid job from a template.

    Attributes:
        reference: the document that refers to the template.
        document: the whole job.
        secrets: the texts to redact.
    """

    template: Template
    reference: Document
    document: Document
    spec: JobSpec
    secrets: tuple[str, ...]


def _requested_job(
    services: Services, category: str, name: str, namespace: str | None, body: Document
) -> _RequestedJob:
    reject_unknown_fields(body, _INSTALL_KEYS)
    for key in ("name", "namespace", "version"):
        if not isinstance(body.get(key, ""), str):
            raise invalid(key, f"{body[key]!r:.60} is not a string", "put it in quotes")
    if not isinstance(body.get("enabled", True), bool):
        raise invalid("enabled", f"{body['enabled']!r:.60} is not a boolean", "true or false")
    if namespace is None:
        namespace = body.get("namespace") or None
    shelf, template = find_template(services, category, name, namespace, body.get("version", ""))
    job_namespace = _job_namespace(services, shelf, namespace, body.get("namespace"))
    values = body.get("values")
    if not body.get("version") and isinstance(values, dict):
        template = default_version(shelf, values)
    return _filled(services, template, job_namespace, body)


def _filled(
    services: Services, template: Template, namespace: str, body: Document
) -> _RequestedJob:
    given, code = body.get("values") or {}, {"code": body["code"]} if body.get("code") else {}
    zone = services.gate.jobs.defaults.timezone
    values = validate_template_values(template, with_default_zone(template, given, zone))
    check_paths(template, values, has_code=bool(template.code or code))
    document = code | job_from_template(
        template,
        values,
        namespace=namespace,
        name=body.get("name") or "",
        enabled=body.get("enabled"),
    )
    secrets = template_secrets(template, values)
    spec, enabled = parse_template_job(document, secrets, services.gate.jobs.defaults)
    reference = {"name": spec.name, "namespace": spec.namespace, "enabled": enabled, **code}
    reference |= {"template": template.ref, "version": template.version, "values": given}
    return _RequestedJob(template, reference, document, spec, secrets)


def _job_namespace(
    services: Services, shelf: CatalogEntry, searched: str | None, requested: str | None
) -> str:
    """Return the namespace of a new job, whose template was found in the `searched` one."""
    namespace = requested or (searched if shelf.namespace != BUILT_IN else None) or "default"
    if shelf.namespace not in (BUILT_IN, SHARED, namespace):
        reason = f"{namespace!r} differs from the template's namespace, {shelf.namespace!r}"
        raise invalid("namespace", reason, f"publish the template in {SHARED}, or omit namespace")
    ref = shelf.newest.ref
    own = find(by_name(catalogue_of(services)), ref, namespace)
    if own is not None and own.namespace != shelf.namespace:
        reason = f"{namespace!r} has another template with the name {ref}"
        raise invalid("namespace", reason, "install that one, or choose another namespace")
    return namespace
