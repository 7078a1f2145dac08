"""Previews what creating or updating a job would do, so that a user can confirm it.

Nothing is written.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict
from typing import Any, Final

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import actor_of, services_of
from app.api.fire_times import effect_document, timing_document
from app.api.merge import changed_values, merged
from app.node.services import Services
from app.writes.job_refs import lookup_job
from app.writes.policies import REQUEST_WARNINGS, PolicyViolationError
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import new_request_id
from engine.guard.policy.rules import Violation
from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.short_form import expanded_patch
from engine.timing.effect import effect_of

FIRES: Final = 10


async def plan_of(request: Request, document: Document, ref: str = "") -> Document:
    """Return the plan for creating a job or, with `ref`, for merge-patching that job.

    Validation errors, policy violations and missing permissions are reported as part of the plan.
    """
    services, actor = services_of(request), actor_of(request)
    before = lookup_job(services.view, ref) if ref else None
    against: Sequence[Problem] = ()
    broken: Sequence[Violation] = ()
    after, warnings = None, dict[object, Violation]()
    token = REQUEST_WARNINGS.set(warnings)
    try:
        after = await _dry_run_write(services, document, actor, before)
    except (InvalidDocument, Refused) as error:
        against = error.problems or [Problem("", str(error))]
        broken = error.violations if isinstance(error, PolicyViolationError) else ()
    finally:
        REQUEST_WARNINGS.reset(token)
    is_same = before and after and before.version == after.version
    plan = {
        "action": "none" if is_same else "update" if before else "create",
        "job": f"{before.namespace}/{before.name}" if before else _name(document),
        "job_id": before.id if before else None,
        "version": before.version if before else None,
        "document": document,
        "allowed": after is not None,
        "against": [asdict(problem) for problem in against],
        "violations": [violation.to_document() for violation in broken],
        "warnings": [warning.to_document() for warning in warnings.values()],
        "differences": [],
        "preview": None,
        "effect": None,
        "cost": None,
    }
    if after is None:
        return plan
    return plan | await run_in_threadpool(_predict_effects, services, before, after)


async def _dry_run_write(
    services: Services, document: Document, actor: str, before: Job | None
) -> Job:
    """Return the job as it would be after the write, using a dry run.

    Raises:
        InvalidDocument: the job document is invalid.
        Refused: a policy, a missing permission or another job prevents the write.
    """
    jobs = services.gate.jobs
    options: dict[str, Any] = {"actor": actor, "request_id": new_request_id(), "dry_run": True}
    if before is None:
        return (await jobs.create([document], **options))[0]
    patched = merged(job_document(before), expanded_patch(document))
    return await jobs.update(before.id, patched, **options, said=document)


def _predict_effects(services: Services, before: Job | None, after: Job) -> Document:
    """Predict a job's fire times and, for an update, the changes to its fields and cost."""
    now, view = services.clock.now_us(), services.view
    coming = view.fires(after)
    outcome: Document = {"preview": timing_document(after, coming, now, FIRES, view)}
    if before is not None:
        old, new = (view.fires(version) if version.enabled else None for version in (before, after))
        outcome["effect"] = effect_document(effect_of(old, new, now))
        (outcome["cost"],) = services.context.hooks.estimate_costs(
            view, services.history, [(before, after)]
        )
        outcome["differences"] = changed_values(job_document(before), job_document(after))
    return outcome


def _name(document: Document) -> str:
    return f"{document.get('namespace') or 'default'}/{document.get('name', '')}"
