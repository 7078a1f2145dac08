"""Hides the values of a template's secret variables in responses and error messages."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote, quote_plus

from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Job, JobSpec
from engine.model.targets import is_login
from engine.model.templates.template import Template, VariableType
from engine.model.validation.texts import convert_texts, texts_in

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
        spec, is_enabled = parse_job(document, stored, defaults)
        _reject_secrets_in_commands(spec, secrets, stored)
    except InvalidDocument as error:
        raise InvalidDocument(
            Problem(
                prefix + problem.field,
                redact_template_secrets(problem.reason, secrets),
                redact_template_secrets(problem.hint, secrets),
            )
            for problem in error.problems
        ) from None
    return spec, is_enabled


def _reject_secrets_in_commands(spec: JobSpec, secrets: Sequence[str], stored: Job | None) -> None:
    """Refuse the value of a secret variable in a command, where every viewer could read it.

    A job that already has the value in its command can still be upgraded.
    """
    texts, stored_texts = _command_texts(spec), _command_texts(stored.spec) if stored else []
    for secret in secrets:
        is_reference = "${secret:" in secret
        if (
            not is_reference
            and _appears_in(secret, texts)
            and not _appears_in(secret, stored_texts)
        ):
            reason = "a secret variable's value would be in plain text, for every viewer to read"
            hint = "store it with chronosctl config secret set NAME, and give ${secret:NAME}"
            raise InvalidDocument([Problem("command", reason, hint)])


def _command_texts(spec: JobSpec) -> list[str]:
    """Return the scripts and environment variables of a job and its steps."""
    options = [part.target.options for part in spec.parts if part.target and is_login(part.target)]
    return [
        text for option in options for _, text in texts_in([option.get("run"), option.get("env")])
    ]


def _appears_in(secret: str, texts: Sequence[str]) -> bool:
    if len(secret) < REDACT_LENGTH_MIN:  # it may be part of any word
        return secret in texts
    return any(secret in text for text in texts)
