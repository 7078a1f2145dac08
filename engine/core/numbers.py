"""The rule by which numbers are read from files, responses and the outputs of runs."""

from __future__ import annotations

import re
from typing import Final, Literal

Separator = Literal["", ".", ","]
"""A decimal separator, or "" if it is unknown."""

PLAIN: Final = re.compile(r"[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?", re.ASCII)
"""A number as programs write it."""
_GROUPED: Final = re.compile(
    r"[+-]?[1-9]\d{0,2}(?P<group>[.,'_ \xa0\u202f])\d{3}(?P<more>(?:(?P=group)\d{3})*)"
    r"(?P<fraction>(?!(?P=group))[.,]\d+)?",
    re.ASCII,
)
_DECIMAL_COMMA: Final = re.compile(r"[+-]?\d+,\d+", re.ASCII)
_WITH_TEXT: Final = r"[+-]?\d+(?:[.,]\d+)*(?:\s+\S.*|%|[kKMGT]i?B?|B|ms|s)"
_WITHOUT_COMMAS: Final = "write the number without commas"
_CHECK_COMMAND: Final = "check the command that computes it"
_PYTHON_OBJECT: Final = (
    rf"(?:(?:np|numpy)\.(?:float|u?int)\d+|tensor|array|Decimal)"
    rf"\(\[?'?(?:{PLAIN.pattern}|nan)'?\]?(?:, \w+=[^()]*)?\)"
)
_NEAR_NUMBERS: Final = [
    (re.compile(pattern, re.ASCII), problem)
    for pattern, problem in (
        ("", f"it is empty; {_CHECK_COMMAND}"),
        ("None|NA|<NA>|NULL|null", f"it stands for a missing value; {_CHECK_COMMAND}"),
        (rf"([\"']){PLAIN.pattern}\1", "its number is in quotes; leave them out"),
        (_PYTHON_OBJECT, "it is the repr() of a Python object; convert it with float()"),
        (rf"\[?\((?:{PLAIN.pattern}|{_PYTHON_OBJECT}),\)\]?", "it is a whole row; write row[0]"),
        (rf"\[1\] +{PLAIN.pattern}", "it has the index that R's print() adds; write it with cat()"),
        (r"-?[$€£¥] ?-?\d[\d.,]*|-?\d[\d.,]*[$€£¥]", "it has a currency sign; leave it out"),
        (_WITH_TEXT, "it has text after its number; write only the number"),
    )
]
"""The forms in which programs print a number that is not plain, each with its problem."""


class AmbiguousNumber(ValueError):  # it names the value, as `Unreadable` does
    """A number whose only separator may mark either its thousands or its decimals."""


def plain_number(
    text: str, decimal: Separator = "", *, may_have_commas: bool = False
) -> str | None:
    """Return a number as programs write it, or None if the text is not a number.

    >>> [plain_number(text) for text in ("1.234,5", "12,5", "1.234", "1 234", "0,125", "12 rows")]
    ['1234.5', '12.5', '1.234', '1234', '0.125', None]
    >>> plain_number("1,200", "."), plain_number("1,5", "."), plain_number("1.200", ",")
    ('1200', None, '1200')

    Args:
        text: the value, without white space around it.
        decimal: the decimal separator, if it is known.
        may_have_commas: whether the source suggests a decimal comma. Otherwise, a point is taken
            for a decimal point, because programs always write one.

    Raises:
        AmbiguousNumber: the decimal separator decides the value, and is unknown.
    """
    if (grouped := _GROUPED.fullmatch(text)) is None:
        if _DECIMAL_COMMA.fullmatch(text) and decimal != ".":
            return text.replace(",", ".")
        return text if PLAIN.fullmatch(text) else None
    group = grouped["group"]
    as_thousands, as_decimals = text.replace(group, "").replace(",", "."), text.replace(",", ".")
    if group not in ".," or grouped["more"] or grouped["fraction"]:
        return as_thousands
    if decimal:
        return as_decimals if group == decimal else as_thousands
    if group == "." and not may_have_commas:
        return text
    raise AmbiguousNumber(f"{text!r} may be {as_decimals} or {as_thousands}")


def proven_separator(text: str) -> Separator:
    """Return the decimal separator that a number proves, or "" if it fits both.

    >>> [proven_separator(text) for text in ("6.12", "12,5", "1,234,567", "1.200", "987")]
    ['.', ',', '.', '', '']
    """
    if grouped := _GROUPED.fullmatch(text):
        if grouped["fraction"]:
            return "." if grouped["fraction"][0] == "." else ","
        if grouped["more"] and grouped["group"] in ".,":
            return "," if grouped["group"] == "." else "."
        return ""
    if _DECIMAL_COMMA.fullmatch(text):
        return ","
    return "." if "." in text and PLAIN.fullmatch(text) else ""


def near_number_problem(text: str) -> str:
    """Return why a text that was probably meant as a plain number is none, with advice, or else "".

    Dates, versions, hashes and paths often begin with a digit, and are no mistake.

    >>> near_number_problem("1200 orders.csv"), near_number_problem("2027-01-02")
    ('it has text after its number; write only the number', '')
    """
    try:
        if "," in text and plain_number(text) is not None:
            return f"its number has commas; {_WITHOUT_COMMAS}"
    except AmbiguousNumber as error:
        return f"{error}; {_WITHOUT_COMMAS}"
    return next((problem for pattern, problem in _NEAR_NUMBERS if pattern.fullmatch(text)), "")
