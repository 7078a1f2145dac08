"""REST routes that show a job's template, and upgrade the job to another version of it."""

from __future__ import annotations

from functools import partial
from typing import Final

from fastapi import Depends
from starlette.requests import Request

from app.api.body import (
    read_object,
)
from app.api.deps import Key, actor_of, confirm_read, job_response, services_of
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job
from app.api.problems import Refusal, Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.templates.api_common import catalogue_of, default_version, reject_unknown_fields
from app.features.templates.documents import instance_document
from app.features.templates.instances import TemplateInstance, installed_values, template_instance
from app.features.templates.marketplace import by_name
from app.features.templates.redaction import redact_template_secrets
from app.features.templates.schemas import (
    JobTemplate,
    TemplateUpgrade,
    UpgradeRequest,
)
from app.features.templates.upgrade import (
    UpgradePlan,
    plan_upgrade,
    redacted_changes,
    redacted_values,
)
from app.node.services import Services
from app.writes.secret_holders import may_move_secret
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.job import Document
from engine.model.jobs.job import Job as StoredJob
from engine.model.templates.template import Template
from engine.model.templates.template_document import (
    variable_document,
)

router = ApiRouter(
    prefix="/api/v1/jobs",
    needs="job:read",
    tags=["templates"],
    dependencies=[Depends(confirm_read)],
)
_UPGRADE_KEYS: Final = ("values", "version", "dry_run", "resolve", "unset", "adopt_edits")


@router.get("/{ref:jobref}/template", responses=errors(404))
async def read_job_template(request: Request, ref: str) -> Reply[JobTemplate]:
    """Show the template, the version and the values of a job."""
    services = services_of(request)
    job = find_job(services, ref)
    instance = template_instance(job, by_name(catalogue_of(services)))
    if instance is None:
        raise Refusal("NOT_FOUND", f"job {job.name} was not created from a template")
    document = services.context.hooks.template_form(job)
    return fetched(request, {**instance_document(instance), "document": document})


@router.post(
    "/{ref:jobref}/template/upgrade",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(UpgradeRequest),
)
@needs("job:update")
async def upgrade_job(request: Request, ref: str, key: Key) -> Reply[TemplateUpgrade]:
    """Upgrade a job to another version of its template or to other values.

    Local edits to the job are preserved. With `dry_run`, the response only shows what would change
    and which fields both sides changed. Otherwise the request is refused until every such conflict
    is decided in `resolve`, such as `{"timeout": "mine", "*": "theirs"}`.

    `base` is the old template version with its values filled in, `mine` is the current job, and
    `theirs` is the new version with its values filled in. `needs` lists the variables that must
    first be given in `values`.
    """
    services = services_of(request)
    job = services.view.opened(find_job(services, ref))
    body = await read_object(request)
    reject_unknown_fields(body, _UPGRADE_KEYS)
    dry_run, values, resolve = (
        body.get("dry_run", False),
        body.get("values") or {},
        body.get("resolve") or {},
    )
    unset, adopt_edits = body.get("unset", []), body.get("adopt_edits", False)
    for field, value in (("dry_run", dry_run), ("adopt_edits", adopt_edits)):
        if not isinstance(value, bool):
            raise invalid(field, f"{value!r:.60} is not a boolean", "true or false")
    for field, value in (("values", values), ("resolve", resolve)):
        if not isinstance(value, dict):
            raise invalid(field, f"{value!r:.60} is not an object", 'send {"key": ...}')
    if not isinstance(unset, list) or any(
        type(name) is not str or name in values for name in unset
    ):
        raise invalid("unset", "is not a list of variables", "name only those without a new value")
    instance = _instance(services, job)
    new = _target_version(instance, body.get("version") or "", values)
    actor = actor_of(request)
    plan = plan_upgrade(
        instance,
        new,
        values,
        resolve,
        services.gate.jobs.defaults,
        unset=unset,
        adopt_edits=adopt_edits,
        may_move_secret=partial(may_move_secret, services.context.view, job, actor),
    )
    if dry_run:
        would = await _preview_upgrade(services, plan, job, actor)
        return answer(_plan_document(services, instance, plan, would))
    _refuse_unfinished(instance, plan)
    if plan.new.version == plan.old.version and not (values or unset):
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
        secrets=plan.stored_secrets,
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
    instance = template_instance(job, by_name(catalogue_of(services)))
    if instance is None:
        hint = "install one with POST /api/v1/templates/{category}/{name}/install"
        raise Refusal(
            "CONFLICT",
            f"job {job.name} was not created from a template",
            [Problem("ref", "refers to a job that has no template", hint)],
        )
    if instance.catalog_entry is None:
        raise not_found(
            "template", instance.ref, "publish the template again, or edit the job manually"
        )
    return instance


def _target_version(instance: TemplateInstance, version: str, values: Document) -> Template:
    assert instance.catalog_entry is not None, "the caller has checked that the template exists"
    if not version:
        template = instance.template or instance.catalog_entry.newest
        installed = installed_values(template, instance.job)
        given = {name: value for name, value in values.items() if value not in (None, "", HIDDEN)}
        return default_version(instance.catalog_entry, installed | given)
    new = instance.catalog_entry.version(version) if isinstance(version, str) else None
    if new is None:
        versions = ", ".join(template.version for template in instance.catalog_entry.versions)
        raise invalid(
            "version", f"{version!r:.60} is not a version of this template", f"one of {versions}"
        )
    return new


def _refuse_unfinished(instance: TemplateInstance, plan: UpgradePlan) -> None:
    """Refuse an upgrade plan that has missing values or unresolved conflicts."""
    if plan.needs:
        raise InvalidDocument(
            Problem(f"values.{variable.name}", reason, variable.description or variable.title)
            for variable, reason in plan.needs
        )
    if plan.conflicts:
        message = "the job and the template both changed"
        reason = "was changed in both the job and the template"
        if instance.template is None:
            message = f"version {instance.version} is no longer stored, so choose a side for"
            reason = "differs between the job and the new version"
        raise Refusal(
            "CONFLICT",
            f"{message} {', '.join(plan.conflicts)}",
            [Problem(name, reason, "set resolve to mine or theirs") for name in plan.conflicts],
        )


def _plan_document(
    services: Services, instance: TemplateInstance, plan: UpgradePlan, job: StoredJob
) -> TemplateUpgrade:
    assert instance.catalog_entry is not None, "the caller has checked that the template exists"
    return {
        "job": redact_template_secrets(job_response(services, job), plan.secrets),
        "template": instance.ref,
        "from_version": plan.old.version,
        "to_version": plan.new.version,
        "news": instance.catalog_entry.news(plan.old.version, plan.new.version),
        "values": redacted_values(plan, instance.job),
        "changes": redacted_changes(plan),
        "conflicts": plan.conflicts,
        "needs": [
            {"name": variable.name, "reason": reason, **variable_document(variable)}
            for variable, reason in plan.needs
        ],
    }
