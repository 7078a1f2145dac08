"""Redacts secrets in requests: values with sensitive names are shown as `***`.

Every function is pure and idempotent, and leaves text without secrets exactly as written, because
users edit what they read and every node must write identical rows. `revealed_url` and
`revealed_headers` do the reverse: when a redacted value is written back, the stored secret is
retained.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping
from functools import lru_cache
from typing import Any, Final
from urllib.parse import unquote_plus

import msgspec

HIDDEN: Final = "***"

type Change = Callable[[str, str], str]
"""A function that returns the replacement for a secret, given its name and value."""

_SENSITIVE_WORDS: Final = frozenset(
    {
        *("authorization", "bearer", "cookie", "cookies", "cred", "creds", "credential"),
        *("credentials", "jwt", "passcode", "passphrase", "passwd", "password", "passwords", "pwd"),
        *("secret", "secrets", "session", "sig", "signature", "token"),
    }
)
"""Words that mark a name as sensitive wherever they occur in it."""

_LAST_WORDS: Final = frozenset({"assertion", "auth", "authentication", "key", "otp", "pass", "pw"})
"""Words that mark a name as sensitive only at its end: `X-Auth`, but not `X-Auth-Email`."""

_ENDINGS: Final = (
    *("authorization", "cookie", "credential", "credentials", "passphrase", "passwd", "password"),
    *("secret", "sessid", "sessionid", "signature", "token"),
    *("accesskey", "accesskeys", "accountkey", "apikey", "apikeys", "appkey", "authkey"),
    *("encryptionkey", "masterkey", "passkey", "privatekey", "privatekeys", "secretkey"),
    *("secretkeys", "sessionkey", "sharedkey", "signingkey", "subscriptionkey"),
)
"""Endings of sensitive names written as one word, such as `clientsecret` and `jsessionid`."""

_NON_SECRET_KEY_PREFIXES: Final = frozenset(
    {
        *("cache", "dedup", "deduplication", "foreign", "idempotency", "object", "ordering"),
        *("partition", "primary", "public", "routing", "sort", "surrogate"),
    }
)
"""Words after which `key` means an identifier and not a credential."""

NAME_SUFFIX_LENGTH: Final = 128
"""How many characters at the end of a name are checked; longer text is not a real name."""

_REFERENCE: Final = re.compile(r"(?:[A-Za-z]+ )?(?:\$\{(?:secret|env|file):[^{}]+\})+")
"""Matches a secret reference, optionally after an auth scheme. References are safe to show."""
_IN_VAULT: Final = re.compile(r"(\$\{secret:[^{}#]+)#(?=[^{}]*\})")
_FIELD_MARK: Final = "\x00"
"""Replaces the `#` of a vault reference while a URL is split, so it starts no fragment."""
_WORD: Final = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+")
_URL: Final = re.compile(
    r"([A-Za-z][A-Za-z0-9+.-]*://)?([^/?#]*)([^?#]*)(\?[^#]*)?(#.*)?", re.DOTALL
)
_JSON_BEGINS: Final = ("{", "[", '"')
_BLANK: Final = re.compile(r"[\ufeff \t\r\n]*")
_AFTER_NAME: Final = re.compile(r"[:=]\s*")
_BETWEEN_NAMES: Final = re.compile(r"""[][{}"',:;&=\\]+""")
_NEEDS_FULL_PARSE: Final = re.compile(r'"(?:[{[]|\s+:)')
"""Matches the start of a string that may itself be JSON, or a key followed by whitespace."""
_CACHED_BODY_MAX: Final = 10_000
"""The longest body to cache. Longer ones belong to single runs and would fill memory."""
_any_json: Final = msgspec.json.Decoder(msgspec.Raw)


def is_sensitive(name: str) -> bool:
    """Return whether the name of a header, parameter or key suggests a secret value.

    >>> is_sensitive("Ocp-Apim-Subscription-Key"), is_sensitive("accessToken")
    (True, True)
    >>> is_sensitive("Idempotency-Key"), is_sensitive("keyboard"), is_sensitive("max_tokens")
    (False, False, False)
    """
    return _is_sensitive(name[-NAME_SUFFIX_LENGTH:])


def words_of(name: str) -> list[str]:
    """Return the words at the end of a name, in lower case and without digits."""
    return [word.lower() for word in _WORD.findall(name[-NAME_SUFFIX_LENGTH:])]


