"""A warehouse that judges the requests that it receives, with a calendar of its own.

Each job has one result for each period, and a staging table that holds only its latest period.
The model must not use the product's periods, dependency checks or outcomes.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time, timedelta
from itertools import product
from typing import NamedTuple
from urllib.parse import parse_qsl, urlsplit
from zoneinfo import ZoneInfo

from tests.simulation.days.scenario import ZONES, Link, Scenario
from tests.simulation.referee import ensure

HOUR, DAY = timedelta(hours=1), timedelta(days=1)
SCHEDULE, RERUN = "schedule", "rerun"
Period = date | datetime
"""The first day of a day or month, or the start of an hour."""


class Work(NamedTuple):
    link: Link
    period: Period

    def __repr__(self) -> str:
        return f"{self.link.key}/{self.period}"


@dataclass(eq=False)
class Request:
    """A request that the target received.

    Attributes:
        origin: `SCHEDULE`, `RERUN` or the ID of a repair.
        basis: for the work that it needs, the requests whose results it has read.
        overwritten_by: a request for another period that has replaced its staging table.
    """

    work: Work
    run: str
    origin: str
    fire_time: datetime
    start: datetime
    end: datetime
    received: datetime
    basis: dict[Work, Request | None] = field(default_factory=dict)
    overwritten_by: Request | None = None
    is_wrong: bool = False


class Warehouse:
    def __init__(self, scenario: Scenario):
        self._scenario = scenario
        self._links = {link.key: link for link in scenario.links}
        self.requests: list[Request] = []
        self.results: dict[Work, Request] = {}
        self.outages: list[tuple[datetime, datetime]] = []
        self.edit_times: list[datetime] = []
        self._scheduled: dict[Work, Request] = {}
        self._latest: dict[Work, Request] = {}
        self._staged: dict[Link, Request] = {}
        self._troubled = set[Work]()
        """The work that has failed or was wrong, so that its dependents may have skipped runs."""

    def receive(
        self, url: str, run: str, origin: str, fire_time: datetime, now: datetime
    ) -> Request:
        parts = urlsplit(url)
        link, query = self._links[parts.path[1:]], dict(parse_qsl(parts.query))
        start, end = datetime.fromisoformat(query["start"]), datetime.fromisoformat(query["end"])
        work = Work(link, start if link.unit == "hour" else date.fromisoformat(query["date"]))
        request = Request(work, run, origin, fire_time, start, end, now)
        self._check_period(request)
        if origin == SCHEDULE:
            ensure(work not in self._scheduled, f"once: {work} has two scheduled runs")
            self._scheduled[work] = request
        self.requests.append(request)
        self._latest[work] = request
        needs = (needed for needed in self._needs(work) if self._has_begun(needed))
        request.basis = {needed: self.results.get(needed) for needed in needs}
        missing = [needed for needed, result in request.basis.items() if result is None]
        ensure(not missing, f"order: {work} runs without {missing}")
        if staged := self._staged.get(link):
            staged.overwritten_by = request if staged.work != work else None
        self._staged[link] = request
        return request

    def finish(self, request: Request, *, succeeds: bool) -> None:
        self._check_staging(request)
        if succeeds:
            self.results[request.work] = request
        else:
            self._troubled.add(request.work)

    def mark_wrong(self, work: Work) -> None:
        self.results[work].is_wrong = True
        self._troubled.add(work)

    def check_results(self, now: datetime) -> None:
        """Check that each period that is due has had its run, and has a current result."""
        due = self._due_work(now)
        for work in due:
            is_decided = work in self._scheduled or self._may_be_skipped(work)
            ensure(is_decided, f"once: {work} has no scheduled run")
        for work in (*due, *self._latest):
            ensure(work in self.results, f"loss: {work} has no result")
            result = self.results[work]
            ensure(not result.is_wrong, f"stale: {work} is still marked as wrong")
            old = [key for key, used in result.basis.items() if self.results[key] is not used]
            ensure(not old, f"stale: {work} is built on replaced results of {old}")

    def _check_period(self, request: Request) -> None:
        link, period = request.work
        bounds = (request.start, request.end)
        if link.unit == "hour":
            possible = [(period, period + HOUR)]
        else:
            starts, ends = zip(*(_bounds(link, period, zone) for zone in ZONES), strict=True)
            possible = [*product(starts, ends)]  # the zone may have changed in between
        if following := self._latest.get(Work(link, _following(link, period))):
            ensure(request.end == following.start, f"period: {request.work} ends out of place")
        if previous := self._latest.get(Work(link, _preceding(link, period))):
            ensure(request.start == previous.end, f"period: {request.work} starts out of place")
        ensure(bounds in possible, f"period: {request.work} has the bounds {bounds}")
        # The current day may have begun in the job's new zone while it goes on in the former one.
        earliest = min(possible)[0] if link.covers == "day" else request.end
        ensure(request.received >= earliest, f"period: {request.work} runs before {earliest}")
        if earlier := self._latest.get(request.work):
            is_same = bounds == (earlier.start, earlier.end)
            ensure(is_same, f"period: a repeat of {request.work} has other bounds")

    def _check_staging(self, reader: Request) -> None:
        """Check that no catch-up or repair has replaced a table before a request had read it."""
        for needed, writer in reader.basis.items():
            intruder = writer and writer.overwritten_by
            if not intruder or needed.link.unit != reader.work.link.unit:
                continue
            if self._was_released(intruder):  # a documented limit
                continue
            if reader.origin == SCHEDULE:
                is_repair = writer.origin == intruder.origin not in (SCHEDULE, RERUN)
                # Later periods do not wait for a run that needs a repair.
                needs_no_repair = all(used.origin == SCHEDULE for used in reader.basis.values())
                is_catch_up = needs_no_repair and self._was_missed(intruder)
                overlaps = (is_repair or is_catch_up) and self._was_ready(reader, intruder.received)
            else:
                overlaps = reader.origin == writer.origin == intruder.origin != RERUN
            ensure(not overlaps, f"overlap: {intruder.work} starts before {reader.work} has ended")

    def _was_released(self, request: Request) -> bool:
        """Return whether a scheduled run has waited for a repair of work further upstream."""
        if request.origin != SCHEDULE or not request.work.link.waits_for_repair:
            return False
        used = filter(None, request.basis.values())
        return any(each.origin != SCHEDULE or self._was_released(each) for each in used)

    def _was_missed(self, request: Request) -> bool:
        was_down = any(start < request.fire_time < end - HOUR / 60 for start, end in self.outages)
        return was_down and request.origin == SCHEDULE

    def _was_ready(self, request: Request, moment: datetime) -> bool:
        """Return whether a scheduled run was due, with all the results that it used."""
        # A later edit may have moved its fire time into the past.
        is_backdated = any(moment < edited <= request.received for edited in self.edit_times)
        was_due = request.fire_time <= moment and not is_backdated
        used = filter(None, request.basis.values())
        return was_due and all(each.received < moment for each in used)

    def _needs(self, work: Work) -> Iterator[Work]:
        """Yield the upstream work that makes up a period."""
        link, period = work
        for upstream in link.upstreams:
            if upstream.unit == link.unit:
                yield Work(upstream, period)
            elif upstream.unit == "day":
                days = range((_following(link, period) - period).days)
                yield from (Work(upstream, period + number * DAY) for number in days)
            else:
                request = self._latest.get(work)
                start, end = (request.start, request.end) if request else _widest_bounds(work)
                hours = range((end - start) // HOUR)
                yield from (Work(upstream, start + number * HOUR) for number in hours)

    def _has_begun(self, work: Work) -> bool:
        """Return whether a job existed for a period. Its first day or month may be incomplete."""
        return work in self.results or work.period >= _first_period(work.link, self._scenario.start)

    def _may_be_skipped(self, work: Work) -> bool:
        """Return whether some work further upstream has failed."""
        return any(
            needed in self._troubled or self._may_be_skipped(needed) for needed in self._needs(work)
        )

    def _due_work(self, now: datetime) -> dict[Work, None]:
        """Return the work that must have run: that of the past, and all before later work."""
        due: dict[Work, None] = {}
        for link in self._scenario.links:
            seen = [work.period for work in self._scheduled if work.link is link]
            period = min([_first_period(link, self._scenario.start), *seen])
            while (seen and period <= max(seen)) or _fire_time(link, period) < now - 2 * HOUR:
                work = Work(link, period)
                if work in self._scheduled or all(needed in due for needed in self._needs(work)):
                    due[work] = None
                period = _following(link, period)
        return due


def _following(link: Link, period: Period) -> Period:
    if link.unit == "month":
        return (period + 31 * DAY).replace(day=1)
    return period + (HOUR if link.unit == "hour" else DAY)


def _preceding(link: Link, period: Period) -> Period:
    if link.unit == "month":
        return (period - DAY).replace(day=1)
    return period - (HOUR if link.unit == "hour" else DAY)


def _bounds(link: Link, day: date, zone: str) -> tuple[datetime, datetime]:
    start, end = (_local(each, time(), zone) for each in (day, _following(link, day)))
    return start, end


def _widest_bounds(work: Work) -> tuple[datetime, datetime]:
    """Return the range of a period in any zone, for work whose zone no request has shown."""
    starts, ends = zip(*(_bounds(*work, zone) for zone in ZONES), strict=True)
    return min(starts), max(ends)


def _local(day: date, clock: time, zone: str) -> datetime:
    return datetime.combine(day, clock, ZoneInfo(zone)).astimezone(UTC)


def _first_period(link: Link, created: datetime) -> Period:
    """Return a period that is due after a job was created, whatever its time and zone."""
    if link.unit == "hour":
        return created.replace(minute=0) + HOUR
    day = (created + 14 * HOUR).date() + (DAY if link.covers == "day" else timedelta())
    return day.replace(day=1) if link.unit == "month" else day


def _fire_time(link: Link, period: Period) -> datetime:
    """Return when a period is due by the latest schedules, give or take a clock change."""
    following = _following(link, period)
    if link.unit == "hour":
        return following
    day = period if link.covers == "day" else following
    if link.time:
        return _local(day, time(*link.time), link.zone)
    return max(
        _fire_time(other, period) if other.unit == link.unit else _latest_midnight(other, day)
        for other in link.upstreams
    )


def _latest_midnight(link: Link, day: date) -> datetime:
    """Return when a day begins for a job, or for the last of the jobs that it may follow."""
    if link.time:
        return _local(day, time(), link.zone)
    return max(_latest_midnight(other, day) for other in link.upstreams)
