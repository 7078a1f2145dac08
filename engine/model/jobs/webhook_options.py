"""Reads a webhook's status codes, connection and signing keys from a job's document."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final

from engine.core import limits
from engine.model.credentials.redaction import is_secret_reference
from engine.model.credentials.references import NAME
from engine.model.validation.reader import Reader, shown

SUCCESS_CODES: Final[tuple[int | str, ...]] = ("200-299",)
"""The HTTP status codes that count as success if a job specifies none."""
_CODES: Final = re.compile(r"([1-5]\d\d)-([1-5]\d\d)\Z")
_CONNECTION: Final = re.compile(rf"(?:{NAME}/)?{NAME}")
_DOT_SEGMENT: Final = re.compile(r"/(?:\.|%2e){1,2}(?:/|$)", re.IGNORECASE)
SIGNATURE_HEADERS: Final = ("webhook-id", "webhook-timestamp", "webhook-signature")
"""The headers that signing adds to a request."""


def read_codes(reader: Reader, key: str, usual: tuple[int | str, ...]) -> tuple[int | str, ...]:
    """Read a list of HTTP status codes and ranges as written; `usual` is the default."""
    value = reader.take(key)
    if value is None or value == []:
        return usual
    codes = [value] if isinstance(value, str | int) else value
    result: list[int | str] = []
    hint = 'use codes from 100 to 599 or ranges, e.g. [200, "202-204"]'
    if not isinstance(codes, list | tuple):
        reader.add_problem(key, f"{shown(value)} is not a list", hint)
        return usual
    if len(codes) > limits.LIST_ITEMS.maximum:
        reader.add_problem(key, f"has {len(codes)} entries", f"at most {limits.LIST_ITEMS.maximum}")
        return usual
    for entry in codes:
        code = int(entry) if isinstance(entry, str) and entry.isdecimal() else entry
        if _is_code(code):
            result.append(code)
        else:
            reader.add_problem(key, f"{shown(code)} is not a status code", hint)
    return tuple(result)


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


def read_connection(reader: Reader, namespace: str) -> str:
    """Read a webhook's connection as `namespace/name`; return "" if it has none."""
    name = reader.text("connection", most=257)
    if not name:
        return ""
    if not _CONNECTION.fullmatch(name):
        reader.add_problem(
            "connection", f"{shown(name)} is not a name", "such as billing or ops/billing"
        )
        return ""
    return name if "/" in name else f"{namespace}/{name}"


def connection_path_problem(url: str) -> str:
    """Return why a text is not a valid path under a connection's URL, or "" if it is."""
    if url and not url.startswith(("/", "?")):
        return f"{shown(url)} is not a path; the connection already provides the host"
    if _DOT_SEGMENT.search(url.partition("?")[0]):
        return f"{shown(url)} leads out of the connection's URL"
    return ""


def read_signing_keys(reader: Reader, headers: Mapping[str, str]) -> tuple[str, ...]:
    """Read the references to the secrets that sign a webhook's requests."""
    value = reader.take("signing_keys")
    keys = [value] if isinstance(value, str) else value or []
    hint = "use secret references, such as [${secret:orders-hook}]"
    if not isinstance(keys, list) or not all(map(is_secret_reference, keys)):
        reader.add_problem("signing_keys", "is not a list of secret references", hint)
        return ()
    if len(keys) > limits.SIGNING_KEYS.maximum:
        reader.add_problem(
            "signing_keys", f"has {len(keys)} entries", f"at most {limits.SIGNING_KEYS.maximum}"
        )
        return ()
    for name in headers:
        if keys and name.lower() in SIGNATURE_HEADERS:
            reader.add_problem(
                f"headers.{name}", "is set automatically when the request is signed", "leave it out"
            )
    return tuple(keys)
