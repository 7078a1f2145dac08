"""The expression language of replay breakpoints and watches.

    detail.status >= 500 and not (error contains "refused")

Each token is translated to Python, whose parser then builds the tree. Nothing is executed by
Python: an expression can only read values, and its length and nesting are limited. A missing value
is null: ordering comparisons with it are false, and arithmetic with it gives null.

It accepts the logical operators of CEL, but not the rest. `chronosctl` evaluates it, and the CEL
library is installed only on nodes.
"""

from __future__ import annotations

import ast
import math
import operator
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from analytics.replay.view import OBJECTS, VALUES, Reader, ReplayView
from engine.core.errors import InvalidDocument, Problem

LENGTH_MAX: Final = 500
DEPTH_MAX: Final = 100
EXACT_MAX: Final = 2**53
"""Integers above this become floats, so that products cannot grow without bound."""

_TOKEN: Final = re.compile(
    r"""(?P<number>[0-9]+(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?)
    |(?P<text>"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')
    |\.\s*(?P<field>[^\W\d]\w*)
    |(?P<name>not\s+contains\b|[^\W\d]\w*)
    |(?P<mark>[=!<>]=|&&|\|\||[-!<>+*/%()\[\],])
    |(?P<invalid>\S)""",
    re.VERBOSE | re.DOTALL,
)
_IN_PYTHON: Final = {
    **{name: name for name in ("and", "or", "not", "in", *OBJECTS, *VALUES)},
    "true": "True",
    "false": "False",
    "null": "None",
    "&&": "and",
    "||": "or",
    # These Python operators have the right precedence. Their own meaning is not used.
    "contains": "is",
    "not contains": "is not",
    "!": "~",
}
_ESCAPE: Final = re.compile(r"\\(.)", re.DOTALL)
_ESCAPED: Final = {"n": "\n", "t": "\t"}
_EXAMPLE: Final = 'such as detail.status >= 500 and step.kind == "response"'
_HINTS: Final = {
    "=": "== compares",
    "None": "null",
    "nil": "null",
    "True": "true",
    "False": "false",
    **dict.fromkeys("\"'", "close the text with the quote that opened it"),
}


class ExpressionError(InvalidDocument):
    """A replay expression could not be parsed or evaluated.

    Attributes:
        position: the 1-based position of the offending character.
        reason: what is wrong at that position.
        hint: how to fix it.
    """

    def __init__(self, position: int, reason: str, hint: str):
        self.position = position
        self.reason = reason
        self.hint = hint
        super().__init__([self.problem("expression")])

    def problem(self, field_name: str) -> Problem:
        """Return the error as a validation problem for the field that contains the expression."""
        return Problem(field_name, f"at character {self.position}: {self.reason}", self.hint)


@dataclass(frozen=True, slots=True)
class Expression:
    """A parsed replay expression. `value` and `holds` can raise `ExpressionError`.

    Attributes:
        text: the expression as the user wrote it.
        value: evaluates the expression for a view.
        adds_up: whether it reads the accumulated state, which is slower to compute than a step.
    """

    text: str
    value: Reader = field(repr=False, compare=False)
    adds_up: bool = False

    def holds(self, view: ReplayView) -> bool:
        """Return whether the expression is true at a replay step: not null, false, 0 or empty."""
        return bool(self.value(view))


def parse(text: str) -> Expression:
    """Parse a breakpoint condition or watch expression.

    Raises:
        ExpressionError: the text is invalid. The error has the position, the reason and a hint.
    """
    if len(text) > LENGTH_MAX:
        reason = f"is longer than {LENGTH_MAX} characters"
        raise ExpressionError(LENGTH_MAX + 1, reason, "split it into several shorter watches")
    source, positions = _translate(text)
    try:
        tree = ast.parse(source, mode="eval")
    except SyntaxError as error:
        position = positions[min(error.offset or len(positions), len(positions)) - 1]
        reason = "the expression ends" if position > len(text) else error.msg.partition(". ")[0]
        raise ExpressionError(position, reason, _EXAMPLE) from None
    adds_up = any(isinstance(node, ast.Name) and node.id == "state" for node in ast.walk(tree))
    return Expression(text, _compile(tree.body, positions, 0), adds_up)


