"""Secret references: `${secret:NAME}` in a job's request stands for a separately stored value.

`${env:NAME}` and `${file:/path}` are read on the sending node, and `${secret:VAULT/PATH#FIELD}` is
read from a vault. A reference with a `#` or more than one `/` is always a vault reference,
regardless of which names exist.

Only references that the job's spec lists are resolved, so text written before secrets existed keeps
its literal meaning.

`${!` escapes what would otherwise start a reference or an expression: `${!secret:NAME}` is sent as
`${secret:NAME}`, and `${!{` as `${{`. Run-time values enter a request only in this escaped form
(`join_values`), and `resolve_references` resolves references and escapes together in a single pass.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple
from urllib.parse import quote, quote_plus, unquote

from msgspec import structs

from engine.model.credentials.redaction import (
    is_secret_reference,
    is_sensitive,
    map_body_secrets,
    map_url_secrets,
)
from engine.model.jobs.job import JobSpec, Webhook
from engine.model.runs.execution import Change
from engine.model.validation.texts import texts_in, webhook_texts

NAME: Final = r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}"
_LOCAL: Final = r"env:[A-Za-z_][A-Za-z0-9_]*|file:/[^\s{}]+"
_MARKS: Final = r"A-Za-z0-9_@+=:~!\-"
_PART: Final = rf"[{_MARKS}][{_MARKS}.]*"  # excludes "..", so a path cannot go up
_VAULT: Final = rf"{NAME}/{_PART}(?:(?:/{_PART})*#[{_MARKS}./]*|(?:/{_PART})+)"
REFERENCE: Final = re.compile(
    rf"\$\{{(?:secret:(?:(?:({NAME})/)?({NAME})|({_VAULT}))|({_LOCAL}))\}}"
)
_EXPANSION: Final = r"[-=?+:]| +-|\d+:"
"""The text after the colon in a shell's `${secret:-default}` or `${file:0:3}`."""
_KIND: Final = rf" *(?:secret:|(?:env|file):(?!\d))(?!{_EXPANSION})"
"""The text after `${` in every reference, and in text that is meant as one."""
_REFERENCE_LIKE: Final = re.compile(rf"\$\{{(?={_KIND})")
_NEEDS_ESCAPE: Final = re.compile(rf"\$\{{(?=!*{_KIND}|!+\{{)")
_ESCAPE: Final = re.compile(rf"\$\{{!(?=!*(?:{_KIND}|\{{))")
_REFERENCE_OR_ESCAPE: Final = re.compile(f"{REFERENCE.pattern}|{_ESCAPE.pattern}")
_PERCENT_ESCAPE: Final = re.compile("%[0-9A-Fa-f]{2}")
_EXCERPT_MAX: Final = 80
SECRETS: Final = ("password", "token", "api_key")
"""The fields of a webhook's credentials that are secret."""
_AUTH_FIELDS: Final = ("username", *SECRETS)


def secrets_in_webhook(webhook: Webhook, namespace: str) -> frozenset[str]:
    """Return the secrets that a webhook refers to.

    Each is named as `namespace/name`, `env:NAME`, `file:/path` or, in a vault, `vault/path#field`.

    >>> webhook = Webhook(url="http://h/${secret:a}", body="${secret:ops/b}${env:X}")
    >>> sorted(secrets_in_webhook(webhook, "etl"))
    ['env:X', 'etl/a', 'ops/b']
    >>> text = "${secret:v/db#}, ${secret:v/kv/db}, ${secret:v/db}"
    >>> sorted(secrets_in_webhook(Webhook(url="http://h", body=text), "x"))
    ['v/db', 'v/db#', 'v/kv/db#']
    """
    return _referenced_secrets(webhook_texts(webhook), namespace)


def secrets_in_options(options: Mapping[str, Any], namespace: str) -> frozenset[str]:
    """Return the secrets that a protocol's options refer to, named as by `secrets_in_webhook`.

    >>> sorted(secrets_in_options({"body": "${secret:a}", "headers": {"b": "${env:B}"}}, "x"))
    ['env:B', 'x/a']
    """
    return _referenced_secrets(texts_in(options), namespace)


