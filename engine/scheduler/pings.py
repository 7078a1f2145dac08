"""Matches the pings of heartbeat jobs to the fire times that they belong to."""

from __future__ import annotations

from typing import Final

from msgspec import structs

from engine.core.clock import SECOND_US
from engine.model.jobs.job import Job
from engine.model.runs.reason import Reason
from engine.model.targets.heartbeat import period_of
from engine.scheduler.planner import skip_through
from engine.state.messages.executions import Fire
from engine.state.messages.pings import Ping
from engine.state.view import View

EARLY_PING_US_MAX: Final = 60 * SECOND_US
"""How early a ping may be, to allow for clock skew; at most a quarter of the job's period."""


def assign_fire_time(view: View, job: Job, ping: Ping) -> Ping:
    """Attach to a ping the fire time of the run it starts, and skip any earlier due times.

    A job with an `@every` period is expected that long after its previous run, not at fixed times.
    """
    first, ping_us = view.next_us(job.id), ping.at_us
    if first is None:
        return ping
    schedule = view.fires(job)
    period_us = period_of(job.spec, schedule)
    if period_us is not None:
        fire = Fire(job.id, job.generation, first, ping_us + period_us)
        return structs.replace(ping, fire=fire, due_us=min(first, ping_us))
    if first > ping_us:
        before = schedule.last_before(first)
        period_us = 4 * EARLY_PING_US_MAX if before is None else first - before
        if first - ping_us > min(EARLY_PING_US_MAX, period_us // 4):
            return ping
        fire = Fire(job.id, job.generation, first, schedule.next_after(first))
        return structs.replace(ping, fire=fire)
    latest = max(first, schedule.last_before(ping_us + 1) or first)
    skip = None
    if latest > first:
        reason = "no ping came before that of the next run"
        skip = skip_through(job, schedule, first, latest - 1, reason, Reason.TOO_LATE)
    fire = Fire(job.id, job.generation, latest, schedule.next_after(latest))
    return structs.replace(ping, skip=skip, fire=fire)
