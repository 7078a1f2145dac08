"""REST route for a Gantt chart of finished, running and planned runs in a time window.

Runs are grouped into lanes, and the number of marks (bars) is limited.
"""

from __future__ import annotations

import heapq
from collections.abc import Iterator
from itertools import takewhile
from typing import TYPE_CHECKING, Annotated, Final, cast

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import confirm_read, instant, parse_choices, parse_tag_filters, services_of
from app.api.envelope import errors
from app.api.problems import Reply, fetched, invalid
from app.api.routing import ApiRouter
from app.features.overview.schemas import Lane, Mark, Timeline
from engine.core import limits
from engine.core.clock import HOUR_US, rfc3339
from engine.core.ids import Instant
from engine.history.queries.lanes import TimelineWindow
from engine.model.jobs.job import Document, Job
from engine.model.jobs.tags import has_tag
from engine.model.runs.execution import Execution, Status

if TYPE_CHECKING:
    from app.node.services import Services

router = ApiRouter(
    prefix="/api/v1", needs="execution:read", tags=["views"], dependencies=[Depends(confirm_read)]
)

LANES_MAX: Final = 40
ENDED_MAX: Final = 400
OPEN_MAX: Final = 100
PLANNED_MAX: Final = 100
JOBS_PLANNED_MAX: Final = 200
"""Maximum number of jobs whose planned fire times one timeline response includes.

The limits above cap the number of marks of each kind in a response.
"""
PLANNED: Final = "planned"


@router.get("/timeline", responses=errors(400))
async def timeline(
    request: Request,
    since: Annotated[
        str | None,
        Query(
            description=(
                "Start of the time window (RFC 3339). Defaults to one hour before `until`."
            )
        ),
    ] = None,
    until: Annotated[
        str | None,
        Query(
            description=(
                "End of the time window (RFC 3339). Defaults to now, and can be in the future."
            )
        ),
    ] = None,
    by: Annotated[
        str,
        Query(description="How to group runs into chart rows: `job`, `namespace` or `tag:<key>`."),
    ] = "job",
    namespace: str | None = None,
    tag: Annotated[
        list[str] | None,
        Query(
            description=(
                "Only jobs with this tag, as `key:value` or `key`. If repeated, all tags must "
                "match."
            )
        ),
    ] = None,
    q: Annotated[str, Query(description="Only jobs whose namespace/name contains this text.")] = "",
    status: Annotated[
        list[str] | None,
        Query(
            description=(
                "Only runs with these statuses, repeated or separated by commas. Use `planned` "
                "for future runs."
            )
        ),
    ] = None,
    lanes: Annotated[
        int,
        Query(ge=1, le=LANES_MAX, description="Maximum number of lanes (chart rows) to return."),
    ] = LANES_MAX,
) -> Reply[Timeline]:
    """Return Gantt chart data for the runs and upcoming fire times in a time window.

    The window covers at most 366 days. The response has at most 600 marks (bars) and 40 lanes,
    preferring lanes with failures. In a busy lane, one mark represents all `runs` that started
    within `cell_s` seconds, and carries the status and ID of the run with the most severe status.
    """
    services = services_of(request)
    now = services.clock.now_us()
    until_us = instant(until, "until") if until else now
    since_us = instant(since, "since") if since else until_us - HOUR_US
    if not 0 < until_us - since_us <= limits.REPORT_RANGE.maximum:
        raise invalid(
            "since",
            "must be before until, and at most a year before it",
            "use a window of up to 366d",
        )
    statuses = (
        set(parse_choices("status", status or (), [*Status, PLANNED], "a run status")) or None
    )
    window = TimelineWindow(
        since_us=since_us,
        until_us=until_us,
        by=_parse_grouping(by),
        namespace=namespace,
        tags=tuple(parse_tag_filters(tag or [])),
        q=q.strip(),
        statuses=None if statuses is None else tuple(statuses - {PLANNED}),
    )
    # Read open runs before the history, so that a run that ends in between appears in both lists
    # instead of neither.
    under_way = _open_runs(services, window, now, statuses)
    history_lanes, total = await run_in_threadpool(
        services.queries.lanes, window, lanes_max=lanes, marks_max=ENDED_MAX
    )
    board = _TimelineBuilder(window, history_lanes, total, lanes)
    board.add_open(under_way)
    if statuses is None or PLANNED in statuses:
        await run_in_threadpool(board.add_planned, services, now)
    return fetched(request, board.document(now))


