"""Converts `--input NAME=VALUE` options to the inputs of a run."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from app.cli.assignments import patch_of
from app.sdk.chronos_client import ApiError
from engine.model.jobs.declared_inputs import declarations_in


def inputs_of(
    assignments: Sequence[str] | None, read_job: Callable[[], Mapping[str, Any]]
) -> dict[str, Any]:
    """Return the inputs for a job. A value is read as JSON, unless that would change it.

    >>> inputs_of(["n=3", "v=3.10", "id=84512e3", "x=NaN", "all=[1]", "db.port=5"], dict)
    {'n': 3, 'v': '3.10', 'id': '84512e3', 'x': 'NaN', 'all': [1], 'db': {'port': 5}}
    >>> inputs_of(["v=89490200001234567890"], dict)
    {'v': '89490200001234567890'}
    """
    if not assignments:
        return {}
    try:
        job = read_job()
    except ApiError as error:
        if error.status not in (403, 404):  # a key may run a job that it cannot read
            raise
        job = {}
    declared = {entry["name"]: entry for entry in declarations_in(job)}
    quoted = []
    for assignment in assignments:
        name, equals, text = assignment.partition("=")
        implied = {"default": 0} if _is_used_as_number(name, job) else {}
        is_text = equals and _is_text(text, _declaration(name, declared) or implied)
        quoted.append(f"{name}={json.dumps(text)}" if is_text else assignment)
    return patch_of(quoted)


def _declaration(name: str, declared: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return an input's declaration. A member such as `db.port` has only its default."""
    first, *members = name.split(".")
    found: Mapping[str, Any] = declared.get(first, {})
    for member in members:
        default = found.get("default")
        found = {"default": default.get(member)} if isinstance(default, Mapping) else {}
    return found


def _is_used_as_number(name: str, job: Mapping[str, Any]) -> bool:
    """Return whether a job calculates with an input, or only sends it as an unquoted JSON value.

    >>> bodies = ['{"a": ${{ inputs.a }}}', '{"a": "${{ inputs.a }}"}', "${{ inputs.a * 2.0 }}"]
    >>> [_is_used_as_number("a", {"body": body}) for body in bodies]
    [True, False, True]
    """
    text, use = json.dumps(job), rf"\binputs\.{re.escape(name)}\b"
    operator = r"\s*(?:[-+*/]|[<>]=?|[=!]=)\s*"
    if re.search(rf"{use}(?:\s*[-*/]|{operator}-?\d)|(?:[-*/]\s*|\b\d+{operator}){use}", text):
        return True
    unquoted = re.findall(rf'"\s*:\s*\$\{{\{{\s*{use}\s*\}}\}}', text)
    return 0 < len(unquoted) == len(re.findall(use, text))


def _is_text(text: str, declared: Mapping[str, Any]) -> bool:
    if declared.get("type") in ("string", "date"):
        return True
    try:
        value = json.loads(text)
    except ValueError:
        return True
    if isinstance(value, float) and not math.isfinite(value):
        return True
    if type(value) is int and not -(2**63) <= value < 2**64:
        value = float(text)  # as the node would read it
    is_respelled = type(value) in (int, float) and str(value) != text
    return is_respelled and type(declared.get("default")) not in (int, float)