@lru_cache(maxsize=20_000)
def _is_sensitive(name: str) -> bool:
    words = words_of(name)
    if not words:
        return False
    last, before = words[-1], words[-2] if len(words) > 1 else ""
    if last == "key" and before in _NON_SECRET_KEY_PREFIXES:
        return False
    return (
        last in _LAST_WORDS
        or not _SENSITIVE_WORDS.isdisjoint(words)
        or "".join(words).endswith(_ENDINGS)
    )


def redacted_headers(headers: Mapping[str, str]) -> dict[str, str]:
    """Return the headers with the values of sensitive ones redacted.

    >>> redacted_headers({"Authorization": "Bearer x", "Accept": "*/*"})
    {'Authorization': '***', 'Accept': '*/*'}
    """
    return {
        name: _hide(name, value) if value and is_sensitive(name) else value
        for name, value in headers.items()
    }


def redacted_url(url: str) -> str:
    """Return a URL with its user name, password and sensitive parameters redacted.

    >>> redacted_url("https://bob:pw@example.org/run?token=abc&day=1#x")
    'https://***@example.org/run?token=***&day=1#x'
    """
    # Fast path: most URLs have no user and no parameter, so nothing needs redacting.
    return _redacted_url(url) if "=" in url or "@" in url else url


@lru_cache(maxsize=20_000)
def _redacted_url(url: str) -> str:
    return map_url_secrets(url, _hide)


class _StoredSecrets:
    """Restores redacted values from stored secrets, matching them by name and order.

    `missing` lists the redacted names for which no secret is stored.
    """

    def __init__(self) -> None:
        self._values_by_name: dict[str, list[str]] = {}
        self.missing: list[str] = []

    def learn(self, name: str, value: str) -> str:
        """Record a stored secret and return it unchanged."""
        if not is_secret_reference(value):  # references are never redacted
            self._values_by_name.setdefault(name, []).append(value)
        return value

    def reveal(self, name: str, value: str) -> str:
        """Return the stored secret if the value is redacted; otherwise return the value."""
        if value != HIDDEN:
            return value
        if self._values_by_name.get(name):
            return self._values_by_name[name].pop(0)
        self.missing.append(name)
        return value


def revealed_url(url: str, stored: str) -> tuple[str, list[str]]:
    """Restore a URL's redacted parts from the stored URL.

    Return the URL and the names of the parts that could not be restored.

    >>> revealed_url("https://***@h/new?token=***&x=1", "https://u:p@h/old?token=abc")
    ('https://u:p@h/new?token=abc&x=1', [])
    >>> revealed_url("https://h/?token=***", "https://h/")
    ('https://h/?token=***', ['token'])
    """
    if HIDDEN not in url:
        return url, []
    secrets = _StoredSecrets()
    map_url_secrets(stored, secrets.learn)
    return map_url_secrets(url, secrets.reveal), secrets.missing


def revealed_headers(
    headers: Mapping[str, str], stored: Mapping[str, str]
) -> tuple[dict[str, str], list[str]]:
    """Restore redacted header values from the stored headers.

    Return the headers and the names of those that could not be restored.

    >>> revealed_headers({"Cookie": "***", "X-Token": "***"}, {"cookie": "a=b"})
    ({'Cookie': 'a=b', 'X-Token': '***'}, ['X-Token'])
    """
    stored_values = {name.lower(): value for name, value in stored.items()} | dict(stored)
    revealed, missing = {}, []
    for name, value in headers.items():
        hides = value == HIDDEN and is_sensitive(name)
        stored_value = stored_values.get(name, stored_values.get(name.lower()))
        if hides and stored_value is None:
            missing.append(name)
        revealed[name] = stored_value if hides and stored_value is not None else value
    return revealed, missing


