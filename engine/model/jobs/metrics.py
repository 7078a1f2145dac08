"""A job's field `metrics`: how to take numbers from each response, and which values are good."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from msgspec import structs

from engine.model.expressions.pattern import group_count, pattern
from engine.model.jobs.job import JobSpec, MetricGoal, MetricSource
from engine.model.jobs.part_fields import METRICS_HINT, MetricEntry
from engine.model.jobs.success_condition import RESPONSE_NAMES, check_expression, check_has_response
from engine.model.runs.report import BUILT_IN_METRICS, name_problem
from engine.model.validation.document_model import Problems

FIELD: Final = "metrics"


def with_metrics(spec: JobSpec, entries: Mapping[str, MetricEntry], problems: Problems) -> JobSpec:
    """Return a spec with the sources and the goals of its document's metrics."""
    sources, goals = [], []
    for name, entry in sorted(entries.items()):
        field = f"{FIELD}.{name[:70]}"
        has_source = (entry.expression, entry.pattern) != (None, None)
        has_goal = (entry.at_least, entry.at_most, entry.better) != (None, None, None)
        is_goal_of_built_in = name in BUILT_IN_METRICS and not has_source
        if not is_goal_of_built_in and (problem := name_problem(name)):
            problems.add(field, f"is not a valid name: {problem}", "choose another name")
        if has_source or not has_goal:
            sources.append(_source(name, entry, field, problems))
        if has_goal:
            goals.append(_goal(name, entry, field, problems))
    if sources:
        check_has_response(spec, FIELD, problems)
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


def _source(name: str, entry: MetricEntry, field: str, problems: Problems) -> MetricSource:
    match entry.expression, entry.pattern:
        case str(text), None:
            check_expression(text, RESPONSE_NAMES, field, problems, "response.json.count")
            return MetricSource(name=name, expression=text.strip())
        case None, str(text):
            _check_pattern(text, f"{field}.pattern", problems)
            return MetricSource(name=name, pattern=text)
    problems.add(field, "is neither an expression nor a pattern", METRICS_HINT)
    return MetricSource(name=name)


def _goal(name: str, entry: MetricEntry, field: str, problems: Problems) -> MetricGoal:
    at_least, at_most = entry.at_least, entry.at_most
    if at_least is not None and at_most is not None and at_least > at_most:
        problems.add(f"{field}.at_least", "is greater than at_most", "swap the two bounds")
    return entry.to_stored(MetricGoal, name=name)


def _check_pattern(text: str, field: str, problems: Problems) -> None:
    try:
        pattern(text)
    except ValueError as error:
        problems.add(field, str(error), "a regular expression for RE2")
        return
    if group_count(text) != 1:
        hint = r"put the number in parentheses, as in 'COPY (\d+)', and write others as (?:...)"
        problems.add(field, "must have exactly one group", hint)
