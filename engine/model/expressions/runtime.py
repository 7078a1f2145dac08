"""Compiles and evaluates expressions with the CEL library, in the calling process.

The library has no budget of memory or time, so a node calls `run` only in a helper process.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import datetime, timedelta
from functools import cache, lru_cache
from itertools import product
from typing import TYPE_CHECKING, Any, Final

import msgspec

from engine.core import limits
from engine.core.clock import from_datetime, rfc3339
from engine.core.durations import format_duration
from engine.core.extras import OLDER_PYTHON_ADVICE, UNAVAILABLE
from engine.model.expressions.compatibility import with_event_defaults
from engine.model.expressions.dates import add_days, format_date
from engine.model.expressions.errors import (
    CelUnavailable,
    ExpressionError,
    MissingValue,
    OverBudget,
)
from engine.model.expressions.value_selection import LOOP

if TYPE_CHECKING:
    from cel_expr_python.cel import Env, Expression

_CODES: Final = re.compile(r"^([A-Z_]+: )+(<input>:[\d:]+ )?|\s*\[[A-Z_]+\]$| \(in container ''\)")
_MISSING: Final = re.compile("key not found|select to non-message|index out of", re.IGNORECASE)
_INTEGERS: Final = range(-(2**63), 2**63)
_UNTYPED: Final = "_untyped"
"""A method that exists only for `validate`. It hides a value's type from the type checker."""


@lru_cache(4_096)
def validate(text: str, names: tuple[str, ...]) -> None:
    """Check an expression's syntax, names and types, at a cost that its length bounds.

    Each loop can double the size of an inferred type, so loop variables are left untyped.

    Raises:
        ExpressionError: the expression is invalid.
        CelUnavailable: the library has no build for this version of Python.
    """
    _compile(text, names, disable_check=True)
    try:
        _compile(LOOP.sub(rf"{_UNTYPED}().\g<0>", text), names)
    except ExpressionError as error:
        if "recursion limit" not in str(error):  # only the added calls exceed that limit
            raise


def run(text: str, names: tuple[str, ...], variables: bytes) -> Any:
    """Evaluate an expression to a JSON value, given its variables as a JSON object.

    Raises:
        ExpressionError: the expression is invalid, or cannot be evaluated.
        CelUnavailable: the library has no build for this version of Python.
    """
    try:
        result = _program(text, names).eval(data=_to_cel(msgspec.json.decode(variables)))
    except OverflowError, msgspec.ValidationError:
        raise ExpressionError("uses a number that is too large") from None
    except RuntimeError as error:
        raise _error(str(error)) from None
    value = result.plain_value()
    if value is True or value is False:  # the usual result of a filter
        return value
    if result.type().name() == "ERROR":
        raise _error(str(value))
    value = _to_json(value)
    if len(msgspec.json.encode(value)) > limits.EXPRESSION_RESULT.maximum:
        raise OverBudget.of(limits.EXPRESSION_RESULT)
    return value


@cache
def _env(names: tuple[str, ...]) -> Env:
    # Imported here because it is in the `node` extra, and has no build for some versions of Python.
    try:
        from cel_expr_python import cel
        from cel_expr_python.ext import ext_strings
    except ModuleNotFoundError as error:
        if error.name not in UNAVAILABLE:
            raise
        reason = "needs the CEL library, which is not available for this version of Python"
        raise CelUnavailable.of(reason, OLDER_PYTHON_ADVICE) from None

    untyped = cel.Overload(_UNTYPED, cel.Type.DYN, [cel.Type.DYN], is_member=True)
    functions = [cel.FunctionDecl(_UNTYPED, [untyped])]
    text, numbers = cel.Type.STRING, [cel.Type.INT, cel.Type.DOUBLE]
    for function, second_types in ((add_days, numbers), (format_date, [text])):
        overloads = [
            cel.Overload(f"{function.__name__}_{number}", text, types, impl=function)
            for number, types in enumerate(product([text, cel.Type.TIMESTAMP], second_types))
        ]
        functions.append(cel.FunctionDecl(function.__name__, overloads))
    return cel.NewEnv(
        variables=dict.fromkeys(names, cel.Type.DYN),
        extensions=[ext_strings.ExtStrings()],
        functions=functions,
    )


def _compile(text: str, names: tuple[str, ...], *, disable_check: bool = False) -> Expression:
    try:
        return _env(names).compile(with_event_defaults(text), disable_check=disable_check)
    except RuntimeError as error:
        raise _error(str(error)) from None


_program: Final = lru_cache(1_024)(_compile)


def _error(message: str) -> ExpressionError:
    """Convert an error of the CEL library to one line without error codes."""
    line = _CODES.sub("", message.partition("\n")[0])
    if line.startswith("Iteration budget exceeded"):
        return OverBudget.of(limits.EXPRESSION_ITERATIONS)
    kind = MissingValue if _MISSING.search(line) else ExpressionError
    return kind(f"{line[:1].lower()}{line[1:200]}")


def _to_cel(value: Any) -> Any:
    """Convert a JSON value to CEL input, in which integers are limited to 64 bits."""
    kind = type(value)
    if kind is int:
        return value if value in _INTEGERS else float(value)
    if kind is dict:
        return {key: _to_cel(child) for key, child in value.items()}
    if kind is list:
        return [_to_cel(child) for child in value]
    return value


def _key_text(key: str | int | bool) -> str:
    return key if isinstance(key, str) else str(key).lower()


def _to_json(value: Any) -> Any:
    """Convert a CEL result to a JSON value."""
    if value is None or isinstance(value, str | bool | int | float):
        return value
    if isinstance(value, datetime):
        return rfc3339(from_datetime(value))
    if isinstance(value, timedelta):
        sign = "-" if value < timedelta() else ""
        return sign + format_duration(abs(value) // timedelta(microseconds=1))
    if isinstance(value, Mapping):
        return {_key_text(key): _to_json(child) for key, child in value.items()}
    if isinstance(value, list | tuple):
        return [_to_json(child) for child in value]
    if isinstance(value, bytes | bytearray):
        return bytes(value).decode(errors="replace")
    return str(value)