def _translate(text: str) -> tuple[str, list[int]]:
    """Return an expression as Python in ASCII, and the position in `text` of each character."""
    source = ""
    positions: list[int] = []
    for token in _TOKEN.finditer(text):
        kind = str(token.lastgroup)
        position = token.start(kind) + 1
        piece = _python_token(kind, token[kind], position) + " "
        source += piece
        positions += [position] * len(piece)
    if not source:
        raise ExpressionError(1, "is empty", _EXAMPLE)
    return source.rstrip(), [*positions[:-1], len(text) + 1]


def _python_token(kind: str, token: str, position: int) -> str:
    if kind == "text":
        return ascii(_ESCAPE.sub(lambda match: _ESCAPED.get(match[1], match[1]), token[1:-1]))
    if kind == "field":
        return f"[:{token!a}]"  # a field may be a keyword in Python, and [token] may be a list
    if kind == "number":
        if math.isinf(float(token)):
            raise ExpressionError(position, "is too large a number", "below 1e308")
        return repr(_bounded(int(token) if token.isdigit() else float(token)))
    if kind == "invalid":
        reason = f"{token!r} is not a valid character here"
        raise ExpressionError(position, reason, _HINTS.get(token, _EXAMPLE))
    token = " ".join(token.split())
    if kind == "name" and token not in _IN_PYTHON:
        hint = _HINTS.get(token, f"one of {', '.join(sorted([*OBJECTS, *VALUES]))}")
        raise ExpressionError(position, f"{token!r} is not a known name", hint)
    return _IN_PYTHON.get(token, token)


def _compile(node: ast.expr, positions: list[int], depth: int) -> Reader:
    """Return the function that evaluates a node of the tree."""

    def inner(child: ast.expr) -> Reader:
        return _compile(child, positions, depth + 1)

    def position_before(operand: ast.expr) -> int:
        """Return the position of the operator, since Python records only those of operands."""
        return positions[operand.col_offset - 1]

    position = positions[node.col_offset]
    if depth > DEPTH_MAX:
        raise ExpressionError(position, f"is nested deeper than {DEPTH_MAX} levels", "simplify it")
    match node:
        case ast.Constant(constant):
            return lambda _view: constant
        case ast.Name(name) if name in VALUES:
            return VALUES[name]
        case ast.Name(name):
            raise ExpressionError(position, f"{name!r} is not a value by itself", _fields(name))
        case ast.Subscript(ast.Name(name), ast.Slice(_, ast.Constant(str(key)))) if name in OBJECTS:
            if key not in OBJECTS[name]:
                position = positions[node.slice.col_offset]
                raise ExpressionError(position, f"{name} has no {key!r}", _fields(name))
            return OBJECTS[name][key]
        case ast.Subscript(owner, ast.Constant(member) | ast.Slice(_, ast.Constant(member))):
            read = inner(owner)
            return lambda view: _member(read(view), member)
        case ast.List(elements):
            items = [inner(element) for element in elements]
            return lambda view: [item(view) for item in items]
        case ast.BoolOp(junction, values):
            parts = [inner(value) for value in values]
            combine = all if isinstance(junction, ast.And) else any
            return lambda view: combine(part(view) for part in parts)
        case ast.UnaryOp(ast.Not() | ast.Invert(), operand):
            read = inner(operand)
            return lambda view: not read(view)
        case ast.UnaryOp(ast.USub(), operand):
            return _operation(ast.Sub(), lambda _view: 0, inner(operand), position)
        case ast.BinOp(left, sign, right):
            return _operation(sign, inner(left), inner(right), position_before(right))
        case ast.Compare(left, [comparison], [right]):
            return _operation(comparison, inner(left), inner(right), position_before(right))
        case ast.Compare(_, _, [_, third, *_]):
            hint = "combine them with and: a < b and b < c"
            raise ExpressionError(position_before(third), "comparisons cannot be chained", hint)
        case ast.Call():
            raise ExpressionError(position, "function calls are not supported", "compare a value")
    raise ExpressionError(position, "is not supported", _EXAMPLE)


