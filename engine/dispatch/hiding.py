"""Known secrets out of texts: as they are or encoded, whole or cut, and also across pieces."""

from __future__ import annotations

import json
from base64 import b64encode, urlsafe_b64encode
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from typing import Any, Final
from urllib.parse import quote, quote_plus

import msgspec
from msgspec import structs

from engine.model.execution import AttemptResult
from engine.model.redaction import HIDDEN

SHORTEST: Final = 4
"""What is shorter stands in any text."""


def without_values(text: str, values: Iterable[str]) -> str:
    """A text in which none of these values stands."""
    return _hider(tuple(filter(None, values)))(text)


def without_whole_values(text: str, values: tuple[str, ...]) -> str:
    """Redact a text that is not truncated, so an ending that resembles a secret's start stays."""
    for form in forms_of(values):
        text = text.replace(form, HIDDEN)
    return text


def without_secrets(result: AttemptResult, values: tuple[str, ...]) -> AttemptResult:
    """A report in which none of these values stands."""
    if not values:
        return result
    hide, trace = _hider(values), result.trace
    if any(mark in trace for mark in _marks(values)):
        trace = msgspec.json.encode(_each_text(msgspec.json.decode(trace), hide)).decode()
    error, response = hide(result.error), hide(result.response)
    output = result.output and without_whole_values(result.output, values)
    return structs.replace(result, error=error, response=response, trace=trace, output=output)


@lru_cache(maxsize=1024)
def _marks(values: tuple[str, ...]) -> frozenset[str]:
    """How JSON may write the beginning of any of these: what has none need not be read."""
    return frozenset(
        json.dumps(form[:SHORTEST], ensure_ascii=is_ascii)[1:-1]
        for form in forms_of(values)
        for is_ascii in (True, False)
    )


def _each_text(value: Any, change: Callable[[str], str]) -> Any:
    """A value of JSON with its texts changed."""
    if isinstance(value, str):
        return change(value)
    if isinstance(value, list):
        return [_each_text(one, change) for one in value]
    if isinstance(value, dict):
        return {name: _each_text(one, change) for name, one in value.items()}
    return value


@lru_cache(maxsize=1024)
def forms_of(values: tuple[str, ...]) -> tuple[str, ...]:
    """How these may stand in a text, the longest first: one may hold another."""
    found = {form for value in values for form in _forms(value)}
    return tuple(sorted(found, key=len, reverse=True))


@lru_cache(maxsize=1024)
def _hider(values: tuple[str, ...]) -> Callable[[str], str]:
    forms = forms_of(values)

    def hide(text: str) -> str:
        for form in forms:
            if form[:SHORTEST] in text:
                text = _without_cut(text.replace(form, HIDDEN), form)
        return text

    return hide


def _forms(value: str) -> Iterator[str]:
    """How a value may stand in a text: as it is, escaped, percent-encoded, or within base64."""
    if len(value) < SHORTEST:
        return
    yield from (value, json.dumps(value)[1:-1], json.dumps(value, ensure_ascii=False)[1:-1])
    yield from (quote(value, safe=""), quote(value), quote_plus(value))
    # A shell splits an unquoted variable into words, and `echo` joins these with single spaces.
    if len(joined := " ".join(value.split())) >= SHORTEST:
        yield joined
    data = value.encode(errors="replace")
    for before in range(3):  # what precedes it decides by which of three texts it is written
        first = -(-before * 8 // 6)
        last = (before + len(data)) * 8 // 6
        if last - first >= SHORTEST:
            for encode in (b64encode, urlsafe_b64encode):
                yield encode(bytes(before) + data).decode()[first:last]


def _without_cut(text: str, form: str) -> str:
    """The text without the beginning of a form at its end."""
    at = text.rfind(form[:SHORTEST])
    return text[:at] + HIDDEN if at >= 0 and form.startswith(text[at:]) else text


class Hiding:
    """Takes secrets out of a text that comes in pieces, also those that two pieces share.

    Args:
        values: the secrets.
    """

    def __init__(self, values: Iterable[str]):
        self._forms = forms_of(tuple(values))
        self._held = ""

    def take(self, piece: str) -> str:
        """What can be shown by now; the beginning of what may be a secret is held back."""
        if not self._forms:
            return piece
        text = self._held + piece
        end, whole = self._begun(text, 0), 0
        while whole := self._across(text, whole, end):
            end = self._begun(text, whole)
        self._held = text[end:]
        return self._hidden(text[:end])

    def rest(self) -> str:
        """What was held back, once nothing follows; half a secret is hidden, too."""
        text, self._held = self._hidden(self._held), ""
        at = self._begun(text, 0)
        return text[:at] + HIDDEN if len(text) - at >= SHORTEST else text

    def _hidden(self, text: str) -> str:
        for form in self._forms:
            if form[:SHORTEST] in text:
                text = text.replace(form, HIDDEN)
        return text

    def _begun(self, text: str, start: int) -> int:
        """Where a secret may have begun that goes on behind the text; its end if nowhere."""
        first = len(text)
        for form in self._forms:
            at = max(start, len(text) - len(form) + 1)
            while (at := text.find(form[0], at, first)) >= 0:
                if text.startswith(form[: min(SHORTEST, len(text) - at)], at) and form.startswith(
                    text[at:]
                ):
                    first = at
                    break
                at += 1
        return first

    def _across(self, text: str, start: int, place: int) -> int:
        """The end of a whole secret that begins before a place and ends behind it; 0 if none."""
        for form in self._forms:
            size = len(form)
            at = text.find(form, max(start, place - size + 1), place + size - 1)
            if 0 <= at < place:
                return at + size
        return 0
