"""Policies beside their documents: previews, those to install, and approval of exceptions."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict
from functools import partial
from itertools import islice
from typing import Final

from fastapi import Depends
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.problems import answer, fetched, not_found
from app.api.routing import ApiRouter, check, needs
from app.api.schemas.envelope import Envelope, documents, takes
from app.api.schemas.policies import PolicyPreview, PolicyShelf
from app.api.schemas.resources import shapes_of
from app.services import Services
from app.workbench.policy_shelf import shelf
from engine.guard.policy.book import readable
from engine.guard.policy.preview import preview
from engine.guard.policy.rules import Subject, job_subject, step_subjects
from engine.guard.policy.samples import faults
from engine.model.job import Document
from engine.model.kinds import KINDS
from engine.model.kinds.exception import ExceptionSpec
from engine.model.kinds.policy import PolicySpec
from engine.model.redaction import HIDDEN
from engine.model.resource import Resource

router = ApiRouter(
    prefix="/api/v1", needs="policy:read", tags=["policies"], dependencies=[Depends(confirm_read)]
)

POLICY: Final = KINDS["policy"]
EXCEPTION: Final = KINDS["exception"]
LOOKED_AT_MAX: Final = 50_000
"""So many things a preview looks at, the first by their names: some seconds of one processor."""


@router.post(
    "/policies/-/preview",
    responses=documents(200, Envelope[PolicyPreview], 400),
    openapi_extra=takes(shapes_of(POLICY).request),
)
async def preview_policy(request: Request) -> Response:
    """Say what a policy would do to what exists, and which of its rules are odd; saves nothing.

    It looks at 50,000 jobs at most.
    """
    written = POLICY.read(await read_object(request))
    spec = PolicySpec.model_validate(written.body)
    found = await run_in_threadpool(_preview, services_of(request), written.name, spec)
    return answer(found)


@router.get("/policies/-/library", responses=documents(200, Envelope[PolicyShelf]))
async def list_policy_library(request: Request) -> Response:
    """List the policies that come with this build, as documents to save."""
    found = shelf()
    return fetched(request, {"policies": found, "total": len(found)})


@router.post(
    "/exceptions/{ref:jobref}/-/approve",
    responses=documents(200, shapes_of(EXCEPTION).one, 404, 409, 503),
)
@needs("exception:approve")
async def approve_exception(request: Request, ref: str, key: Key) -> Response:
    """Have an exception hold until its end; who asked for it, or owns it, may not."""
    services = services_of(request)
    actor, asked = actor_of(request), _exception(services, ref)
    check(request, "exception:approve", asked.namespace)
    await services.gate.exceptions.approve(asked, actor=actor, request_id=key)
    return answer(EXCEPTION.document(_exception(services, ref)) | {"used_by": []})


def _exception(services: Services, ref: str) -> Resource:
    found = services.view.resource(EXCEPTION.key(ref))
    if found is None:
        raise not_found("exception", ref, "a name of GET /api/v1/exceptions")
    return found


def _preview(services: Services, name: str, spec: PolicySpec) -> Document:
    known = services.view.resources("exception")
    exceptions = [(one.namespace, found) for one, found in readable(ExceptionSpec, known)]
    subjects = islice(_subjects(services, spec), LOOKED_AT_MAX)
    found = preview(name, spec, subjects, exceptions, services.clock.now_us())
    return found | {"tests": [asdict(one) for one in faults(name, spec)]}


def _subjects(services: Services, spec: PolicySpec) -> Iterator[Subject]:
    """What exists of the policy's type, as far as the caller may see it."""
    if spec.is_about_jobs:
        for job in services.view.jobs():
            if not (job.spec.runs_elsewhere and spec.rules_runs):
                yield job_subject(job.spec, job.enabled)
                yield from step_subjects(job.spec, job.enabled).values()
        return
    for one in services.view.resources(spec.type):
        yield Subject(spec.type, one.namespace, one.name, partial(_written, one))


def _written(resource: Resource) -> Document:
    """A thing of another kind as it was written, as far as its values tell."""
    place = {"namespace": resource.namespace} if resource.namespace else {}
    hidden = dict.fromkeys(resource.sealed, HIDDEN)
    return {**resource.body, **hidden, "name": resource.name, **place}