def revealed_body(body: str, stored: str) -> tuple[str, list[str]]:
    """Restore a request body's redacted values from the stored body.

    Return the body and the names of the values that could not be restored.

    >>> revealed_body('{"day": 2, "token": "***"}', '{"day": 1, "token": "t"}')
    ('{"day": 2, "token": "t"}', [])
    >>> revealed_body("day=2&token=***", "token=t"), revealed_body("token=***", "")
    (('day=2&token=t', []), ('token=***', ['token']))
    """
    if HIDDEN not in body:
        return body, []
    if body == redacted_body(stored):
        return stored, []
    missing: list[str] = []
    if body.startswith(_JSON_BEGINS, _after_blank(body, 0)):
        try:
            value = json.loads(body)
        except ValueError, RecursionError:
            return body, []
        try:
            stored_json = json.loads(stored)
        except ValueError, RecursionError:
            stored_json = None
        restored = _revealed_json(value, stored_json, missing)
        return json.dumps(restored, ensure_ascii="\\u" in body), missing
    secrets = _StoredSecrets()
    _pairs(stored, "&\n;", secrets.learn)
    return _pairs(body, "&\n;", secrets.reveal), secrets.missing


def _revealed_json(value: Any, stored: Any, missing: list[str]) -> Any:
    """Restore a JSON value's redacted members from the same paths in the stored value."""
    if isinstance(value, dict):
        stored_members = stored if isinstance(stored, dict) else {}
        revealed = {}
        for name, member in value.items():
            if member == HIDDEN and is_sensitive(name):
                if name not in stored_members:
                    missing.append(name)
                revealed[name] = stored_members.get(name, member)
            else:
                revealed[name] = _revealed_json(member, stored_members.get(name), missing)
        return revealed
    if isinstance(value, list):
        stored_items = stored if isinstance(stored, list) else []
        return [
            _revealed_json(
                item, stored_items[index] if index < len(stored_items) else None, missing
            )
            for index, item in enumerate(value)
        ]
    if isinstance(value, str) and value.startswith(_JSON_BEGINS[:2]):
        inner, inner_missing = revealed_body(value, stored if isinstance(stored, str) else "")
        missing.extend(inner_missing)
        return inner
    return value


def map_url_secrets(url: str, change: Change) -> str:
    """Apply `change` to each possible secret in a URL; credentials get the name `user`."""
    if "${secret:" in url and _FIELD_MARK not in url:
        marked = _IN_VAULT.sub(rf"\1{_FIELD_MARK}", url)
        if marked != url:

            def shown(name: str, value: str) -> str:
                return change(name, value.replace(_FIELD_MARK, "#"))

            return map_url_secrets(marked, shown).replace(_FIELD_MARK, "#")
    match = _URL.fullmatch(url)
    assert match is not None  # the pattern matches any string
    scheme, authority, path, query, fragment = match.groups("")
    user, at_sign, host = authority.rpartition("@")
    return "".join(
        (
            scheme,
            (change("user", user) if user else "") + at_sign + host,
            "/".join(_pairs(segment, ";", change) for segment in path.split("/")),
            query[:1] + _pairs(query[1:], "&;", change),
            fragment[:1] + _pairs(fragment[1:], "&;", change),
        )
    )


def map_body_secrets(body: str, change: Change) -> str:
    """Apply `change` to each string in a request body that may be a secret."""
    if not body.startswith(_JSON_BEGINS, _after_blank(body, 0)):
        return _pairs(body, "&\n;", change)
    try:
        value = json.loads(body)
    except ValueError, RecursionError:
        return body
    changed = _map_json_secrets(value, change)
    return body if changed == value else json.dumps(changed, ensure_ascii="\\u" in body)


def _map_json_secrets(value: Any, change: Change) -> Any:
    if isinstance(value, list):
        return [_map_json_secrets(item, change) for item in value]
    if isinstance(value, dict):
        return {
            name: change(name, member)
            if is_sensitive(name) and isinstance(member, str)
            else _map_json_secrets(member, change)
            for name, member in value.items()
        }
    return value


def is_secret_reference(value: object) -> bool:
    """Return whether a value is a reference to a secret rather than a secret itself.

    >>> is_secret_reference("Bearer ${secret:slack}"), is_secret_reference("x${secret:slack}")
    (True, False)
    """
    return isinstance(value, str) and _REFERENCE.fullmatch(value) is not None


def _hide(_name: str, value: str) -> str:
    return value if is_secret_reference(value) else HIDDEN


def redacted_body(body: str) -> str:
    """Return a request body with sensitive JSON values and form parameters redacted.

    JSON keys are checked at any depth. If the body starts like JSON but is invalid, everything
    after the first sensitive name is redacted.

    >>> redacted_body('{"user": "bob", "login": {"password": "pw"}}')
    '{"user": "bob", "login": {"password": "***"}}'
    >>> redacted_body("user=bob&client_secret=s")
    'user=bob&client_secret=***'
    """
    return _redacted(body) if len(body) > _CACHED_BODY_MAX else _redacted_cached(body)


