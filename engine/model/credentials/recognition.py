"""Decides whether a name and a literal value are a credential.

This test is stricter than the one for redaction. Redacting an ordinary value does little harm, but
reporting it as a credential makes a policy refuse the job.
"""

from __future__ import annotations

import re
from typing import Final

from engine.model.credentials.redaction import HIDDEN, is_secret_reference, is_sensitive, words_of

_CREDENTIAL: Final = re.compile(
    r"(?:(?:authorization|bearer|cookie|cred(?:ential)?|jwt|pass(?:code|phrase|wd|word)|secret)s?"
    r"|token|\bpwd?|(?<=\w) pass|\botp"
    r"|(?:access|account|api|app|auth|encryption|license|master|pass|private|secret|session|shared"
    r"|signing|ssh|subscription) ?keys?)"
    r"(?: (?:b|base|data|dev|new|old|plain|prod|production|staging|string|test|text|value))*$"
)
"""Matches the words of a name that means a credential whatever its value is."""
_LOGIN_RESULT: Final = re.compile(
    r"((access|api|auth|bearer|id|refresh|session) ?)?token|api ?key|client ?secret|jwt|password"
)
_ORDINARY: Final = re.compile(
    r"(?:^key|\b(?:arn|email|endpoint|file|host|(?<!session )id|name|path|ref|region|type|uri|url"
    r"|user|username|version|algorithm|fingerprint|prefix)"
    r"|\b(?:continuation|eos|idempotency|max|next|page|stop|sync) token"
    r"|\b(?:final|first|last|multi|second|single|third) pass)$"
)
"""Matches the words of a name that only describes a credential, or means another kind of token."""
_NAMED_PASSWORD: Final = re.compile(
    r"\bpassword (?!auth|change|col|enc|env|expir|field|format|hash|hint|label|method|mode|param"
    r"|policy|prompt|reset|rotation|rule|scheme|source|stat|strength|var)\w+$"
)
"""Matches `password` and a word that tells whose it is, rather than how passwords are handled."""
_KEY_AND_SUFFIX: Final = re.compile(r"(.+keys?) .+")
_COLLECTION: Final = re.compile(r"(?:passwords|secrets|credentials|keys)$", re.IGNORECASE)
_NO_SECRET: Final = re.compile(
    r"(?i:|[01]|null|none|true|false|yes|no|on|off|include|omit|required|basic|bearer)"
    r"|/[a-z]+/[\w./-]+|\$[A-Z]*_[A-Z_]*|\$\(.*|\$\{\w+\}|\{\{[^{}]*(?:\}\})?"
)
"""Matches switches, file paths, and the placeholders of shells and templates."""
_TOKEN: Final = re.compile(r"[\w+=%-]+")
_LONG_WORD: Final = re.compile(r"[\w+/.~%-]{12,}")
_RUN: Final = re.compile(r"[A-Za-z0-9]{8,}")
_VARIABLE: Final = re.compile(r"\$[A-Z]+")
_BASE64: Final = re.compile(r"(?=.*[A-Z])(?=.*[a-z])[A-Za-z0-9+/]{22,}={0,2}")
_CLASS_CHANGE: Final = re.compile(r"(?=[a-z][A-Z0-9]|[A-Z][0-9]|[0-9][A-Za-z]|[A-Z]{2}[a-z])")
_CLASS_CHANGES_MIN: Final = 0.2
"""Changes between cases and digits per character. Random base64 has about 0.5, a path few."""
_KEY_LENGTH_MIN: Final = 16
_DIGIT_BOUNDARY: Final = re.compile(r"(?=[A-Za-z][0-9]|[0-9][A-Za-z])")
_DIGIT_BOUNDARIES_MIN: Final = 4
"""Changes between letters and digits in a short key. A name such as `sales2027q1` has fewer."""


