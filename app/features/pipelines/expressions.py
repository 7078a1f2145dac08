"""Evaluates the expressions of a command that runs on this machine."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.model.jobs.job import JobSpec
from engine.model.runs.inputs import evaluate_request
from engine.timing.periods import Dates


def run_facts(spec: JobSpec, dates: Dates, fire_us: Instant) -> dict[str, Any]:
    """Return the value of `run`. It lacks what only the history knows, such as `previous_time`."""
    time, day = rfc3339(fire_us), str(Dates(None, dates.timezone).date_of(fire_us))
    facts: dict[str, Any] = {"id": "local", "work_id": "local", "attempt": 1}
    facts |= {"job": spec.name, "workflow": spec.name, "namespace": spec.namespace}
    facts |= {"scheduled_time": time, "date": day, "original_time": time, "original_date": day}
    if period := dates.period_of(fire_us):
        start, end = rfc3339(period.start_us), rfc3339(period.end_us)
        facts["period"] = {"date": str(period.date), "start": start, "end": end}
    return facts


def evaluated_options(spec: JobSpec, variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return a command's options with values for its expressions, or raise `ExpressionError`."""
    assert spec.target is not None
    change = evaluate_request(spec, variables)
    changed = change.options if change else None
    return spec.target.options | (changed or {})
