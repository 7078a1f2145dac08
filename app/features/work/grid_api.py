"""The route that summarizes work as a grid of jobs by days."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from itertools import count
from typing import Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, services_of
from app.api.envelope import ResponseModel, errors
from app.api.job_lookup import find_job_id
from app.api.problems import Reply, fetched, invalid
from app.api.routing import ApiRouter
from app.features.executions.queries import catch_up
from app.features.work.grid_counts import (
    STATES,
    CellState,
    Counts,
    DayCounter,
    Unfinished,
    unfinished_work,
)
from app.features.work.out_of_date import visible_out_of_date
from app.features.work.selection import chains_of, select_jobs
from engine.core.ids import Instant, JobId
from engine.dispatch.target_names import job_target_name, normalize_target_name
from engine.model.jobs.job import Job
from engine.model.jobs.tags import has_tag, split_tag
from engine.scheduler.run_values import local_date
from engine.timing.zones import find_zone

_NEEDS_ATTENTION: Final = slice(STATES.index("skipped"))

router = ApiRouter(
    prefix="/api/v1", needs="execution:read", tags=["work"], dependencies=[Depends(confirm_read)]
)


class WorkCell(ResponseModel):
    """A job's work on one day."""

    state: CellState | None
    """The worst state; null without work. `queued` work waits for its turn in a repair, and
    `repaired` work succeeded in a repeat or a backfill, or was marked as done. `out_of_date` work
    succeeded, but was marked as wrong or was built on a result that has been replaced."""
    counts: dict[str, int]
    """The number of pieces of work in each state, worst first."""


class WorkRow(ResponseModel):
    """A job's row in the grid."""

    job_id: str
    job: str
    timezone: str
    chain: int
    """The same for all jobs that dependencies connect."""
    depth: int
    """The length of the longest path of upstream jobs in the grid."""
    cells: list[int]
    """For each day, an index into the grid's `cells`."""


class WorkGrid(ResponseModel):
    """Jobs by days. Chains come first, each in the order of its dependencies."""

    days: list[str]
    jobs: list[WorkRow]
    cells: list[WorkCell]
    """Each distinct cell, once."""
    total: int
    """The number of matching jobs, including those beyond `limit`."""
    unchecked_jobs: list[str]
    """Jobs whose chain has too much work between its repeats to find what is out of date."""


@router.get("/work/grid", responses=errors(400, 404))
async def read_work_grid(
    request: Request,
    q: Annotated[
        str, Query(description="A job's namespace/name, or a part of it. Includes its chain.")
    ] = "",
    job_id: Annotated[
        list[str] | None, Query(description="Only the chains of these jobs, in this order.")
    ] = None,
    tag: Annotated[list[str] | None, Query(description="Only jobs with all of these tags.")] = None,
    target: Annotated[str, Query(description="Only jobs with this host:port or connection.")] = "",
    namespace: str = "",
    days: Annotated[int, Query(ge=1, le=366, description="The number of days.")] = 30,
    through: Annotated[
        date | None, Query(description="The last day. Default: the latest date in any job's zone.")
    ] = None,
    unfinished: Annotated[
        bool, Query(description="Only chains with outstanding, open or queued work.")
    ] = False,
    limit: Annotated[int, Query(ge=1, le=10_000, description="The most jobs.")] = 1_000,
) -> Reply[WorkGrid]:
    """Count the work of jobs by state, for each date that the work has."""
    if through and not 1972 <= through.year < 2400:
        raise invalid("through", "is out of range", "a date between 1972 and 2399")
    services = services_of(request)
    job_ids = [await find_job_id(services, ref, namespace or None) for ref in job_id or ()]
    open_work = unfinished_work(services.view)  # before the history, so that no run is in neither
    await catch_up(services)

    def build() -> WorkGrid:
        visible = select_jobs(services, (), (), namespace)
        chains = _search(_chains([job for job in visible if _matches(job, tag or (), target)]), q)
        chains = _chains_with(chains, job_ids) if job_ids else chains
        jobs = [job for chain in chains for job in chain][: None if unfinished else limit]
        last = through or _today(jobs, services.clock.now_us())
        dates = [last - timedelta(ago) for ago in reversed(range(days))]
        counter = DayCounter(services.view, services.history, jobs, dates)
        findings = visible_out_of_date(request, counter.periods)
        flagged = {
            key: Unfinished(work.job_id, work.fire_us, "out_of_date", work.original_us)
            for key, (work, _) in findings.work.items()
        }
        rows = counter.count(flagged | open_work) if jobs else {}
        if unfinished:
            chains = [chain for chain in chains if any(_is_unfinished(rows[j.id]) for j in chain)]
        return _document(chains, dates, rows, limit, findings.unchecked_names)

    return fetched(request, await run_in_threadpool(build))


