"""Leader task that exchanges reports with other regions and hands jobs over between them.

The federation package describes the handoff protocol and makes its decisions.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Iterator
from itertools import islice
from typing import Final, NamedTuple

from msgspec import convert, structs

from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.core.ids import Instant, JobId, new_request_id
from engine.federation.assignments import Handoff, HandoffChange
from engine.federation.handoff import SharedJob
from engine.federation.peer import Peer
from engine.federation.reports import (
    CONTACT_US,
    PAGE_MAX,
    Cursor,
    Federation,
    JobReport,
    Progress,
    RegionReports,
    ReportLog,
    ReportPage,
    digest,
)
from engine.federation.turns import ASSIGNED_TO, RunElsewhere
from engine.model.jobs.job import Job
from engine.raft.store import Store
from engine.state.messages import Committed, Event
from engine.state.messages.calendars import CalendarSaved
from engine.state.messages.jobs import JobCreated, JobDeleted, JobSwitched, JobUpdated
from engine.state.messages.regions import ChangeHandoffs, HandoffsChanged
from engine.state.messages.replicas import ReplicasNoted
from engine.state.replicas import JOB, SHARED
from engine.timing.parse import is_reboot

POLL_S: Final = 0.5
REVIEW_S: Final = 0.1
SLICE: Final = 200
"""The most jobs to review before yielding to the scheduler."""
CATCH_UP_US: Final = SECOND_US // 10
"""How soon a handoff is considered again after it had to wait for a due run."""
RECHECK_US: Final = 30 * SECOND_US
"""How often all jobs are reviewed, because local secrets and workers change without an edit."""
OVERDUE_US: Final = 120 * SECOND_US
"""How long a scheduled time may go unaccounted for by any region before an alarm is raised."""
MISPLACED_US: Final = 30 * SECOND_US
"""How long a job may run outside the regions its placement requires before an alarm."""
ABANDONED_US: Final = 20 * SECOND_US
"""How long a region may lack a job before the job is moved away; a deletion arrives sooner."""
EVENTS_MAX: Final = 100_000

_JOB_EVENTS: Final = (JobCreated, JobUpdated, JobSwitched, JobDeleted)
_EVENTS: Final = frozenset({*_JOB_EVENTS, CalendarSaved, ReplicasNoted, HandoffsChanged})


class _Group(NamedTuple):
    """Jobs that must run in the same region. See `Assignment.job` and `JobReport.splitting`."""

    name: str
    splitting: tuple[str, ...] = ()


class HandoffService:
    """Exchanges reports on the jobs that regions share, and moves jobs between regions.

    Args:
        node: this node's ID, used as the actor of its proposals.
        store: the replicated log.
        clock: the cluster time.
        epoch: returns this node's leadership epoch.
        fetch: requests a page of another region's reports. Raises a `ChronosError` if it fails.
        problem: returns why this region cannot run a job, or "" if it can.

    Attributes:
        alarms: the problems found by the latest review of all jobs.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        clock: Clock,
        *,
        epoch: Callable[[], int],
        fetch: Callable[[str, Cursor], Awaitable[ReportPage]],
        problem: Callable[[Job], str],
    ):
        self._node = node
        self._store = store
        self._view = store.view
        self._clock = clock
        self._epoch = epoch
        self._fetch = fetch
        self._problem = problem
        self._events = deque[Event](maxlen=EVENTS_MAX)
        self._reset()
        store.subscribe(self._on_committed)

    def _reset(self) -> None:
        self.alarms: list[Alarm] = []
        self._federation: Federation | None = None
        self._log = ReportLog(new_request_id())
        self._others: dict[str, RegionReports] = {}
        self._changed: dict[JobId, None] = {}
        """Jobs whose report is out of date."""
        self._unreviewed: dict[JobId, None] = {}
        self._review_at: dict[JobId, Instant] = {}
        """When to review each job that is waiting for an edit to spread or for a due run."""
        self._misplaced_us: dict[JobId, int] = {}
        self._abandoned_us: dict[JobId, int] = {}
        self._groups: dict[JobId, _Group] = {}
        """The results of `_group` since the latest slice of jobs began."""

    def _on_committed(self, committed: Committed) -> None:
        """Queue the events that change the job reports for other regions.

        Called in the Raft thread.
        """
        if self._federation is not None:
            self._events.extend([event for event in committed.events if type(event) in _EVENTS])

    async def run(self, peer: Peer) -> None:
        """Hand jobs over between regions until cancelled, or until the regions stop doing so."""
        view, followers = self._view, dict[str, asyncio.Task[None]]()
        situation: object = None
        checked_us = self._clock.monotonic_us()
        try:
            self._observe(peer)
            self._changed = dict.fromkeys(job.id for job in view.jobs())
            async with asyncio.TaskGroup() as tasks:
                while view.locator.hands_off:
                    federation = self._observe(peer)
                    for name in followers.keys() - self._others.keys():
                        followers.pop(name).cancel()
                    for name in sorted(self._others.keys() - followers.keys()):
                        followers[name] = tasks.create_task(self._follow(name))
                    if situation != (situation := (federation.change_key, view.resource_changes)):
                        self._unreviewed |= dict.fromkeys(job.id for job in view.jobs())
                    if self._clock.monotonic_us() - checked_us > RECHECK_US:
                        checked_us, situation = self._clock.monotonic_us(), None
                        self.alarms = [*self._find_alarms(federation)]
                    await self._review(federation)
                    await asyncio.sleep(0 if self._unreviewed else REVIEW_S)
                for follower in followers.values():
                    follower.cancel()
        finally:
            self._reset()

    def _observe(self, peer: Peer) -> Federation:
        """Take a snapshot of which regions are members, and which of them are in contact."""
        register, now_us = self._view.register, self._clock.monotonic_us()
        names = [member.name for member in register.value.members if member.name != peer.name]
        self._others = {name: self._others.get(name) or RegionReports(now_us) for name in names}
        self._federation = Federation(
            region=peer.name,
            register=register,
            holds_lease=peer.holds,
            others=self._others,
            in_contact=frozenset(
                name for name in names if now_us - self._others[name].received_us < CONTACT_US
            ),
        )
        return self._federation

    # ---- the reports of other regions ---------------------------------------------------------

    async def _follow(self, region: str) -> None:
        reports = self._others[region]
        while True:
            try:
                page = await self._fetch(region, reports.cursor)
            except ChronosError:  # its heartbeats fail too, and their error is shown
                await asyncio.sleep(POLL_S)
                continue
            self._unreviewed |= dict.fromkeys(reports.receive(page, self._clock.monotonic_us()))
            await asyncio.sleep(POLL_S if page.progress else 0)

    def outcome(self, job: Job, handoff: Handoff, first: Instant, now: Instant) -> RunElsewhere:
        """Return what other regions report about a job's fire times that do not run here."""
        if self._federation is None:
            return RunElsewhere(0, is_own=True)
        if is_reboot(job.spec.schedule):  # each cluster starts at its own time
            regions = handoff.assignment.regions(self._federation.members)
            if regions and self._federation.region not in regions:
                return RunElsewhere(now, f"{ASSIGNED_TO} {' and '.join(regions)}")
        return self._federation.outcome(job.id, _schedule_of(job), handoff, first, now)

    # ---- this region's reports ----------------------------------------------------------------

    def page(self, cursor: object) -> ReportPage | None:
        """Return this region's job reports for other regions that changed after a cursor.

        Return None if the handoff service is not running.
        """
        if self._federation is None:
            return None
        now_us, ballot = self._clock.now_us(), self._view.register.accepted
        self._note_events()
        for job_id in [*islice(self._changed, PAGE_MAX)]:
            with contained("job", job_id):
                self._update_report(job_id)
        page, is_last = self._log.page(convert(cursor, Cursor))
        if self._changed or not is_last:
            return page
        due = [
            (fire_us, job_id)
            for job_id, fire_us in self._view.next_fires().items()
            if fire_us <= now_us
            and (report := self._log.get(job_id)) is not None
            and report.active_from_us is not None
        ]
        return structs.replace(page, ballot=ballot, progress=Progress.from_due_jobs(now_us, due))

    def _note_events(self) -> None:
        changed: dict[JobId, None] = {}
        if len(self._events) == EVENTS_MAX:  # older ones were dropped
            changed = dict.fromkeys([*self._log.jobs(), *(job.id for job in self._view.jobs())])
        while self._events:
            changed |= dict.fromkeys(self._jobs_changed_by(self._events.popleft()))
        self._changed |= changed
        self._unreviewed |= changed

    def _jobs_changed_by(self, event: Event) -> Iterable[JobId]:
        if isinstance(event, _JOB_EVENTS):
            return [event.job.id, *self._view.replicated.workflows_running(event.job)]
        if isinstance(event, CalendarSaved):
            return [job.id for job, _ in event.moved]
        if isinstance(event, ReplicasNoted):
            names = [key.partition("/") for key in event.notes.things]
            jobs = [self._view.job(name) for kind, _, name in names if kind == JOB]
            return [job.id for job in jobs if job is not None]
        assert isinstance(event, HandoffsChanged)
        return event.handoffs

    def _update_report(self, job_id: JobId) -> JobReport | None:
        self._changed.pop(job_id, None)
        job = self._view.job(job_id)
        report = self._report(job) if job else None
        self._log.put(job_id, report)
        return report

    def _report(self, job: Job) -> JobReport | None:
        whereabouts, replicated = self._view.locator, self._view.replicated
        placing, handoff = whereabouts.placement(job.spec), replicated.handoff(job.id)
        if placing is None and handoff is None:
            return None
        return JobReport(
            enabled=job.enabled,
            edits=replicated.edits(job, whereabouts.region),
            schedule=_schedule_of(job),
            placing=digest(placing),
            problem=self._problem(job),
            splitting=self._group(job).splitting,
            handoff=handoff,
        )

    def _group(self, job: Job) -> _Group:
        """Return the group of a job and all jobs that dependencies link to it."""
        if job.id not in self._groups:
            linked = self._view.replicated.linked_by_dependencies(job)
            name = min(f"{linked_job.namespace}/{linked_job.name}" for linked_job in linked)
            if len(linked) == 1:
                return _Group(name)
            regions = [
                region
                for region, reports in self._others.items()
                if reports.jobs
                and any(_cannot_run(reports.jobs.get(linked_job.id)) for linked_job in linked)
            ]
            if any(map(self._problem, linked)):
                regions.append(self._view.locator.region)
            self._groups |= dict.fromkeys(
                (linked_job.id for linked_job in linked), _Group(name, tuple(regions))
            )
        return self._groups[job.id]

    # ---- handoffs -----------------------------------------------------------------------------

    async def _review(self, federation: Federation) -> None:
        """Review a batch of jobs that regions share, and store their handoffs between regions."""
        self._note_events()
        now_us, changes, self._groups = self._clock.now_us(), {}, {}
        if not self._unreviewed:
            self._unreviewed = {
                job: None for job, review_us in self._review_at.items() if review_us <= now_us
            }
        for job_id in [*islice(self._unreviewed, SLICE)]:
            del self._unreviewed[job_id]
            with contained("job", job_id):
                if change := self._next_change(federation, job_id):
                    changes[job_id] = change
        # A change of one job can be a reason to move those that are linked to it.
        if not self._groups.keys().isdisjoint(changes):
            self._unreviewed |= dict.fromkeys(self._groups)
        if not changes:
            return
        ballot = federation.register.accepted
        command = ChangeHandoffs(epoch=self._epoch(), ballot=ballot, changes=changes)
        try:
            await self._store.propose(command, actor=self._node)
        except ChronosError:  # usual during an election
            self._unreviewed |= dict.fromkeys(changes)
            await asyncio.sleep(POLL_S)

    def _next_change(self, federation: Federation, job_id: JobId) -> HandoffChange | None:
        report, job = self._update_report(job_id), self._view.job(job_id)
        self._review_at.pop(job_id, None)
        monotonic_us = self._clock.monotonic_us()
        misplaced_us = self._misplaced_us.pop(job_id, monotonic_us)
        abandoned_us = self._abandoned_us.pop(job_id, monotonic_us)
        if report is None or job is None:
            return None
        whereabouts = self._view.locator
        shared = SharedJob(
            federation=federation,
            id=job_id,
            name=self._group(job).name,
            own=report,
            placement=whereabouts.placement(job.spec),
            is_local=whereabouts.is_local(job),
            is_barred=bool(whereabouts.residency_violation(job.spec)),
            is_abandoned=monotonic_us - abandoned_us > ABANDONED_US,
            next_us=self._view.next_us(job_id),
            now_us=self._clock.now_us(),
        )
        if shared.is_behind_recent_edit:
            self._review_at[job_id] = shared.now_us + CATCH_UP_US
        elif shared.awaits_edit:
            self._review_at[job_id] = shared.edit_due_us
        if job.enabled and shared.is_misplaced:
            self._misplaced_us[job_id] = misplaced_us
        if shared.has_no_runner:
            self._abandoned_us[job_id] = abandoned_us
        return shared.next_change()

    # ---- alarms -------------------------------------------------------------------------------

    def _find_alarms(self, federation: Federation) -> Iterator[Alarm]:
        """Yield the current alarms about handing jobs over between regions.

        They name no job, because every user may read them.
        """
        overdue_us = self._clock.now_us() - OVERDUE_US
        if any(
            fire_us < overdue_us and self._is_unaccounted(federation, job_id, fire_us)
            for job_id, fire_us in self._view.next_fires().items()
        ):
            yield (
                Alarm(
                    AlarmCode.SHARED_RUNS_OVERDUE,
                    "scheduled runs of shared jobs are overdue, and no region has confirmed them: "
                    "see chronosctl cluster region status and chronosctl cluster region jobs",
                )
            )
        misplaced_us = self._clock.monotonic_us() - MISPLACED_US
        if any(since_us < misplaced_us for since_us in self._misplaced_us.values()):
            yield (
                Alarm(
                    AlarmCode.JOBS_MISPLACED,
                    "some jobs do not run in the regions that their placement requires: "
                    "chronosctl cluster region jobs shows why",
                )
            )
        for name in sorted(federation.others.keys() - federation.in_contact):
            if count := sum(self._view.job(job) is None for job in federation.stranded_jobs(name)):
                yield (
                    Alarm(
                        AlarmCode.JOBS_STRANDED,
                        f"the region {name} is not responding, and no other region has {count} of "
                        "its jobs: they may not be running",
                        name,
                    )
                )

    def _is_unaccounted(self, federation: Federation, job_id: JobId, fire_us: Instant) -> bool:
        """Return whether a due job is run by none of the regions that are in contact."""
        own_report = self._log.get(job_id)
        if own_report is None or (own_report.handoff and own_report.handoff.handles(fire_us)):
            return False
        reports = (federation.others[name].jobs.get(job_id) for name in federation.current)
        return not any(
            report and report.schedule == own_report.schedule and report.active_from_us is not None
            for report in reports
        )


def _cannot_run(report: JobReport | None) -> bool:
    return report is None or bool(report.problem)


def _schedule_of(job: Job) -> int:
    """Return a digest that matches between regions if their copies of a job fire together."""
    spec = job.spec
    return digest(job.enabled, job.generation % SHARED, spec.timing, spec.calendar)
