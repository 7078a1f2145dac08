"""The expression language of replay breakpoints and watches.

    detail.status >= 500 and not (error contains "refused")

It has names, literals, comparisons, logic and arithmetic, and is deliberately small. Expressions
can only read values and never call anything, so they are safe. Length and nesting are limited, so
they are fast. A missing value is null: ordering comparisons with it are false, and arithmetic with
it gives null.

    or         = and {"or" and}
    and        = not {"and" not}
    not        = "not" not | comparison
    comparison = sum [("==" | "!=" | "<" | "<=" | ">" | ">=" | ["not"] "in" | "contains") sum]
    sum        = product {("+" | "-") product}
    product    = sign {("*" | "/" | "%") sign}
    sign       = "-" sign | operand
    operand    = number | text | "true" | "false" | "null" | path | "(" or ")" | list
    list       = "[" [or {"," or}] "]"
    path       = name {"." name | "[" (text | number) "]"}
"""

from __future__ import annotations

import math
import operator
import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from analytics.replay.view import OBJECTS, VALUES, Reader, ReplayView
from engine.core.errors import InvalidDocument, Problem

LENGTH_MAX: Final = 500
DEPTH_MAX: Final = 24
EXACT_MAX: Final = 2**53
"""Integers above this become floats, so that products cannot grow without bound."""

KEYWORDS: Final = frozenset({"and", "or", "not", "in", "contains", "true", "false", "null"})
_LITERALS: Final[Mapping[str, Any]] = {"true": True, "false": False, "null": None}
_TOKEN: Final = re.compile(
    r"""(?P<space>\s+)
    |(?P<number>[0-9]+(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?)
    |(?P<text>"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')
    |(?P<name>[^\W\d]\w*)
    |(?P<mark>==|!=|<=|>=|[-<>+*/%()\[\],.])""",
    re.VERBOSE | re.DOTALL,
)
_ESCAPE: Final = re.compile(r"\\(.)", re.DOTALL)
_ESCAPED: Final = {"n": "\n", "t": "\t"}
_SYNTAX_HINTS: Final = {
    "=": "== compares",
    "&": "write and",
    "|": "write or",
    "!": "write not, or != to compare",
    '"': "close the text with the quote that opened it",
    "'": "close the text with the quote that opened it",
}
_LITERAL_HINTS: Final = {"None": "null", "nil": "null", "True": "true", "False": "false"}
_ORDER: Final[Mapping[str, Callable[[Any, Any], bool]]] = {
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}
_ARITHMETIC: Final[Mapping[str, Callable[[Any, Any], Any]]] = {
    "+": operator.add,
    "-": operator.sub,
    "*": operator.mul,
    "/": operator.truediv,
    "%": operator.mod,
}
_COMPARISONS: Final = frozenset({"==", "!=", *_ORDER, "in", "contains"})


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
    parser = _Parser(text)
    return Expression(text, parser.parse_all(), parser.adds_up)


@dataclass(frozen=True, slots=True)
class _Token:
    """A token of an expression. `position` is 1-based, and `kind` is "end" after the last."""

    kind: str
    text: str
    position: int


def _tokens(text: str) -> Iterator[_Token]:
    offset = 0
    while offset < len(text):
        match = _TOKEN.match(text, offset)
        if match is None:
            hint = _SYNTAX_HINTS.get(
                text[offset],
                'use names, numbers, "text" and the operators and, or, not, ==, <, + and ( )',
            )
            raise ExpressionError(
                offset + 1, f"{text[offset]!r} is not a valid character here", hint
            )
        kind = str(match.lastgroup)
        if kind == "name" and match[0] in KEYWORDS:
            kind = "keyword"
        if kind != "space":
            yield _Token(kind, match[0], offset + 1)
        offset = match.end()
    yield _Token("end", "", len(text) + 1)