def _name(job: Job) -> str:
    return f"{job.namespace}/{job.name}"


def _matches(job: Job, tags: Sequence[str], target: str) -> bool:
    spec = job.spec
    if target and not (spec.has_target and job_target_name(spec) == normalize_target_name(target)):
        return False
    return all(has_tag(spec.tags, split_tag(tag)) for tag in tags)


def _chains(jobs: Sequence[Job]) -> list[list[Job]]:
    """Group the jobs that dependencies connect. Single jobs come last."""
    chains = [_as_tree(group) if group[1:] else group for group in chains_of(jobs)]
    return sorted(chains, key=lambda chain: (len(chain) == 1, _name(chain[0])))


def _as_tree(jobs: list[Job]) -> list[Job]:
    """Order a chain so that each job is below its last upstream, with its own dependents."""
    paths: dict[str, tuple[int, ...]] = {}
    for position, job in enumerate(jobs):
        parent = max((paths.get(name, ()) for name in job.spec.depends_on), default=())
        paths[_name(job)] = (*parent, position)
    return sorted(jobs, key=lambda job: paths[_name(job)])


def _search(chains: list[list[Job]], text: str) -> list[list[Job]]:
    exact = [chain for chain in chains if any(text in (_name(job), job.id) for job in chain)]
    return exact or [
        chain for chain in chains if any(text.lower() in _name(job).lower() for job in chain)
    ]


def _chains_with(chains: list[list[Job]], job_ids: Sequence[JobId]) -> list[list[Job]]:
    numbers = {job.id: number for number, chain in enumerate(chains) for job in chain}
    chosen = dict.fromkeys(numbers[job_id] for job_id in job_ids if job_id in numbers)
    return [chains[number] for number in chosen]


def _today(jobs: Sequence[Job], now_us: Instant) -> date:
    zones = {job.spec.timezone for job in jobs} or {"UTC"}
    return date.fromisoformat(max(local_date(find_zone(zone), now_us) for zone in zones))


def _is_unfinished(row: list[Counts]) -> bool:
    return any(any(counts[_NEEDS_ATTENTION]) for counts in {*row})


def _document(
    chains: list[list[Job]],
    dates: list[date],
    rows: Mapping[JobId, list[Counts]],
    limit: int,
    unchecked: list[str],
) -> WorkGrid:
    jobs = [(number, job) for number, chain in enumerate(chains) for job in chain]
    indexes = defaultdict[Counts, int](count().__next__)
    above: dict[str, tuple[int, int]] = {}
    listed: list[WorkRow] = []
    for number, job in jobs[:limit]:
        _, depth = max(
            (above[name] for name in job.spec.depends_on if name in above), default=(0, 0)
        )
        above[_name(job)] = len(listed), depth + 1  # its row, and the depth of its dependents
        listed.append(
            {
                "job_id": job.id,
                "job": _name(job),
                "timezone": job.spec.timezone,
                "chain": number,
                "depth": depth,
                "cells": [indexes[counts] for counts in rows[job.id]],
            }
        )
    cells = [*map(_cell, indexes)]
    return {
        "days": [*map(str, dates)],
        "jobs": listed,
        "cells": cells,
        "total": len(jobs),
        "unchecked_jobs": unchecked,
    }


def _cell(counts: Counts) -> WorkCell:
    present = [(state, amount) for state, amount in zip(STATES, counts, strict=True) if amount]
    return {"state": present[0][0] if present else None, "counts": dict(present)}
