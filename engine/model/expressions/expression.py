"""CEL expressions, used to filter events and to pass values between workflow steps.

Expressions are written in Google's Common Expression Language and evaluated by its official
library (`runtime.py`). A node does that in a helper process, under a budget of memory and time. An
expression that is only a path, such as `steps.list.output.rows`, is looked up directly, so its
value may be large. A string can embed expressions as `${{ inputs.day }}`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from contextvars import ContextVar
from difflib import get_close_matches
from functools import lru_cache, partial
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote, unquote

import msgspec

from engine.core import limits
from engine.model.credentials.redaction import HIDDEN
from engine.model.expressions.errors import ExpressionError, MissingValue, OverBudget, RedactedValue
from engine.model.runs.redaction_marks import REDACTED, is_marked, marked_paths

if TYPE_CHECKING:
    from engine.model.expressions.value_selection import Key

    Select = Callable[[Mapping[str, Any]], Any]

NAMES: Final = ("inputs", "variables", "steps", "item", "index", "run", "event", "events")
"""The variables that an expression may use. Which of them exist depends on its context."""
_PART: Final = r"""\.[A-Za-z_]\w*|\[(?:\d{1,9}|"[^"\\]*"|'[^'\\]*')\]"""
_PATH: Final = re.compile(rf"\s*(\w+)((?:{_PART})*)\s*")
_PARTS: Final = re.compile(_PART)
_AFTER_VARIABLE: Final = rf"\b((?:{_PART}|\[(?:item|index)\])*)(\s*(?:\(|//))?"
"""Matches a variable's path, and any sign that the last segment may be a method call."""
_REFERENCE_PARTS: Final = re.compile(rf"{_PART}|\[(?:item|index)\]")
_VARIABLE: Final = re.compile(r"""'[^']*'|"[^"]*"|(?<![\w.])(?P<name>[A-Za-z_]\w*+)(?!\s*\()""")
EXPRESSION: Final = re.compile(r"\$\{\{(.*?)\}\}", re.DOTALL)
_encode: Final = msgspec.json.Encoder(enc_hook=dict).encode  # the hook is for lazy mappings
_REDACTED_KEY: Final = f'"{REDACTED}":'.encode()

current_work: Final[ContextVar[Work | None]] = ContextVar("expression_work", default=None)
_evaluator = "engine.model.expressions.runtime"


class Work:
    """A context that charges evaluations to a namespace's step, run, response or event.

    Attributes:
        cpu_us: the CPU time of all evaluations in the context.
        size: the bytes of all their results.
    """

    def __init__(self, namespace: str):
        self.namespace = namespace
        self.cpu_us = self.size = 0

    def __enter__(self) -> None:
        self._token = current_work.set(self)

    def __exit__(self, *_: object) -> None:
        current_work.reset(self._token)


def set_evaluator(module: str) -> None:
    """Make this process evaluate with the `run` function of a module, which loads on first use."""
    global _evaluator  # noqa: PLW0603
    _evaluator = module


def check(text: str, names: tuple[str, ...] = NAMES) -> None:
    """Check the syntax of an expression that may use the variables in `names`.

    Raises:
        ExpressionError: the expression is invalid.
    """
    if _path_match(text, names):
        return
    from engine.model.expressions.runtime import validate  # most jobs have no expressions

    _check_length(text)
    try:
        validate(text, names)
    except ExpressionError as error:
        raise _quoting(text, error) from None


def evaluate(
    text: str, known: Mapping[str, Any], names: tuple[str, ...] = NAMES, *, for_each: bool = False
) -> Any:
    """Evaluate an expression and return its result as a JSON value.

    With `for_each`, the entries of a list may have redacted parts, which their step need not read.

    >>> evaluate("steps.count.output.rows[0]", {"steps": {"count": {"output": {"rows": [3]}}}})
    3
    >>> evaluate("inputs.n > 2 && 'a' in inputs.names", {"inputs": {"n": 3, "names": ["a"]}})
    True

    Raises:
        ExpressionError: the expression is invalid, refers to a missing value, or exceeds a limit.
        CelUnavailable: this node cannot evaluate it.
    """
    path, select = _analyze(text, names)
    try:
        value = _look_up(path, known) if path else _compute(text, names, known, select)
    except MissingValue as error:
        raise MissingValue(f"{error}{_output_hint(text, known)}") from None
    if not isinstance(value, str | list | dict):
        return value
    if isinstance(value, str):
        size = len(value)
    elif for_each and isinstance(value, list):
        size = len(_encode(value))
    else:
        size = len(_encode_usable(value, text.strip()))
    # Even a path can fill the memory, if it is repeated often enough.
    if work := current_work.get():
        work.size += size
        if work.size > limits.EXPRESSION_RESULTS.maximum:
            raise _quoting(text, OverBudget.of(limits.EXPRESSION_RESULTS))
    return value


def _encode_usable(value: Any, path: str = "") -> bytes:
    """Encode what an expression reads or returns, unless a secret was redacted in it."""
    if _REDACTED_KEY in (encoded := _encode(value)):
        raise RedactedValue.at(next(marked_paths(value, path), path).removeprefix("."))
    return encoded


def _output_hint(text: str, known: Mapping[str, Any]) -> str:
    """Explain why a step's output lacks a field that an expression reads, if that is the case."""
    for path in referenced_paths(text):
        match path:
            case ["steps", str(step), "output" | "outputs" as field, str(key), *_]:
                value = known.get("steps", {}).get(step, {}).get(field)
            case _:
                continue
        if field == "outputs" and isinstance(value, dict) and key not in value:
            return f"; step {step} reported the outputs: {', '.join(value)[:200] or 'none'}"
        if field == "output" and isinstance(value, str) and value != HIDDEN:
            return (
                f"; the output of step {step} is text, not JSON. A command can append {key}=VALUE "
                f"to the file $CHRONOS_OUTPUT, which later steps read as outputs.{key}"
            )
    return ""


def _compute(text: str, names: tuple[str, ...], known: Mapping[str, Any], select: Select) -> Any:
    _check_length(text)
    source = text
    if ".output" in text and "steps" in names:
        from engine.model.expressions.compatibility import with_numeric_operands

        with suppress(ExpressionError):  # an output is unavailable, which evaluation reports
            numeric = with_numeric_operands(text, partial(_value_at, known))
            if numeric != text:
                check(numeric, names)
                source = numeric
    variables = _encode_usable(select(known))
    try:
        return import_module(_evaluator).run(source, names, variables)
    except ExpressionError as error:
        raise _quoting(text, error) from None


def _value_at(variables: Mapping[str, Any], text: str) -> Any:
    path = _PATH.fullmatch(text)
    assert path is not None
    try:
        return _look_up(path, variables)
    except MissingValue:  # the expression may test for it
        return None


def _check_length(text: str) -> None:
    if len(text) > limits.EXPRESSION_LENGTH.maximum:
        raise _quoting(text, OverBudget.of(limits.EXPRESSION_LENGTH))
    if not text.strip():
        raise ExpressionError("the expression is empty")


def _quoting(text: str, error: ExpressionError) -> ExpressionError:
    """Return an error whose message starts with the expression that caused it."""
    return type(error)(f"{text.strip()[:60]!r}: {error}")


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
    matches = _VARIABLE.finditer(text[: limits.EXPRESSION_LENGTH.maximum])
    names = {match["name"] for match in matches}
    names -= {None, "true", "false", "null", "in"}
    return frozenset([*get_close_matches(name, NAMES, 1, 0.8), name][0] for name in names)


def used_variables(expressions: Iterable[str], variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return only those parts of the variables that some expressions refer to."""
    from engine.model.expressions.value_selection import selected, selection_of

    paths = [path for text in expressions for path in referenced_paths(text)]
    used = selected(variables, selection_of(paths), variables)
    return msgspec.json.decode(_encode(used), type=dict[str, Any])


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


def strings_in(expression: str) -> list[str]:
    """Return the contents of the string literals in an expression, without decoding escapes."""
    return [match[0][1:-1] for match in _VARIABLE.finditer(expression) if not match["name"]]


def as_text(value: Any) -> str:
    """Format an expression's value for insertion into a string.

    >>> as_text("a"), as_text(None), as_text(True), as_text(1.0), as_text({"a": 1})
    ('a', '', 'true', '1.0', '{"a": 1}')
    """
    if isinstance(value, str):
        return value
    return "" if value is None else json.dumps(value, ensure_ascii=False)


@lru_cache(4_096)
def _analyze(text: str, names: tuple[str, ...]) -> tuple[re.Match[str] | None, Select]:
    """Return the match if an expression is a plain path, and a function that selects its inputs."""
    # Imported here because chronosctl only checks expressions.
    from engine.model.expressions.value_selection import selected, selection_of

    selection = selection_of(referenced_paths(text, names))
    return _path_match(text, names), lambda variables: selected(variables, selection, variables)


def is_path(text: str) -> bool:
    """Return whether an expression only looks up a value, as `inputs.day` does."""
    return _path_match(text, NAMES) is not None


def _path_match(text: str, names: tuple[str, ...]) -> re.Match[str] | None:
    match = _PATH.fullmatch(text)
    return match if match and match[1] in names else None


def referenced_paths(text: str, names: tuple[str, ...] = NAMES) -> Iterator[list[Key]]:
    """Yield the paths that an expression uses, as far as they are known before evaluation."""
    from engine.model.expressions.value_selection import LOOP, Variable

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
                if LOOP.search(text):  # a loop variable can have the same name
                    break
                path.append(Variable(inner))
        yield path


def _look_up(path: re.Match[str], variables: Mapping[str, Any]) -> Any:
    """Return the value at a plain path such as `steps.list.output`."""
    name = path[1]
    if name not in variables:
        raise ExpressionError(f"there is no {name} here")
    value = variables[name]
    for part in _PARTS.findall(path[2]):
        if is_marked(value):
            raise RedactedValue.at(name)
        key = part[1:] if part[0] == "." else part[1:-1].strip("\"'")
        is_index = part[0] == "[" and part[1].isdigit()
        try:
            if isinstance(value, list) == is_index and isinstance(value, Mapping | list):
                value = value[int(key) if is_index else key]
                name += part
                continue
        except KeyError, IndexError:
            pass
        raise MissingValue(f"{name} has no {key}")
    # `steps` is a lazy mapping, which cannot be encoded as JSON.
    return _materialize(value)


def _materialize(value: Any) -> Any:
    if type(value) is dict or not isinstance(value, Mapping):
        return value
    return {key: _materialize(child) for key, child in value.items()}
