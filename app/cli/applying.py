"""Files of many jobs: compared with the cluster and written in few requests, with progress."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from typing import Any, Final

from app.cli.documents import reference
from app.cli.session import say
from app.client.client import Client
from app.client.errors import ApiError
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import new_request_id

Json = dict[str, Any]
BATCH: Final = 500
BATCH_BYTES: Final = 8 << 20
PATIENCE_S: Final = 60.0
_FEW: Final = 20
_PAGE: Final = 1_000
_NOT_THERE: Final = (404, 405)


def refuse_twins(documents: Sequence[Json]) -> None:
    """Refuse a file that has two documents of one job.

    Raises:
        InvalidDocument: it has.
    """
    seen: set[str] = set()
    for document in documents:
        name = reference(document)
        if name in seen:
            problem = Problem("name", f"{name} stands twice in the file", "keep one of them")
            raise InvalidDocument([problem])
        seen.add(name)


def plan(client: Client, documents: Sequence[Json], *, detail: bool = False) -> Iterator[Json]:
    """What applying each document would do, in order.

    The node compares, for it knows the secrets that both sides show as `***`.

    Raises:
        ApiError: a document is at fault.
    """
    for batch in _batches(documents, "checked"):
        yield from _apply(client, batch, dry_run=True, detail=detail)


def write_changes(client: Client, documents: Sequence[Json], plans: Sequence[Json]) -> None:
    """Write the documents that would change something."""
    from engine.model.job_references import creation_order  # slow to import

    changed = [
        document
        for document, one in zip(documents, plans, strict=True)
        if one["result"] != "unchanged"
    ]
    ordered = [changed[index] for index in creation_order(changed)]
    for batch in _batches(ordered, "written"):
        _apply(client, batch, idempotency_key=new_request_id())


def _apply(client: Client, batch: list[Json], **how: Any) -> list[Json]:
    """Apply a batch at once; job by job where a node of an older release does not know how."""
    try:
        found: list[Json] = client.apply_jobs(batch, **how)["jobs"]
    except ApiError as error:
        if error.status not in _NOT_THERE:
            raise _by_name(error, batch) from None
        dry_run = how.get("dry_run", False)
        found = [_apply_one(client, document, dry_run=dry_run) for document in batch]
    return found


def _apply_one(client: Client, document: Json, *, dry_run: bool) -> Json:
    """Create a job, or bring it to its document; what came of it, as `apply_jobs` tells it."""
    live = None
    if isinstance(document.get("name"), str):
        try:
            live = client.job(reference(document))
        except ApiError as error:
            if error.code != "NOT_FOUND":
                raise
    if live is None:
        result, after = "created", client.create_job(document, dry_run=dry_run)
    else:
        version = f'"{live["version"]}"'
        after = client.update_job(live["id"], document, if_match=version, dry_run=dry_run)
        result = "unchanged" if after["version"] == live["version"] else "updated"
    told = {"before": live, "after": after, "effect": after.get("effect")}
    return {"job": reference(document), "result": result, **told}


def check_new(client: Client, documents: Sequence[Json]) -> list[Json]:
    """The jobs that the documents would create.

    Raises:
        ApiError: a document is at fault, or a name is taken.
    """
    if len(documents) == 1:
        return [client.create_job(documents[0], dry_run=True)]
    refuse_twins(documents)
    plans = list(plan(client, documents, detail=True))
    taken = [one["job"] for one in plans if one["result"] != "created"]
    if taken:
        details = [{"field": "name", "reason": f"{name} is taken"} for name in taken]
        raise ApiError("CONFLICT", f"the name {taken[0]} is taken", details, 409)
    return [one["after"] for one in plans]


def jobs_of(client: Client, ids: Sequence[str]) -> list[Json]:
    """The jobs of these ids, in their order; many are looked for in the list of all."""
    if len(ids) <= _FEW:
        return [client.job(identity) for identity in ids]
    wanted, found = set(ids), dict[str, Json]()
    cursor: str | None = None
    while len(found) < len(ids):
        page = client.jobs(limit=_PAGE, cursor=cursor, sort="-created_at")
        found |= {job["id"]: job for job in page["jobs"] if job["id"] in wanted}
        cursor = page["next_cursor"]
        if cursor is None:
            break
    return [found[identity] for identity in ids if identity in found]


def _batches(documents: Sequence[Json], done: str) -> Iterator[list[Json]]:
    """The documents in requests of bounded size; how far they are is said where there are many."""
    batch: list[Json] = []
    size = count = 0
    for document in documents:
        length = len(json.dumps(document, default=str))
        if batch and (len(batch) >= BATCH or size + length > BATCH_BYTES):
            yield batch
            count += len(batch)
            say(f"{count} of {len(documents)} jobs {done}")
            batch, size = [], 0
        batch.append(document)
        size += length
    if batch:
        yield batch


def _by_name(error: ApiError, batch: Sequence[Json]) -> ApiError:
    """The same, with `jobs[3].schedule` told by the job's name."""

    def named(text: str) -> str:
        place, bracket, rest = text.removeprefix("jobs[").partition("]")
        if not (text.startswith("jobs[") and bracket and place.isdigit()):
            return text
        return (
            f"{rest.lstrip('.')} of {reference(batch[int(place)])}" if len(batch) > 1 else rest[1:]
        )

    details = [detail | {"field": named(detail.get("field", ""))} for detail in error.details]
    message = error.message
    if error.details:
        first = error.details[0].get("field", "")
        message = message.replace(first, named(first), 1) if first else message
    return ApiError(error.code, message, details, error.status)
