"""Converts a job's declared inputs, and checks values against them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import date
from itertools import combinations, islice
from typing import Any, Final

import msgspec
from msgspec import UNSET, structs

from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.core.version import BUILT_US
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import check, expressions_in
from engine.model.jobs.declared_inputs import (
    Input,
    InputType,
)
from engine.model.jobs.fields import JobDocument
from engine.model.jobs.job import JobSpec
from engine.model.jobs.part_fields import DeclaredInput
from engine.model.runs.masking import paths_below, redacted_value
from engine.model.runs.sensitive_paths import sensitive_paths
from engine.model.validation.checked import PROBLEMS_MAX
from engine.model.validation.document_model import Problems
from engine.model.validation.hints import one_of, shown
from engine.model.validation.texts import map_texts, texts_in
from engine.model.workflows.step_output import depth_of
from engine.timing.parse import MANUALLY, schedule_of
from engine.timing.union import expressions_of

COMPARED_FIRES_MAX: Final = 400
"""How many fire times of each schedule are checked for coinciding with another schedule."""

_TYPES: Final[dict[InputType, tuple[Any, str]]] = {
    InputType.STRING: (str, "put it in quotes"),
    InputType.INTEGER: (int, "such as 42"),
    InputType.NUMBER: (int | float, "such as 1.5"),
    InputType.BOOLEAN: (bool, "true or false"),
    InputType.DATE: (date, "such as 2027-01-31"),
    InputType.LIST: (list, 'such as ["a", "b"]'),
    InputType.OBJECT: (dict, 'such as {"a": 1}'),
    InputType.ANY: (Any, ""),
}


def typed_value(declared: Input, value: Any, field: str, *, is_sensitive: bool = False) -> Any:
    """Return a value in its input's type. Text, as from a command line, is parsed as that type.

    >>> typed_value(Input(name="n", type=InputType.INTEGER), "3", "n")
    3

    Raises:
        InvalidDocument: the value has another type, or is not one of the input's choices.
    """
    if value is None and declared.default is None:
        return None
    kind, hint = _TYPES[declared.type]
    quoted = "the value" if is_sensitive else shown(value)
    try:
        if isinstance(value, str) and kind not in (str, date, Any):
            value = msgspec.json.decode(value, type=kind)
        value = msgspec.to_builtins(msgspec.convert(value, kind))
    except msgspec.DecodeError:
        reason = f"{quoted} is not of the type {declared.type}"
        raise InvalidDocument([Problem(field, reason, hint)]) from None
    if declared.choices and value not in declared.choices:
        hint = one_of(value, map(str, declared.choices))
        raise InvalidDocument([Problem(field, f"{quoted} is not allowed", hint)])
    return value


def check_input_names(spec: JobSpec, names: Iterable[str]) -> None:
    """Raise `InvalidDocument` if a job does not declare all of some inputs."""
    declared = [known.name for known in spec.declared_inputs]
    reason = f"is not an input of this {'workflow' if spec.is_workflow else 'job'}"
    if unknown := [name for name in names if name not in declared]:
        raise InvalidDocument(
            Problem(f"inputs.{name}"[:100], reason, one_of(name, declared)) for name in unknown
        )


def check_value_limits(values: Mapping[str, Any], field: str) -> None:
    """Raise `LimitExceeded` if inputs or variables are too large or nested too deeply."""
    for name, value in values.items():
        limits.VALUE_DEPTH.check(depth_of(value), f"{field}.{name}"[:100])
    limits.INPUT_VALUES.check(len(msgspec.json.encode(values)), field)


def check_new_values(spec: JobSpec, stored: JobSpec | None) -> None:
    """Apply the limits to a job's input defaults and variables, unless they are stored already."""
    unchanged = _written_values(stored) if stored else {}
    for field, values in _written_values(spec).items():
        if values != unchanged.get(field):
            check_value_limits(values, field)


def _written_values(spec: JobSpec) -> dict[str, dict[str, Any]]:
    inputs = (known for known in spec.declared_inputs if known.default is not UNSET)
    options = spec.target.options if spec.target and spec.is_workflow else {}
    return {
        "inputs": {known.name: known.default for known in inputs},
        "variables": options.get("variables", {}),
    }


