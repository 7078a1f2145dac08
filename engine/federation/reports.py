"""Reports that regions exchange about the jobs that they share, and cursors to follow them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple
from zlib import crc32

import msgspec

from engine.core.clock import SECOND_US
from engine.core.ids import Instant, JobId
from engine.core.value import Record, Value
from engine.federation.assignments import Handoff
from engine.federation.members import AWAY, Member
from engine.federation.register import NO_BALLOT, Ballot, Register
from engine.federation.turns import HANDLED_IN, RunElsewhere
from engine.model.runs.reason import Reason

PAGE_MAX: Final = 1_000
BEHIND_MAX: Final = 1_000
CONTACT_US: Final = 10 * SECOND_US
"""Time without reports from a region after which it is considered out of contact."""
GRACE_US: Final = 10 * SECOND_US
"""Minimum age of a scheduled time before it is reported as missed. A region may still run it."""

UNHANDLED: Final = (
    "missed: no region reports that it ran; the job was changed, moved or taken over at that time"
)
UNASSIGNED: Final = (
    "missed: no available region can run it; chronosctl cluster region jobs shows why"
)


def digest(*values: object) -> int:
    """Return a checksum with which regions compare values without sending them."""
    return crc32(msgspec.json.encode(values, order="sorted"))


class JobReport(Value, frozen=True, kw_only=True):
    """One region's report on its copy of a job that is shared between regions.

    Attributes:
        edits: the time of the latest edit from each region that its copy includes.
        schedule: a digest of everything that decides when its copy is due.
        placing: a digest of the placement that applies in that region.
        problem: why the region cannot run the job. Empty if it can.
        splitting: the regions that cannot run every job linked to this one by dependencies. A
            region that lacks a dependent job does not know of it, so it cannot report this itself.
        handoff: the region's record of the job, or None if it has none yet.
    """

    enabled: bool = True
    edits: dict[str, Instant]
    schedule: int
    placing: int
    problem: str = ""
    splitting: tuple[str, ...] = ()
    handoff: Handoff | None = None

    @property
    def active_from_us(self) -> Instant | None:
        """The first scheduled time that the region handles, if it runs the job."""
        return self.handoff.active_from_us if self.handoff else None


class Progress(Record, frozen=True):
    """How far a region has got with the jobs that it runs.

    It has handled their scheduled times up to `through_us`. The exceptions are in `behind`, each
    with its first scheduled time that is not handled yet.
    """

    through_us: Instant = 0
    behind: dict[JobId, Instant] = msgspec.field(default_factory=dict)

    @classmethod
    def from_due_jobs(cls, now_us: Instant, due: Iterable[tuple[Instant, JobId]]) -> Progress:
        """Build a region's progress from its due jobs and the times since which they are due."""
        oldest_first = sorted(due)
        behind = {job: due_us for due_us, job in oldest_first[:BEHIND_MAX]}
        unlisted = oldest_first[BEHIND_MAX:]
        return cls(unlisted[0][0] - 1 if unlisted else now_us, behind)

    def until_us(self, job: JobId) -> Instant:
        """Return the time before which the region has handled every scheduled time of a job."""
        return self.behind.get(job, self.through_us + 1)


class Cursor(NamedTuple):
    """A position in a region's log of job status reports, which other regions follow.

    Each leader starts a new log, with a new `session`.
    """

    session: str = ""
    position: int = 0


class ReportPage(Record, frozen=True, kw_only=True):
    """A page of a region's job status reports changed after a cursor. None marks a deleted job.

    Only the last page has `progress`. With it, the reports are complete and reflect `ballot`.
    """

    cursor: Cursor
    reports: dict[JobId, JobReport | None]
    ballot: Ballot = NO_BALLOT
    progress: Progress | None = None


class ReportLog:
    """This region's job status reports for other regions, in order of their last change."""

    def __init__(self, session: str):
        self._session = session
        self._position = 0
        self._entries: dict[JobId, tuple[int, JobReport | None]] = {}

    def jobs(self) -> list[JobId]:
        """Return the ids of the jobs that are or were reported to other regions."""
        return [*self._entries]

    def get(self, job: JobId) -> JobReport | None:
        """Return this region's current status report on a job for other regions, or None."""
        return self._entries.get(job, (0, None))[1]

    def put(self, job: JobId, report: JobReport | None) -> None:
        """Replace this region's status report on a job, which other regions read."""
        if report != self.get(job):
            self._position += 1
            self._entries.pop(job, None)
            self._entries[job] = self._position, report

    def page(self, after: Cursor) -> tuple[ReportPage, bool]:
        """Return the page of changed job reports after a cursor, and whether it is the last."""
        start = after.position if after.session == self._session else 0
        changed = []
        for job, (position, report) in reversed(self._entries.items()):
            if position <= start:
                break
            changed.append((position, job, report))
        part = changed[: -PAGE_MAX - 1 : -1]
        cursor = Cursor(self._session, part[-1][0] if part else start)
        page = ReportPage(cursor=cursor, reports={job: report for _, job, report in part})
        return page, len(part) == len(changed)


