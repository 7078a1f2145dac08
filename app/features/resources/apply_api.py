"""Applies documents of all kinds together, or plans the result as a dry run."""

from __future__ import annotations

from typing import Final, cast

from fastapi import Depends
from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.resources.apply_plan import JOB_KINDS, ApplyPlan, key_of, kind_of, name_of
from app.features.resources.apply_schemas import AppliedDocument, AppliedDocuments, DocumentsToApply
from app.features.resources.separate_kinds import PLANNERS
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS
from engine.model.validation.hints import one_of, shown

router = ApiRouter(prefix="/api/v1", needs="", tags=["kinds"], dependencies=[Depends(confirm_read)])

_LIMITS: Final = f"1 to {limits.APPLIED_DOCUMENTS.amount} with at most {limits.APPLIED_JOBS.amount}"


@router.post(
    "/apply",
    responses=errors(400, 409, 503),
    openapi_extra=json_body(DocumentsToApply),
)
@accepts(limits.BULK_BODY)
async def apply_documents(
    request: Request, key: Key, dry_run: bool = False, detail: bool = False
) -> Reply[AppliedDocuments]:
    """Create or update resources, calendars, templates and up to 1,000 jobs by name.

    All documents are validated before any is written, and they may refer to each other. Resources
    are written first, atomically, and jobs last. With `dry_run`, nothing is written. If `detail` is
    also set, each changed document is shown before and after the change.
    """
    body = await read_object(request)
    planned = body.pop("planned", [])
    is_list = isinstance(planned, list) and all(isinstance(name, str) for name in planned)
    if not is_list or (planned and not dry_run):
        raise invalid("planned", "must be a list of KIND/NAME in a dry run", "leave it out")
    documents = _read_documents(body)
    plan = ApplyPlan(services_of(request), documents, planned, actor_of(request), key)
    await plan.validate(dry_run=dry_run)
    if not dry_run:
        await plan.write()
    rows = []
    for index, document in enumerate(documents):
        row: Document = {
            "kind": kind_of(document),
            "name": name_of(document),
            "result": plan.results[index],
        }
        if dry_run and plan.repeats_secret(index):
            row["repeats_secret"] = True
        if dry_run and detail and row["result"] != "unchanged":
            row |= plan.details(index)
        if row["result"] == "updated" and (changes := plan.changed_values(index)):
            row["changes"] = changes
        if upgrade := plan.upgrade(index):
            row["upgrade"] = upgrade
        if index in plan.missing:
            row |= {"missing": plan.missing[index]}
        rows.append(cast("AppliedDocument", row))
    return answer({"documents": rows})


def _read_documents(body: Document) -> list[Document]:
    submitted = body.get("documents")
    if (
        set(body) != {"documents"}
        or not isinstance(submitted, list)
        or not 1 <= len(submitted) <= limits.APPLIED_DOCUMENTS.maximum
        or sum(isinstance(item, dict) and kind_of(item) in JOB_KINDS for item in submitted)
        > limits.APPLIED_JOBS.maximum
    ):
        raise invalid("documents", f"is not a list of {_LIMITS}", 'send {"documents": [...]}')
    problems, first_indexes = [], dict[str, int]()
    kinds = (*JOB_KINDS, *PLANNERS, *KINDS)
    for index, document in enumerate(submitted):
        path = f"documents[{index}]"
        if not isinstance(document, dict):
            problems.append(Problem(path, "is not an object", 'send {"kind": ..., "name": ...}'))
            continue
        if (kind := kind_of(document)) not in kinds:
            reason = f"{shown(kind)} is not a kind"
            problems.append(Problem(f"{path}.kind", reason, one_of(kind, kinds)))
            continue
        name = key_of(kind, name_of(document))
        # Several versions of one template may be applied together.
        name += f" {document.get('version')}" if kind == "template" else ""
        if (first := first_indexes.setdefault(name, index)) != index:
            reason = f"{name} is already defined in documents[{first}]"
            problems.append(Problem(f"{path}.name", reason, "keep one of them"))
    InvalidDocument.raise_if_any(problems)
    return submitted
