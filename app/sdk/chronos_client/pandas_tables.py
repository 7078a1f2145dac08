"""Stores a pandas table as Parquet, together with what Parquet would change or refuse.

That is any label that is not a text, and any column of Python objects or of unusual categories.
"""

from __future__ import annotations

from contextlib import suppress
from datetime import date
from decimal import Decimal
from importlib import import_module
from pathlib import Path
from typing import Any, Final

_UNCHANGED_TYPES: Final = (str, bytes, date, Decimal)


def write_table(frame: Any, path: Path) -> dict[str, Any]:
    """Write a table, with its index as the first columns. Return the rest for `read_table`."""
    pandas, index = import_module("pandas"), frame.index
    has_index = index.names != [None] or not index.equals(pandas.RangeIndex(len(index)))
    levels = range(index.nlevels if has_index else 0)
    labels = ["index" if name is None else name for name in index.names[: len(levels)]]
    columns = [pandas.Series(index.get_level_values(level)) for level in levels]
    columns += (column.reset_index(drop=True) for _, column in frame.items())
    stored: dict[str, Any] = {}
    rest: dict[str, Any] = {"objects": {}, "categories": {}, "rows": len(frame)}
    for position, (label, column) in enumerate(zip([*labels, *frame], columns, strict=True)):
        name = "_".join(filter(None, map(str, label))) if type(label) is tuple else str(label)
        while name in stored:
            name += "_"
        stored[name] = _storable(column, position, rest)
    pandas.DataFrame(stored).to_parquet(path, index=False)
    return rest | {
        "labels": [*frame.columns],
        "label_names": [*frame.columns.names],
        "index_names": [*index.names] if has_index else [],
        "frequency": getattr(index, "freqstr", None),
    }


def _storable(column: Any, position: int, rest: dict[str, Any]) -> Any:
    """Return a column as it goes into the file. If that differs, add the original to `rest`."""
    if column.dtype.name == "category":
        categories = [*column.cat.categories]
        if all(type(category) is str for category in categories) and len(column):
            return column
        codes = column.cat.codes.to_numpy()
        rest["categories"][position] = categories, column.cat.ordered, codes
        column = column.astype(object)
    elif column.dtype != object or _keeps_its_values(column):
        return column
    else:
        rest["objects"][position] = [*column]
    try:
        is_plain = not import_module("pandas").api.types.infer_dtype(column).startswith("interval")
        if is_plain and "struct<>" not in str(import_module("pyarrow").array(column).type):
            return column
    except (ValueError, TypeError, OverflowError, NotImplementedError):
        pass  # its values have no common type
    return column.map(str, na_action="ignore")


def _keeps_its_values(column: Any) -> bool:
    types = {*map(type, column)} - {type(None)}
    return any(types <= {kind} for kind in (*_UNCHANGED_TYPES, import_module("numpy").ndarray))


def read_table(path: Path, rest: dict[str, Any]) -> Any:
    """Return the table that `write_table` has stored."""
    pandas = import_module("pandas")
    columns = [column for _, column in pandas.read_parquet(path).items()]
    for position, values in rest["objects"].items():
        columns[position] = pandas.Series(values, dtype=object)
    for position, (categories, is_ordered, codes) in rest["categories"].items():
        columns[position] = pandas.Series(
            pandas.Categorical.from_codes(codes, categories, is_ordered)
        )
    frame = pandas.DataFrame(dict(enumerate(columns)), index=pandas.RangeIndex(rest["rows"]))
    if names := rest["index_names"]:
        frame = frame.set_index([*range(len(names))]).rename_axis(names)
    if rest["frequency"] and not isinstance(frame.index, pandas.PeriodIndex):
        with suppress(ValueError):  # the name of a frequency lacks its holidays, for example
            frame.index.freq = rest["frequency"]
    if len(rest["label_names"]) > 1:
        frame.columns = pandas.MultiIndex.from_tuples(rest["labels"], names=rest["label_names"])
    else:
        frame.columns = pandas.Index(
            rest["labels"], name=rest["label_names"][0], tupleize_cols=False
        )
    return frame
