"""Reads a job's field `metrics`, which says how to take numbers from each response."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from engine.core import limits
from engine.model.expressions.pattern import group_count, pattern
from engine.model.jobs.job import JobSpec, MetricSource
from engine.model.jobs.success_condition import RESPONSE_NAMES, check_expression, check_has_response
from engine.model.runs.report import name_problem
from engine.model.validation.reader import Reader

FIELD: Final = "metrics"
_EXAMPLE: Final = r"such as rows: response.json.count, or rows: {pattern: 'COPY (\d+)'}"


def read_metrics(written: Any, spec: JobSpec, reader: Reader) -> tuple[MetricSource, ...]:
    """Parse the field, and report its problems to the reader of the job's document."""
    check_has_response(spec, FIELD, reader)
    if not isinstance(written, Mapping):
        reader.add_problem(FIELD, "does not map names to expressions or patterns", _EXAMPLE)
        return ()
    if len(written) > limits.REPORTED_VALUES.maximum:
        reader.add_problem(FIELD, limits.REPORTED_VALUES.reason, "remove some of them")
        return ()
    metrics = (_read_metric(str(name), source, reader) for name, source in written.items())
    return tuple(sorted(metrics, key=lambda metric: metric.name))


def _read_metric(name: str, source: Any, reader: Reader) -> MetricSource:
    field = f"{FIELD}.{name[:70]}"
    if problem := name_problem(name):
        reader.add_problem(field, f"is not a valid name: {problem}", "choose another name")
    match source:
        case str():
            check_expression(source, RESPONSE_NAMES, field, reader, "response.json.count")
            return MetricSource(name=name, expression=source.strip())
        case {"pattern": str(text), **others} if not others:
            _check_pattern(text, f"{field}.pattern", reader)
            return MetricSource(name=name, pattern=text)
    reader.add_problem(field, "is neither an expression nor a pattern", _EXAMPLE)
    return MetricSource(name=name)


def _check_pattern(text: str, field: str, reader: Reader) -> None:
    try:
        pattern(text)
    except ValueError as error:
        reader.add_problem(field, str(error), "a regular expression for RE2")
        return
    if group_count(text) != 1:
        hint = r"put the number in parentheses, as in 'COPY (\d+)', and write others as (?:...)"
        reader.add_problem(field, "must have exactly one group", hint)
