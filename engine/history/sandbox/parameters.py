"""Converts the values that a caller gives for `$name` SQL parameters for DuckDB."""

from __future__ import annotations

from typing import Any

from engine.core.errors import InvalidDocument, Problem
from engine.model.parameter import ParameterType, Value, infer_parameter_type, validate_parameter


def bind_parameters(names: frozenset[str], supplied: dict[str, Any]) -> dict[str, Value]:
    """Return the value to bind for each SQL parameter, by lower-case name.

    Args:
        names: the parameters that the statement uses, in lower case.
        supplied: a plain value or `{"type": ..., "value": ...}` for each name, in any case.

    Raises:
        InvalidDocument: a parameter is missing, unknown, or not a valid value of its type.
    """
    by_name = {name.lower(): value for name, value in supplied.items()}
    problems = [
        Problem(f"parameters.{name}", f"${name} has no value", f'"parameters": {{"{name}": ...}}')
        for name in sorted(names - by_name.keys())
    ]
    used_names = ", ".join(f"${name}" for name in sorted(names)) or "no parameter"
    for name in supplied:
        if name.lower() not in names:
            reason = f"${name[:60]} does not appear in the statement"
            problems.append(
                Problem(f"parameters.{name[:60]}", reason, f"the statement uses {used_names}")
            )
    values: dict[str, Value] = {}
    for name in sorted(names & by_name.keys()):
        try:
            values[name] = _value(name, by_name[name])
        except InvalidDocument as error:
            problems += error.problems
    InvalidDocument.raise_if_any(problems)
    return values


def _value(name: str, supplied: Any) -> Value:
    if not isinstance(supplied, dict):
        if supplied is not None and not isinstance(supplied, str | int | float):
            hint = 'a text, a number, a boolean, or {"type": "date", "value": "2026-01-31"}'
            raise InvalidDocument(
                [Problem(f"parameters.{name}", "the parameter is not a plain value", hint)]
            )
        return validate_parameter(name, supplied, infer_parameter_type(supplied))
    kinds = [kind.value for kind in ParameterType]
    if supplied.keys() != {"type", "value"} or supplied["type"] not in kinds:
        hint = f'{{"type": one of {", ".join(kinds)}, "value": ...}}'
        raise InvalidDocument(
            [
                Problem(
                    f"parameters.{name}",
                    "the parameter is an object, but not a valid typed value",
                    hint,
                )
            ]
        )
    return validate_parameter(name, supplied["value"], ParameterType(supplied["type"]))
