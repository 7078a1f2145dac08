"""The one way in which `chronosctl` applies documents: validate all of them, then write."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, cast

import typer

from app.cli.documents import FileDocument, is_job, reject_duplicate_jobs
from app.cli.recovery_keys import show_keys_of_new_backups
from app.cli.session import DONE, WOULD_CHANGE, exit_code, print_notice, print_warning
from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from engine.core.errors import Problem
from engine.core.ids import new_request_id

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

BATCH: Final = 500
BATCH_BYTES: Final = 8 << 20
APPLY_TIMEOUT_S: Final = 60.0
_FETCH_SINGLY_MAX: Final = 20
_PAGE: Final = 1_000
_DOCUMENT_INDEX: Final = re.compile(r"documents\[(\d+)\](\.?)")


def pack_code(client: ApiClient, entries: Sequence[FileDocument], *, dry_run: bool) -> None:
    """Replace each folder that a job names as its `code` with the hash of the packed folder."""
    if any(isinstance(entry.document.get("code"), str) for entry in entries):
        from app.cli.code import pack_folders  # slow to import

        pack_folders(client, entries, dry_run=dry_run)


def apply_all(
    client: ApiClient,
    entries: Sequence[FileDocument],
    *,
    dry_run: bool = False,
    detail: bool = False,
) -> list[types.AppliedDocument]:
    """Validate all documents, write those that differ, and return the results in their order.

    The node does the comparison, because only it knows the secrets that both sides show as `***`.

    Raises:
        ApiError: a document is invalid, and nothing was written. Or the cluster refused a write,
            and a notice says how far the command got.
    """
    pack_code(client, entries, dry_run=dry_run)
    results = _check_all(client, entries, detail)
    _check_references(entries, results, dry_run=dry_run)
    _announce_upgrades(results.values())
    changed = [
        index
        for index, row in sorted(results.items())
        if row["result"] != "unchanged" or row.get("repeats_secret")
    ]
    if not dry_run:
        written = _write(client, [entries[index] for index in changed])
        results |= {changed[position]: result for position, result in written.items()}
        show_keys_of_new_backups(client, written.values())
    return [results[index] for index in sorted(results)]


def _announce_upgrades(results: Iterable[types.AppliedDocument]) -> None:
    for result in results:
        if upgrade := result.get("upgrade"):
            versions = f"from {upgrade['from_version']} to {upgrade['to_version']}"
            lines = [f"{result['name']}: {upgrade['template']} goes {versions}"]
            notes = (news for news in upgrade["news"] if news["changes"])
            lines += [f"  {news['version']}: {news['changes']}" for news in notes]
            print_notice("\n".join(lines))


def outcome(result: types.AppliedDocument, *, dry_run: bool) -> str:
    """Return the result of applying a document in words, such as `would be created`."""
    is_planned = dry_run and result["result"] != "unchanged"
    return f"would be {result['result']}" if is_planned else result["result"]


def exit_if_changed(
    context: typer.Context, results: Iterable[types.AppliedDocument], usual: int = DONE
) -> None:
    """End a diff or a dry run that found changes, with the command's `usual` exit code."""
    if any(result["result"] != "unchanged" for result in results):
        raise typer.Exit(exit_code(context, WOULD_CHANGE, usual))


def _check_all(
    client: ApiClient, entries: Sequence[FileDocument], detail: bool
) -> dict[int, types.AppliedDocument]:
    """Validate all documents, and return their results by index, in the order of writing."""
    results: dict[int, types.AppliedDocument] = {}
    for batch in _batches(entries, "checked"):
        checked = _check(client, [entries[index] for index in batch], results.values(), detail)
        results |= zip(batch, checked, strict=True)
    return results


def _check(
    client: ApiClient,
    batch: Sequence[FileDocument],
    earlier: Iterable[types.AppliedDocument],
    detail: bool,
) -> list[types.AppliedDocument]:
    """Validate a batch, which may refer to what the `earlier` batches create."""
    try:
        return _send(client, batch, dry_run=True, detail=detail)
    except ApiError:
        # The names are sent only if needed, because they can be many.
        planned = [f"{row['kind']}/{row['name']}" for row in earlier if row["result"] == "created"]
        if not planned:
            raise
        return _send(client, batch, planned, dry_run=True, detail=detail)


def _check_references(
    entries: Sequence[FileDocument], results: Mapping[int, types.AppliedDocument], *, dry_run: bool
) -> None:
    """Refuse jobs that refer to something that does not exist. A dry run only warns about them."""
    problems, earlier = [], set[str]()
    for index, row in results.items():  # in the order of writing
        problems += [
            Problem(
                entries[index].location,
                f"there is no {key.replace('/', ' ', 1)}",
                "create it first",
            )
            for key in row.get("missing", ())
            if key not in earlier
        ]
        earlier.add(f"{'job' if is_job(row) else row['kind']}/{row['name']}")
    if problems and not dry_run:
        message = f"{problems[0].field}: {problems[0].reason}"
        details = [{"field": p.field, "reason": p.reason, "hint": p.hint} for p in problems]
        raise ApiError("CONFLICT", message, details, 409)
    for problem in problems:
        print_warning(problem)