class _Parser:
    """Recursive descent parser that compiles each grammar rule to an evaluation function."""

    def __init__(self, text: str):
        self._tokens = list(_tokens(text))
        self._position = 0
        self._depth = 0
        self.adds_up = False

    def parse_all(self) -> Reader:
        """Parse the entire text as one expression."""
        if self._next.kind == "end":
            raise ExpressionError(1, "is empty", 'such as step.kind == "error"')
        reader = self._or()
        if self._next.kind != "end":
            raise self._unexpected_token_error(
                '"and", "or", a comparison operator, or the end of the expression'
            )
        return reader

    # ---- tokens ---------------------------------------------------------------------------------

    @property
    def _next(self) -> _Token:
        return self._tokens[self._position]

    def _take(self, *texts: str) -> _Token | None:
        token = self._next
        if token.kind not in ("mark", "keyword") or token.text not in texts:
            return None
        self._position += 1
        return token

    def _expect(self, text: str, opened: _Token) -> None:
        if self._take(text) is None:
            raise self._unexpected_token_error(
                f"{text} to close the {opened.text} at character {opened.position}"
            )

    def _unexpected_token_error(self, expected: str) -> ExpressionError:
        token = self._next
        reason = "the expression ends" if token.kind == "end" else f"{token.text!r} is not expected"
        return ExpressionError(token.position, reason, f"expected {expected}")

    def _parse_nested(self, rule: Callable[[], Reader]) -> Reader:
        """Parse a grammar rule one nesting level deeper, enforcing the depth limit."""
        self._depth += 1
        if self._depth > DEPTH_MAX:
            reason = f"is nested deeper than {DEPTH_MAX} levels"
            raise ExpressionError(self._next.position, reason, "use fewer parentheses")
        reader = rule()
        self._depth -= 1
        return reader

    # ---- rules ----------------------------------------------------------------------------------

    def _or(self) -> Reader:
        parts = [self._and()]
        while self._take("or"):
            parts.append(self._and())
        if len(parts) == 1:
            return parts[0]
        return lambda view: any(part(view) for part in parts)

    def _and(self) -> Reader:
        parts = [self._not()]
        while self._take("and"):
            parts.append(self._not())
        if len(parts) == 1:
            return parts[0]
        return lambda view: all(part(view) for part in parts)

    def _not(self) -> Reader:
        if self._take("not") is None:
            return self._comparison()
        inner = self._parse_nested(self._not)
        return lambda view: not inner(view)

    def _comparison(self) -> Reader:
        left = self._sum()
        sign, negated = self._comparison_sign()
        if sign is None:
            return left
        compared = _comparison(sign, left, self._sum())
        following = self._next
        if following.text in _COMPARISONS and following.kind in ("mark", "keyword"):
            reason = "comparisons cannot be chained"
            raise ExpressionError(
                following.position, reason, "combine them with and: a < b and b < c"
            )
        return (lambda view: not compared(view)) if negated else compared

    def _comparison_sign(self) -> tuple[_Token | None, bool]:
        if self._take("not"):
            sign = self._take("in", "contains")
            if sign is None:
                raise self._unexpected_token_error('"in" or "contains" after "not"')
            return sign, True
        return self._take(*_COMPARISONS), False

    def _sum(self) -> Reader:
        return self._chain(self._product, "+", "-")

    def _product(self) -> Reader:
        return self._chain(self._sign, "*", "/", "%")

    def _chain(self, rule: Callable[[], Reader], *signs: str) -> Reader:
        first = rule()
        rest: list[tuple[_Token, Reader]] = []
        while sign := self._take(*signs):
            rest.append((sign, rule()))
        return _chain(first, rest) if rest else first

    def _sign(self) -> Reader:
        sign = self._take("-")
        if sign is None:
            return self._operand()
        inner = self._parse_nested(self._sign)
        return lambda view: _arithmetic(sign, 0, inner(view))

    def _operand(self) -> Reader:
        token = self._next
        if token.kind == "number":
            self._position += 1
            return _constant(self._number(token))
        if token.kind == "text":
            self._position += 1
            return _constant(_unquoted(token.text))
        if token.kind == "name":
            return self._path()
        if self._take(*_LITERALS):
            return _constant(_LITERALS[token.text])
        if self._take("("):
            inner = self._parse_nested(self._or)
            self._expect(")", token)
            return inner
        if self._take("["):
            return self._list(token)
        raise self._unexpected_token_error("a name, a number, a string or an opening parenthesis")

    def _number(self, token: _Token) -> float:
        following = self._next
        if following.kind == "name" and following.position == token.position + len(token.text):
            reason = f"{following.text!r} cannot directly follow a number"
            raise ExpressionError(following.position, reason, "no units: offset_ms > 1500")
        value = _bounded(float(token.text) if "." in token.text else _parse_number(token.text))
        if value is None:
            raise ExpressionError(token.position, "is too large a number", "below 1e308")
        return value

    def _list(self, opened: _Token) -> Reader:
        items: list[Reader] = []
        while self._next.text != "]" and (not items or self._take(",")):
            items.append(self._parse_nested(self._or))
        self._expect("]", opened)
        return lambda view: [item(view) for item in items]

    def _path(self) -> Reader:
        token = self._next
        self._position += 1
        if token.text in VALUES:
            reader = VALUES[token.text]
        elif token.text in OBJECTS:
            reader = self._known_field(token)
            self.adds_up |= token.text == "state"
        else:
            known_names = f"one of {', '.join(sorted([*OBJECTS, *VALUES]))}"
            hint = _LITERAL_HINTS.get(token.text, known_names)
            raise ExpressionError(token.position, f"{token.text!r} is not a known name", hint)
        return self._subscripts(reader)

    def _known_field(self, owner: _Token) -> Reader:
        fields = OBJECTS[owner.text]
        hint = f"{owner.text}. and one of {', '.join(fields)}"
        if self._take(".") is None:
            raise ExpressionError(owner.position, f"{owner.text!r} is not a value by itself", hint)
        token = self._next
        if token.text not in fields:
            reason = (
                f"{owner.text} has no {token.text!r}" if token.text else "a field name is missing"
            )
            raise ExpressionError(token.position, reason, hint)
        self._position += 1
        return fields[token.text]

    def _subscripts(self, reader: Reader) -> Reader:
        """Parse the field and index lookups after a name. Missing values evaluate to null."""
        keys: list[str | int] = []
        while True:
            if self._take("."):
                token = self._next
                if token.kind not in ("name", "keyword"):
                    raise self._unexpected_token_error(
                        'a field name; write names with special characters as ["Content-Type"]'
                    )
                self._position += 1
                keys.append(token.text)
            elif opened := self._take("["):
                keys.append(self._key())
                self._expect("]", opened)
            else:
                break
        if self._next.text == "(":
            raise ExpressionError(
                self._next.position, "function calls are not supported", "compare a value"
            )
        return _lookup(reader, keys) if keys else reader

    def _key(self) -> str | int:
        token = self._next
        if token.kind == "text":
            self._position += 1
            return _unquoted(token.text)
        if token.kind == "number" and token.text.isdigit():
            self._position += 1
            return int(token.text)
        raise self._unexpected_token_error("a string or a whole number inside the brackets")


