"""Reads cloud bills, and sums the cost and time range of selected rows.

Bills can be in FOCUS format, which all large clouds export, or an AWS Cost and Usage Report,
version 1 or 2. Only usage costs are counted, after discounts. Taxes, credits and prepayments have
separate rows.
"""

from __future__ import annotations

import gzip
import zlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from decimal import Decimal
from fnmatch import fnmatchcase
from itertools import chain
from typing import BinaryIO, Final, NamedTuple, cast

from app.client.outcomes import plain
from app.client.sheets import Line, Sheet, form_of
from app.formats.spelled import Spelling, Unreadable, moment, number_of
from engine.core.errors import InvalidDocument, Problem

CURRENCY: Final = "USD"
COLUMNS_SHOWN: Final = 30
_GZIP: Final = b"\x1f\x8b"


class _Form(NamedTuple):
    """The column names of a bill format, normalized by `plain`.

    `costs` maps each type of charge to the columns that may hold its cost. The first that is not
    empty counts: AWS fills its net columns only for accounts that have a discount.
    """

    kind: str
    costs: Mapping[str, tuple[str, ...]]
    begins: str
    ends: str
    currency: str


_FORMS: Final = (
    _Form(
        kind="charge_category",
        costs={"usage": ("effective_cost",)},
        begins="charge_period_start",
        ends="charge_period_end",
        currency="billing_currency",
    ),
    _Form(
        kind="line_item_line_item_type",
        costs={
            "usage": ("line_item_net_unblended_cost", "line_item_unblended_cost"),
            "discounted_usage": ("reservation_net_effective_cost", "reservation_effective_cost"),
            "savings_plan_covered_usage": (
                "savings_plan_net_savings_plan_effective_cost",
                "savings_plan_savings_plan_effective_cost",
            ),
        },
        begins="line_item_usage_start_date",
        ends="line_item_usage_end_date",
        currency="line_item_currency_code",
    ),
)


_NAMES: Final = frozenset(
    name
    for form in _FORMS
    for name in (form.kind, form.begins, form.ends, form.currency, *chain(*form.costs.values()))
)
_IN_ONE_CASE: Final = {name.replace("_", ""): name for name in _NAMES}
"""In a name such as CHARGECATEGORY, nothing marks where the words begin."""


class Charge(NamedTuple):
    """An amount billed in US dollars for a period of time."""

    billed: Decimal
    since: datetime
    until: datetime

    def and_also(self, other: Charge) -> Charge:
        """Return the sum of two charges, covering both of their periods."""
        since, until = min(self.since, other.since), max(self.until, other.until)
        return Charge(self.billed + other.billed, since, until)


def read_bill(
    file: BinaryIO,
    name: str,
    where: Sequence[str] = (),
    encoding: str = "",
    spelling: Spelling | None = None,
) -> Charge:
    """Return the total cost and time range of the selected rows of a cloud bill.

    Args:
        file: a seekable CSV, Parquet or JSON file, optionally compressed with gzip.
        name: the file name.
        where: row filters, each as COLUMN=TEXT, where `*` matches any text.
        encoding: the encoding of a text file that is not Unicode.
        spelling: how to read ambiguous dates and numbers, and times without a zone.

    Raises:
        InvalidDocument: the file is not a bill, is not in dollars, or has no matching rows.
    """
    file.seek(0)
    is_gzip = file.read(len(_GZIP)) == _GZIP
    file.seek(0)
    if is_gzip:
        try:
            with gzip.GzipFile(fileobj=file) as unpacked:
                return read_bill(
                    cast("BinaryIO", unpacked), name.removesuffix(".gz"), where, encoding, spelling
                )
        except EOFError, gzip.BadGzipFile, zlib.error:
            problem = Problem("file", "is damaged or incomplete", "download it again")
            raise InvalidDocument([problem]) from None
    sheet = Sheet(file, form_of(name, file), encoding, _NAMES.union(_IN_ONE_CASE))
    columns = {_normalized(column): column for column in sheet.columns}
    form = next(
        (
            candidate
            for candidate in _FORMS
            if {candidate.kind, candidate.begins, candidate.ends} <= {*columns}
        ),
        None,
    )
    if form is None:
        hint = "use a FOCUS export or an AWS Cost and Usage Report"
        raise InvalidDocument(
            [Problem("file", "does not have the columns of a cloud provider's bill", hint)]
        )
    filters = [_wanted(columns, text) for text in where]
    total: Charge | None = None
    spelling = replace(spelling or Spelling(), commas=sheet.has_commas)
    for charge in _charges(sheet, form, columns, filters, spelling):
        total = charge if total is None else total.and_also(charge)
    if total is None:
        field, hint = (
            ("where", "use a different text, or *")
            if where
            else ("file", "use a bill that has usage charges")
        )
        raise InvalidDocument([Problem(field, "has no matching usage charges", hint)])
    return total


def _charges(
    sheet: Sheet,
    form: _Form,
    columns: Mapping[str, str],
    wanted: Sequence[tuple[str, str]],
    spelling: Spelling,
) -> Iterator[Charge]:
    for line in sheet.lines():
        if line.fault is not None:
            raise _at(line, line.fault.reason, line.fault.hint)
        row = line.values
        costs = form.costs.get(plain(str(row.get(columns[form.kind]))))
        if costs is None or not all(
            fnmatchcase(str(row.get(column) or "").strip().lower(), text) for column, text in wanted
        ):
            continue
        currency = str(row.get(columns.get(form.currency, "")) or "").strip() or CURRENCY
        if currency.upper() != CURRENCY:
            raise _at(line, f"is in {currency[:20]}", "convert the bill to US dollars")
        cost = next(
            (name for name in costs if _is_filled(row.get(columns.get(name, "")))), costs[-1]
        )
        try:
            billed = number_of(row.get(columns.get(cost, "")), spelling)
            since, until = (
                moment(row.get(columns[key]), spelling) for key in (form.begins, form.ends)
            )
        except Unreadable as error:
            raise _at(line, str(error), error.hint) from None
        if billed is None:
            raise _at(
                line,
                f"has no number in {columns.get(cost, cost)}",
                "export the bill with all cost columns",
            )
        yield Charge(billed, since, until)


def _normalized(column: str) -> str:
    name = plain(column)
    return _IN_ONE_CASE.get(name.replace("_", ""), name)


def _is_filled(value: object) -> bool:
    return value is not None and bool(str(value).strip())


def _at(line: Line, reason: str, hint: str) -> InvalidDocument:
    return InvalidDocument([Problem(f"line {line.number}", reason, hint)])


def _wanted(columns: Mapping[str, str], said: str) -> tuple[str, str]:
    """Parse a COLUMN=TEXT filter into a column and a case-insensitive pattern.

    Raises:
        InvalidDocument: the filter does not name a column of the bill.
    """
    name, mark, text = said.partition("=")
    column = columns.get(_normalized(name))
    if not mark or column is None:
        available = ", ".join([*columns.values()][:COLUMNS_SHOWN])
        reason = f"{said[:60]!r} names no column" if mark else f"{said[:60]!r} is not COLUMN=TEXT"
        raise InvalidDocument([Problem("where", reason, f"one of {available}")])
    return column, text.strip().lower()
