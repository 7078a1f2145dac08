"""Adds the jobs and periods without runs to a result in which a count of zero matters."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from math import gcd
from typing import Final

from app.features.assistant.questions.columns import CALENDAR_UNITS, RUNS_TABLE
from app.features.assistant.questions.draft import Draft
from app.features.assistant.questions.parts import TIME_KINDS, Condition, UnclearQuestion
from app.features.assistant.questions.patterns import timestamp
from app.features.assistant.questions.plan import Column, Timeline, all_of
from app.features.assistant.questions.reading import plural
from engine.timing.time_ranges import Span, start_of

_JOB_NAMES: Final = frozenset({"namespace", "job_name"})


def include_empty_groups(draft: Draft, groups: list[Column]) -> None:
    """Give the groups without runs a row. Nodes, errors and the like are known only from runs."""
    plan = draft.plan
    if draft.table is not RUNS_TABLE or not groups:
        return
    if all(group.name in _JOB_NAMES for group in groups):
        plan.includes_idle_jobs = True
    elif all(group.is_time for group in groups) and not plan.window:
        plan.timeline = Timeline(_timeline_sql(draft), plural(groups[-1].words.split()[0]))
    elif any(group.is_time for group in groups):
        raise UnclearQuestion(
            "periods without runs cannot be counted for several jobs or groups at once; "
            'ask about one, as in "on which days did JOB not run?"'
        )


def align_periods(draft: Draft) -> None:
    """Count periods from the start of the range, so that "the last 7 days" has 7 and not 8."""
    plan, (since, until) = draft.plan, _range(draft)
    if not plan.timeline or len(draft.per) != 1 or draft.per[0].name not in CALENDAR_UNITS:
        return
    group, end = draft.per[0], until or draft.now
    unit = group.name
    if since and since != start_of(since, unit):
        offset = since.astimezone(UTC) - start_of(since.astimezone(UTC), unit)
        shifted_end = end.astimezone(UTC) - offset
        if shifted_end == start_of(shifted_end, unit):
            seconds = offset // timedelta(seconds=1)
            sql = f"date_trunc('{unit}', {draft.time} - INTERVAL {seconds} SECOND)"
            draft.per[0] = plan.groups[0] = group._replace(sql=sql)
            return
    is_whole = since == start_of(since or end, unit) and end == start_of(end, unit)
    if not is_whole and since and until and unit not in ("hour", "day"):
        raise UnclearQuestion(f'the period is not a whole number of {unit}s; ask "per day" instead')
    plan.timeline = plan.timeline._replace(has_partial_periods=not is_whole)


def _range(draft: Draft) -> Span:
    """Return the range that contains the question's periods. It has no end if it is not over."""
    starts, ends = list[datetime](), list[datetime]()
    for group in draft.filters:
        spans = [member.span or Span(None) for member in group.members]
        if not group.negation and all(span.since for span in spans):
            starts.append(min(span.since for span in spans if span.since))
        if not group.negation and all(span.until for span in spans):
            ends.append(max(span.until for span in spans if span.until))
    until = min(ends, default=None)
    return Span(max(starts, default=None), until if until and until <= draft.now else None)


def _time_conditions(draft: Draft) -> list[Condition]:
    return [
        group.condition
        for group in draft.filters
        if all(member.kind in TIME_KINDS for member in group.members)
    ]


def _timeline_sql(draft: Draft) -> str:
    """Return a query with at least one row for each hour that the question's filters allow.

    If the question names no start, the rows cover the time from the first run to the last.
    """
    time, (since, until) = draft.time, _range(draft)
    scope = f" WHERE {all_of(draft.plan.scope)}" if draft.plan.scope else ""
    start = timestamp(since) if since else f"(SELECT min({time}) FROM named_runs{scope})"  # noqa: S608  # literals are quoted
    end = f"(SELECT max({time}) FROM runs)"  # noqa: S608  # a constant
    if since or until:
        end = timestamp(until or draft.now)
    minutes = gcd(60, *(bound.minute for part in draft.parts for bound in part.hours or ()))
    times = f"SELECT unnest(range({start}, {end}, INTERVAL {minutes} MINUTE)) AS {time}"
    sql = f"SELECT {time}, {time}::DATE AS d FROM ({times})"  # noqa: S608  # literals are quoted
    conditions = _time_conditions(draft)
    return f"{sql}\nWHERE {all_of(conditions)}" if conditions else sql
