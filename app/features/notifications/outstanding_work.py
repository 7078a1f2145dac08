"""Describes the work that jobs still lack when they recover."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from typing import Final

from app.features.notifications.excerpts import HISTORY_WAIT_S
from engine.core.clock import DAY_US
from engine.core.ids import JobId
from engine.history.queries.work import read_work
from engine.history.readable import Readable
from engine.scheduler.run_values import local_date
from engine.state.view import View
from engine.timing.zones import find_zone

DAYS: Final = 30
DATES_SHOWN: Final = 7
WORK_MAX: Final = 10_000


def outstanding_lines(history: Readable, view: View, job_ids: Collection[JobId]) -> list[str]:
    """Return a line for each of some jobs that has recent work to repair. Blocks."""
    jobs = {job.id: job for job in map(view.job, job_ids) if job and not job.spec.runs_elsewhere}
    history.wait_for(view.applied_index, HISTORY_WAIT_S)
    periods = dict.fromkeys(jobs, (view.now_us - DAYS * DAY_US, view.now_us + 1))
    dates = defaultdict[JobId, dict[str, None]](dict)
    for work in read_work(history, periods, outstanding=True, most=WORK_MAX):
        zone = find_zone(jobs[work.job_id].spec.timezone)
        first, last = local_date(zone, work.fire_us), local_date(zone, work.last_us)
        dates[work.job_id][first if first == last else f"{first} to {last}"] = None
    return [
        _line(f"{jobs[key].namespace}/{jobs[key].name}", [*days]) for key, days in dates.items()
    ]


def _line(job: str, dates: list[str]) -> str:
    more = f" and {len(dates) - DATES_SHOWN} more days" if len(dates) > DATES_SHOWN else ""
    command = f"chronosctl repair {job} --since {dates[0].split()[0]}"
    return f"Still to repair: {', '.join(dates[:DATES_SHOWN])}{more} ({command})"