class _TimelineBuilder:
    """Builds the lanes of a timeline by adding open and planned runs to finished ones."""

    def __init__(self, window: TimelineWindow, lanes: list[Document], total: int, limit: int):
        self.window = window
        self.limit = limit
        self.total = total
        self.open_more = 0
        self.lanes: dict[str, Lane] = {
            lane["key"]: cast(Lane, lane | {"planned_more": False}) for lane in lanes
        }

    def document(self, now: Instant) -> Timeline:
        lanes = sorted(self.lanes.values(), key=lambda lane: lane["label"].casefold())
        return {
            "since": rfc3339(self.window.since_us),
            "until": rfc3339(self.window.until_us),
            "now": rfc3339(now),
            "by": self.window.by,
            "lanes": lanes,
            "lanes_total": max(self.total, len(lanes)),
            "open_more": self.open_more,
        }

    def add_open(self, found: list[tuple[Execution, Job]]) -> None:
        """Add the newest runs in progress, skipping any that the history already shows as ended."""
        ended = {mark["execution_id"] for lane in self.lanes.values() for mark in lane["marks"]}
        self.open_more = max(0, len(found) - OPEN_MAX)
        for execution, job in found[:OPEN_MAX]:
            lane = self._lane(job)
            if lane is None:
                self.open_more += 1
            elif execution.id not in ended:
                lane["runs"] += 1
                lane["marks"].append(_open_mark(execution, job))

    def add_planned(self, services: Services, now: Instant) -> None:
        """Add the planned runs of the jobs that fire soonest."""
        window, view = self.window, services.view
        if window.until_us <= now:
            return
        soonest = heapq.nsmallest(JOBS_PLANNED_MAX, self._next_fires(services))
        by_lane: dict[str, list[tuple[Instant, Job]]] = {}
        for first, identity in soonest:
            job = view.job(identity)
            if job is not None and (lane := self._lane(job)) is not None:
                by_lane.setdefault(lane["key"], []).append((first, job))
        share = PLANNED_MAX // max(1, len(by_lane))
        for key, jobs in by_lane.items():
            runs = heapq.merge(
                *(self._runs(view.runs_from(job, first), job) for first, job in jobs)
            )
            lane = self.lanes[key]
            for count, (at_us, identity, name) in enumerate(runs):
                if count == share:
                    lane["planned_more"] = True
                    break
                lane["marks"].append(_planned_mark(at_us, identity, name))

    def _next_fires(self, services: Services) -> Iterator[tuple[Instant, str]]:
        for identity, at_us in services.view.next_fires().items():
            if self.window.since_us <= at_us < self.window.until_us:
                job = services.view.job(identity)
                if job is not None and matches_window(self.window, job):
                    yield at_us, identity

    def _runs(self, runs: Iterator[Instant], job: Job) -> Iterator[tuple[Instant, str, str]]:
        for at_us in takewhile(lambda fire_us: fire_us < self.window.until_us, runs):
            yield at_us, job.id, job.name

    def _lane(self, job: Job) -> Lane | None:
        """Return a job's lane, creating it if needed, or None if the lane limit is reached."""
        group_by, _, tag = self.window.by.partition(":")
        if group_by == "job":
            key, label = job.id, f"{job.namespace}/{job.name}"
        else:
            key = label = job.namespace if group_by == "namespace" else job.spec.tags.get(tag, "")
        lane = self.lanes.get(key)
        if lane is None:
            if len(self.lanes) >= self.limit:
                return None
            lane = self.lanes[key] = {
                "key": key,
                "label": label,
                "runs": 0,
                "failed": 0,
                "cell_s": 0.0,
                "marks": [],
                "planned_more": False,
            }
            self.total = max(self.total, len(self.lanes))
        return lane


def matches_window(window: TimelineWindow, job: Job) -> bool:
    """Return whether a job's current name, namespace and tags match the window's filters."""
    if window.namespace is not None and job.namespace != window.namespace:
        return False
    if window.q.lower() not in f"{job.namespace}/{job.name}".lower():
        return False
    tags = job.spec.tags
    return all(has_tag(tags, tag) for tag in window.tags)


def _open_runs(
    services: Services, window: TimelineWindow, now: Instant, statuses: set[str] | None
) -> list[tuple[Execution, Job]]:
    """Return the runs in progress that overlap a time window, newest first.

    A run in progress is treated as lasting until now.
    """
    runs: list[tuple[Execution, Job]] = []
    for execution in services.view.open_executions() if window.since_us <= now else ():
        job = services.view.sent_by(execution)
        if job is None or (statuses is not None and execution.status.value not in statuses):
            continue
        if _start_time(execution) < window.until_us and matches_window(window, job):
            runs.append((execution, job))
    return sorted(runs, key=lambda pair: _start_time(pair[0]), reverse=True)


def _start_time(execution: Execution) -> Instant:
    return execution.started_us or execution.requested_us


def _open_mark(execution: Execution, job: Job) -> Mark:
    begun = execution.started_us or None
    late = None if begun is None else (begun - execution.requested_us) / 1000
    status = execution.status.value
    return {
        "kind": "open",
        "runs": 1,
        "status": status,
        "job_id": job.id,
        "job_name": job.name,
        "counts": {status: 1},
        "from": rfc3339(begun),
        "to": None,
        "execution_id": execution.id,
        "fire": rfc3339(execution.scheduled_us),
        "lateness_ms": late,
    }


def _planned_mark(at_us: Instant, job_id: str, job_name: str) -> Mark:
    return {
        "kind": PLANNED,
        "runs": 1,
        "status": PLANNED,
        "job_id": job_id,
        "job_name": job_name,
        "counts": {PLANNED: 1},
        "from": rfc3339(at_us),
        "to": rfc3339(at_us),
        "execution_id": None,
        "fire": rfc3339(at_us),
        "lateness_ms": None,
    }


def _parse_grouping(text: str) -> str:
    kind, _, key = text.partition(":")
    if text in ("job", "namespace") or (kind == "tag" and key):
        return text
    raise invalid(
        "by",
        f"{text[:60]!r} is not a way to group the timeline's rows",
        "use job, namespace or tag:<key>",
    )
