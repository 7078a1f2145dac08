"""Checks of a request's references and expressions that apply when a user saves it.

They are not part of `parse_job`, which must also read the jobs that earlier releases stored.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.references import malformed_in
from engine.model.jobs.job import JobSpec
from engine.model.runs.inputs import expression_problems, unsafe_expressions
from engine.model.validation.texts import request_texts

_SCRIPT_FIELDS: Final = ("run", "input", "statement", "manifest", "entrypoint", "command", "args")
"""Fields that hold programs, in which `${env:` and `${file:` can be another language's syntax."""
_SCRIPT_SYNTAX: Final = re.compile(r"\$\{(?:env|file):(?:\w+\(x86\)|\$?\(|\$\w)")
"""Matches PowerShell variables and Bash offsets, which are accepted in any field."""
_HINT: Final = (
    "write ${secret:NAME}, ${secret:VAULT/PATH#FIELD}, ${env:NAME} or ${file:/PATH}; "
    "to send the text itself, start it with ${! instead of ${"
)


def check_request(spec: JobSpec, stored: JobSpec | None = None) -> None:
    """Validate the references and expressions in a job's request or a workflow's steps.

    Problems that the `stored` version also has are accepted, so that it can still be edited.

    Raises:
        InvalidDocument: a reference is malformed, or an expression is unsafe.
    """
    if problems := _problems(spec):
        existing = _problems(stored) if stored else []
        if new := [problem for problem in problems if problem not in existing]:
            raise InvalidDocument(new)


def _problems(spec: JobSpec) -> list[Problem]:
    if spec.is_workflow:
        requests = {
            f"dispatch.workflow.nodes.{name}.config": step for name, step in spec.steps.items()
        }
    else:
        requests = {"webhook" if spec.target is None else f"dispatch.{spec.protocol}": spec}
    return [
        replace(problem, field=f"{path}.{problem.field}")
        for path, request in requests.items()
        for problem in (
            *malformed_references(request),
            *unsafe_expressions(request),
            *(expression_problems(request) if request.has_expressions else ()),
        )
    ]


def malformed_references(spec: JobSpec) -> Iterator[Problem]:
    """Yield a problem for each malformed secret reference in a job's request."""
    for field, text in request_texts(spec):
        if "${" not in text:
            continue
        is_script = field.partition(".")[0] in _SCRIPT_FIELDS
        for reference in malformed_in(text):
            is_secret = reference[2:].lstrip().startswith("secret:")
            if is_secret or not (is_script or _SCRIPT_SYNTAX.match(reference)):
                yield Problem(field, f"{reference!r} is not a valid secret reference", _HINT)
