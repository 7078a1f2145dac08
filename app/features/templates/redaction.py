"""Hides the values of a template's secret variables in responses and error messages."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote, quote_plus

from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.document import Defaults, parse_job
from engine.model.jobs.job import Job, JobSpec
from engine.model.templates.template import Template, VariableType
from engine.model.validation.texts import convert_texts

REDACT_LENGTH_MIN: Final = 6


def template_secrets(template: Template, values: Mapping[str, Any]) -> tuple[str, ...]:
    """Return all encodings of the secret template values, longest first, for redaction."""
    named = (
        variable.name for variable in template.variables if variable.type is VariableType.SECRET
    )
    encodings = {
        form for name in named if values.get(name) for form in encodings_of(str(values[name]))
    }
    return tuple(sorted(encodings, key=len, reverse=True))


def encodings_of(secret: str) -> tuple[str, ...]:
    """Return a secret as it appears in a header, URL path, query, form and JSON."""
    in_json = json.dumps(secret, ensure_ascii=False)[1:-1]
    return secret, quote(secret, "/%"), quote(secret, ""), quote_plus(secret), in_json


def redact_template_secrets(tree: Any, secrets: Sequence[str]) -> Any:
    """Return a document with the given secrets redacted from all of its strings.

    A very short secret is only redacted where it is the whole string, because redacting every "x"
    in a text would reveal the secret.
    """

    def redact(text: str) -> str:
        for secret in secrets:
            if len(secret) >= REDACT_LENGTH_MIN:
                text = text.replace(secret, HIDDEN)
        return HIDDEN if text in secrets else text

    return convert_texts(tree, redact)


def parse_template_job(
    document: Mapping[str, Any],
    secrets: Sequence[str],
    defaults: Defaults,
    stored: Job | None = None,
    prefix: str = "job.",
) -> tuple[JobSpec, bool]:
    """Validate a job created from a template, as the write service will.

    Raises:
        InvalidDocument: the job is invalid. Fields start with `prefix`, and secrets are redacted
            from the messages.
    """
    try:
        return parse_job(document, stored, defaults)
    except InvalidDocument as error:
        raise InvalidDocument(
            Problem(
                prefix + problem.field,
                redact_template_secrets(problem.reason, secrets),
                redact_template_secrets(problem.hint, secrets),
            )
            for problem in error.problems
        ) from None
