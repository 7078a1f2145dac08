"""Lists, finds and waits for runs, in the replicated state (open) and the history (finished)."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from functools import partial
from heapq import nlargest
from operator import attrgetter
from typing import TYPE_CHECKING, Final, cast

from starlette.concurrency import run_in_threadpool

from app.api.deps import parse_choices
from app.api.job_lookup import find_job_id
from app.api.paging import decode_cursor, encode_cursor
from app.api.problems import not_found
from app.features.executions.dates import add_dates
from app.features.executions.schemas import Execution as ExecutionShape
from app.features.executions.schemas import (
    ExecutionDetail,
    Executions,
)
from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.model.jobs.job import Job
from engine.model.jobs.tags import has_tag
from engine.model.runs.execution import Execution, Status
from engine.model.runs.execution_document import execution_document
from engine.model.workflows.workflow import is_step

if TYPE_CHECKING:
    from app.node.services import Services

STOP_WAIT_US: Final = 6 * SECOND_US

POLL_S: Final = 0.02
HISTORY_WAIT_S: Final = 5.0
_OPEN: Final = "open"
_SORTED: Final = "sorted"
_order: Final = attrgetter("requested_us", "id")


async def page_of_job(
    services: Services,
    job_id: str,
    status: list[str] | None,
    limit: int,
    cursor: str | None,
    offset: int,
) -> Executions:
    """Return one page of a job's runs."""
    return await page_of_runs(
        services,
        job_id=job_id,
        statuses=parse_statuses(status),
        limit=limit,
        cursor=cursor,
        offset=offset,
    )


def parse_statuses(values: list[str] | None) -> list[str] | None:
    """Parse the `status` parameter, whose values may be lists separated by commas."""
    return parse_choices("status", values or (), [*Status], "a valid run status") or None


async def page_of_runs(
    services: Services,
    *,
    job_id: str | None,
    statuses: list[str] | None,
    namespace: str | None = None,
    since_us: Instant | None = None,
    until_us: Instant | None = None,
    limit: int,
    cursor: str | None,
    offset: int = 0,
    words: Sequence[str] = (),
    ids: Sequence[str] | None = None,
    tags: Sequence[tuple[str, str | None]] = (),
    outcome: str | None = None,
    with_steps: bool = True,
    sort: str | None = None,
) -> Executions:
    """Return one page of runs: open runs first, then finished runs from the history.

    With `sort`, the finished runs are in that order, and a cursor holds an offset.
    """
    view = services.view
    if sort and cursor:
        _, offset = decode_cursor(cursor, (str, int))
        cursor, offset = None, max(0, offset)
    position: tuple[int, str] | None = None
    in_history = cursor is not None and not cursor.startswith(_OPEN)
    if cursor is not None and not in_history:
        since, identity = decode_cursor(cursor[len(_OPEN) :], (int, str))
        position = (since, identity)
    runs = [] if outcome else view.open_executions(job_id)
    if job_id is not None:
        # Callers take a job's first run for its latest, so one that just finished must be listed.
        await catch_up(services)
    # There may be 100,000 open runs, so each filter is applied only if it is given.
    if statuses is not None:
        runs = [run for run in runs if run.status in statuses]
    if ids is not None:
        runs = [run for run in runs if run.id in ids]
    if not with_steps:
        runs = [run for run in runs if not is_step(run.job_id)]
    if since_us is not None:
        runs = [run for run in runs if run.requested_us >= since_us]
    if until_us is not None:
        runs = [run for run in runs if run.requested_us < until_us]
    if namespace is not None or words:
        runs = [run for run in runs if _matches(run, view.sent_by(run), namespace, words)]
    for tag in tags:
        runs = [run for run in runs if (job := view.sent_by(run)) and has_tag(job.spec.tags, tag)]
    total_open = len(runs)
    query_history = partial(
        services.queries.executions,
        job_id=job_id,
        status=statuses,
        namespace=namespace,
        since_us=since_us,
        until_us=until_us,
        words=words,
        ids=ids,
        tags=tags,
        outcome=outcome,
        with_steps=with_steps,
        sort=sort,
    )

    async def page(
        executions: list[ExecutionShape], finished: int, following: str | None
    ) -> Executions:
        await add_dates(services, executions)
        total, end = total_open + finished, offset + limit
        if sort:
            following = encode_cursor(_SORTED, end) if end < total else None
        return {"executions": executions, "total": total, "next_cursor": following}

    documents_shown: list[ExecutionShape] = []
    if not in_history:
        if position is not None:
            runs = [run for run in runs if _order(run) < position]
        ahead = nlargest(offset + limit + 1, runs, key=_order)[offset:]
        documents_shown = [describe_execution(run, view.sent_by(run)) for run in ahead[:limit]]
        if len(ahead) >= limit:
            last = ahead[limit - 1]
            _, _, total = await run_in_threadpool(query_history, limit=1)
            has_more = len(ahead) > limit or total > 0
            following = _OPEN + encode_cursor(*_order(last)) if has_more else None
            return await page(documents_shown, total, following)
    finished, following, total = await run_in_threadpool(
        query_history,
        limit=limit - len(documents_shown),
        cursor=cursor if in_history else None,
        offset=max(0, offset - total_open),
    )
    # A run may finish between the two queries. Show it once, in its finished state.
    ended = {document["id"] for document in finished}
    executions = [document for document in documents_shown if document["id"] not in ended] + cast(
        "list[ExecutionShape]", finished
    )
    return await page(executions, total, following)


