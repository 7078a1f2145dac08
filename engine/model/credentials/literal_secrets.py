"""Finds the fields of a request in which a secret is written as plain text.

Only the literal parts of a field count. Expressions and secret references get their values when the
request is sent, and the history redacts those by the name of the field.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from msgspec import structs

from engine.model.credentials.redaction import HIDDEN
from engine.model.credentials.references import REFERENCE
from engine.model.expressions.expression import EXPRESSION
from engine.model.jobs.job import Document, JobSpec, Target
from engine.model.jobs.target_document import webhook_document
from engine.model.runs.public_request import redacted_options
from engine.model.validation.texts import map_texts

_PLACEHOLDER: Final = "${secret:value}"
"""Stands for any value that is supplied later. Redaction leaves it as it is."""
_VALUE: Final = re.escape(_PLACEHOLDER)
_USER_NAME: Final = re.compile(rf"(?<=://)[^/?#:@]*:(?={_VALUE}@)|(?<=://){_VALUE}:(?={_VALUE}@)")
_NAMED_VALUES: Final = re.compile(rf'(?:[A-Za-z]+ )?(?:[\w.-]+="?{_VALUE}"?[;,]? *)+')
"""Matches cookies and authorization parameters of which only the names are literal."""
_UNQUOTED_JSON_VALUE: Final = re.compile(rf'(?<=":)\s*{_VALUE}')


def secret_fields(spec: JobSpec) -> Iterator[str]:
    """Yield the request fields that contain a literal secret, ignoring an HTTP body."""
    if spec.target is not None:
        options = map_texts(credential_options(spec.target), with_placeholders, "")
        redacted = redacted_options(options)
        yield from (name for name, value in options.items() if redacted[name] != value)
        return
    webhook = structs.replace(
        spec.webhook,
        url=with_placeholders("url", spec.webhook.url),
        headers=map_texts(spec.webhook.headers, with_placeholders, "headers"),
        body="",
    )
    yield from (name for name, value in webhook_document(webhook).items() if HIDDEN in str(value))


def credential_options(target: Target) -> Document:
    """Return a target's options without a Kafka, Redis or SQL `key`, which is no credential."""
    options = _without_key(target.options)
    if target.protocol == "sql":
        options["parameters"] = _without_key(options.get("parameters", {}))
    return options


def with_placeholders(_field: str, text: str) -> str:
    """Replace each value that is supplied later, and the name that labels it, by a placeholder."""
    text = REFERENCE.sub(_PLACEHOLDER, EXPRESSION.sub(_PLACEHOLDER, text))
    if _NAMED_VALUES.fullmatch(text):
        return _PLACEHOLDER
    return _UNQUOTED_JSON_VALUE.sub(f'"{_PLACEHOLDER}"', _USER_NAME.sub("", text))


def _without_key(options: Mapping[str, Any]) -> Document:
    return {name: value for name, value in options.items() if name != "key"}
