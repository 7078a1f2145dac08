"""A job's field `metrics`: how to take numbers from each response, and which values are good."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from typing import Any, Final

from msgspec import structs

from engine.core import limits
from engine.model.expressions.pattern import group_count, pattern
from engine.model.jobs.job import Better, JobSpec, MetricGoal, MetricSource
from engine.model.jobs.success_condition import RESPONSE_NAMES, check_expression, check_has_response
from engine.model.runs.report import BUILT_IN_METRICS, name_problem
from engine.model.validation.reader import Reader

FIELD: Final = "metrics"
SOURCE_KEYS: Final = ("expression", "pattern")
GOAL_KEYS: Final = ("at_least", "at_most", "better")
_EXAMPLE: Final = (
    r"such as rows: response.json.count, rows: {pattern: 'COPY (\d+)'} or auc: {at_least: 0.8}"
)


def with_metrics(spec: JobSpec, written: Any, reader: Reader) -> JobSpec:
    """Parse the field, and report its problems to the reader of the job's document."""
    if not isinstance(written, Mapping):
        reader.add_problem(FIELD, "does not map names to expressions or patterns", _EXAMPLE)
        return spec
    if len(written) > limits.REPORTED_VALUES.maximum:
        reader.add_problem(FIELD, limits.REPORTED_VALUES.reason, "remove some of them")
        return spec
    sources, goals = [], []
    for name in sorted(written, key=str):
        field = f"{FIELD}.{str(name)[:70]}"
        entry = _read_entry(written[name], field, reader)
        has_source = any(key in entry for key in SOURCE_KEYS)
        is_goal_of_built_in = name in BUILT_IN_METRICS and not has_source
        if not is_goal_of_built_in and (problem := name_problem(str(name))):
            reader.add_problem(field, f"is not a valid name: {problem}", "choose another name")
        if has_source:
            sources.append(_read_source(str(name), entry, field, reader))
        if any(key in entry for key in GOAL_KEYS):
            goals.append(_read_goal(str(name), entry, field, reader))
    if sources:
        check_has_response(spec, FIELD, reader)
    return structs.replace(spec, metrics=tuple(sources), goals=tuple(goals))


def metrics_document(spec: JobSpec) -> dict[str, Any]:
    """Return the field as a user writes it. An expression without a goal is plain text."""
    entries: dict[str, dict[str, Any]] = {}
    parts: list[MetricSource | MetricGoal] = [*spec.metrics, *spec.goals]
    for part in sorted(parts, key=lambda part: part.name):
        values = structs.asdict(part).items()
        given = {key: value for key, value in values if key != "name" and value not in ("", None)}
        if "better" in given:
            given["better"] = given["better"].value
        entries[part.name] = entries.get(part.name, {}) | given
    return {
        name: entry["expression"] if entry.keys() == {"expression"} else entry
        for name, entry in entries.items()
    }


def _read_entry(written: Any, field: str, reader: Reader) -> Mapping[str, Any]:
    if isinstance(written, str):
        return {"expression": written}
    if not isinstance(written, Mapping) or not written:
        reader.add_problem(field, "is neither an expression nor a pattern", _EXAMPLE)
        return {}
    for key in written:
        if key not in (*SOURCE_KEYS, *GOAL_KEYS):
            hint = f"use {', '.join((*SOURCE_KEYS, *GOAL_KEYS))}"
            reader.add_problem(field, f"has the unknown key {str(key)[:70]!r}", hint)
    return written


def _read_source(name: str, entry: Mapping[str, Any], field: str, reader: Reader) -> MetricSource:
    match entry.get("expression"), entry.get("pattern"):
        case str(text), None:
            check_expression(text, RESPONSE_NAMES, field, reader, "response.json.count")
            return MetricSource(name=name, expression=text.strip())
        case None, str(text):
            _check_pattern(text, f"{field}.pattern", reader)
            return MetricSource(name=name, pattern=text)
    reader.add_problem(field, "is neither an expression nor a pattern", _EXAMPLE)
    return MetricSource(name=name)


def _read_goal(name: str, entry: Mapping[str, Any], field: str, reader: Reader) -> MetricGoal:
    at_least, at_most = (_read_bound(entry, key, field, reader) for key in ("at_least", "at_most"))
    if at_least is not None and at_most is not None and at_least > at_most:
        reader.add_problem(f"{field}.at_least", "is greater than at_most", "swap the two bounds")
    better = next((known for known in Better if known == entry.get("better")), None)
    if better is None and "better" in entry:
        reader.add_problem(f"{field}.better", "is not a direction", "use higher, lower or neither")
    return MetricGoal(name=name, at_least=at_least, at_most=at_most, better=better)


def _read_bound(entry: Mapping[str, Any], key: str, field: str, reader: Reader) -> float | None:
    if key not in entry:
        return None
    bound = entry[key]
    is_number = isinstance(bound, int | float) and not isinstance(bound, bool)
    if is_number and abs(bound) <= sys.float_info.max:
        return float(bound)
    hint = "write it without quotes, separators or a unit, such as 0.8 or 50000"
    reader.add_problem(f"{field}.{key}", "is not a number", hint)
    return None


def _check_pattern(text: str, field: str, reader: Reader) -> None:
    try:
        pattern(text)
    except ValueError as error:
        reader.add_problem(field, str(error), "a regular expression for RE2")
        return
    if group_count(text) != 1:
        hint = r"put the number in parentheses, as in 'COPY (\d+)', and write others as (?:...)"
        reader.add_problem(field, "must have exactly one group", hint)