def _referenced_secrets(texts: Iterable[tuple[str, str]], namespace: str) -> frozenset[str]:
    matches = (match for _, text in texts for match in REFERENCE.finditer(text))
    return frozenset(_full_secret_name(match, namespace) for match in matches)


def looks_like_reference(text: str) -> bool:
    """Return whether a text contains a secret reference, or something that starts like one."""
    return _REFERENCE_LIKE.search(text) is not None


def malformed_in(text: str) -> Iterator[str]:
    """Yield an excerpt of each part of a text that starts like a secret reference but is not one.

    >>> list(malformed_in("${secret:a} ${secret:a b} ${!secret:a b} ${file:0:3}"))
    ['${secret:a b}']
    """
    for match in _REFERENCE_LIKE.finditer(text):
        if not REFERENCE.match(text, match.start()):
            excerpt, brace, _ = text[match.start() : match.start() + _EXCERPT_MAX].partition("}")
            yield excerpt + brace


def escape(text: str) -> str:
    """Escape secret references and expressions in a text, so that a job sends it unchanged.

    >>> escape("${secret:a} ${!env:B} ${{ item }} ${HOME}")
    '${!secret:a} ${!!env:B} ${!{ item }} ${HOME}'
    """
    return _escape_references(text).replace("${{", "${!{")


def _escape_references(text: str) -> str:
    return _NEEDS_ESCAPE.sub("${!", text)


def unescape(text: str) -> str:
    """Remove the escapes that `escape` adds to secret references and expressions."""
    return _ESCAPE.sub("${", text)


def has_escapes(texts: Iterable[tuple[str, str]]) -> bool:
    """Return whether any text in the (field, text) pairs contains an escaped secret reference."""
    return any("${!" in text and _ESCAPE.search(text) for _, text in texts)


def change_has_escapes(change: Change) -> bool:
    """Return whether a run's request overrides contain an escape such as `${!secret:NAME}`."""
    return has_escapes(texts_in((change.url, change.headers, change.body, change.options)))


def is_level_4_name(name: str) -> bool:
    """Return whether a vault secret's name has a `!`, as those managed by Amazon RDS do."""
    return "!" in name and not is_local(name)


def join_values(pieces: Sequence[str]) -> str:
    """Join the author's text (even indexes) and values (odd indexes), keeping the values literal.

    The result has exactly the references that lie wholly within the author's pieces. Everything
    between them is joined first and then escaped, so no reference can form across a boundary.

    >>> join_values(["${secret:a} ", "${secret:a}", " $", "{sec", "", "ret:a}", ""])
    '${secret:a} ${!secret:a} ${!secret:a}'
    """
    parts, literal = [], ""
    for index, piece in enumerate(pieces):
        if index % 2:
            literal += piece
            continue
        start = 0
        for reference in REFERENCE.finditer(piece):
            literal += unescape(piece[start : reference.start()])
            parts += [_escape_references(literal), reference[0]]
            literal, start = "", reference.end()
        literal += unescape(piece[start:])
    return "".join([*parts, _escape_references(literal)])


def resolve_references(
    text: str, namespace: str, values: Mapping[str, str], written: Callable[[str], str] = str
) -> str:
    """Replace the secret references in a text with their values, escaped by `written`.

    Escapes are removed, so the result must never be passed to this function again.

    >>> resolve_references("${secret:a}, ${secret:b}, ${!secret:a}", "etl", {"etl/a": "x"})
    'x, ${secret:b}, ${secret:a}'
    """

    def value(match: re.Match[str]) -> str:
        if match[0] == "${!":
            return "${"
        secret = values.get(_full_secret_name(match, namespace))
        return match[0] if secret is None else written(secret)

    return _REFERENCE_OR_ESCAPE.sub(value, text)


