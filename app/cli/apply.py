"""Applies files with many jobs: compares them with the cluster and writes them in batches."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, cast

from app.cli.documents import reference
from app.cli.session import print_notice
from app.client.api import ApiClient
from app.client.errors import ApiError
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import new_request_id

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

BATCH: Final = 500
BATCH_BYTES: Final = 8 << 20
APPLY_TIMEOUT_S: Final = 60.0
_FETCH_SINGLY_MAX: Final = 20
_PAGE: Final = 1_000
_UNSUPPORTED_STATUSES: Final = (404, 405)


def reject_duplicate_jobs(documents: Sequence[Mapping[str, Any]]) -> None:
    """Reject a file that defines the same job twice.

    Raises:
        InvalidDocument: two documents have the same namespace and name.
    """
    seen: set[str] = set()
    for document in documents:
        name = reference(document)
        if name in seen:
            problem = Problem("name", f"{name} appears twice in the file", "keep one of them")
            raise InvalidDocument([problem])
        seen.add(name)


def plan(
    client: ApiClient, documents: Sequence[Mapping[str, Any]], *, detail: bool = False
) -> Iterator[types.AppliedJob]:
    """Yield what applying each job document would do, in order.

    The node does the comparison, because only it knows the secrets that both sides show as `***`.

    Raises:
        ApiError: a document is invalid.
    """
    for batch in _batches(documents, "checked"):
        yield from _apply(client, batch, dry_run=True, detail=detail)


def write_changes(
    client: ApiClient, documents: Sequence[Mapping[str, Any]], plans: Sequence[Mapping[str, Any]]
) -> None:
    """Apply only the job documents that would change something."""
    from engine.model.jobs.job_references import creation_order  # slow to import

    changed = [
        document
        for document, planned in zip(documents, plans, strict=True)
        if planned["result"] != "unchanged"
    ]
    ordered = [changed[index] for index in creation_order(changed)]
    for batch in _batches(ordered, "written"):
        _apply(client, batch, key=new_request_id())


def _apply(
    client: ApiClient,
    batch: Sequence[Mapping[str, Any]],
    *,
    key: str | None = None,
    dry_run: bool | None = None,
    detail: bool = False,
) -> list[types.AppliedJob]:
    """Apply a batch in one request, or job by job if the node runs an older release."""
    jobs = [_as_job(document) for document in batch]
    try:
        return client.jobs.apply(
            {"jobs": jobs}, dry_run=dry_run, detail=detail or None, idempotency_key=key
        )["jobs"]
    except ApiError as error:
        if error.status not in _UNSUPPORTED_STATUSES:
            raise _with_job_names(error, batch) from None
        return [_apply_one(client, job, dry_run=dry_run) for job in jobs]


def _as_job(document: Mapping[str, Any]) -> types.JobDocument:
    """Treat a document from a file as a job. The node validates it."""
    return cast("types.JobDocument", document)


def _apply_one(client: ApiClient, document: types.JobDocument, *, dry_run: bool | None) -> Any:
    """Create or update one job, and return a result in the format of `jobs.apply`."""
    live = None
    if isinstance(document.get("name"), str):
        try:
            live = client.jobs.read(reference(document))
        except ApiError as error:
            if error.code != "NOT_FOUND":
                raise
    if live is None:
        result, after = "created", client.jobs.create(document, dry_run=dry_run)
    else:
        version = live["version"]
        after = client.jobs.update(live["id"], document, if_match=version, dry_run=dry_run)
        result = "unchanged" if after["version"] == version else "updated"
    details = {"before": live, "after": after, "effect": after.get("effect")}
    return {"job": reference(document), "result": result, **details}


def check_new(client: ApiClient, documents: Sequence[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    """Return the jobs that the documents would create, without creating them.

    Raises:
        ApiError: a document is invalid, or a name is already taken.
    """
    if len(documents) == 1:
        return [client.jobs.create(_as_job(documents[0]), dry_run=True)]
    reject_duplicate_jobs(documents)
    plans = list(plan(client, documents, detail=True))
    taken_names = [planned["job"] for planned in plans if planned["result"] != "created"]
    if taken_names:
        details = [{"field": "name", "reason": f"{name} is taken"} for name in taken_names]
        raise ApiError("CONFLICT", f"the name {taken_names[0]} is taken", details, 409)
    return [job for planned in plans if (job := planned["after"])]


def jobs_of(client: ApiClient, ids: Sequence[str]) -> list[types.Job | types.ListedJob]:
    """Fetch the jobs with these IDs that still exist, in order. For many, use the job list."""
    if len(ids) <= _FETCH_SINGLY_MAX:
        try:
            return [client.jobs.read(identity) for identity in ids]
        except ApiError as error:
            if error.code != "NOT_FOUND":
                raise
    wanted_ids, jobs_by_id = set(ids), {}
    for job in client.jobs.list(limit=_PAGE, sort="-created_at"):
        if job["id"] in wanted_ids:
            jobs_by_id[job["id"]] = job
        if len(jobs_by_id) == len(wanted_ids):
            break
    return [jobs_by_id[identity] for identity in ids if identity in jobs_by_id]


def _batches(
    documents: Sequence[Mapping[str, Any]], done: str
) -> Iterator[list[Mapping[str, Any]]]:
    """Split documents into batches of bounded size, printing progress between batches."""
    batch: list[Mapping[str, Any]] = []
    size = count = 0
    for document in documents:
        length = len(json.dumps(document, default=str))
        if batch and (len(batch) >= BATCH or size + length > BATCH_BYTES):
            yield batch
            count += len(batch)
            print_notice(f"{count} of {len(documents)} jobs {done}")
            batch, size = [], 0
        batch.append(document)
        size += length
    if batch:
        yield batch


def _with_job_names(error: ApiError, batch: Sequence[Mapping[str, Any]]) -> ApiError:
    """Rewrite an error so that a field like `jobs[3].schedule` refers to the job by name."""

    def named(text: str) -> str:
        index, bracket, rest = text.removeprefix("jobs[").partition("]")
        if not (text.startswith("jobs[") and bracket and index.isdigit()):
            return text
        return (
            f"{rest.lstrip('.')} of {reference(batch[int(index)])}" if len(batch) > 1 else rest[1:]
        )

    details = [detail | {"field": named(detail.get("field", ""))} for detail in error.details]
    message = error.message
    if error.details:
        first = error.details[0].get("field", "")
        message = message.replace(first, named(first), 1) if first else message
    return ApiError(error.code, message, details, error.status)
