"""Checks of a request's credentials, references and expressions that apply when a user saves it.

They are not part of `parse_job`, which must also read the jobs that earlier releases stored.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Final
from urllib.parse import unquote

from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import HIDDEN, is_sensitive, map_url_secrets
from engine.model.credentials.references import (
    REFERENCE,
    SECRETS,
    looks_like_reference,
    malformed_in,
)
from engine.model.jobs.job import JobSpec, Webhook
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
_MISTYPED_REFERENCE: Final = re.compile(r"(?<!!)\{\s*secrets?\s*[:.\[]", re.IGNORECASE)
"""Matches the start of `${secrets:x}`, `${{ secrets.x }}` and the like, unless it is escaped."""


def check_request(spec: JobSpec, stored: JobSpec | None = None) -> None:
    """Validate the credentials, references and expressions in a job's request or steps.

    Problems that the `stored` version also has are accepted, so that it can still be edited.

    Raises:
        InvalidDocument: a credential or reference is malformed, or an expression is unsafe.
    """
    problems = _problems(spec)
    existing = _problems(stored) if stored and problems else []
    new = [problem for problem in problems if problem not in existing]
    new += (
        replace(problem, field=f"webhook.{problem.field}")
        for problem in mistaken_credentials(spec.webhook, stored.webhook if stored else None)
    )
    InvalidDocument.raise_if_any(new)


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
            *repeated_headers(request),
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


def repeated_headers(spec: JobSpec) -> Iterator[Problem]:
    """Yield a problem for each header that would be sent twice, since its name ignores case."""
    first_names: dict[str, str] = {}
    for name in sorted(spec.webhook.headers):
        if (first := first_names.setdefault(name.lower(), name)) != name:
            reason = f"differs only in case from {first}, so both would be sent"
            yield Problem(f"headers.{name}", reason, "use one spelling")


def mistaken_credentials(webhook: Webhook, stored: Webhook | None) -> Iterator[Problem]:
    """Yield a problem for each new credential that has `***` or a mistyped reference in it.

    It would be shown as `***` like a real one, so the user could not see the mistake afterward.
    """
    known = _credentials(stored) if stored else []
    for field, text in _credentials(webhook):
        if (field, text) in known:
            continue
        literal = REFERENCE.sub("", text)
        if HIDDEN in unquote(literal):
            reason = f"has {HIDDEN} as part of a credential, which would be sent as it is"
            hint = f"write only {HIDDEN} to keep the stored value, or else the whole credential"
            yield Problem(field, reason, hint)
        elif _MISTYPED_REFERENCE.search(literal) and not looks_like_reference(literal):
            yield Problem(field, "has a mistyped secret reference", "write ${secret:NAME}")


def _credentials(webhook: Webhook) -> list[tuple[str, str]]:
    """Return the field and text of each value that a job's document may show as `***`."""
    headers, auth = webhook.headers, webhook.auth
    found = [(f"headers.{name}", text) for name, text in headers.items() if is_sensitive(name)]
    found += [(f"auth.{name}", getattr(auth, name)) for name in SECRETS if auth]

    def collect(_name: str, text: str) -> str:
        found.append(("url", text))
        return text

    map_url_secrets(webhook.url, collect)
    return found
