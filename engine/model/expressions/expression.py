"""CEL expressions, used to filter events and to pass values between workflow steps.

Expressions are written in Google's Common Expression Language and evaluated by its official
library, which aborts long loops. An expression that is only a path, such as
`steps.list.output.rows`, is looked up directly, so its value may be large. A string can embed
expressions as `${{ inputs.day }}`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import datetime, timedelta
from difflib import get_close_matches
from functools import cache, lru_cache, partial
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote, unquote

from engine.core.clock import from_datetime, rfc3339
from engine.core.durations import format_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.extras import OLDER_PYTHON_ADVICE, UNAVAILABLE

if TYPE_CHECKING:
    from cel_expr_python.cel import Env, Expression

    from engine.model.expressions.value_selection import Key

    Select = Callable[[Mapping[str, Any]], Any]

NAMES: Final = ("inputs", "variables", "steps", "item", "index", "run", "event", "events")
"""The variables that an expression may use. Which of them exist depends on its context."""
LENGTH_MAX: Final = 1_000
VALUES_MAX: Final = 100_000
LOOP_VALUES_MAX: Final = 1_000
"""The most input values for an expression with a loop.

Building a list of this size takes about 50 ms, and the time grows quadratically.
"""
_PART: Final = r"""\.[A-Za-z_]\w*|\[(?:\d{1,9}|"[^"\\]*"|'[^'\\]*')\]"""
_PATH: Final = re.compile(rf"\s*(\w+)((?:{_PART})*)\s*")
_PARTS: Final = re.compile(_PART)
_AFTER_VARIABLE: Final = rf"\b((?:{_PART}|\[(?:item|index)\])*)(\s*(?:\(|//))?"
"""Matches a variable's path, and any sign that the last segment may be a method call."""
_REFERENCE_PARTS: Final = re.compile(rf"{_PART}|\[(?:item|index)\]")
_VARIABLE: Final = re.compile(r"""'[^']*'|"[^"]*"|(?<![\w.])(?P<name>[A-Za-z_]\w*+)(?!\s*\()""")
_LOOPS: Final = re.compile(r"\.\s*(?:all|exists|exists_one|existsOne|map|filter|sortBy)\s*\(")
EXPRESSION: Final = re.compile(r"\$\{\{(.*?)\}\}", re.DOTALL)
_CODES: Final = re.compile(r"^([A-Z_]+: )+(<input>:[\d:]+ )?|\s*\[[A-Z_]+\]$| \(in container ''\)")
_MISSING: Final = re.compile("key not found|select to non-message|index out of", re.IGNORECASE)
_INTEGERS: Final = range(-(2**63), 2**63)


class ExpressionError(ValueError):
    """An expression is invalid or cannot be evaluated; the message gives the reason."""


class MissingValue(ExpressionError):
    """An expression refers to a field or list item that its input does not have."""


class CelUnavailable(InvalidDocument):
    """This node cannot evaluate CEL. Unlike an `ExpressionError`, the input may be fine."""


class _ValueLimitExceeded(Exception):
    """An expression's inputs contain more values than the limit allows."""


def check(text: str, names: tuple[str, ...] = NAMES) -> None:
    """Check the syntax of an expression that may use the variables in `names`.

    Raises:
        ExpressionError: the expression is invalid.
    """
    if not _path_match(text, names):
        _compiled(text, names)


def evaluate(text: str, known: Mapping[str, Any], names: tuple[str, ...] = NAMES) -> Any:
    """Evaluate an expression and return its result as a JSON value.

    >>> evaluate("steps.count.output.rows[0]", {"steps": {"count": {"output": {"rows": [3]}}}})
    3
    >>> evaluate("inputs.n > 2 && 'a' in inputs.names", {"inputs": {"n": 3, "names": ["a"]}})
    True

    Raises:
        ExpressionError: the expression is invalid, refers to a missing value, or takes too long.
    """
    path, select, loops, splits = _analyze(text, names)
    if path:
        return _look_up(path, known)
    program = _compiled(text, names)
    if ".output" in text and "steps" in names:
        from engine.model.expressions.compatibility import with_numeric_operands

        with suppress(ExpressionError):  # an output is missing, which the expression may test for
            program = _compiled(with_numeric_operands(text, partial(evaluate, known=known)), names)
    most = LOOP_VALUES_MAX if loops else VALUES_MAX
    budget = [most]
    try:
        named = _to_cel(select(known), budget, splits)
    except _ValueLimitExceeded:
        message = f"{text[:60]!r} would process more than {most:,} values; refer to a specific one"
        raise ExpressionError(message) from None
    except OverflowError:
        raise ExpressionError(f"{text[:60]!r} uses a number that is too large") from None
    try:
        result = program.eval(data=named)
    except RuntimeError as error:
        raise ExpressionError(_error_message(text, str(error))) from None
    value = result.plain_value()
    if value is True or value is False:  # the usual result of a filter
        return value
    if result.type().name() == "ERROR":
        kind = MissingValue if _MISSING.search(str(value)) else ExpressionError
        raise kind(_error_message(text, str(value)))
    return _to_json(value)


def interpolate(text: str, known: Mapping[str, Any]) -> str:
    """Replace each expression in a string with its value.

    >>> values = {"inputs": {"day": "Mon", "rows": [1]}}
    >>> interpolate("${{ inputs.day }}: ${{ inputs.rows }}", values)
    'Mon: [1]'
    """
    return EXPRESSION.sub(lambda match: as_text(evaluate(match[1], known)), text)


def split_request_text(text: str) -> list[str]:
    """Split a request's text into literal pieces (even indexes) and expressions (odd indexes).

    Another system's expression, such as one of GitHub Actions, is literal text.

    >>> split_request_text("${{ github.sha }}/${{ run.date }}")
    ['${{ github.sha }}/', ' run.date ', '']
    """
    pieces, start = [], 0
    for match in EXPRESSION.finditer(text):
        names = variable_names(match[1])
        if not names or not names.isdisjoint(NAMES):
            pieces += [text[start : match.start()], match[1]]
            start = match.end()
    return [*pieces, text[start:]]


@lru_cache(4_096)
def variable_names(text: str) -> frozenset[str]:
    """Return the variables that an expression uses. A typo counts as the name that it resembles."""
    names = {match["name"] for match in _VARIABLE.finditer(text[:LENGTH_MAX])}
    names -= {None, "true", "false", "null", "in"}
    return frozenset([*get_close_matches(name, NAMES, 1, 0.8), name][0] for name in names)


def used_variables(expressions: Iterable[str], variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return only those parts of the variables that some expressions refer to."""
    from engine.model.expressions.value_selection import selected, selection_of

    paths = [path for text in expressions for path in referenced_paths(text)]
    used: dict[str, Any] = _to_json(selected(variables, selection_of(paths), variables))
    return used


def pieces_of(
    text: str, variables: Mapping[str, Any], written: Callable[[str], str] = str
) -> list[str]:
    """Split a string into literal text (even indexes) and expression values (odd indexes).

    Args:
        text: a string such as "/runs/${{ inputs.day }}".
        variables: the variables available to the expressions, by name.
        written: the function that escapes each value, given as text or JSON, for use in the string.
    """
    pieces = split_request_text(text)
    pieces[1::2] = [
        written(as_text(evaluate(expression, variables))) for expression in pieces[1::2]
    ]
    return pieces


def json_pieces_of(text: str, variables: Mapping[str, Any]) -> list[str]:
    r"""Split JSON text into literal pieces and the JSON-encoded values of its expressions.

    An expression inside quotes is escaped as string content. Outside quotes it becomes a JSON
    value.

    >>> print(*json_pieces_of('{"a": "${{ item }}", "b": ${{ item }}}', {"item": 'I "a"'}), sep="")
    {"a": "I \"a\"", "b": "I \"a\""}
    """
    pieces, is_within = split_request_text(text), False
    for index in range(1, len(pieces), 2):
        is_within ^= len(re.findall(r'(?<!\\)(?:\\\\)*"', pieces[index - 1])) % 2 == 1
        value = evaluate(pieces[index], variables)
        encoded = json.dumps(as_text(value) if is_within else value, ensure_ascii=False)
        pieces[index] = encoded[1:-1] if is_within else encoded
    return pieces


def url_pieces_of(text: str, variables: Mapping[str, Any]) -> list[str]:
    """Split a URL into literal pieces and the percent-encoded values of its expressions.

    Each value stays within one path segment or query parameter.

    >>> "".join(url_pieces_of("http://h/${{ item }}?q=${{ item }}", {"item": "a/b&c"}))
    'http://h/a%2Fb%26c?q=a%2Fb%26c'

    Raises:
        ExpressionError: a value makes a path segment `.` or `..`, which no encoding can make safe.
    """
    pieces = pieces_of(text, variables, partial(quote, safe=""))
    actual, neutral = "".join(pieces), "x".join(pieces[::2])
    for segment, written in zip(_segments(actual), _segments(neutral), strict=True):
        if segment != written and unquote(re.split("[;#]", segment)[0]) in (".", ".."):
            raise ExpressionError(
                f"an expression's value would create the unsafe URL path segment {segment!r}"
            )
    return pieces


def _segments(url: str) -> list[str]:
    return url.partition("?")[0].split("/")


def expressions_in(text: str) -> list[str]:
    """Return the expressions embedded in a string."""
    return EXPRESSION.findall(text)


def as_text(value: Any) -> str:
    """Format an expression's value for insertion into a string.

    >>> as_text("a"), as_text(None), as_text(True), as_text(1.0), as_text({"a": 1})
    ('a', '', 'true', '1.0', '{"a": 1}')
    """
    if isinstance(value, str):
        return value
    return "" if value is None else json.dumps(value, ensure_ascii=False)


@cache
def _env(names: tuple[str, ...]) -> Env:
    # Imported here because it is in the `node` extra: chronosctl reads documents without it, and
    # starts faster.
    try:
        from cel_expr_python import cel
        from cel_expr_python.ext import ext_strings
    except ModuleNotFoundError as error:
        if error.name not in UNAVAILABLE:
            raise
        reason = "needs the CEL library, which is not available for this version of Python"
        raise CelUnavailable([Problem("expression", reason, OLDER_PYTHON_ADVICE)]) from None

    variables = dict.fromkeys(names, cel.Type.DYN)
    return cel.NewEnv(variables=variables, extensions=[ext_strings.ExtStrings()])


@lru_cache(4_096)
def _analyze(text: str, names: tuple[str, ...]) -> tuple[re.Match[str] | None, Select, bool, bool]:
    """Analyze an expression before evaluating it.

    Return the match if it is a plain path, a function that selects its inputs, whether it loops,
    and whether it splits strings.
    """
    # Imported here because chronosctl only checks expressions.
    from engine.model.expressions.value_selection import selected, selection_of

    path, loops = _path_match(text, names), _LOOPS.search(text)
    selection = selection_of(referenced_paths(text, names))
    return (
        path,
        lambda variables: selected(variables, selection, variables),
        loops is not None,
        ".split(" in text,
    )


def is_path(text: str) -> bool:
    """Return whether an expression only looks up a value, as `inputs.day` does."""
    return _path_match(text, NAMES) is not None


def _path_match(text: str, names: tuple[str, ...]) -> re.Match[str] | None:
    match = _PATH.fullmatch(text)
    return match if match and match[1] in names else None


def referenced_paths(text: str, names: tuple[str, ...] = NAMES) -> Iterator[list[Key]]:
    """Yield the paths that an expression uses, as far as they are known before evaluation."""
    from engine.model.expressions.value_selection import Variable

    for name, suffix, call in re.findall(rf"(?<![\w.])({'|'.join(names)}){_AFTER_VARIABLE}", text):
        parts = _REFERENCE_PARTS.findall(suffix)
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
                if _LOOPS.search(text):  # a loop variable can have the same name
                    break
                path.append(Variable(inner))
        yield path


@lru_cache(4_096)
def _compiled(text: str, names: tuple[str, ...]) -> Expression:
    # Imported here because most jobs have no expressions.
    from engine.model.expressions.compatibility import with_event_defaults

    if len(text) > LENGTH_MAX:
        raise ExpressionError(f"an expression can have at most {LENGTH_MAX:,} characters")
    if not text.strip():
        raise ExpressionError("the expression is empty")
    try:
        return _env(names).compile(with_event_defaults(text))
    except RuntimeError as error:
        raise ExpressionError(_error_message(text, str(error))) from None


def _error_message(text: str, message: str) -> str:
    """Reformat an error from the CEL library as one line without error codes."""
    line = _CODES.sub("", message.partition("\n")[0])
    return f"{text.strip()[:60]!r}: {line[:1].lower()}{line[1:200]}"


def _look_up(path: re.Match[str], variables: Mapping[str, Any]) -> Any:
    """Return the value at a plain path such as `steps.list.output`."""
    name = path[1]
    if name not in variables:
        raise ExpressionError(f"there is no {name} here")
    value = variables[name]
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
        raise MissingValue(f"{name} has no {key}")
    # `steps` is a lazy mapping, which cannot be encoded as JSON.
    return _materialize(value)


def _materialize(value: Any) -> Any:
    if type(value) is dict or not isinstance(value, Mapping):
        return value
    return {key: _materialize(child) for key, child in value.items()}


def _to_cel(value: Any, budget: list[int], splits: bool) -> Any:
    """Convert a value to CEL input, in which integers are limited to 64 bits.

    Each nested value reduces the budget `budget` by one. If the expression splits strings, a string
    reduces it by its length.

    Raises:
        _ValueLimitExceeded: the budget is used up.
    """
    kind = type(value)
    budget[0] -= len(value) if splits and kind is str else 1
    if budget[0] < 0:
        raise _ValueLimitExceeded
    if kind is str:
        return value
    if kind is int:
        return value if value in _INTEGERS else float(value)
    if kind is dict or isinstance(value, Mapping):
        return {str(key): _to_cel(child, budget, splits) for key, child in value.items()}
    if isinstance(value, list | tuple):
        return [_to_cel(child, budget, splits) for child in value]
    return value


def _to_json(value: Any) -> Any:
    """Convert a CEL result to a JSON value."""
    if isinstance(value, datetime):
        return rfc3339(from_datetime(value))
    if isinstance(value, timedelta):
        sign = "-" if value < timedelta() else ""
        return sign + format_duration(abs(value) // timedelta(microseconds=1))
    if isinstance(value, Mapping):
        return {as_text(key): _to_json(child) for key, child in value.items()}
    if isinstance(value, list | tuple):
        return [_to_json(child) for child in value]
    if isinstance(value, bytes | bytearray):
        return bytes(value).decode(errors="replace")
    if value is None or isinstance(value, str | bool | int | float):
        return value
    return str(value)
