"""Finds the fields of a job or document in which a secret is written as plain text.

Only the literal parts of a field count. Expressions and secret references get their values when the
request is sent, and the history redacts those by the name of the field.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final

from msgspec import UNSET, structs

from engine.model.credentials.redaction import (
    HIDDEN,
    is_secret_reference,
    is_sensitive,
    redacted_url,
)
from engine.model.credentials.references import REFERENCE, SECRETS
from engine.model.expressions.expression import EXPRESSION
from engine.model.jobs.job import COMMAND_PROTOCOLS, Document, JobSpec, Target
from engine.model.jobs.target_document import webhook_document
from engine.model.runs.masking import Path, map_credentials, redacted_text
from engine.model.runs.public_request import redacted_options
from engine.model.validation.texts import map_texts

_PLACEHOLDER: Final = "${secret:value}"
"""Stands for any value that is supplied later. Redaction leaves it as it is."""
_VALUE: Final = re.escape(_PLACEHOLDER)
_USER_NAME: Final = re.compile(rf"(?<=://)[^/?#:@]*:(?={_VALUE}@)|(?<=://){_VALUE}:(?={_VALUE}@)")
_NAMED_VALUES: Final = re.compile(rf'(?:[A-Za-z]+ )?(?:[\w.-]+="?{_VALUE}"?[;,]? *)+')
"""Matches cookies and authorization parameters of which only the names are literal."""
_UNQUOTED_JSON_VALUE: Final = re.compile(rf'(?<=":)\s*{_VALUE}')
_SERVER_USER: Final = re.compile(r"^(?!https?:)([\w+]+://)[^/?#:@]*@", re.IGNORECASE)
"""Matches a user name without a password. Only in an HTTP URL is that often a token."""
_CONDITIONS: Final = ("condition", "expression", "filter", "success_condition")
"""The fields in which `token == ""` is a comparison."""


def literal_secrets(
    value: Any, paths: Collection[Path] = (), *, covers_objects: bool = True
) -> list[str]:
    """Return the dotted paths of a value's literal secrets. See `map_credentials` for the options.

    >>> literal_secrets({"db": [{"pw": 1234, "token": "${secret:a}"}], "to": "amqp://u:p@h"})
    ['db.0.pw', 'to']
    """
    fields = []

    def collect(path: Path, part: Any, is_whole: bool) -> None:
        if _has_literal(part) if is_whole else _embeds_secret(path[-1] if path else "", part):
            fields.append(".".join(map(str, path)))

    map_credentials(value, collect, paths, covers_objects=covers_objects)
    return fields


def _has_literal(value: Any) -> bool:
    if isinstance(value, Mapping | list | tuple):
        return any(map(_has_literal, value.values() if isinstance(value, Mapping) else value))
    if isinstance(value, str):
        return value not in ("", HIDDEN) and not is_secret_reference(_with_placeholders("", value))
    return value is not None and not isinstance(value, bool)


def _embeds_secret(name: object, text: str) -> bool:
    if name in _CONDITIONS:
        return False
    text = _SERVER_USER.sub(r"\1", _with_placeholders("", text))
    return (redacted_url(text) if name == "url" else redacted_text(text)) != text


def job_literal_secrets(spec: JobSpec) -> list[str]:
    """Return the fields with a literal secret in a job, or in a workflow and all its steps.

    Commands are skipped, because a line such as `TOKEN=$(cat file)` looks like a secret.
    """
    public = {declared.name for declared in spec.inputs if declared.sensitive is False}
    inputs = {
        declared.name: [
            *(() if declared.default is UNSET else (declared.default,)),
            *declared.choices,
            *(values.get(declared.name) for values in spec.schedule_inputs.values()),
        ]
        for declared in spec.declared_inputs
        if declared.name not in public
    }
    fields = [f"inputs.{name}" for name in inputs if literal_secrets({name: inputs[name]})]
    if spec.target is None or not spec.is_workflow:
        prefix = "webhook" if spec.target is None else f"dispatch.{spec.protocol}"
        return fields + [f"{prefix}.{field}" for field in _outside_commands(spec)]
    options = spec.target.options
    fields += literal_secrets({"variables": options.get("variables")})
    for name, node in options["nodes"].items():
        if name in spec.steps:
            found = _outside_commands(spec.steps[name])
        else:
            config = node.get("config", {})
            found = literal_secrets({part: config.get(part) for part in ("inputs", "output")})
        fields += (f"nodes.{name}.config.{field}" for field in found)
    return fields


def _outside_commands(spec: JobSpec) -> list[str]:
    return [] if spec.protocol in COMMAND_PROTOCOLS else request_literal_secrets(spec)


def request_literal_secrets(spec: JobSpec) -> list[str]:
    """Return the fields with a literal secret in the request of a job or step."""
    if spec.target is not None:
        return literal_secrets(spec.target.options, covers_objects=False)
    webhook = spec.webhook
    auth = {name: getattr(webhook.auth, name, "") for name in SECRETS}
    request = {"url": webhook.url, "headers": webhook.headers, "body": webhook.body, "auth": auth}
    headers = [("headers", name) for name in webhook.headers if is_sensitive(name)]
    return literal_secrets(request, headers, covers_objects=False)


def secret_fields(spec: JobSpec) -> Iterator[str]:
    """Yield the request fields in which the history would redact literal text, but no HTTP body.

    This decides which steps are valid, so it must not recognize more than earlier releases did.
    """
    if spec.target is not None:
        options = map_texts(credential_options(spec.target), _with_placeholders, "")
        redacted = redacted_options(options)
        yield from (name for name, value in options.items() if redacted[name] != value)
        return
    webhook = structs.replace(
        spec.webhook,
        url=_with_placeholders("url", spec.webhook.url),
        headers=map_texts(spec.webhook.headers, _with_placeholders, "headers"),
        body="",
    )
    yield from (name for name, value in webhook_document(webhook).items() if HIDDEN in str(value))


def credential_options(target: Target) -> Document:
    """Return a target's options without a Kafka, Redis or SQL `key`, which is no credential."""
    options = _without_key(target.options)
    if target.protocol == "sql":
        options["parameters"] = _without_key(options.get("parameters", {}))
    return options


def _with_placeholders(_field: str, text: str) -> str:
    """Replace each value that is supplied later, and the name that labels it, by a placeholder."""
    text = REFERENCE.sub(_PLACEHOLDER, EXPRESSION.sub(_PLACEHOLDER, text))
    if _NAMED_VALUES.fullmatch(text):
        return _PLACEHOLDER
    return _UNQUOTED_JSON_VALUE.sub(f'"{_PLACEHOLDER}"', _USER_NAME.sub("", text))


def _without_key(options: Mapping[str, Any]) -> Document:
    return {name: value for name, value in options.items() if name != "key"}
