"""Finds dependencies that probably do not mean what their author expects."""

from __future__ import annotations

from collections.abc import Iterator

from engine.core.clock import DAY_US, HOUR_US
from engine.core.durations import format_duration
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.coverage import needed_times
from engine.model.jobs.dependencies import FIELD
from engine.model.jobs.job import JobSpec, unsaved_job
from engine.model.runs.inputs import run_values_read
from engine.state.view import View


def check_upstream_names(spec: JobSpec) -> None:
    """Refuse a job that reads the outputs of a job on which it does not depend."""
    read = {str(path[1]) for path in run_values_read(spec) if path[0] == "upstream" and path[1:]}
    known = {name.removeprefix(f"{spec.namespace}/") for name in spec.depends_on}
    if unknown := read - known:
        hint = 'add it, and write a name with - or / as run.upstream["NAME"]'
        raise InvalidDocument(
            [Problem(FIELD, f"{min(unknown)} is missing, but the job reads its outputs", hint)]
        )


def dependency_warnings(view: View, spec: JobSpec, upstream: JobSpec) -> Iterator[Problem]:
    """Yield the warnings about one of a job's dependencies."""
    if not upstream.has_schedule:
        reason = f"{upstream.name} has no schedule, so it must be started before each fire time"
        yield Problem(FIELD, reason, "set wait_for_repair if it may start later")
        return
    fires, upstream_fires = view.fires_of(spec, ""), view.fires_of(upstream, "")
    if (fire_us := fires.next_after(view.now_us)) is None:
        return
    if times := needed_times(unsaved_job(spec), fire_us, 0, unsaved_job(upstream)):
        # The jobs are matched by period. The upstream job may finish it after this one has given
        # up.
        wait_us = (upstream_fires.last_before(times[1]) or 0) - fire_us
        if spec.dependencies and wait_us >= spec.dependencies.timeout_us - HOUR_US > 0:
            reason = f"{upstream.name} finishes a period {format_duration(wait_us)} after it is due"
            yield Problem(FIELD, reason, "give both jobs the same covers, or a longer timeout")
        return
    if spec.follows_upstream:
        return
    # From here on, the job simply uses the upstream job's latest run, which may be the wrong one.
    if upstream.covers and upstream.covers.lag and not spec.covers:
        reason = f"{upstream.name} covers {upstream.covers}, but this job has its fire time's date"
        yield Problem("covers", reason, "set covers too, or remove its schedule")
    following_us = fires.next_after(fire_us) or fire_us
    needs_all = spec.dependencies and spec.dependencies.every_fire_time
    is_daily_or_rarer = following_us - fire_us >= DAY_US - HOUR_US
    if is_daily_or_rarer and not needs_all and upstream_fires.count(fire_us, following_us) > 1:
        reason = f"{upstream.name} runs more often, and only its latest run is checked"
        yield Problem(FIELD, reason, "set covers or every_fire_time if the job needs all of them")
    before_us, after_us = (
        upstream_fires.last_before(fire_us + 1),
        upstream_fires.next_after(fire_us),
    )
    if not (before_us and after_us):
        return
    if spec.covers and fires.count(before_us, after_us) > 1:
        reason = f"{upstream.name} runs less often, so this job uses its latest run"
        hint = f"if it needs the same {spec.covers.unit}, give both jobs the same covers"
        yield Problem(FIELD, reason, hint)
    is_as_frequent = (
        fires.count(before_us, after_us) == upstream_fires.count(fire_us, following_us) == 1
    )
    # For example, a job at 01:50 that depends on one at 02:00 gets yesterday's run.
    if is_as_frequent and 4 * (after_us - fire_us) < after_us - before_us:
        reason = (
            f"{upstream.name} is due {format_duration(after_us - fire_us)} after this job, "
            f"which therefore uses its run from {format_duration(fire_us - before_us)} before"
        )
        yield Problem(
            FIELD,
            reason,
            f"schedule this job no earlier than {upstream.name}, or remove its schedule",
        )