def is_credential(name: str, value: str) -> bool:
    """Return whether a value is a credential. If its name is ambiguous, it must look generated.

    >>> is_credential("db_password", "a"), is_credential("token_url", "https://a.example")
    (True, False)
    >>> is_credential("project_key", "OPS"), is_credential("stripe_key", "sk_4eC39HqLyjWDarjt")
    (False, True)
    """
    if not may_name_credential(name) or not is_literal(value):
        return False
    words = " ".join(words_of(name))
    is_variable = _VARIABLE.fullmatch(value) and is_sensitive(value)
    is_count = words.endswith("cookies") and value.isdigit()
    if _ORDINARY.search(words) or _NO_SECRET.fullmatch(value) or is_variable or is_count:
        return False
    if _CREDENTIAL.search(words):
        return True
    if _NAMED_PASSWORD.search(words) and " " not in value and not value[0].isdigit():
        return True
    stem = words if is_sensitive(name) else _key_stem(name)
    is_any_key = stem.endswith("key") and not _CREDENTIAL.search(stem)
    return looks_generated(value) and (not is_any_key or len(value) >= _KEY_LENGTH_MIN)


def is_random_key(name: str, value: str) -> bool:
    """Return whether a key is too random to be ordinary data, even if it is short.

    >>> is_random_key("X-Cron-Key", "k9x2m4p7q1"), is_random_key("X-Report-Key", "sales2027q1")
    (True, False)
    """
    if not is_sensitive(name) or _ORDINARY.search(" ".join(words_of(name))):
        return False
    return looks_generated(value) and len(_DIGIT_BOUNDARY.findall(value)) >= _DIGIT_BOUNDARIES_MIN


def is_token_name(name: str) -> bool:
    """Return whether a field's name alone shows that it has the result of a login.

    >>> [is_token_name(name) for name in ("accessToken", "token", "resume_token", "tests_pass")]
    [True, True, False, False]
    """
    return _LOGIN_RESULT.fullmatch(" ".join(words_of(name))) is not None


def is_ordinary_name(name: str) -> bool:
    """Return whether a field's name shows that it has no credential, as `path` and `s3_key` do."""
    words = " ".join(words_of(name))
    return bool(
        _ORDINARY.search(words) or (words.endswith("key") and not _CREDENTIAL.search(words))
    )


def may_name_credential(name: str) -> bool:
    """Return whether a name is sensitive, or is a key's name with a suffix: `api_key_eu`."""
    return is_sensitive(name) or ("key" in name.lower() and is_sensitive(_key_stem(name)))


def _key_stem(name: str) -> str:
    match = _KEY_AND_SUFFIX.fullmatch(" ".join(words_of(name)))
    return match[1] if match else ""


def is_literal(value: str) -> bool:
    """Return whether a value is written out, rather than empty, redacted or a secret reference."""
    return value not in ("", HIDDEN) and not is_secret_reference(value)


def looks_generated(value: str) -> bool:
    """Return whether a value is random base64, or a word with a long run of letters and digits."""
    if _BASE64.fullmatch(value):
        changes = len(_CLASS_CHANGE.findall(value))
        if changes >= len(value) * _CLASS_CHANGES_MIN:
            return True
    runs = _RUN.findall(value) if _TOKEN.fullmatch(value) else []
    return any(not run.isalpha() and not run.isdigit() for run in runs)


def generated_words(text: str) -> list[str]:
    """Return the words of a text that could be tokens.

    >>> generated_words('{"token": "eyJhbGci.x9Kq2LmP7vRt4Wz1"} failed at 2026-01-05T10:00')
    ['eyJhbGci.x9Kq2LmP7vRt4Wz1']
    """
    words = dict.fromkeys(_LONG_WORD.findall(text))
    return [word for word in words if any(map(looks_generated, (word, *re.split("[./~]", word))))]


def member_name(parent: str, name: str) -> str:
    """Return the name by which to judge a member of an object.

    >>> member_name("passwords", "ann"), member_name("token", "value"), member_name("db", "host")
    ('passwords', 'token value', 'host')
    """
    if not is_sensitive(parent) or is_sensitive(name) or _ORDINARY.search(" ".join(words_of(name))):
        return name
    return parent if _COLLECTION.search(parent) else f"{parent} {name}"
