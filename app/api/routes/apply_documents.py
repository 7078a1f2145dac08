"""Jobs and things of other kinds at once: the plan, or the plan carried out."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

from fastapi import Depends
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import read_object
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.problems import answer, invalid
from app.api.resources import planned_change
from app.api.routes.apply import carried_out, planned, result_of
from app.api.routing import ApiRouter
from app.api.schemas.apply_documents import AppliedDocuments, DocumentsToApply
from app.api.schemas.envelope import Envelope, documents, takes
from app.gate.policies import Violated, together
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import part_of
from engine.model import workflow_document
from engine.model.document import job_document
from engine.model.job import Document
from engine.model.kinds import KINDS
from engine.model.reader import one_of, shown

router = ApiRouter(prefix="/api/v1", needs="", tags=["kinds"], dependencies=[Depends(confirm_read)])

MOST: Final = 1_000
JOB: Final = "job"
JOBS: Final = (JOB, workflow_document.KIND)
"""Kinds of documents that stand for jobs."""


@router.post(
    "/apply",
    responses=documents(200, Envelope[AppliedDocuments], 400, 409, 503),
    openapi_extra=takes(DocumentsToApply),
)
async def apply_documents(
    request: Request, key: Key, dry_run: bool = False, detail: bool = False
) -> Response:
    """Create or update up to 1,000 things by their names; all are checked before any is written.

    Those that are no jobs are written first, all or none. With `dry_run` nothing is written;
    with `detail`, too, those that change are shown before and after.
    """
    services, actor = services_of(request), actor_of(request)
    given = _given(await read_object(request))
    jobs = [place for place, one in enumerate(given) if one.get("kind", JOB) in JOBS]
    others = [place for place in range(len(given)) if place not in set(jobs)]
    told = [(KINDS[given[place]["kind"]], given[place]) for place in others]
    wanted = [_as_job(given[place]) for place in jobs]
    names = [f"documents[{place}]" for place in jobs]
    how: dict[str, Any] = {
        "actor": actor,
        "request_id": part_of(key, "others"),
        "jobs": [_job_name(given[place]) for place in jobs],
    }
    problems: list[Problem] = []
    broken: list[Violated] = []
    results = dict.fromkeys(range(len(given)), "")
    try:
        results |= zip(
            others, await services.gate.resources.apply(told, dry_run=True, **how), strict=True
        )
    except InvalidDocument as error:
        problems += [_placed(one, others) for one in error.problems]
    except Violated as error:
        broken.append(error.at(_placed(one, others) for one in error.problems))
    try:
        live, after = await planned(services, wanted, names, actor, dry_run=dry_run)
        results |= zip(jobs, map(result_of, live, after), strict=True)
    except InvalidDocument as error:
        problems += error.problems
    except Violated as error:
        broken.append(error)
    if problems:
        raise InvalidDocument(problems)
    if broken:
        raise together(broken)
    if not dry_run:
        if told:
            results |= zip(others, await services.gate.resources.apply(told, **how), strict=True)
        if jobs:
            done = await carried_out(services, wanted, live, after, actor, key)
            results |= zip(jobs, (one["result"] for one in done), strict=True)
    rows = [
        {
            "kind": one.get("kind", JOB),
            "name": _shown_name(one),
            "result": results[place],
        }
        for place, one in enumerate(given)
    ]
    if dry_run and detail:
        shown = {place: planned_change(services, given[place]) for place in others}
        for place, before, job in zip(jobs, live, after, strict=True):
            shown[place] = {
                "before": job_document(before) if before else None,
                "after": job_document(job),
            }
        for place, row in enumerate(rows):
            if row["result"] != "unchanged":
                row.update(shown[place])
    return answer({"documents": rows})


def _as_job(document: Document) -> Document:
    if document.get("kind") == workflow_document.KIND:
        return workflow_document.as_job(document)
    return {name: one for name, one in document.items() if name != "kind"}


def _job_name(document: Document) -> str:
    """`namespace/name` of a job whose document has not been validated yet."""
    return f"{document.get('namespace') or 'default'}/{document.get('name')}"


def _shown_name(document: Document) -> str:
    """Its name, behind its namespace where it is in one."""
    kind = KINDS.get(document.get("kind", JOB))
    place = [] if kind and kind.is_global else [document.get("namespace") or "default"]
    return "/".join([*place, _name(document)])


def _given(body: Document) -> list[Document]:
    found = body.get("documents")
    if set(body) != {"documents"} or not isinstance(found, list) or not 1 <= len(found) <= MOST:
        hint = 'send {"documents": [...]}'
        raise invalid("documents", f"is not a list of 1 to {MOST} documents", hint)
    problems, seen = [], dict[tuple[object, ...], int]()
    for place, one in enumerate(found):
        here = f"documents[{place}]"
        if not isinstance(one, dict):
            problems.append(Problem(here, "is not an object", 'send {"kind": ..., "name": ...}'))
            continue
        kind = one.get("kind", JOB)
        if kind not in (*JOBS, *KINDS):
            reason = f"{shown(kind)} is not a kind"
            problems.append(Problem(f"{here}.kind", reason, one_of(kind, [*JOBS, *KINDS])))
        name = str(kind), one.get("namespace") or "default", str(_name(one))
        first = seen.setdefault(name, place)
        if first != place:
            reason = f"{'/'.join(map(str, name))} is documents[{first}], too"
            problems.append(Problem(f"{here}.name", reason, "keep one of them"))
    if problems:
        raise InvalidDocument(problems)
    return found


def _name(document: Document) -> Any:
    """By what a document is known among those of its kind."""
    kind = KINDS.get(str(document.get("kind", JOB)))
    return kind.name_in(document) if kind else document.get("name")


def _placed(problem: Problem, places: list[int]) -> Problem:
    """A problem of the other kinds, by its place among all documents."""
    number, _, field = problem.field.removeprefix("[").partition("]")
    return replace(problem, field=f"documents[{places[int(number)]}]{field}")
