"""Imports past runs from another system into the run history."""

from __future__ import annotations

from typing import Any

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import Key, actor_of, node_of, services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer
from app.api.routing import ApiRouter
from app.features.imports.history_batch import HistoryBatch
from app.features.imports.history_jobs import JobResolver
from app.features.imports.history_schemas import HistoryImport, HistoryImported
from app.features.imports.writes import Imported, ImportWrites
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.guard.caller import access_of
from engine.model.jobs.job import Document, Job
from engine.model.validation.names import NAME

router = ApiRouter(prefix="/api/v1/history", needs="execution:create", tags=["history"])

_FIELDS = ("label", "executions", "dry_run", "namespace", "job_mapping")


@router.post(
    "/import",
    responses=errors(400, 403, 409, 503),
    openapi_extra=json_body(HistoryImport),
)
@accepts(limits.BULK_BODY)
async def import_history(request: Request, key: Key) -> Reply[HistoryImported]:
    """Import a batch of past runs into the history, skipping invalid rows and duplicates.

    A batch may have up to 5,000 runs and 4 MB. Each run is imported only once. `completed_at`
    is required, and `refusals` lists the invalid rows. `jobs` lists the job that each name was
    matched to. A 409 means that another import with the same label is in progress: retry.
    """
    services = services_of(request)
    body = await read_object(request)
    label, rows, dry_run = _read_batch(body)
    node, jobs = node_of(request), services.view.jobs()
    writable = access_of(actor_of(request)).namespaces_with("execution:create")

    def lookup(reference: str) -> Job | None:
        """Return a job that the caller may see, or may import runs into."""
        job = node.view.job(reference)
        return job if job and job.namespace in writable else services.view.job(reference)

    resolver = await run_in_threadpool(JobResolver, jobs, lookup, *_read_matching(body))
    now = services.clock.now_us()
    batch = await run_in_threadpool(HistoryBatch, label, resolver, writable, rows, now)
    await run_in_threadpool(batch.use_stored_identities, node.history)
    done = Imported(0, ())
    if batch.rows:
        latest = node.view.latest_import_index()
        known = await run_in_threadpool(batch.stored_under_other_labels, node.history, latest)
        done = await services.gate.writer(ImportWrites).take(
            label,
            [row.run for row in batch.rows],
            actor=actor_of(request),
            request_id=key,
            dry_run=dry_run,
            owners=[row.owner for row in batch.rows],
            known=known,
        )
    duplicates = [batch.rows[index] for index in done.repeated]
    return answer(
        {
            "label": label,
            "imported": done.imported,
            "duplicates": len(duplicates),
            "refused": len(rows) - len(batch.rows),
            "duplicate_rows": [row.position for row in duplicates],
            "refusals": batch.refusals,
            "jobs": await run_in_threadpool(batch.report, node.history, duplicates),
            "dry_run": dry_run,
        }
    )


def _read_batch(body: Document) -> tuple[str, list[Any], bool]:
    problems = [
        Problem(name, "is not a known field", "one of " + ", ".join(_FIELDS))
        for name in body
        if name not in _FIELDS
    ]
    label, rows, dry_run = body.get("label"), body.get("executions"), body.get("dry_run", False)
    if not isinstance(label, str):
        problems.append(Problem("label", "is missing or not a string", "such as airflow-2026"))
    if not isinstance(rows, list) or not 1 <= len(rows) <= limits.IMPORT_RUNS.maximum:
        reason = (
            f"the batch has {len(rows)} runs, which is outside the limit"
            if isinstance(rows, list)
            else "is not a list"
        )
        problems.append(
            Problem(
                "executions", reason, f"send a list of 1 to {limits.IMPORT_RUNS.maximum} executions"
            )
        )
    if not isinstance(dry_run, bool):
        problems.append(Problem("dry_run", "is not a boolean", "true or false"))
    if problems or not isinstance(label, str) or not isinstance(rows, list):
        raise InvalidDocument(problems)
    return label, rows, bool(dry_run)


def _read_matching(body: Document) -> tuple[str, dict[str, str]]:
    namespace, mapping = body.get("namespace", ""), body.get("job_mapping", {})
    if not isinstance(namespace, str) or (namespace and not NAME.fullmatch(namespace)):
        raise InvalidDocument([Problem("namespace", "is not a name", "such as billing")])
    if not isinstance(mapping, dict) or not all(
        job and isinstance(job, str) for job in mapping.values()
    ):
        hint = 'such as {"Nightly build": "default/nightly"}'
        raise InvalidDocument([Problem("job_mapping", "does not map names to jobs", hint)])
    return namespace, mapping
