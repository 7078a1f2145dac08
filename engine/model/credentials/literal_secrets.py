"""Finds the fields of a job or document in which a secret is written as plain text.

Only the literal parts of a field count. Expressions and secret references get their values when the
request is sent, and the history redacts those by the name of the field.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple

from msgspec import UNSET, structs

from engine.model.credentials.recognition import (
    is_credential,
    is_literal,
    looks_generated,
    may_name_credential,
    member_name,
)
from engine.model.credentials.redaction import HIDDEN, is_sensitive, redacted_body, redacted_url
from engine.model.credentials.references import REFERENCE, SECRETS
from engine.model.expressions.expression import EXPRESSION, strings_in, variable_names
from engine.model.jobs.hidden_commands import COMMAND_OPTIONS
from engine.model.jobs.job import COMMAND_PROTOCOLS, Document, JobSpec, Target
from engine.model.jobs.target_document import webhook_document
from engine.model.runs.public_request import redacted_options
from engine.model.targets.http_job import SUBMISSION_ID
from engine.model.validation.texts import map_texts

_PLACEHOLDER: Final = "${secret:value}"
"""Stands for any value that is supplied later. Redaction leaves it as it is."""
_VALUE: Final = re.escape(_PLACEHOLDER)
_USER_NAME: Final = re.compile(rf"(?<=://)[^/?#:@]*:(?={_VALUE}@)|(?<=://){_VALUE}:(?={_VALUE}@)")
_NAMED_VALUES: Final = re.compile(rf'(?:[A-Za-z]+ )?(?:[\w.-]+="?{_VALUE}"?[;,]? *)+')
"""Matches cookies and authorization parameters of which only the names are literal."""
_UNQUOTED_JSON_VALUE: Final = re.compile(rf'(?<=":)\s*{_VALUE}')
_FALLBACK: Final = re.compile(r"""(?:[?:]|orValue\()\s*(["'])([^"']+)\1\s*(?:[):]|$)""")
"""Matches a string that an expression returns in some cases."""
_USER_INFO: Final = re.compile(r"""://([^/?#\s"']+)@""")
_ASSIGNED_NAME: Final = re.compile(r"""(?<![\w.-])([\w.-]++)(?:["']\s*:|\]?\s*=(?!=))\s*""")
_ASSIGNED_VALUE: Final = re.compile(r"""["'](?P<quoted>[^"']{0,256})|(?P<bare>[^\s&;,"']{0,256})""")
_SQL: Final = re.compile(r"\s*(?:alter|call|create|delete|insert|select|set|update|with)\s", re.I)
_SQL_PASSWORD: Final = re.compile(r"\b(?:password|identified by)\s+'([^']*)'", re.IGNORECASE)
_LABELS: Final = ("name", "key", "parameterkey")
_LABELED: Final = ("value", "parametervalue")
_CONCEALED: Final = ""


class LiteralSecret(NamedTuple):
    """A secret in plain text. `visible` is its text, or "" if the API conceals it."""

    field: str
    visible: str


def literal_secrets(value: Any, name: str = "", path: tuple[object, ...] = ()) -> Iterator[str]:
    """Yield the dotted paths of the literal secrets in a JSON value that has a name and a path.

    >>> [*literal_secrets({"db": [{"pw": 1234, "token": "${secret:a}"}], "to": "amqp://u:p@h"})]
    ['db.0.pw', 'to']
    """
    yield from dict.fromkeys(secret.field for secret in _secrets_below(value, name, path))


def _secrets_below(
    value: Any, name: str = "", path: tuple[object, ...] = ()
) -> Iterator[LiteralSecret]:
    if isinstance(value, Mapping):
        label = next((item for key, item in value.items() if str(key).lower() in _LABELS), "")
        for key, item in value.items():
            is_labeled = str(key).lower() in _LABELED and may_name_credential(str(label))
            item_name = str(label) if is_labeled else member_name(name, str(key))
            yield from _secrets_below(item, item_name, (*path, key))
    elif isinstance(value, list | tuple):
        for index, item in enumerate(value):
            yield from _secrets_below(item, name, (*path, index))
    else:
        field = ".".join(map(str, path))
        yield from (LiteralSecret(field, text) for text in _secrets_in(name, str(value)))


def _secrets_in(name: str, written: str) -> Iterator[str]:
    """Yield a text if it is a secret, and the secrets that it contains."""
    for expression in EXPRESSION.findall(written):
        yield from _secrets_in_expression(expression)
    text = _with_constants("", written)
    if is_credential(name, text):
        yield text
    is_sql = name == "statement" or _SQL.match(text) is not None
    yield from _embedded_secrets(text, is_code=is_sql)


def _secrets_in_expression(expression: str) -> list[str]:
    return _embedded_secrets(expression.replace("'", '"'), is_code=True)


def _embedded_secrets(text: str, *, is_code: bool) -> list[str]:
    """Search JSON, URLs, forms and connection strings. In code, only quoted values are literal."""
    if text.lstrip().startswith(("{", "[")):
        with suppress(ValueError, RecursionError):
            return [secret.visible for secret in _secrets_below(json.loads(text))]
    found = []
    for user in filter(is_literal, _USER_INFO.findall(text)):
        if is_literal(password := user.partition(":")[2]):
            found.append(password)
        elif looks_generated(user):
            found.append(user)
    for name in _ASSIGNED_NAME.finditer(text):
        if may_name_credential(name[1]) and (value := _ASSIGNED_VALUE.match(text, name.end())):
            literal = value["quoted"] or ("" if is_code else value["bare"]) or ""
            is_format = value["quoted"] == "%s"  # as in a call of printf
            if not is_format and is_credential(name[1], literal):
                found.append(literal)
    if is_code:
        found += filter(is_literal, _SQL_PASSWORD.findall(text))
    return found


def job_literal_secrets(spec: JobSpec) -> list[str]:
    """Return the fields with a literal secret in a job, or in a workflow and all its steps."""
    return [*dict.fromkeys(secret.field for secret in secrets_in_job(spec))]


def secrets_in_job(spec: JobSpec) -> Iterator[LiteralSecret]:
    """Yield the literal secrets of a job, or of a workflow and all its steps.

    Commands are skipped, because a line such as `TOKEN=$(cat file)` looks like a secret.
    """
    public = {declared.name for declared in spec.inputs if declared.sensitive is False}
    for declared in spec.declared_inputs:
        values = [
            *(() if declared.default is UNSET else (declared.default,)),
            *declared.choices,
            *(given.get(declared.name) for given in spec.schedule_inputs.values()),
        ]
        if declared.name not in public:
            for secret in _secrets_below({declared.name: values}):
                yield secret._replace(field=f"inputs.{declared.name}")
    if spec.target is None or not spec.is_workflow:
        prefix = "webhook" if spec.target is None else f"dispatch.{spec.protocol}"
        yield from _within(prefix, _request_secrets(spec))
        return
    options = spec.target.options
    yield from _secrets_below({"variables": options.get("variables")})
    for name, node in options["nodes"].items():
        for text in _secrets_in_expression(node.get("each", "")):
            yield LiteralSecret(f"nodes.{name}.each", text)
        if name in spec.steps:
            found = _request_secrets(spec.steps[name])
        else:
            config = node.get("config", {})
            found = _secrets_below({part: config.get(part) for part in ("inputs", "output")})
        yield from _within(f"nodes.{name}.config", found)


def _within(parent: str, secrets: Iterator[LiteralSecret]) -> Iterator[LiteralSecret]:
    return (secret._replace(field=f"{parent}.{secret.field}") for secret in secrets)


def _request_secrets(spec: JobSpec) -> Iterator[LiteralSecret]:
    """Yield the literal secrets in the request of a job or step."""
    if spec.target is not None:
        if spec.protocol not in COMMAND_PROTOCOLS:
            yield from _secrets_below(spec.target.options)
        return
    # The API conceals these parts of a webhook, so here an ambiguous name is enough.
    webhook = spec.webhook
    url = _with_constants("", webhook.url)
    if redacted_url(url) != url:
        yield LiteralSecret("url", _CONCEALED)
    for name, value in webhook.headers.items():
        if is_sensitive(name) and is_literal(_with_constants("", value)):
            yield LiteralSecret(f"headers.{name}", _CONCEALED)
        else:
            yield from _secrets_below(value, name, ("headers", name))
    for name in SECRETS:
        if is_literal(_with_constants("", getattr(webhook.auth, name, ""))):
            yield LiteralSecret(f"auth.{name}", _CONCEALED)
    yield from _secrets_below({"body": webhook.body})


def redacted_part(spec: JobSpec) -> str:
    """Return the body or option of a request in which the history redacts literal text, or "".

    This decides which jobs regions share, so it must recognize what earlier releases did, no more.
    """
    body = spec.webhook.body
    if all(redacted_body(text) != text for text in (body, _with_constants("", body))):
        return "body"
    options = spec.target.options if spec.target else {}
    forms = (options, map_texts(options, _with_constants, ""))
    for name in options:
        if all(redacted_options({name: form[name]})[name] != form[name] for form in forms):
            return name
    return ""


def secret_fields(spec: JobSpec) -> Iterator[str]:
    """Yield the request fields in which the history would redact literal text, but no HTTP body.

    This decides which steps are valid, so it must not recognize more than earlier releases did.
    """
    if spec.target is not None:
        options = map_texts(credential_options(spec.target), _with_placeholders, "")
        if spec.protocol in COMMAND_PROTOCOLS:  # `command_passwords` reads those, as for a job
            options = {name: options[name] for name in options if name not in COMMAND_OPTIONS}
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
    text = text.replace(SUBMISSION_ID, _PLACEHOLDER)  # often named like `idempotency_token`
    if _NAMED_VALUES.fullmatch(text):
        return _PLACEHOLDER
    return _UNQUOTED_JSON_VALUE.sub(f'"{_PLACEHOLDER}"', _USER_NAME.sub("", text))


def _with_constants(field: str, text: str) -> str:
    """Like `_with_placeholders`, but replace an expression by the text that it spells out."""
    return _with_placeholders(field, EXPRESSION.sub(_constant_of, text))


def _constant_of(match: re.Match[str]) -> str:
    expression = match[1].strip()
    if variable_names(expression):
        fallback = _FALLBACK.search(expression)
        return fallback[2] if fallback else match[0]
    if expression.startswith(("{", "[")):
        return expression
    return "".join(strings) if (strings := strings_in(expression)) else expression


def _without_key(options: Mapping[str, Any]) -> Document:
    return {name: value for name, value in options.items() if name != "key"}