class RegionReports:
    """The latest complete set of job reports from another region.

    Args:
        monotonic_us: the time at which this region began to follow the reports.
    """

    def __init__(self, monotonic_us: int):
        self.cursor = Cursor()
        self.ballot = NO_BALLOT
        self.progress = Progress()
        self.jobs: dict[JobId, JobReport] = {}
        self.received_us = monotonic_us
        self._pending: dict[JobId, JobReport | None] = {}

    def receive(self, page: ReportPage, monotonic_us: int) -> list[JobId]:
        """Process a page of another region's reports, and return the jobs that changed.

        Reports take effect with the last page, because the progress applies only to all of them.
        """
        if page.cursor.session != self.cursor.session:
            self._pending = dict.fromkeys(self.jobs)
        self.cursor = page.cursor
        self._pending |= page.reports
        if page.progress is None:
            return []
        changed, self._pending = self._pending, {}
        for job, report in changed.items():
            if report is None:
                self.jobs.pop(job, None)
            else:
                self.jobs[job] = report
        self.ballot, self.progress, self.received_us = page.ballot, page.progress, monotonic_us
        return [*changed]


class HandledPeriod(NamedTuple):
    """A region's report that it handled a job from `from_us` up to, but not including, `until_us`.

    If `is_open`, the region still runs the job, and `until_us` moves on with its progress.
    """

    region: str
    from_us: Instant
    until_us: Instant
    is_open: bool = False


@dataclass(frozen=True)
class Federation:
    """Snapshot of the federation as one region sees it.

    Attributes:
        region: the name of that region.
        holds_lease: whether it may run shared jobs.
        others: the reports of the other regions.
        in_contact: the regions whose reports arrived recently, or were first requested recently.
    """

    region: str
    register: Register
    holds_lease: bool
    others: Mapping[str, RegionReports]
    in_contact: frozenset[str]

    @property
    def members(self) -> tuple[Member, ...]:
        """All regions in the agreed membership."""
        return self.register.value.members

    @cached_property
    def live(self) -> frozenset[str]:
        """The other regions that the membership does not mark as unreachable."""
        return frozenset(member.name for member in self.members if member.state != AWAY) - {
            self.region
        }

    @cached_property
    def current(self) -> frozenset[str]:
        """The live, reachable regions whose job reports reflect the present membership."""
        ballot = self.register.accepted
        return frozenset(
            name for name in self.live & self.in_contact if self.others[name].ballot == ballot
        )

    @cached_property
    def is_informed(self) -> bool:
        """Whether the job reports of all live, reachable regions reflect the present membership."""
        return self.current == self.live & self.in_contact

    @property
    def change_key(self) -> object:
        """A value that changes whenever the choice of region for any job may change."""
        return self.register.accepted, self.holds_lease, self.is_informed and self.current

    def handled_periods(self, job: JobId, schedule: int) -> Iterator[HandledPeriod]:
        """Yield the periods in which other regions report handling a job on this schedule."""
        for name, region in self.others.items():
            report = region.jobs.get(job)
            if report is None or report.handoff is None or report.schedule != schedule:
                continue
            for span in report.handoff.spans:
                yield HandledPeriod(name, *span)
            if (from_us := report.active_from_us) is not None:
                yield HandledPeriod(name, from_us, region.progress.until_us(job), is_open=True)

    def outcome(
        self, job: JobId, schedule: int, handoff: Handoff, first: Instant, now: Instant
    ) -> RunElsewhere:
        """Return what happened to scheduled times from `first` that this region does not handle."""
        regions, own_us = handoff.assignment.regions(self.members), handoff.active_from_us
        is_own = own_us is not None or self.region in regions
        last_us = now if own_us is None else own_us - 1
        periods = [*self.handled_periods(job, schedule)]
        for period in periods:
            if period.from_us <= first < period.until_us:
                reason = f"{HANDLED_IN} {period.region}"
                return RunElsewhere(min(period.until_us - 1, last_us), reason, is_own)
        gap_ends = [period.from_us - 1 for period in periods if period.from_us > first]
        if own_us is not None:
            return RunElsewhere(min([last_us, *gap_ends]), UNHANDLED, is_own, Reason.TOO_LATE)
        is_pending = any(
            period.is_open and period.from_us <= first and period.region in self.live
            for period in periods
        )
        if is_pending or not self.is_informed or (regions and not gap_ends):
            return RunElsewhere(0, is_own=is_own)
        reason = UNHANDLED if gap_ends else UNASSIGNED
        return RunElsewhere(min([now - GRACE_US, *gap_ends]), reason, is_own, Reason.TOO_LATE)

    def stranded_jobs(self, region: str) -> Iterator[JobId]:
        """Yield the enabled jobs that a region ran and that no current region has a copy of."""
        for job, report in self.others[region].jobs.items():
            is_running = report.enabled and report.active_from_us is not None
            if is_running and not any(job in self.others[name].jobs for name in self.current):
                yield job
