"""Searches the logs of a page of runs."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Final

from starlette.concurrency import run_in_threadpool

from app.features.executions.queries import find_execution
from app.features.executions.schemas import Execution, Executions
from app.features.logs.attempt_log import open_log
from app.features.logs.lines import Pattern, select_lines
from app.features.logs.schemas import LogMatches
from engine.core.clock import DAY_US, SECOND_US, from_datetime
from engine.history.readable import Readable, fetch_all
from engine.history.storage.run_rows import imported_by
from engine.history.storage.sqlfiles import sql

if TYPE_CHECKING:
    from app.node.services import Services

SEARCHED_STATUSES: Final = ["running", "pending", "success", "failed", "cancelled", "unknown"]
MATCHES_PER_LOG: Final = 100


async def search_logs(
    services: Services,
    page: Executions,
    pattern: Pattern,
    *,
    log_limit_s: float,
    total_limit_s: float | None = None,
) -> LogMatches:
    """Return the matching lines in the logs of some runs, and which logs were not read in full.

    Args:
        services: those of the caller.
        page: the runs.
        pattern: what to search for.
        log_limit_s: how long the search of one log may take.
        total_limit_s: after this time, no further log is opened.
    """
    runs, started_us = page["executions"], services.clock.monotonic_us()
    result: LogMatches = {
        "matches": [],
        "runs_searched": len(runs),
        "notices": [],
        "next_cursor": page["next_cursor"],
    }
    for run in await run_in_threadpool(_runs_that_may_match, services.history, runs, pattern):
        elapsed_s = (services.clock.monotonic_us() - started_us) / SECOND_US
        if total_limit_s is not None and elapsed_s > total_limit_s:
            result["runs_searched"] -= 1
            result["notices"].append(
                f"{run['id']} of {run['job_name']}: not searched, because the time ran out; "
                "search that job alone"
            )
        else:
            await _search_run(services, run["id"], pattern, log_limit_s, result)
    return result


def _runs_that_may_match(
    history: Readable, runs: Sequence[Execution], pattern: Pattern
) -> list[Execution]:
    """Rule out, with one query, the runs that have no log and no matching response."""
    starts = [datetime.fromisoformat(run["started_at"]) for run in runs if run["started_at"]]
    if not starts:
        return list(runs)
    values = {
        "ids": [run["id"] for run in runs],
        "since": from_datetime(min(starts)) - DAY_US,  # the clocks of nodes may differ
        "pattern": pattern.expression,
    }
    attempts = dict(fetch_all(history, sql("runs_without_match"), values))

    def may_match(run: Execution) -> bool:
        if not run["completed_at"]:
            return True
        ran_here = run["node_id"] and not run["node_id"].startswith(imported_by(""))
        if not (ran_here or run["response"]):
            return False
        return bool(attempts.get(run["id"]) != run["attempts"])

    return [*filter(may_match, runs)]


async def _search_run(
    services: Services, run_id: str, pattern: Pattern, limit_s: float, result: LogMatches
) -> None:
    run = await find_execution(services, run_id)
    for number in range(1, run["attempts"] + (run["status"] != "pending")):
        async with open_log(services, run, number) as (reader, status):
            lines, following = await run_in_threadpool(
                select_lines, reader, 1, MATCHES_PER_LOG, pattern, limit_s
            )
        result["matches"] += (
            {
                **line,
                "execution_id": run_id,
                "job": f"{run['namespace']}/{run['job_name']}",
                "attempt": number,
                "scheduled_time": run["scheduled_time"],
            }
            for line in lines
        )
        notice = f"the search stopped at line {following:,}" if following else status["notice"]
        if notice:
            result["notices"].append(f"attempt {number} of {run_id}: {notice}")
