"""The batches that rules watch: what is left of each, and what its forecast says.

A rule's batch of a day is what its jobs have to run between two deadlines. It is looked at from its
first fire time until its last run has ended, also where that is after the deadline. Jobs that run
all day long have no end, and are left out.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from analytics.models.batch_fires import runs_all_day, some_fires
from app.notify.alerts import Alert, name_of, open_alerts
from app.notify.rules import Rule, deadlines
from app.operate.tasks import Batch, BatchEnd, BatchPart
from engine.core.clock import to_datetime
from engine.core.containment import contained
from engine.core.ids import Instant, JobId
from engine.model.dependencies import Condition
from engine.model.execution import Execution, Status
from engine.model.incident import AlertKind
from engine.model.job import Concurrency, Job
from engine.state.view import View
from engine.timing.local_days import wall_at
from engine.timing.zones import find_zone

JOBS_MAX: Final = 1_000
GOOD_AGAIN: Final = 0.5
"""What was reported is good again at half of the probability: it does not come and go."""


class Watched(NamedTuple):
    """A batch, and the rule that watches it."""

    rule: Rule
    batch: Batch


def watched(view: View, rules: Sequence[Rule], now: Instant) -> tuple[list[Watched], list[Alert]]:
    """The batches that are under way, and the rules that name too many jobs for a forecast."""
    found, refused = [], []
    opened: dict[JobId, list[Execution]] = defaultdict(list)
    rules = [rule for rule in rules if AlertKind.FORECAST in rule.spec.on]
    for one in view.open_executions() if rules else ():
        opened[one.job_id].append(one)
    for rule in rules:
        with contained("alert rule", rule.key) as outcome:
            jobs = [job for job in view.jobs() if job.enabled and rule.spec.covers(job)]
            if len(jobs) > JOBS_MAX:
                refused.append(_too_many(rule, len(jobs), now))
                continue
            before, last, following = deadlines(rule.spec, now)
            jobs = [job for job in jobs if not runs_all_day(view.fires(job), last)]
            for since, until in ((before, last), (last, following)):
                if parts := list(_parts(view, jobs, opened, since, until, now)):
                    day, _ = _shown(rule, until)
                    key = f"{AlertKind.FORECAST}:{rule.key}:{day}"
                    found.append(Watched(rule, Batch(key, now, until, parts)))
        if outcome.error is not None:  # its state is unknown, so its incidents stay open
            refused += open_alerts(view, now, AlertKind.FORECAST, f":{rule.key}:")
    return found, refused


def _parts(
    view: View,
    jobs: Sequence[Job],
    opened: dict[JobId, list[Execution]],
    since: Instant,
    until: Instant,
    now: Instant,
) -> Iterator[BatchPart]:
    """What jobs have left to do of the fire times from `since` to `until`; once one has begun."""
    schedules = {job.id: view.fires(job) for job in jobs}
    firsts = (fires.next_after(since - 1) for fires in schedules.values())
    if not any(first is not None and first < min(until, now) for first in firsts):
        return
    for job in jobs:
        fires = some_fires(schedules[job.id], now, until - 1) if now < until else []
        fires = [fire for fire in fires if view.held_at(job, fire) is None]
        runs = [one for one in opened[job.id] if since <= one.scheduled_us < until]
        fires = sorted(one.scheduled_us for one in runs if one.after) + fires
        begun = [
            one.started_us if one.status is Status.RUNNING else max(now, one.due_us)
            for one in runs
            if not one.after
        ]
        if fires or begun:
            forbids = job.spec.concurrency is not Concurrency.ALLOW
            begun_us = max(begun, default=None)
            yield BatchPart(job.id, fires, begun_us, forbids, waits_for(view, job))


def waits_for(view: View, job: Job) -> list[JobId]:
    """The jobs that all must be over before a job begins."""
    given = job.spec.dependencies
    if given is None or given.condition in (Condition.ANY_SUCCESS, Condition.ANY_COMPLETE):
        return []
    return [one.id for name in given.depends_on if (one := view.job(name))]


def alert_of(view: View, one: Watched, end: BatchEnd) -> Alert | None:
    """That a batch is late, or likely enough to be; None where it is not."""
    rule, batch = one
    is_open = any(known.key == batch.key and known.is_open for known in view.incidents())
    if 100 * end.late < rule.spec.probability * (GOOD_AGAIN if is_open else 1):
        return None
    due, _ = _shown(rule, batch.by_us)

    def at(instant: Instant) -> str:
        day, time = _shown(rule, instant)
        return time if day == due else f"{day} {time}"

    is_past = batch.now_us >= batch.by_us
    said = "was not done" if is_past else "will probably not be done"
    job = view.job(end.last)
    share = "" if is_past else f"; late in {100 * end.late:.0f} of 100 such nights"
    last = f"; {name_of(job)} makes it late" if job else ""
    return Alert(
        kind=AlertKind.FORECAST,
        key=batch.key,
        at=batch.now_us,
        seen=batch.now_us,
        title=f"The batch of {_name(rule)} {said} by {rule.spec.done_by}",
        cause=f"its end is expected at {at(end.p50)}, between {at(end.p10)} and {at(end.p90)}"
        f" ({rule.spec.timezone}){share}{last}",
        job_id=end.last,
    )


def _too_many(rule: Rule, count: int, now: Instant) -> Alert:
    title = f"There is no forecast for {_name(rule)}"
    cause = f"it is about {count:,} jobs, and at most {JOBS_MAX:,} can be looked at: name tags"
    return Alert(AlertKind.FORECAST, f"{AlertKind.FORECAST}:{rule.key}:", now, now, title, cause)


def _name(rule: Rule) -> str:
    return rule.key.rpartition("/")[2]


def _shown(rule: Rule, instant: Instant) -> tuple[str, str]:
    """Day and time on the clocks of a rule."""
    text = to_datetime(wall_at(find_zone(rule.spec.timezone), instant)).isoformat()
    return text[:10], text[11:16]
