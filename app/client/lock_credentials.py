"""Finds credentials in a lock, which every reader of the job could download."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from typing import Any, Final
from urllib.parse import unquote, urlsplit

from engine.core.errors import Problem
from engine.model.credentials.redaction import HIDDEN, is_sensitive, redacted_url

_VARIABLE: Final = re.compile(r"\$\{(\w+)\}")
_HINT: Final = (
    "remove it from the URL, and put it in ~/.netrc, "
    "here and for the job's user on the machines that run the job"
)


def credential_problem(lock: Mapping[str, Any], declaration: str) -> Problem | None:
    """Return the refusal of a lock that has a credential. It does not repeat the credential.

    Args:
        lock: a parsed `pylock.toml`.
        declaration: the text that was locked, in which uv has replaced each `${NAME}`.
    """
    variables = filter(is_sensitive, _VARIABLE.findall(declaration))
    values = [value for name in variables if (value := os.environ.get(name))]
    for package in lock.get("packages", ()):
        for url in _urls_in(package):
            if _has_credential(url) or any(value in unquote(url) for value in values):
                reason = (
                    f"the URL of the package {package.get('name')} has a credential, "
                    "which everyone who may read the job could download"
                )
                return Problem("code", reason, _HINT)
    return None


def _urls_in(value: Any) -> Iterator[str]:
    if isinstance(value, Mapping):
        value = [*value.values()]
    if isinstance(value, list):
        for item in value:
            yield from _urls_in(item)
    elif isinstance(value, str) and "://" in value:
        yield value


def _has_credential(url: str) -> bool:
    """Return whether a URL has a login or a signature. Over HTTP, a user's name may be a token.

    >>> _has_credential("ssh://git@example.org/a.git"), _has_credential("https://t0k@example.org")
    (False, True)
    """
    parts = urlsplit(url)
    if parts.scheme.endswith("ssh"):
        return parts.password is not None
    return HIDDEN in redacted_url(url)
