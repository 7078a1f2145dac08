"""REST routes for policy previews, the built-in policy library and exception approval."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict
from functools import partial
from itertools import islice
from typing import Final, cast

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import documents, errors, json_body
from app.api.problems import Reply, answer, fetched, not_found
from app.api.resource_schemas import shapes_of
from app.api.routing import ApiRouter, check, needs
from app.features.policies.builtin_policies import load_builtin_policies
from app.features.policies.schemas import PolicyPreview, PolicyShelf
from app.features.policies.writes import ExceptionWrites
from app.node.services import Services
from engine.guard.policy.cache import readable_specs
from engine.guard.policy.preview import preview
from engine.guard.policy.requests import connection_urls
from engine.guard.policy.rules import Subject, job_subject, step_subjects
from engine.guard.policy.samples import failed_policy_tests
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS
from engine.model.kinds.exception import ExceptionSpec
from engine.model.kinds.policy import PolicySpec
from engine.model.resource import Resource

router = ApiRouter(
    prefix="/api/v1", needs="policy:read", tags=["policies"], dependencies=[Depends(confirm_read)]
)

POLICY: Final = KINDS["policy"]
EXCEPTION: Final = KINDS["exception"]
PREVIEW_SUBJECTS_MAX: Final = 50_000
"""Maximum number of jobs or resources that a policy preview checks, in name order.

Checking this many takes a few seconds on one CPU.
"""


@router.post(
    "/policies/-/preview",
    responses=errors(400),
    openapi_extra=json_body(shapes_of(POLICY).request),
)
async def preview_policy(request: Request) -> Reply[PolicyPreview]:
    """Preview a policy's effect on existing jobs or resources, without saving it.

    The response also points out rules that look mistaken. At most 50,000 jobs are checked.
    """
    written = POLICY.read(await read_object(request))
    spec = PolicySpec.model_validate(written.body)
    result = await run_in_threadpool(_preview, services_of(request), written.name, spec)
    return answer(result)


@router.get("/policies/-/library")
async def list_policy_library(request: Request) -> Reply[PolicyShelf]:
    """List the policies bundled with Chronos, as documents that are ready to save."""
    policies = load_builtin_policies()
    return fetched(request, {"policies": list(policies), "total": len(policies)})


@router.post(
    "/exceptions/{ref:jobref}/-/approve",
    responses=documents(200, shapes_of(EXCEPTION).one, 404, 409, 503),
)
@needs("exception:approve")
async def approve_exception(request: Request, ref: str, key: Key) -> Reply[Document]:
    """Approve a policy exception, which then applies until it expires.

    The user who requested or owns the exception cannot approve it.
    """
    services = services_of(request)
    actor, exception = actor_of(request), _exception(services, ref)
    check(request, "exception:approve", exception.namespace)
    await services.gate.writer(ExceptionWrites).approve(exception, actor=actor, request_id=key)
    return answer(EXCEPTION.document(_exception(services, ref)) | {"used_by": []})


def _exception(services: Services, ref: str) -> Resource:
    exception = services.view.resource(EXCEPTION.key(ref))
    if exception is None:
        raise not_found("exception", ref, "use a name listed by GET /api/v1/exceptions")
    return exception


def _preview(services: Services, name: str, spec: PolicySpec) -> PolicyPreview:
    resources = services.view.resources("exception")
    exceptions = [
        (resource.namespace, exception_spec)
        for resource, exception_spec in readable_specs(ExceptionSpec, resources)
    ]
    subjects = islice(_subjects(services, spec), PREVIEW_SUBJECTS_MAX)
    urls = connection_urls(services.view.resources("connection"))
    result = preview(name, spec, subjects, exceptions, services.clock.now_us(), urls)
    failures = [asdict(failure) for failure in failed_policy_tests(name, spec)]
    return cast(PolicyPreview, result | {"tests": failures})


def _subjects(services: Services, spec: PolicySpec) -> Iterator[Subject]:
    """Yield the jobs or resources that a policy applies to and the caller may see."""
    if spec.applies_to_jobs:
        for job in services.view.jobs():
            if not (job.spec.runs_elsewhere and spec.applies_to_runs):
                yield job_subject(job.spec, job.enabled)
                yield from step_subjects(job.spec, job.enabled).values()
        return
    for resource in services.view.resources(spec.type):
        yield Subject(
            spec.type, resource.namespace, resource.name, partial(_resource_document, resource)
        )


def _resource_document(resource: Resource) -> Document:
    """Rebuild the document that the user wrote from a resource, with secrets redacted."""
    scope = {"namespace": resource.namespace} if resource.namespace else {}
    hidden = dict.fromkeys(resource.sealed, HIDDEN)
    return {**resource.body, **hidden, "name": resource.name, **scope}