def _redacted(body: str) -> str:
    begin = _after_blank(body, 0)
    if body.startswith(_JSON_BEGINS, begin):
        return body[:begin] + _redacted_json(body[begin:])
    return _pairs(body, "&\n;", _hide)


_redacted_cached: Final = lru_cache(maxsize=256)(_redacted)


def _pairs(text: str, separators: str, change: Change) -> str:
    """Apply `change` to the sensitive values in a string of `name=value` pairs.

    A sensitive value extends to the first character in `separators`. The other separators split
    only text that is not sensitive.
    """
    if "=" not in text:
        return text
    pieces = text.split(separators[0])
    return separators[0].join(_pair(piece, separators[1:], change) for piece in pieces)


def _pair(piece: str, separators: str, change: Change) -> str:
    name, mark, value = piece.partition("=")
    if mark and is_sensitive(unquote_plus(name)):
        return f"{name}={change(name, value)}" if value else piece
    if any(mark in piece for mark in separators):
        return _pairs(piece, separators, change)
    return piece


def _redacted_json(text: str) -> str:
    """Redact one or more consecutive JSON values, leaving those without secrets as written."""
    if _has_no_sensitive_keys(text):
        return text
    hider = _JsonRedactor()  # separate from the decoder, to avoid a reference cycle
    decoder = json.JSONDecoder(object_pairs_hook=hider.take)
    # Escape the output only if the input had escapes, which alone can encode a lone surrogate.
    escaped = "\\u" in text
    redacted, position = "", 0
    while position < len(text):
        hider.hides = False
        try:
            value, end = decoder.raw_decode(text, position)
            value = hider.redact_nested(value)
            redacted += (
                json.dumps(value, ensure_ascii=escaped) if hider.hides else text[position:end]
            )
        except ValueError, RecursionError:
            return redacted + _cut_at_secret(text[position:])
        position = _after_blank(text, end)
        redacted += text[end:position]
    return redacted


def _has_no_sensitive_keys(text: str) -> bool:
    """Return whether a quick scan proves that a text is JSON without sensitive keys.

    That is true of most bodies, and the scan is several times faster than building objects.
    """
    if "\\" in text or _NEEDS_FULL_PARSE.search(text):
        return False
    try:
        _any_json.decode(text)  # validates without building objects
    except msgspec.DecodeError, UnicodeEncodeError, RecursionError:
        return False
    names = {piece.rpartition('"')[2] for piece in text.split('":')}
    return not any(map(is_sensitive, names))


class _JsonRedactor:
    """Builds JSON objects with their secrets redacted, and records whether it found any."""

    def __init__(self) -> None:
        self.hides = False

    def take(self, pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        """Build a redacted object from key-value pairs, checking duplicate keys as well."""
        return {name: self._redact_field(name, value) for name, value in pairs}

    def _redact_field(self, name: str, value: Any) -> Any:
        if is_sensitive(name):
            if value is None or isinstance(value, bool) or value in ("", HIDDEN, [], {}):
                return value
            if is_secret_reference(value):
                return value
            self.hides = True
            return HIDDEN
        return self.redact_nested(value)

    def redact_nested(self, value: Any) -> Any:
        """Redact the JSON strings nested in a value that is not an object."""
        if isinstance(value, list):
            return [self.redact_nested(item) for item in value]
        if isinstance(value, str) and value.startswith(_JSON_BEGINS[:2]):
            inner = redacted_body(value)
            self.hides = self.hides or inner != value
            return inner
        return value


def _cut_at_secret(text: str) -> str:
    """Redact everything after the first sensitive name that is followed by a value."""
    for match in _AFTER_NAME.finditer(text):
        before = text[max(0, match.start() - NAME_SUFFIX_LENGTH) : match.start()]
        names = [name for name in _BETWEEN_NAMES.split(before) if name.strip()]
        if names and is_sensitive(unquote_plus(names[-1])):
            return text[: match.end()] + HIDDEN
    return text


def _after_blank(text: str, position: int) -> int:
    match = _BLANK.match(text, position)
    assert match is not None  # the pattern matches the empty string
    return match.end()