def resolve_webhook_secrets(webhook: Webhook, namespace: str, values: Mapping[str, str]) -> Webhook:
    """Return a webhook with its secret references replaced by suitably encoded values.

    Values are JSON-escaped in a JSON body, percent-encoded in a form body and after a `=` in the
    URL's query, and unchanged everywhere else.

    >>> resolve_webhook_secrets(Webhook(url="http://h/?k=${secret:a}"), "etl", {"etl/a": "x+y"}).url
    'http://h/?k=x%2By'
    """

    def fill(text: str, written: Callable[[str], str] = str) -> str:
        return resolve_references(text, namespace, values, written)

    auth = webhook.auth
    start, mark, query = webhook.url.partition("?")
    pairs = (pair.partition("=") for pair in query.split("&"))
    resolved_query = "&".join(
        f"{fill(name)}{sign}{fill(value, _encoded)}" for name, sign, value in pairs
    )
    return structs.replace(
        webhook,
        url=f"{fill(start)}{mark}{resolved_query}",
        headers={name: fill(value) for name, value in webhook.headers.items()},
        body=fill(webhook.body, body_escaper(webhook.body, webhook.headers)),
        auth=auth
        and structs.replace(auth, **{key: fill(getattr(auth, key)) for key in _AUTH_FIELDS}),
        signing_keys=tuple(map(fill, webhook.signing_keys)),
    )


def _full_secret_name(match: re.Match[str], namespace: str) -> str:
    name, vaulted, local = match[2], match[3], match[4]
    if vaulted:
        return vaulted if "#" in vaulted else f"{vaulted}#"
    return local or f"{match[1] or namespace}/{name}"


def is_local(name: str) -> bool:
    """Return whether a secret is an environment variable or file on the sending node."""
    return name.startswith(("env:", "file:"))


class VaultReference(NamedTuple):
    """The location of a secret in a vault. An empty `field` means the whole secret."""

    vault: str
    path: str
    field: str


def parse_vault_reference(name: str) -> VaultReference | None:
    """Split a vault secret's name into vault, path and field; None for other secrets.

    >>> parse_vault_reference("vault/kv/db#password")
    VaultReference(vault='vault', path='kv/db', field='password')
    >>> parse_vault_reference("ops/db") is None
    True
    """
    if "#" not in name or is_local(name):
        return None
    location, _, field = name.partition("#")
    vault, _, path = location.partition("/")
    return VaultReference(vault, path, field)


def _encoded(value: str) -> str:
    """Percent-encode a query value, unless its escapes show that it was copied from a URL."""
    return value if _PERCENT_ESCAPE.search(value) else quote(value, safe="")


def body_escaper(body: str, headers: Mapping[str, str]) -> Callable[[str], str]:
    """Return the function that escapes a value for insertion into a request body."""
    kinds = [value for name, value in headers.items() if name.lower() == "content-type"]
    if any("form-urlencoded" in kind for kind in kinds):
        return quote_plus
    if body.lstrip().startswith(("{", "[", '"')):
        return lambda value: json.dumps(value, ensure_ascii=False)[1:-1]
    return str


def replace_webhook_secrets(webhook: Webhook, name_of: Callable[[str, str], str]) -> Webhook:
    """Return a webhook with its inline secret values replaced by references.

    Args:
        webhook: the webhook as stored.
        name_of: returns the reference for a secret, given its field name and value.
    """

    def change(name: str, value: str) -> str:
        return value if not value or is_secret_reference(value) else name_of(name, value)

    auth = webhook.auth
    if auth:
        auth = structs.replace(auth, **{key: change(key, getattr(auth, key)) for key in SECRETS})
    return structs.replace(
        webhook,
        url=map_url_secrets(webhook.url, lambda name, value: change(name, unquote(value))),
        headers={
            name: change(name, value) if is_sensitive(name) else value
            for name, value in webhook.headers.items()
        },
        body=map_body_secrets(webhook.body, change),
        auth=auth,
    )


def replace_spec_secrets(spec: JobSpec, name_of: Callable[[str, str], str]) -> JobSpec:
    """Replace a spec's inline secrets with references; return the same spec if it has none."""
    if spec.target is None:
        webhook = replace_webhook_secrets(spec.webhook, name_of)
        return spec if webhook == spec.webhook else structs.replace(spec, webhook=webhook)
    body = spec.target.options.get("body")
    if not isinstance(body, str):
        return spec

    def change(name: str, value: str) -> str:
        return value if not value or is_secret_reference(value) else name_of(name, value)

    named = map_body_secrets(body, change)
    if named == body:
        return spec
    target = structs.replace(spec.target, options=spec.target.options | {"body": named})
    return structs.replace(spec, target=target)
