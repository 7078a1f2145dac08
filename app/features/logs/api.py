"""Routes that read, follow, download, compare and search the logs of runs."""

from __future__ import annotations

import asyncio
import codecs
from base64 import b64encode
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.background import BackgroundTask
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from app.api.deps import Cursor, confirm_read, instant, services_of, timeout_us
from app.api.envelope import errors
from app.api.job_lookup import find_job
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.executions.queries import find_execution, page_of_runs
from app.features.executions.schemas import ExecutionDetail
from app.features.logs.attempt_log import POLL_S, AttemptLog, copied_log, open_log
from app.features.logs.lines import Pattern, select_lines
from app.features.logs.new_lines import find_new_lines
from app.features.logs.schemas import LogBytes, LogLines, LogMatches, NewLines, Output
from app.features.logs.search import SEARCHED_STATUSES, search_logs
from app.node.services import Services
from engine.core.clock import SECOND_US
from engine.logs.store import LogId

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["executions"],
    dependencies=[Depends(confirm_read)],
)

RECHECK_US: Final = 2 * SECOND_US
SEARCH_S: Final = 2.0
RUN_SEARCH_S: Final = 20.0
RANGE_BYTES_MAX: Final = 4 << 20
OUTPUT_BYTES_MAX: Final = 64 << 10
SEARCHED_RUNS: Final = 20
SEARCHED_RUNS_OF_ALL_JOBS: Final = 200
PAGE_SEARCH_S: Final = 10.0

Attempt = Annotated[
    int | None, Query(ge=1, description="The attempt. By default, the latest that has begun.")
]
Wait = Annotated[str, Query(description="How long to wait for more output, at most 10m.")]
_PATTERN: Final = "A regular expression (RE2). Begin it with `(?i)` to ignore case."
PatternQuery = Annotated[str, Query(min_length=1, max_length=1_000, description=_PATTERN)]
Since = Annotated[
    str | None, Query(description="Only runs that ended or were due since this time (RFC 3339).")
]
Until = Annotated[
    str | None, Query(description="Only runs that ended or were due before this time (RFC 3339).")
]


@router.get("/executions/{execution_id}/logs", responses=errors(400, 404))
async def read_log_lines(
    request: Request,
    execution_id: str,
    attempt: Attempt = None,
    start: Annotated[
        int, Query(description="The first line, from 1. -10 means the last ten lines.")
    ] = 1,
    limit: Annotated[int, Query(ge=1, le=10_000, description="The most lines to return.")] = 1_000,
    pattern: Annotated[
        str, Query(max_length=1_000, description=f"Only matching lines. {_PATTERN}")
    ] = "",
) -> Reply[LogLines]:
    """Read or search the lines of an attempt's log, with their times and streams.

    A search returns after two seconds. Continue it from `next_start` until that is null.
    """
    if not start:
        raise invalid("start", "must not be 0", "lines count from 1, or from -1 at the end")
    search = await run_in_threadpool(Pattern, pattern) if pattern else None
    async with copied_log(services_of(request), execution_id, attempt) as (_, (reader, status)):
        count = await run_in_threadpool(lambda: reader.line_count)
        first = start if start > 0 else max(1, count + start + 1)
        lines, following = await run_in_threadpool(
            select_lines, reader, first, limit, search, SEARCH_S
        )
    return answer({**status, "line_count": count, "lines": lines, "next_start": following})


@asynccontextmanager
async def _grown_log(
    services: Services, execution_id: str, attempt: int | None, seen: tuple[int, int], wait: str
) -> AsyncIterator[tuple[ExecutionDetail, AttemptLog]]:
    """Provide a run and its log, once that is beyond the attempt and offset `seen`, or is over."""
    clock, store = services.clock, services.context.dispatch.logs
    until_us = clock.monotonic_us() + timeout_us(wait)
    while True:
        before = services.view.execution(execution_id)
        run = await find_execution(services, execution_id)
        async with open_log(services, run, attempt) as log:
            number, state = log.status["attempt"], log.status["state"]
            # The offset belongs to the attempt that the caller saw. A later attempt is new from its
            # start.
            is_new = log.reader.size > (seen[1] if number == seen[0] or attempt else 0)
            # An open run may start another attempt, which matters unless the caller named one.
            may_grow = state in ("running", "copying") or (before is not None and not attempt)
            if is_new or not may_grow or clock.monotonic_us() >= until_us:
                yield run, log
                return
        # Opening a log is expensive, so only its size is polled until something changes.
        log_id, recheck_us = LogId(run["id"], number or 1), clock.monotonic_us() + RECHECK_US
        size = log.reader.file_size
        while clock.monotonic_us() < min(recheck_us, until_us):
            await asyncio.sleep(POLL_S)
            has_grown = await run_in_threadpool(store.size, log_id) != size
            if has_grown or services.view.execution(execution_id) != before:
                break


