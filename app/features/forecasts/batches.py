"""Finds the batches that alert rules watch, and turns their forecasts into alerts.

A rule's daily batch consists of the runs that its jobs have between two deadlines. It is tracked
from its first fire time until its last run has ended, even if that is after the deadline. Jobs that
run all day have no end, and are left out.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from analytics.models.batch_fires import batch_fire_times, runs_all_day
from app.features.forecasts.batch_progress import planned_starts, start_of
from app.features.forecasts.dependencies import upstream_jobs, waits_for, waits_for_all
from app.features.notifications.alerts import Alert, name_of, open_alerts
from app.features.notifications.rules import Rule, deadlines
from app.node.worker_tasks import BatchEnd, BatchForecastRequest, BatchPart
from engine.core import limits
from engine.core.clock import to_datetime
from engine.core.containment import contained
from engine.core.ids import Instant, JobId
from engine.model.incident import AlertKind
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.model.jobs.job import Concurrency, Job
from engine.model.runs.execution import Execution
from engine.state.view import View
from engine.timing.local_days import wall_at
from engine.timing.zones import find_zone

RESOLVE_FACTOR: Final = 0.5
"""A forecast alert resolves at this fraction of the rule's probability, to avoid flapping."""


class WatchedBatch(NamedTuple):
    """A batch of runs that must finish by a daily deadline, and the alert rule that sets it."""

    rule: Rule
    batch: BatchForecastRequest


def active_batches(
    view: View, rules: Sequence[Rule], now: Instant
) -> tuple[list[WatchedBatch], list[Alert]]:
    """Return the batches in progress, and alerts for the rules that cannot be forecast.

    A batch is the runs that must finish by an alert rule's daily deadline.
    """
    batches, refused = [], []
    opened: dict[JobId, list[Execution]] = defaultdict(list)
    rules = [rule for rule in rules if AlertKind.FORECAST in rule.spec.on]
    for execution in view.open_executions() if rules else ():
        opened[execution.job_id].append(execution)
    for rule in rules:
        with contained("alert rule", rule.key) as outcome:
            jobs = [job for job in view.jobs() if job.enabled and rule.covers(job)]
            if len(jobs) > limits.FORECAST_JOBS.maximum:
                refused.append(_too_many(rule, len(jobs), now))
                continue
            before, last, following = deadlines(rule.spec, now)
            jobs = [job for job in jobs if not runs_all_day(view.fires(job), last)]
            for since, until in ((before, last), (last, following)):
                parts = list(_parts(view, jobs, opened, since, until, now))
                if any(part.is_member for part in parts):
                    key = batch_identity(rule, until).key
                    batches.append(WatchedBatch(rule, BatchForecastRequest(key, now, until, parts)))
        if outcome.error is not None:  # its state is unknown, so its incidents stay open
            refused += open_alerts(view, now, IncidentIdentity(topic=Topic.FORECAST, rule=rule.key))
    return batches, refused


def _parts(
    view: View,
    jobs: Sequence[Job],
    opened: dict[JobId, list[Execution]],
    since: Instant,
    until: Instant,
    now: Instant,
) -> Iterator[BatchPart]:
    """Yield each job's remaining work between `since` and `until`, once the batch started.

    The batch is the runs that must finish by an alert rule's daily deadline.
    """
    schedules = {job.id: view.fires(job) for job in jobs}
    firsts = (fires.next_after(since - 1) for fires in schedules.values())
    if not any(first is not None and first < min(until, now) for first in firsts):
        return
    upstream = [job for job in upstream_jobs(view, jobs) if job.enabled]
    for job in (*jobs, *upstream):
        fires = batch_fire_times(view.fires(job), now, until - 1) if now < until else []
        fires = [fire for fire in fires if view.held_at(job, fire) is None]
        runs = [run for run in opened[job.id] if since <= run.scheduled_us < until]
        fires = sorted(run.scheduled_us for run in runs if run.after) + fires
        begun = [start_of(run, now) for run in runs if not run.after]
        if fires or begun:
            forbids = job.spec.concurrency is not Concurrency.ALLOW
            begun_us = max(begun, default=None)
            after, is_member = waits_for(view, job), job.id in schedules
            yield BatchPart(
                job.id,
                fires,
                begun_us,
                forbids,
                after,
                waits_for_all(job),
                is_member,
                job.spec.timezone,
                planned_starts(job, fires),
            )


def batch_identity(rule: Rule, deadline_us: Instant) -> IncidentIdentity:
    """Return the identity of the incident about the batch that has this deadline."""
    day, _ = _local_day_and_time(rule, deadline_us)
    return IncidentIdentity(topic=Topic.FORECAST, rule=rule.key, subject=day)


def forecast_alert(view: View, watched_batch: WatchedBatch, end: BatchEnd) -> Alert | None:
    """Return an alert if a batch of runs has missed or will likely miss its deadline, or None."""
    rule, batch = watched_batch
    is_open = any(incident.key == batch.key and incident.is_open for incident in view.incidents())
    if 100 * end.late < rule.spec.probability * (RESOLVE_FACTOR if is_open else 1):
        return None
    due, _ = _local_day_and_time(rule, batch.by_us)

    def at(instant: Instant) -> str:
        day, time = _local_day_and_time(rule, instant)
        return time if day == due else f"{day} {time}"

    is_past = batch.now_us >= batch.by_us
    verdict = "was not done" if is_past else "will probably not be done"
    job = view.job(end.last)
    share = "" if is_past else f"; {100 * end.late:.0f}% chance of being late"
    last = f"; {name_of(job)} makes it late" if job else ""
    return Alert(
        kind=AlertKind.FORECAST,
        identity=batch_identity(rule, batch.by_us),
        at=batch.now_us,
        observed_at=batch.now_us,
        title=f"The batch of {_name(rule)} {verdict} by {rule.spec.done_by}",
        cause=(
            f"it is expected to end at {at(end.p50)}, between {at(end.p10)} and {at(end.p90)} "
            f"({rule.spec.timezone}){share}{last}"
        ),
        job_id=end.last,
    )


def _too_many(rule: Rule, count: int, now: Instant) -> Alert:
    title = f"There is no forecast for {_name(rule)}"
    cause = (
        f"the rule covers {count:,} jobs, but at most {limits.FORECAST_JOBS.maximum:,} can be "
        "forecast: narrow it with tags"
    )
    identity = IncidentIdentity(topic=Topic.FORECAST, rule=rule.key)
    return Alert(AlertKind.FORECAST, identity, now, now, title, cause)


def _name(rule: Rule) -> str:
    return rule.key.rpartition("/")[2]


def _local_day_and_time(rule: Rule, instant: Instant) -> tuple[str, str]:
    """Return the date and time of an instant in an alert rule's time zone."""
    text = to_datetime(wall_at(find_zone(rule.spec.timezone), instant)).isoformat()
    return text[:10], text[11:16]
