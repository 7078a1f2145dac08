"""Reads a webhook's status codes and signing keys, and checks a path under a connection."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any, Final

from engine.core import limits
from engine.core.errors import Problem
from engine.model.credentials.redaction import is_secret_reference
from engine.model.validation.field_types import InvalidValue, invalid_value
from engine.model.validation.hints import shown

SUCCESS_CODES: Final[tuple[int | str, ...]] = ("200-299",)
"""The HTTP status codes that count as success if a job specifies none."""
_CODES: Final = re.compile(r"([1-5]\d\d)-([1-5]\d\d)\Z")
_DOT_SEGMENT: Final = re.compile(r"/(?:\.|%2e){1,2}(?:/|$)", re.IGNORECASE)
SIGNATURE_HEADERS: Final = ("webhook-id", "webhook-timestamp", "webhook-signature")
"""The headers that signing adds to a request."""


def read_codes(value: Any) -> tuple[int | str, ...]:
    """Read a list of HTTP status codes and ranges as written."""
    entries = [value] if isinstance(value, str | int) else value
    hint = 'use codes from 100 to 599 or ranges, e.g. [200, "202-204"]'
    if not isinstance(entries, list | tuple):
        raise invalid_value(f"{shown(value)} is not a list", hint)
    if len(entries) > limits.LIST_ITEMS.maximum:
        raise invalid_value(f"has {len(entries)} entries", f"at most {limits.LIST_ITEMS.maximum}")
    codes = [int(each) if isinstance(each, str) and each.isdecimal() else each for each in entries]
    wrong = [code for code in codes if not _is_code(code)]
    InvalidValue.raise_if_any(
        [Problem("", f"{shown(code)} is not a status code", hint) for code in wrong]
    )
    return tuple(codes)


def _is_code(code: object) -> bool:
    if isinstance(code, str):
        match = _CODES.match(code)
        return match is not None and match[1] <= match[2]
    return isinstance(code, int) and not isinstance(code, bool) and 100 <= code <= 599


def status_codes_document(
    codes: Sequence[int | str], usual: tuple[int | str, ...] = SUCCESS_CODES
) -> list[int | str]:
    """Format status codes for the API: empty for the default, and "204-204" as 204.

    >>> status_codes_document(("200-299",)), status_codes_document((200, "204-204", "301-302"))
    ([], [200, 204, '301-302'])
    """
    if tuple(codes) == usual:
        return []
    pairs = [(code, str(code).partition("-")) for code in codes]
    return [int(first) if first == last else code for code, (first, _, last) in pairs]


def connection_path_problem(url: str) -> str:
    """Return why a text is not a valid path under a connection's URL, or "" if it is."""
    if url and not url.startswith(("/", "?")):
        return f"{shown(url)} is not a path; the connection already provides the host"
    if _DOT_SEGMENT.search(url.partition("?")[0]):
        return f"{shown(url)} leads out of the connection's URL"
    return ""


def read_signing_keys(value: Any) -> tuple[str, ...]:
    """Read the references to the secrets that sign a webhook's requests."""
    keys = [value] if isinstance(value, str) else value or []
    if not isinstance(keys, list) or not all(map(is_secret_reference, keys)):
        hint = "use secret references, such as [${secret:orders-hook}]"
        raise invalid_value("is not a list of secret references", hint)
    if len(keys) > limits.SIGNING_KEYS.maximum:
        raise invalid_value(f"has {len(keys)} entries", f"at most {limits.SIGNING_KEYS.maximum}")
    return tuple(keys)
