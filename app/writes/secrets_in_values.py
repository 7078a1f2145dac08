"""Refuses a secret reference in a place where it would be sent as text."""

from __future__ import annotations

from typing import Any

from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.references import REFERENCE
from engine.model.jobs.job import JobSpec
from engine.model.validation.texts import texts_in


def check_secrets_in_values(spec: JobSpec) -> None:
    """Refuse `${secret:NAME}` in an input or a variable, because values are never expanded."""
    reason = "a secret reference is not expanded here, so the target would get its text"
    hint = "write it in the request or the env of the step or job that needs the secret"
    InvalidDocument.raise_if_any(
        [
            Problem(field, reason, hint)
            for field, text in texts_in(_written_values(spec))
            if any(found[0].startswith("${secret:") for found in REFERENCE.finditer(text))
        ]
    )


def _written_values(spec: JobSpec) -> dict[str, Any]:
    """Return the values that a job's author has written, by their fields."""
    values: dict[str, Any] = {
        f"inputs.{declared.name}": declared.default for declared in spec.declared_inputs
    }
    values["schedule"] = [*spec.schedule_inputs.values()]
    if spec.is_workflow and spec.target is not None:
        values["variables"] = spec.target.options.get("variables")
        for name, node in spec.target.options["nodes"].items():
            if name not in spec.steps:  # it runs another job, or computes a value
                values[f"nodes.{name}.config"] = node.get("config")
    return values
