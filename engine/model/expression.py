"""Expressions: how people say which events count, and what one step takes from another.

They are written in CEL, Google's Common Expression Language, and evaluated by its makers' library.
That ends what loops for long. What only names a value, such as `steps.list.output.rows`, is looked
up here: so it may be large. A text may hold expressions as `${{ inputs.day }}`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime, timedelta
from functools import cache, lru_cache, partial
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote, unquote

from engine.core.clock import from_datetime, rfc3339
from engine.core.durations import format_duration

if TYPE_CHECKING:
    from cel_expr_python.cel import Env, Expression

    from engine.model.value_selection import Key

    Select = Callable[[Mapping[str, Any]], Any]

NAMES: Final = ("inputs", "variables", "steps", "item", "index", "run", "event", "events")
"""What an expression may know; where it stands says which of them there are."""
LENGTH_MAX: Final = 1_000
VALUES_MAX: Final = 100_000
LOOPED_MAX: Final = 1_000
"""Of as many values a loop makes a list in some 50 ms; it takes the square of their number."""
_PART: Final = r"""\.[A-Za-z_]\w*|\[(?:\d{1,9}|"[^"\\]*"|'[^'\\]*')\]"""
_PATH: Final = re.compile(rf"\s*({'|'.join(NAMES)})((?:{_PART})*)\s*")
_PARTS: Final = re.compile(_PART)
_REFERENCE: Final = re.compile(
    rf"(?<![\w.])({'|'.join(NAMES)})\b((?:{_PART}|\[(?:item|index)\])*)(\s*(?:\(|//))?"
)
"""A name, the path that follows it, and what shows that the path's last part may be a method."""
_REFERENCE_PARTS: Final = re.compile(rf"{_PART}|\[(?:item|index)\]")
_LOOPS: Final = re.compile(r"\.\s*(?:all|exists|exists_one|existsOne|map|filter|sortBy)\s*\(")
EXPRESSION: Final = re.compile(r"\$\{\{(.*?)\}\}", re.DOTALL)
_CODES: Final = re.compile(r"^([A-Z_]+: )+(<input>:[\d:]+ )?|\s*\[[A-Z_]+\]$| \(in container ''\)")
_INTEGERS: Final = range(-(2**63), 2**63)


class Faulty(ValueError):
    """An expression that is none, or that has no value here; the message says why."""


class _TooMany(Exception):
    """An expression would go through more values than it may."""


def check(text: str) -> None:
    """Check how an expression is written.

    Raises:
        Faulty: it is none.
    """
    if not _PATH.fullmatch(text):
        _compiled(text)


def evaluate(text: str, known: Mapping[str, Any]) -> Any:
    """The value of an expression, as JSON has it.

    >>> evaluate("steps.count.output.rows[0]", {"steps": {"count": {"output": {"rows": [3]}}}})
    3
    >>> evaluate("inputs.n > 2 && 'a' in inputs.names", {"inputs": {"n": 3, "names": ["a"]}})
    True

    Raises:
        Faulty: it is none, names what is not there, or takes too long.
    """
    path, select, loops, splits = _read(text)
    if path:
        return _found(path, known)
    program = _compiled(text)
    most = LOOPED_MAX if loops else VALUES_MAX
    room = [most]
    try:
        named = _plain(select(known), room, splits)
    except _TooMany:
        message = f"{text[:60]!r} would go through more than {most:,} values; name one of them"
        raise Faulty(message) from None
    except OverflowError:
        raise Faulty(f"{text[:60]!r} uses a number that is too large") from None
    try:
        result = program.eval(data=named)
    except RuntimeError as error:
        raise Faulty(_reason(text, str(error))) from None
    value = result.plain_value()
    if value is True or value is False:  # as most filters say
        return value
    if result.type().name() == "ERROR":
        raise Faulty(_reason(text, str(value)))
    return _shown(value)


def filled(text: str, known: Mapping[str, Any]) -> str:
    """A text with the values of its expressions in their places.

    >>> filled("${{ inputs.day }}: ${{ inputs.rows }}", {"inputs": {"day": "Mon", "rows": [1]}})
    'Mon: [1]'
    """
    return "".join(pieces_of(text, known))


def pieces_of(
    text: str, known: Mapping[str, Any], written: Callable[[str], str] = str
) -> list[str]:
    """A text split at its expressions: its own pieces at even indexes, their values at odd ones.

    Args:
        text: such as "/runs/${{ inputs.day }}".
        known: by name, what they may use.
        written: how a value, which is a text or JSON, stands in the text.
    """
    pieces = EXPRESSION.split(text)
    pieces[1::2] = [written(as_text(evaluate(expression, known))) for expression in pieces[1::2]]
    return pieces


def json_pieces_of(text: str, known: Mapping[str, Any]) -> list[str]:
    r"""The same for a text of JSON: what stands within quotes is escaped, what does not is a value.

    >>> print(*json_pieces_of('{"a": "${{ item }}", "b": ${{ item }}}', {"item": 'I "a"'}), sep="")
    {"a": "I \"a\"", "b": "I \"a\""}
    """
    pieces, is_within = EXPRESSION.split(text), False
    for index in range(1, len(pieces), 2):
        is_within ^= len(re.findall(r'(?<!\\)(?:\\\\)*"', pieces[index - 1])) % 2 == 1
        value = evaluate(pieces[index], known)
        encoded = json.dumps(as_text(value) if is_within else value, ensure_ascii=False)
        pieces[index] = encoded[1:-1] if is_within else encoded
    return pieces


def url_pieces_of(text: str, known: Mapping[str, Any]) -> list[str]:
    """The same for a URL: a value stays within one path segment or query parameter.

    >>> "".join(url_pieces_of("http://h/${{ item }}?q=${{ item }}", {"item": "a/b&c"}))
    'http://h/a%2Fb%26c?q=a%2Fb%26c'

    Raises:
        Faulty: a value makes a path segment `.` or `..`, which no encoding can protect.
    """
    pieces = pieces_of(text, known, partial(quote, safe=""))
    actual, neutral = "".join(pieces), "x".join(pieces[::2])
    for segment, written in zip(_segments(actual), _segments(neutral), strict=True):
        if segment != written and unquote(re.split("[;#]", segment)[0]) in (".", ".."):
            raise Faulty(f"a value would make {segment!r} a segment of the URL's path")
    return pieces


def _segments(url: str) -> list[str]:
    return url.partition("?")[0].split("/")


def expressions_in(text: str) -> list[str]:
    """The expressions that a text holds."""
    return EXPRESSION.findall(text)


def as_text(value: Any) -> str:
    """A value within a text.

    >>> as_text("a"), as_text(None), as_text(True), as_text(1.0), as_text({"a": 1})
    ('a', '', 'true', '1.0', '{"a": 1}')
    """
    if isinstance(value, str):
        return value
    return "" if value is None else json.dumps(value, ensure_ascii=False)


@cache
def _env() -> Env:
    # Of the extra `node`: chronosctl reads documents without it, and is fast to start.
    from cel_expr_python import cel
    from cel_expr_python.ext import ext_strings

    variables = dict.fromkeys(NAMES, cel.Type.DYN)
    return cel.NewEnv(variables=variables, extensions=[ext_strings.ExtStrings()])


@lru_cache(4_096)
def _read(text: str) -> tuple[re.Match[str] | None, Select, bool, bool]:
    """The path that an expression is, a selector of its inputs, and whether it loops or splits."""
    # Imported here because chronosctl only checks expressions.
    from engine.model.value_selection import selected, selection_of

    path, loops = _PATH.fullmatch(text), _LOOPS.search(text)
    selection = selection_of(_paths(text, has_loops=loops is not None))
    return (
        path,
        lambda known: selected(known, selection, known),
        loops is not None,
        ".split(" in text,
    )


def _paths(text: str, *, has_loops: bool) -> Iterator[list[Key]]:
    """The paths that an expression refers to, each as far as it is known before evaluation."""
    from engine.model.value_selection import Variable

    for name, rest, call in _REFERENCE.findall(text):
        parts = _REFERENCE_PARTS.findall(rest)
        path: list[Key] = [name]
        for part in parts[:-1] if call else parts:
            inner = part[1:] if part[0] == "." else part[1:-1]
            if part[0] == ".":
                path.append(inner)
            elif inner[0] in "\"'":
                path.append(inner[1:-1])
            elif inner.isdigit():
                path.append(int(inner))
            else:
                yield [inner]
                if has_loops:  # a loop variable can have the same name
                    break
                path.append(Variable(inner))
        yield path


@lru_cache(4_096)
def _compiled(text: str) -> Expression:
    if len(text) > LENGTH_MAX:
        raise Faulty(f"an expression has at most {LENGTH_MAX:,} characters")
    if not text.strip():
        raise Faulty("an expression is missing")
    try:
        return _env().compile(text)
    except RuntimeError as error:
        raise Faulty(_reason(text, str(error))) from None


def _reason(text: str, said: str) -> str:
    """What the library says, in one line and without its codes."""
    line = _CODES.sub("", said.partition("\n")[0])
    return f"{text.strip()[:60]!r}: {line[:1].lower()}{line[1:200]}"


def _found(path: re.Match[str], known: Mapping[str, Any]) -> Any:
    """What a path leads to."""
    name = path[1]
    if name not in known:
        raise Faulty(f"there is no {name} here")
    value = known[name]
    for part in _PARTS.findall(path[2]):
        key = part[1:] if part[0] == "." else part[1:-1].strip("\"'")
        is_index = part[0] == "[" and part[1].isdigit()
        try:
            if isinstance(value, list) == is_index and isinstance(value, Mapping | list):
                value = value[int(key) if is_index else key]
                name += part
                continue
        except (KeyError, IndexError):
            pass
        raise Faulty(f"{name} has no {key}")
    # `steps` is a lazy mapping, which cannot be encoded as JSON.
    return _loaded(value)


def _loaded(value: Any) -> Any:
    if type(value) is dict or not isinstance(value, Mapping):
        return value
    return {key: _loaded(child) for key, child in value.items()}


def _plain(value: Any, room: list[int], splits: bool) -> Any:
    """A value as CEL takes it: its integers have 64 bits.

    What it holds takes `room`, a text as much as it is long where it may be split.

    Raises:
        _TooMany: there is none left.
    """
    kind = type(value)
    room[0] -= len(value) if splits and kind is str else 1
    if room[0] < 0:
        raise _TooMany
    if kind is str:
        return value
    if kind is int:
        return value if value in _INTEGERS else float(value)
    if kind is dict or isinstance(value, Mapping):
        return {str(key): _plain(one, room, splits) for key, one in value.items()}
    if isinstance(value, list | tuple):
        return [_plain(one, room, splits) for one in value]
    return value


def _shown(value: Any) -> Any:
    """A result as JSON has it."""
    if isinstance(value, datetime):
        return rfc3339(from_datetime(value))
    if isinstance(value, timedelta):
        sign = "-" if value < timedelta() else ""
        return sign + format_duration(abs(value) // timedelta(microseconds=1))
    if isinstance(value, Mapping):
        return {as_text(key): _shown(one) for key, one in value.items()}
    if isinstance(value, list | tuple):
        return [_shown(one) for one in value]
    if isinstance(value, bytes | bytearray):
        return bytes(value).decode(errors="replace")
    if value is None or isinstance(value, str | bool | int | float):
        return value
    return str(value)
