"""Describes the work that jobs still lack when they recover."""

from __future__ import annotations

import shlex
from collections.abc import Collection
from typing import Final, NamedTuple

from app.features.notifications.excerpts import HISTORY_WAIT_S
from engine.core.ids import JobId
from engine.history.queries.work import read_work
from engine.history.readable import Readable
from engine.model.incident import Incident
from engine.state.view import View

NAMED_MAX: Final = 10
WORK_MAX: Final = 10_000


class OutstandingWork(NamedTuple):
    """The local dates or ranges of dates that lack work, and the command to repair it."""

    days: tuple[str, ...] = ()
    command: str = ""


def outstanding_work(
    history: Readable, view: View, job_ids: Collection[JobId], incident: Incident
) -> OutstandingWork:
    """Return the work that some jobs have lost since their incident began. Blocks."""
    jobs = {job.id: job for job in map(view.job, job_ids) if job}
    history.wait_for(view.applied_index, HISTORY_WAIT_S)
    periods = dict.fromkeys(jobs, (incident.lost_since_us, view.now_us + 1))
    works = read_work(history, periods, outstanding=True, most=WORK_MAX)
    if not works:
        return OutstandingWork()
    spans, names = set(), {}
    for work in works:
        job = jobs[work.job_id]
        first, last = (
            job.dates.date_of(at, work.original_us) for at in (work.fire_us, work.last_us)
        )
        spans.add((str(first), str(last)))
        names[job.id] = f"{job.namespace}/{job.name}"
    days = [first if first == last else f"{first} to {last}" for first, last in sorted(spans)]
    if len(works) == WORK_MAX:
        days.insert(0, "possibly earlier days")
    # Dependents are named too, because their upstream may have been repaired without them.
    selection = ["--since", min(spans)[0], *sorted(names.values())]
    if len(names) > NAMED_MAX:
        selection = ["--incident", incident.id]
    return OutstandingWork((*days,), f"chronosctl repair --downstream {shlex.join(selection)}")