def _fields(name: str) -> str:
    return f"{name}. and one of {', '.join(OBJECTS[name])}"


def _member(owner: Any, key: Any) -> Any:
    if isinstance(owner, Mapping):
        return owner.get(key)
    if isinstance(owner, list) and isinstance(key, int) and key < len(owner):
        return owner[key]
    return None


def _operation(sign: ast.AST, left: Reader, right: Reader, position: int) -> Reader:
    operate = _OPERATORS[type(sign)]

    def value(view: ReplayView) -> Any:
        operands = left(view), right(view)
        try:
            return operate(*operands)
        except _OperandError as error:
            raise ExpressionError(position, *error.args) from None

    return value


class _OperandError(Exception):
    """Raised with the reason and the hint if an operator does not apply to its values."""


def _equal(left: Any, right: Any) -> bool:
    return isinstance(left, bool) == isinstance(right, bool) and bool(left == right)


def _contains(container: Any, part: Any) -> bool:
    if isinstance(container, list):
        return any(_equal(item, part) for item in container)
    if container is None or part is None:
        return False
    if not isinstance(container, str | Mapping):
        hint = "search in a text, a list or an object"
        raise _OperandError(f"cannot search in {_type_name(container)}", hint)
    if not isinstance(part, str):
        reason = f"looks for {_type_name(part)} in {_type_name(container)}"
        raise _OperandError(reason, "search for a text")
    return part in container


def _ordered(compare: Callable[[Any, Any], bool], left: Any, right: Any) -> bool:
    if left is None or right is None:
        return False
    types = _type_name(left), _type_name(right)
    if types not in (("a number", "a number"), ("a text", "a text")):
        reason = f"orders {types[0]} and {types[1]}, which cannot be compared"
        raise _OperandError(reason, "compare two numbers or two texts")
    return compare(left, right)


def _arithmetic(compute: Callable[[Any, Any], float], left: Any, right: Any) -> float | None:
    if left is None or right is None:
        return None
    for name in map(_type_name, (left, right)):
        if name != "a number":
            raise _OperandError(f"computes with {name}, which is not a number", "numbers only")
    try:
        return _bounded(compute(left, right))
    except ZeroDivisionError:
        hint = "check the divisor first: x != 0 and y / x > 1"
        raise _OperandError("divides by zero", hint) from None
    except OverflowError:
        raise _OperandError("gives a result that is too large", "below 1e308") from None


def _bounded(value: float) -> float:
    """Convert a very large integer to a float. Raises `OverflowError` if that is not finite."""
    if not math.isfinite(value):
        raise OverflowError
    return float(value) if abs(value) > EXACT_MAX else value


def _type_name(value: Any) -> str:
    if isinstance(value, bool):
        return "true or false"
    if isinstance(value, str):
        return "a text"
    if isinstance(value, int | float):
        return "a number"
    return "a list" if isinstance(value, list) else "an object"


_OPERATORS: Final[Mapping[type[ast.AST], Callable[[Any, Any], Any]]] = {
    ast.Eq: _equal,
    ast.NotEq: lambda left, right: not _equal(left, right),
    ast.Is: _contains,
    ast.IsNot: lambda left, right: not _contains(left, right),
    ast.In: lambda left, right: _contains(right, left),
    ast.NotIn: lambda left, right: not _contains(right, left),
    ast.Lt: partial(_ordered, operator.lt),
    ast.LtE: partial(_ordered, operator.le),
    ast.Gt: partial(_ordered, operator.gt),
    ast.GtE: partial(_ordered, operator.ge),
    ast.Add: partial(_arithmetic, operator.add),
    ast.Sub: partial(_arithmetic, operator.sub),
    ast.Mult: partial(_arithmetic, operator.mul),
    ast.Div: partial(_arithmetic, operator.truediv),
    ast.Mod: partial(_arithmetic, operator.mod),
}