# ---- evaluation ---------------------------------------------------------------------------------


def _constant(value: Any) -> Reader:
    return lambda _view: value


def _lookup(reader: Reader, keys: list[str | int]) -> Reader:
    def value(view: ReplayView) -> Any:
        current = reader(view)
        for key in keys:
            if isinstance(current, Mapping):
                current = current.get(key)
            elif isinstance(current, list) and isinstance(key, int) and key < len(current):
                current = current[key]
            else:
                return None
        return current

    return value


def _comparison(sign: _Token, left: Reader, right: Reader) -> Reader:
    if sign.text == "==":
        return lambda view: _equal(left(view), right(view))
    if sign.text == "!=":
        return lambda view: not _equal(left(view), right(view))
    if sign.text == "in":
        return lambda view: _contains(sign, right(view), left(view))
    if sign.text == "contains":
        return lambda view: _contains(sign, left(view), right(view))
    return lambda view: _ordered(sign, left(view), right(view))


def _equal(left: Any, right: Any) -> bool:
    return isinstance(left, bool) == isinstance(right, bool) and bool(left == right)


def _contains(sign: _Token, container: Any, part: Any) -> bool:
    if container is None:
        return False
    if isinstance(container, list):
        return any(_equal(item, part) for item in container)
    if isinstance(container, str | Mapping):
        if part is None:
            return False
        if isinstance(part, str):
            return part in container
        raise _operator_error(
            sign,
            f"looks for {_type_name(part)} in {_type_name(container)}, which is not supported",
            "search for a text",
        )
    raise _operator_error(
        sign, f"cannot search in {_type_name(container)}", "search in a text, a list or an object"
    )


def _ordered(sign: _Token, left: Any, right: Any) -> bool:
    if left is None or right is None:
        return False
    if (_is_number(left) and _is_number(right)) or (
        isinstance(left, str) and isinstance(right, str)
    ):
        return _ORDER[sign.text](left, right)
    hint = "compare two numbers or two texts"
    raise _operator_error(
        sign, f"orders {_type_name(left)} and {_type_name(right)}, which cannot be compared", hint
    )


def _chain(first: Reader, rest: list[tuple[_Token, Reader]]) -> Reader:
    def value(view: ReplayView) -> Any:
        total = first(view)
        for sign, part in rest:
            total = _arithmetic(sign, total, part(view))
        return total

    return value


def _arithmetic(sign: _Token, left: Any, right: Any) -> Any:
    if left is None or right is None:
        return None
    if not (_is_number(left) and _is_number(right)):
        odd = right if _is_number(left) else left
        raise _operator_error(
            sign, f"computes with {_type_name(odd)}, which is not a number", "numbers only"
        )
    try:
        result = _bounded(_ARITHMETIC[sign.text](left, right))
    except ZeroDivisionError:
        raise _operator_error(
            sign, "divides by zero", "check the divisor first: x != 0 and y / x > 1"
        ) from None
    except OverflowError:
        result = None
    if result is None:
        raise _operator_error(sign, "gives a result that is too large", "below 1e308")
    return result


def _bounded(value: float) -> float | None:
    """Convert very large integers to floats, and return None if the number is not finite."""
    if isinstance(value, int) and abs(value) > EXACT_MAX:
        value = _as_decimal(value)
    return value if math.isfinite(value) else None


def _as_decimal(value: int) -> float:
    try:
        return float(value)
    except OverflowError:
        return math.inf


def _parse_number(text: str) -> float:
    return int(text) if text.isdigit() and len(text) < 20 else float(text)


def _is_number(value: Any) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _type_name(value: Any) -> str:
    if isinstance(value, bool):
        return "true or false"
    if isinstance(value, str):
        return "a text"
    if isinstance(value, int | float):
        return "a number"
    return "a list" if isinstance(value, list) else "an object"


def _operator_error(sign: _Token, reason: str, hint: str) -> ExpressionError:
    return ExpressionError(sign.position, f"{sign.text} {reason}", hint)


def _unquoted(text: str) -> str:
    return _ESCAPE.sub(lambda match: _ESCAPED.get(match[1], match[1]), text[1:-1])
