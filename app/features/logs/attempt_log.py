"""Finds the log of an attempt, wherever it is, and says how complete it is."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from datetime import datetime
from itertools import product
from typing import TYPE_CHECKING, Final, NamedTuple

from starlette.concurrency import run_in_threadpool

from app.api.problems import not_found
from app.features.executions.queries import find_execution
from app.features.executions.schemas import AttemptDetail, ExecutionDetail
from app.features.logs.copier import LogCopier
from app.features.logs.schemas import LogState, LogStatus
from app.node.context import NodeContext
from engine.core.clock import MINUTE_US, SECOND_US
from engine.core.english import counted
from engine.core.errors import NotReady
from engine.core.files import atomic_path
from engine.core.ids import Instant
from engine.core.memory_budget import BUDGET, LOG_READER
from engine.logs.reader import LogReader
from engine.logs.store import LogId, cold_names
from engine.model.resource import DEPOT
from engine.model.targets.http_job import HttpJob

if TYPE_CHECKING:
    from app.node.services import Services

COPYING_US: Final = MINUTE_US
"""How long after its attempt's end, or its latest piece, the rest of a log is still expected."""
POLL_S: Final = 0.1
COPY_WAIT_US: Final = 3 * SECOND_US
"""How long a request waits for the rest of a log whose attempt has just ended."""
FETCH_S: Final = 10.0
MEMORY_WAIT_S: Final = 20.0
_NOTICES: Final = {
    "copying": "the rest of the log is still being copied from the machine that ran it",
    "incomplete": "the end of the log is missing, because the machine that ran it did not send it",
}
_GONE: Final = (
    "only an excerpt is available: the log was deleted for lack of space, is still on its worker, "
    "is on a node or in cold storage that cannot be reached, or predates the restore of a backup"
)
_NEVER_STORED: Final = "only an excerpt is available: the release that ran it kept no logs"
_TURNED_OFF: Final = (
    "no log is stored, because the job has output: 0; set keep_log: true to store it"
)
_OMISSION: Final = " characters left out]\n"
"""Earlier releases recorded only in its text that an excerpt is incomplete."""


class AttemptLog(NamedTuple):
    """An open log and its status."""

    reader: LogReader
    status: LogStatus


@asynccontextmanager
async def open_log(
    services: Services, run: ExecutionDetail, number: int | None
) -> AsyncIterator[AttemptLog]:
    """Provide an attempt's log, or its stored response if it has none.

    Args:
        services: those of a caller who may see the run.
        run: the run, with its attempts.
        number: the attempt; by default, the latest one that has begun.

    Raises:
        Refusal: NOT_FOUND if the run has no such attempt.
        LimitExceeded: the node has no memory for another reader.
    """
    ended = {attempt["attempt"]: attempt for attempt in run["attempts_detail"]}
    attempts = run["attempts"] - (run["status"] == "pending")
    if number is not None and not 1 <= number <= attempts:
        raise not_found("attempt", str(number), f"the run has {counted(attempts, 'attempt')}")
    number = number or attempts
    is_running = run["status"] == "running" and number == attempts and number not in ended
    log_id = LogId(run["id"], number)
    reader, state, notice = await _find(
        services.context, run, log_id, ended.get(number), is_running
    )
    with reader:
        status: LogStatus = {
            "attempt": number,
            "attempts": attempts,
            "status": run["status"],
            "state": state,
            "notice": notice or _NOTICES.get(state, ""),
            "size_bytes": reader.size,
        }
        async with BUDGET.reserve_async(services.team, LOG_READER, MEMORY_WAIT_S):
            yield AttemptLog(reader, status)


@asynccontextmanager
async def copied_log(
    services: Services, execution_id: str, attempt: int | None
) -> AsyncIterator[tuple[ExecutionDetail, AttemptLog]]:
    """Provide a run and its log, after a short wait if the rest of the log is on its way."""
    run = await find_execution(services, execution_id)
    until_us = services.clock.monotonic_us() + COPY_WAIT_US
    while True:
        async with open_log(services, run, attempt) as log:
            if log.status["state"] != "copying" or services.clock.monotonic_us() >= until_us:
                yield run, log
                return
        await asyncio.sleep(POLL_S)


async def _find(
    node: NodeContext,
    run: ExecutionDetail,
    log_id: LogId,
    attempt: AttemptDetail | None,
    is_running: bool,
) -> tuple[LogReader, LogState, str]:
    is_command = bool(run["request"] and run["request"]["method"] in ("RUN", HttpJob.METHOD))
    is_expected = bool(attempt and attempt.get("log_bytes"))
    # An attempt that was cut short may have a log, but reports no size.
    is_reported = bool(attempt and attempt["outcome"] in ("success", "failed"))
    reader = None
    if log_id.attempt and (is_expected or not is_reported or not is_command):
        may_be_elsewhere = is_expected or (not is_reported and (is_command or run["response"]))
        reader = await _open(node, log_id, fetches=bool(may_be_elsewhere), is_running=is_running)
    if is_running:
        return reader or LogReader.of_text("", 0), "running", ""
    if reader and (reader.is_finished or not is_command):
        return reader, "complete", ""
    ended_us = _instant((attempt or run)["completed_at"])
    latest_us = max(ended_us, reader.modified_us if reader else 0)
    if (reader or is_expected) and node.clock.now_us() - latest_us < COPYING_US:
        return reader or LogReader.of_text("", 0), "copying", ""
    if reader:
        return reader, "incomplete", ""
    if is_expected and await run_in_threadpool(_restore, node, log_id):
        return await _find(node, run, log_id, attempt, is_running)
    text = attempt["response"] if attempt else run["response"] * (log_id.attempt == run["attempts"])
    is_gone = is_expected or bool(attempt and attempt.get("log_missing_bytes"))
    notice = _GONE if is_gone else run.get("attempts_missing", "")
    if is_command and not notice and _OMISSION in text:
        notice = _NEVER_STORED
    if is_command and not (notice or text) and _stores_no_log(node, run):
        notice = _TURNED_OFF
    return LogReader.of_text(text, ended_us), "excerpt" if text or notice else "complete", notice


def _stores_no_log(node: NodeContext, run: ExecutionDetail) -> bool:
    job = node.view.job(run["job_id"])
    return job is not None and not job.spec.stores_log


async def _open(
    node: NodeContext, log_id: LogId, *, fetches: bool, is_running: bool
) -> LogReader | None:
    """Open this node's copy. Unless a running attempt is sending it here, complete it first."""
    store = node.dispatch.logs
    is_arriving = is_running and await run_in_threadpool(store.size, log_id) > 0
    if fetches and not is_arriving:
        with suppress(TimeoutError):
            async with asyncio.timeout(FETCH_S):
                await node.get(LogCopier).fetch(log_id)
    return await run_in_threadpool(store.open, log_id)


def _restore(node: NodeContext, log_id: LogId) -> bool:
    """Download a log from cold storage, and return whether it was there."""
    for depot, name in product(node.view.resources(DEPOT), cold_names(log_id)):
        with suppress(NotReady, OSError), node.dispatch.logs.borrow(log_id) as path:
            with atomic_path(path) as copy:
                node.history.cold_storage.fetch(depot.name, name, copy)
            return True
    return False


def _instant(time: str | None) -> Instant:
    return round(datetime.fromisoformat(time).timestamp() * SECOND_US) if time else 0
