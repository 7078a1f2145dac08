"""Alerts: what is wrong, of one job at one time. Incidents are made of them.

That a run failed or a fire time was missed stands in the log, and each node remembers the latest of
each job: so whoever leads next goes on where the other stopped. What lasts is looked up instead.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import count
from typing import Final, NamedTuple

from app.notify.rules import Rule, deadlines
from app.observe.runs import MISSED
from engine.core.containment import contained, report_item_failure
from engine.core.durations import parse_duration
from engine.core.ids import ExecutionId, Instant, JobId
from engine.dispatch.reached import server_reached
from engine.model.execution import Status
from engine.model.finding import FindingState
from engine.model.incident import AlertKind
from engine.model.job import Job
from engine.state.messages import Committed, Event
from engine.state.messages.canaries import CanaryEnded
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.view import View

HEARD_MAX: Final = 10_000
ROUNDED: Final = 1e-6
OF_COSTS: Final = "cost:"
"""Begins what the key of an alert says of a budget of money, behind its rule."""
FRESH_US: Final = 300_000_000
"""What a new leader hears of after a longer time without any is no news."""
_FAILURES: Final = frozenset({Status.FAILED, Status.UNKNOWN})
_NO_ANSWER: Final = frozenset({0, 502, 503, 504})
"""Status codes, or none, by which the target is down, and not one job at fault."""


_HEARD: Final = frozenset({ExecutionEnded, FiresSkipped, CanaryEnded})

Tally = tuple[int, int]
"""How many runs ended, and how many of them failed."""


class Alert(NamedTuple):
    """See the module.

    Attributes:
        key: the cause; alerts of one cause are one incident.
        at: the fire time that it is about.
        seen: when it was seen.
        target: the server that a job called which failed.
    """

    kind: AlertKind
    key: str
    at: Instant
    seen: Instant
    title: str
    cause: str
    job_id: JobId = ""
    execution_id: ExecutionId = ""
    target: str = ""


class Heard:
    """A subscriber of the log that remembers each job's latest failure and missed fire times.

    And the latest version of it that a rule rolled back; who does so by hand knows it.
    """

    def __init__(self, view: View) -> None:
        self._view = view
        self._lock = threading.Lock()
        self._number = count(1)
        self._events: dict[tuple[type[Event], JobId], tuple[int, Instant, Event]] = {}

    def take(self, committed: Committed) -> None:
        """Remember what went wrong; in the tick thread."""
        for event in committed.events:
            # By its exact type first, for speed.
            if type(event) in _HEARD and (job := self._fails(event, committed.actor)):
                self._keep(event, job.id, committed.at)

    def _fails(self, event: Event, actor: str) -> Job | None:
        """The job with which something is wrong that nobody looks at.

        Who makes up for some runs does, or runs a disabled job.
        """
        match event:
            case ExecutionEnded(execution=run, job=job, status=status):
                is_news = status in _FAILURES and not run.backfill and job.enabled
                if is_news and run.is_reported:  # a paused heartbeat job is under maintenance
                    is_news = self._view.pause_at(job, event.completed_us) is None
            case FiresSkipped(job=job, reason=reason):
                is_news = reason.startswith(MISSED)
            case CanaryEnded(job=job, is_promoted=is_promoted):
                is_news = not is_promoted and any(one.node == actor for one in self._view.nodes())
            case _:
                return None
        return job if is_news else None

    def _keep(self, event: Event, job_id: JobId, at: Instant) -> None:
        key = (type(event), job_id)
        with self._lock:
            self._events.pop(key, None)
            self._events[key] = (next(self._number), at, event)
            if len(self._events) > HEARD_MAX:
                del self._events[next(iter(self._events))]

    def after(self, number: int, now: Instant) -> tuple[int, list[Alert]]:
        """What was heard since `number`, 0 for all that is fresh, and the number to go on from."""
        with self._lock:
            news = [(key[1], entry) for key, entry in self._events.items() if entry[0] > number]
        alerts = []
        for job_id, (_, at, event) in news:
            if at >= now - FRESH_US:
                with contained("job", job_id):
                    alerts.append(_alert(event, at))
        return max((entry[0] for _, entry in news), default=number), alerts


def _alert(event: Event, seen: Instant) -> Alert:
    if isinstance(event, FiresSkipped):
        title, cause = "Fire times were missed", event.reason
        return Alert(AlertKind.MISSED, "missed", event.last_us, seen, title, cause, event.job.id)
    if isinstance(event, CanaryEnded):
        job, canary = event.job, event.canary
        title = f"{name_of(job)} runs as version {canary.base} again"
        cause = f"version {canary.version} was rolled back: {event.reason}"
        return Alert(AlertKind.FAILED, f"canary:{job.id}", seen, seen, title, cause, job.id)
    assert isinstance(event, ExecutionEnded)
    job, result = event.job, event.result
    target = server_reached(job.spec)
    status = result.status_code if result else None
    is_down = bool(target) and (bool(event.execution.awaits) or status in _NO_ANSWER)
    return Alert(
        kind=AlertKind.FAILED,
        key=f"failed:{target if is_down else job.id}",
        at=event.execution.scheduled_us,
        seen=seen,
        title=f"{target} does not answer" if is_down else f"{name_of(job)} failed",
        cause=(result.error if result else "") or event.reason,
        job_id=job.id,
        execution_id=event.execution.id,
        target=target,
    )


def lasting(
    view: View,
    rules: Sequence[Rule],
    alarms: Callable[[], list[str]],
    tallies: Mapping[JobId, Tally],
    now: Instant,
    foreseen: Sequence[Alert] | None = (),
    spent: Sequence[Alert] | None = (),
) -> Iterator[Alert]:
    """What is wrong now, for as long as it is.

    `tallies` are of the runs of 30 days. `foreseen` is what forecasts say, and `spent`
    what budgets of money do; where nobody looked yet, what was said before lasts.
    """
    yield from open_alerts(view, now, AlertKind.FORECAST) if foreseen is None else foreseen
    yield from open_alerts(view, now, AlertKind.BUDGET, f":{OF_COSTS}") if spent is None else spent
    yield from _waiting(view, now)
    for rule in rules:
        with contained("alert rule", rule.key) as outcome:
            if rule.spec.objective:
                yield from _overdrawn(view, rule, tallies, now)
            if rule.spec.longer_than:
                yield from _long(view, rule, now)
            if rule.spec.done_by and AlertKind.NOT_DONE in rule.spec.on:
                yield from _not_done(view, rule, now)
        if outcome.error is not None:  # its state is unknown, so its incidents stay open
            for kind in (AlertKind.BUDGET, AlertKind.LONG, AlertKind.NOT_DONE):
                yield from open_alerts(view, now, kind, f":{rule.key}:")
    is_wanted = any(AlertKind.FINDING in rule.spec.on for rule in rules)
    for finding in view.findings() if is_wanted else ():
        if finding.state is FindingState.OPEN and not finding.job_name:
            kind, job = AlertKind.FINDING, view.job(finding.job_id)
            title = f"{name_of(job)} is unusual" if job else "A job is unusual"
            key, at = f"finding:{finding.id}", finding.first_us
            yield Alert(kind, key, at, now, title, finding.evidence, finding.job_id)
    yield from (alarm_alert(text, now) for text in alarms())


def alarm_alert(text: str, now: Instant) -> Alert:
    """The alert for an alarm. Its key ignores numbers, which change while an alarm lasts."""
    key = "alarm:" + "".join(mark for mark in text if not mark.isdigit())[:200]
    title, _, cause = text.partition(": ")
    return Alert(AlertKind.ALARM, key, now, now, title, cause or text)


def _waiting(view: View, now: Instant) -> Iterator[Alert]:
    """The jobs whose runs wait since their target does not answer."""
    down = {one.target: one.reason for one in view.circuits() if one.is_open and not one.by}
    for one in view.open_executions() if down else ():
        job = view.job(one.job_id) if one.awaits in down else None
        if job is not None and (target := server_reached(job.spec)):
            # The run itself shows that it is over, once it went well.
            key, at, title = f"failed:{target}", one.scheduled_us - 1, f"{target} does not answer"
            cause = down[one.awaits]
            yield Alert(AlertKind.FAILED, key, at, now, title, cause, job.id, one.id, target)


def _overdrawn(
    view: View, rule: Rule, tallies: Mapping[JobId, Tally], now: Instant
) -> Iterator[Alert]:
    """The jobs that failed more often than their objective leaves room for."""
    for job_id, (runs, failed) in tallies.items():
        job, room = view.job(job_id), runs * (100 - rule.spec.objective) / 100 + ROUNDED
        if failed > room and job is not None and job.enabled and rule.spec.covers(job):
            title = f"{name_of(job)} fails more often than its objective allows"
            cause = f"{failed:,} of {runs:,} runs in 30 days, and {int(room):,} may"
            key = f"budget:{rule.key}:{job_id}"
            yield Alert(AlertKind.BUDGET, key, now, now, title, cause, job_id)


def _long(view: View, rule: Rule, now: Instant) -> Iterator[Alert]:
    most = parse_duration(rule.spec.longer_than)
    for one in view.open_executions():
        if one.started_us and now - one.started_us > most:
            job = view.job(one.job_id)
            if job is not None and rule.spec.covers(job):
                title = f"{name_of(job)} has run for more than {rule.spec.longer_than}"
                key = f"long:{rule.key}:{one.id}"
                kind, at = AlertKind.LONG, one.scheduled_us
                yield Alert(kind, key, at, now, title, "it has not ended", job.id, one.id)


def _not_done(view: View, rule: Rule, now: Instant) -> Iterator[Alert]:
    """The jobs that were due within the day before the latest deadline and did not run well."""
    since, until, _ = deadlines(rule.spec, now)
    for job in view.jobs():
        if not job.enabled or not rule.spec.covers(job) or job.created_at >= until:
            continue
        last = view.last_run(job.id)
        if last and last.status is Status.SUCCESS and last.scheduled_us > since:
            continue
        try:
            fire = view.fires(job).next_after(max(since, job.created_at))
        except Exception as error:
            report_item_failure("job", job.id, error)
            continue
        if fire is not None and fire <= until:
            title = f"{name_of(job)} was not done by {rule.spec.done_by}"
            cause = "it failed" if last and last.scheduled_us >= fire else "it did not run"
            cause = "it still runs" if view.is_busy(job.id) else cause
            key = f"not_done:{rule.key}:{job.id}"
            yield Alert(AlertKind.NOT_DONE, key, fire, now, title, cause, job.id)


def open_alerts(view: View, now: Instant, kind: AlertKind, part: str = "") -> Iterator[Alert]:
    """Alerts that keep the open incidents of a kind open, if their key contains `part`."""
    for one in view.incidents():
        if one.kind is kind and one.is_open and part in one.key:
            job_id = one.jobs[-1] if one.jobs else ""
            yield Alert(one.kind, one.key, one.last_us, now, one.title, one.cause, job_id)


def name_of(job: Job) -> str:
    """What people call a job."""
    return job.name if job.namespace == "default" else f"{job.namespace}/{job.name}"