def _write(client: ApiClient, entries: Sequence[FileDocument]) -> dict[int, types.AppliedDocument]:
    results: dict[int, types.AppliedDocument] = {}
    for batch in _batches(entries, "written"):
        try:
            documents = [entries[index] for index in batch]
            written = _send(client, documents, idempotency_key=new_request_id())
        except (ApiError, Unreachable) as error:
            is_refused = isinstance(error, ApiError) and error.status < 500
            if is_refused and len(entries) == 1:  # so nothing has been written
                raise
            print_notice(
                f"writing stopped after {len(results)} of {len(entries)} changes, and some of the "
                f"next {len(batch)} may be written too; to see what is left, run: chronosctl diff"
            )
            raise
        results |= zip(batch, written, strict=True)
    return results


def _send(
    client: ApiClient, batch: Sequence[FileDocument], planned: Sequence[str] = (), **options: Any
) -> list[types.AppliedDocument]:
    """Send one request, and replace the indexes in its error with the documents' locations."""

    def located(text: str) -> str:
        return _DOCUMENT_INDEX.sub(
            lambda match: (
                batch[int(match[1])].location + (": " if match[2] else "")
                if int(match[1]) < len(batch)
                else match[0]
            ),
            text,
        )

    body: types.DocumentsToApply = {"documents": [entry.document for entry in batch]}
    if planned:
        body["planned"] = list(planned)
    try:
        return client.apply_documents(body, **options)["documents"]
    except ApiError as error:
        error.message = located(error.message)
        for detail in error.details:
            detail.update(
                {key: located(detail[key]) for key in ("field", "reason") if key in detail}
            )
        raise


def _batches(entries: Sequence[FileDocument], done: str) -> Iterator[list[int]]:
    """Yield the indexes of the documents of each request, and print the progress in between.

    A document comes after those that it refers to. Resources refer to each other freely, so they
    share one request. Only legal holds need jobs to exist.
    """
    documents = [entry.document for entry in entries]
    batches = list(_bounded(documents, range(len(documents))))
    if len(batches) > 1:
        from engine.model.jobs.job_references import creation_order  # slow to import

        reject_duplicate_jobs(filter(is_job, documents))
        jobs = [index for index, document in enumerate(documents) if is_job(document)]
        holds = [
            index for index, document in enumerate(documents) if document.get("kind") == "hold"
        ]
        others = sorted({*range(len(documents))} - {*jobs, *holds})
        order = (jobs[position] for position in creation_order([documents[job] for job in jobs]))
        batches = [others, *_bounded(documents, order), holds]
    count = 0
    for batch in filter(None, batches):
        if count:
            print_notice(f"{count} of {len(documents)} documents {done}")
        yield batch
        count += len(batch)


def _bounded(documents: Sequence[Mapping[str, Any]], indexes: Iterable[int]) -> Iterator[list[int]]:
    """Split the indexes of documents into batches of bounded length and size."""
    batch: list[int] = []
    size = 0
    for index in indexes:
        length = len(json.dumps(documents[index], default=str))
        if batch and (len(batch) >= BATCH or size + length > BATCH_BYTES):
            yield batch
            batch, size = [], 0
        batch.append(index)
        size += length
    if batch:
        yield batch


def preview_jobs(client: ApiClient, entries: Sequence[FileDocument]) -> Iterator[types.AppliedJob]:
    """Yield what valid job documents would become, with the effect on fire times and costs."""
    documents = [entry.document for entry in entries]
    for batch in _bounded(documents, range(len(documents))):
        jobs = cast("list[types.JobDocument]", [documents[index] for index in batch])
        yield from client.jobs.apply({"jobs": jobs}, dry_run=True, detail=True)["jobs"]


def check_new(client: ApiClient, entries: Sequence[FileDocument]) -> list[Mapping[str, Any]]:
    """Return the jobs that the documents would create, without creating them.

    Raises:
        ApiError: a document is invalid, or a name is already taken.
    """
    if len(entries) == 1:
        return [client.jobs.create(cast("types.JobDocument", entries[0].document), dry_run=True)]
    results = apply_all(client, entries, dry_run=True)
    if taken := [result["name"] for result in results if result["result"] != "created"]:
        details = [{"field": "name", "reason": f"{name} is taken"} for name in taken]
        raise ApiError("CONFLICT", f"the name {taken[0]} is taken", details, 409)
    return [job for planned in preview_jobs(client, entries) if (job := planned["after"])]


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