def with_declared_inputs(spec: JobSpec, job: JobDocument, problems: Problems) -> JobSpec:
    """Return a spec with the `inputs` and `schedule_inputs` of its document."""
    inputs = (_input(each, f"inputs[{index}]", problems) for index, each in enumerate(job.inputs))
    spec = structs.replace(spec, inputs=tuple(inputs))
    if problems.is_invalid("inputs"):  # every value for them would be reported too
        return spec
    if spec.inputs and (spec.runs_elsewhere or spec.report):
        problems.add("inputs", "a heartbeat or a report cannot use inputs", "remove them")
    if spec.inputs and spec.inputs != spec.declared_inputs:
        problems.add("inputs", "are also declared in dispatch.workflow", "use only one place")
    names = [declared.name for declared in spec.declared_inputs]
    for name in sorted({name for name in names if names.count(name) > 1}):
        problems.add("inputs", f"{name} is declared twice", "remove one declaration")
    schedule_inputs = {
        schedule: _schedule_values(spec, schedule, values, problems)
        for schedule, values in job.schedule_inputs.items()
    }
    spec = structs.replace(spec, schedule_inputs=schedule_inputs)
    if not problems.found:
        _check_schedules(spec, problems)
        _check_literal_secrets(spec, problems)
    return spec


def _input(written: DeclaredInput, path: str, problems: Problems) -> Input:
    if not written.name:
        problems.add(f"{path}.name", "is missing", "letters, digits and _")
    default = written.default if "default" in written.model_fields_set else UNSET
    declared = written.to_stored(Input, default=default, choices=())
    choices = (_value(declared, choice, f"{path}.choices", problems) for choice in written.choices)
    declared = structs.replace(declared, choices=tuple(choices))
    if written.default is None:
        return declared
    return structs.replace(declared, default=_value(declared, default, f"{path}.default", problems))


def _value(declared: Input, value: Any, field: str, problems: Problems) -> Any:
    """Check a value in a job's document. The type of an expression is checked in each run."""
    expressions = [found for _, text in texts_in(value) for found in expressions_in(text)]
    try:
        for expression in expressions:
            check(expression)
        return value if expressions else typed_value(declared, value, field)
    except ExpressionError as error:
        problems.add(field, str(error))
    except InvalidDocument as error:
        problems.found += error.problems
    return value


def _schedule_values(
    spec: JobSpec, schedule: str, values: Mapping[str, Any], problems: Problems
) -> dict[str, Any]:
    path, schedules = f"schedule_inputs.{schedule}", expressions_of(spec.schedule)
    if schedule not in schedules:
        problems.add(path, "is not one of the job's schedules", one_of(schedule, schedules))
    inputs = {declared.name: declared for declared in spec.declared_inputs}
    for name in islice((name for name in values if name not in inputs), PROBLEMS_MAX):
        hint = one_of(name, sorted(inputs)) if inputs else "declare it under inputs"
        problems.add(f"{path}.{name}", "is not a known field", hint)
    return {
        name: _value(declared, values[name], f"{path}.{name}", problems)
        for name, declared in inputs.items()
        if name in values
    }


def _check_literal_secrets(spec: JobSpec, problems: Problems) -> None:
    """Check that a job's definition, which its readers see, has no value of a sensitive input."""
    paths = sensitive_paths(spec)
    for index, declared in enumerate(spec.inputs):
        scheduled = [values.get(declared.name) for values in spec.schedule_inputs.values()]
        values = [declared.default, *declared.choices, *scheduled]
        literal = map_texts(
            [value for value in values if value is not UNSET],
            lambda _, text: "" if expressions_in(text) else text,
            "",
        )
        parts = paths_below(paths, "inputs", declared.name)
        if parts and any(redacted_value(value, parts) != value for value in literal):
            reason = f"{declared.name} is sensitive, so the job cannot contain a value for it"
            hint = "write ${secret:NAME} in the request instead, or set sensitive: false"
            problems.add(f"inputs[{index}]", reason, hint)


def _check_schedules(spec: JobSpec, problems: Problems) -> None:
    """Check that each fire time has exactly one value for each input."""
    required = {declared.name for declared in spec.inputs if declared.default is UNSET}
    for schedule in expressions_of(spec.schedule):
        missing = sorted(required.difference(spec.schedule_inputs.get(schedule, ())))
        if missing and schedule.lower() != MANUALLY:
            reason = f"the schedule {schedule} has no value for {', '.join(missing)}"
            problems.add("inputs", reason, "add a default, or a value in schedule_inputs")
    for first, second in combinations(spec.schedule_inputs, 2):
        differ = spec.schedule_inputs[first] != spec.schedule_inputs[second]
        if differ and _coincide(spec, first, second):
            reason = f"{first} and {second} have a fire time in common, which is a single run"
            hint = "give them different times, or make one set of values the defaults"
            problems.add("schedule_inputs", reason, hint)


def _coincide(spec: JobSpec, *texts: str) -> bool:
    one, other = (schedule_of(spec.timing._replace(text=text), "") for text in texts)
    fire_us = one.next_after(BUILT_US)
    for _ in range(COMPARED_FIRES_MAX):
        if fire_us is None:
            break
        if (following := other.next_after(fire_us - 1)) == fire_us:
            return True
        one, other, fire_us = other, one, following
    return False