def _matches(run: Execution, job: Job | None, namespace: str | None, words: Sequence[str]) -> bool:
    """Return whether an open run is in a namespace, and its job's name or its ID has all words."""
    if namespace is not None and (job is None or job.namespace != namespace):
        return False
    text = f"{job.name if job else ''} {run.id}".lower()
    return all(word in text for word in words)


async def find_job_execution(services: Services, ref: str, execution_id: str) -> ExecutionDetail:
    """Return an open or finished run of a given job.

    Raises:
        Refusal: NOT_FOUND if the run does not exist or belongs to another job.
    """
    job_id = await find_job_id(services, ref)
    execution = await find_execution(services, execution_id)
    if execution["job_id"] != job_id:
        raise _execution_not_found(execution_id)
    return execution


async def find_execution(services: Services, execution_id: str) -> ExecutionDetail:
    """Return an open or finished run with its attempts.

    Raises:
        Refusal: NOT_FOUND if the run does not exist.
    """
    execution = await load_execution(services, execution_id)
    if execution is None:
        # The run may have just finished and not be in the history yet.
        await catch_up(services)
        execution = await load_execution(services, execution_id)
    if execution is None:
        raise _execution_not_found(execution_id)
    return execution


def describe_execution(execution: Execution, job: Job | None) -> ExecutionShape:
    """Return the API representation of a run in the replicated state."""
    return cast("ExecutionShape", execution_document(execution, job))


async def _load_finished(services: Services, execution_id: str) -> ExecutionDetail | None:
    execution = await run_in_threadpool(services.queries.execution, execution_id)
    return cast("ExecutionDetail | None", execution)


async def load_execution(services: Services, execution_id: str) -> ExecutionDetail | None:
    """Return an open or finished run with its attempts, without waiting for the history."""
    open_one = services.view.execution(execution_id)
    if open_one is None:
        return await _load_finished(services, execution_id)
    document = execution_document(open_one, services.view.sent_by(open_one))
    document["attempts_detail"] = await run_in_threadpool(services.queries.attempts, execution_id)
    return cast("ExecutionDetail", document)


def _execution_not_found(execution_id: str) -> Exception:
    return not_found("execution", execution_id, "use an id listed by GET /api/v1/executions")


async def catch_up(services: Services) -> None:
    """Wait briefly for the history to catch up with this node, so that callers see their writes."""
    index = services.view.applied_index
    await run_in_threadpool(services.history.wait_for, index, HISTORY_WAIT_S)


async def wait_for_stop(services: Services, run: str) -> bool:
    """Wait a few seconds for a cancelled run's work to end. Return False if it has not."""
    if (stopping := services.view.execution(run)) and stopping.stop_reason:
        await wait_for_end(services, stopping, STOP_WAIT_US)
        return services.view.execution(run) is None
    return True


async def wait_for_end(
    services: Services, execution: Execution, patience_us: int
) -> ExecutionDetail | None:
    """Wait for a run to finish and return it, or return None after `patience_us`."""
    clock = services.clock
    begun = clock.monotonic_us()
    while services.view.execution(execution.id) is not None:
        waited_us = clock.monotonic_us() - begun
        if waited_us >= patience_us:
            return None
        # Poll less often as the wait grows, which delays the result by at most 2%.
        await asyncio.sleep(max(POLL_S, min(waited_us / 50 / SECOND_US, 1.0)))
    await catch_up(services)
    return await _load_finished(services, execution.id)