@router.get("/executions/{execution_id}/logs/bytes", responses=errors(400, 404))
async def read_log_bytes(
    request: Request,
    execution_id: str,
    attempt: Attempt = None,
    offset: Annotated[int, Query(ge=0, description="The first byte, from 0.")] = 0,
    wait: Wait = "0s",
) -> Reply[LogBytes]:
    """Read up to 4 MiB of an attempt's log. To follow it, ask for the next offset with `wait`."""
    seen = attempt or 0, offset
    async with _grown_log(services_of(request), execution_id, attempt, seen, wait) as (_, log):
        data, started_us = await run_in_threadpool(
            lambda: (b"".join(log.reader.read(offset, RANGE_BYTES_MAX)), log.reader.started_us)
        )
    return answer({**log.status, "data": b64encode(data).decode(), "started_us": started_us})


@router.get(
    "/executions/{execution_id}/logs/download",
    response_class=Response,
    responses={200: {"content": {"text/plain": {}}}, **errors(400, 404)},
)
async def download_log(request: Request, execution_id: str, attempt: Attempt = None) -> Response:
    """Download an attempt's whole log as plain text. A last line says if a part is missing."""
    stack = AsyncExitStack()
    opened = copied_log(services_of(request), execution_id, attempt)
    _, (reader, status) = await stack.enter_async_context(opened)
    notice = [f"\n[{status['notice']}]\n".encode()] if status["notice"] else []
    name = f"{execution_id}-attempt-{status['attempt']}.log"
    return StreamingResponse(
        (part for parts in (reader.read(0, reader.size), notice) for part in parts),
        media_type="text/plain; charset=utf-8",
        headers={
            "Content-Disposition": f'attachment; filename="{name}"',
            "X-Content-Type-Options": "nosniff",
        },
        background=BackgroundTask(stack.aclose),
    )


@router.get("/executions/{execution_id}/output", responses=errors(400, 404))
async def read_output(
    request: Request,
    execution_id: str,
    after: Annotated[str, Query(description="The `next` value from the previous response.")] = "",
    wait: Wait = "0s",
) -> Reply[Output]:
    """Show the latest 64 KiB of a command's output. `/logs` has all of it."""
    try:
        attempt, offset = map(int, (after or "0-0").split("-"))
    except ValueError:
        hint = "use `next` from the previous response"
        raise invalid("after", f"{after[:60]!r} is not an output position", hint) from None
    seen = attempt, offset
    async with _grown_log(services_of(request), execution_id, None, seen, wait) as (run, log):
        reader, number = log.reader, log.status["attempt"]
        offset = offset if number == attempt else 0
        start = max(offset, reader.size - OUTPUT_BYTES_MAX)
        data = await run_in_threadpool(b"".join, reader.read(start, OUTPUT_BYTES_MAX))
    has_log = bool(reader.size) and log.status["state"] != "excerpt"
    decoder = codecs.getincrementaldecoder("utf-8")(errors="replace")
    text = decoder.decode(data, reader.is_finished).replace("\x00", "\ufffd") * has_log
    end = start + len(data) - len(decoder.getstate()[0])
    return answer(
        {
            "attempt": number * has_log,
            "text": text,
            "next": f"{number}-{end}" if has_log else after,
            "missed": has_log and start > offset,
            "status": run["status"],
            "node_id": run["node_id"],
        }
    )


@router.get("/executions/{execution_id}/logs/new-lines", responses=errors(400, 404))
async def read_new_lines(
    request: Request, execution_id: str, attempt: Attempt = None
) -> Reply[NewLines]:
    """List the lines of a log that the three successful runs before it did not have.

    Lines that differ only in times, numbers, paths and IDs count as equal.
    """
    return answer(await find_new_lines(services_of(request), execution_id, attempt))


@router.get("/jobs/{ref:jobref}/logs", responses=errors(400, 404))
async def search_job_logs(
    request: Request,
    ref: str,
    pattern: PatternQuery,
    since: Since = None,
    until: Until = None,
    cursor: Cursor = None,
) -> Reply[LogMatches]:
    """Search the logs of a job's runs, 20 runs at a time, for up to 100 lines of each log."""
    services, search = services_of(request), await run_in_threadpool(Pattern, pattern)
    page = await page_of_runs(
        services,
        job_id=find_job(services, ref).id,
        statuses=SEARCHED_STATUSES,
        since_us=instant(since, "since") if since else None,
        until_us=instant(until, "until") if until else None,
        limit=SEARCHED_RUNS,
        cursor=cursor,
    )
    return answer(await search_logs(services, page, search, log_limit_s=RUN_SEARCH_S))


@router.get("/logs", responses=errors(400))
async def search_all_logs(
    request: Request,
    pattern: PatternQuery,
    namespace: str | None = None,
    since: Since = None,
    until: Until = None,
    cursor: Cursor = None,
) -> Reply[LogMatches]:
    """Search the logs of all jobs, 200 runs at a time, for up to 100 lines of each log.

    A log is searched for two seconds at most, and a request opens no further log after ten.
    `notices` names every log that was not searched to its end.
    """
    services, search = services_of(request), await run_in_threadpool(Pattern, pattern)
    page = await page_of_runs(
        services,
        job_id=None,
        statuses=SEARCHED_STATUSES,
        namespace=namespace,
        since_us=instant(since, "since") if since else None,
        until_us=instant(until, "until") if until else None,
        limit=SEARCHED_RUNS_OF_ALL_JOBS,
        cursor=cursor,
    )
    return answer(
        await search_logs(services, page, search, log_limit_s=SEARCH_S, total_limit_s=PAGE_SEARCH_S)
    )
