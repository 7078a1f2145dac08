"""Records the user's frames and variables when a job's Python process ends with an exception.

It runs in the job's own interpreter, which may be as old as Python 3.8. A text is recorded whole
or not at all, because the machine could not redact a part of a secret.
"""

from __future__ import annotations

import json
import linecache
import os
import re
import signal
import sys
import traceback
from datetime import date, time, timedelta
from decimal import Decimal
from itertools import islice, takewhile
from pathlib import Path, PosixPath
from types import BuiltinFunctionType, FrameType, FunctionType, ModuleType
from typing import Any, Final

FILE: Final = ".chronos/stack.json"
VARIABLE: Final = "CHRONOS_STACK"
"""`lines` records no values, `off` records nothing, and `debug` starts the debugger instead."""
SECONDS_MAX: Final = 2.0
EXCEPTIONS_MAX: Final = 3
FRAMES_MAX: Final = 20
VARIABLES_MAX: Final = 40
TEXT_CHARS_MAX: Final = 500
VALUES_BYTES_MAX: Final = 500_000
ITEMS_SHOWN: Final = 10
ROWS_SHOWN: Final = 5
COLUMNS_SHOWN: Final = 50
LINES_BEFORE, LINES_AFTER = 12, 4
HIDDEN: Final = "***"
_PRINTED: Final = (type(None), bool, float, complex, Decimal, timedelta, PosixPath, range)
_BRACKETS: Final[dict[type, str]] = {list: "[]", tuple: "()", set: "{}", frozenset: "{}"}
_DEFINITIONS: Final = (ModuleType, FunctionType, BuiltinFunctionType, type)
_CREDENTIAL: Final = re.compile(
    r"(?i)passw|pwd$|secret|token$|credential|authorization|cookie$|(api|access|private)[_-]?key"
)
_EMBEDDED_PASSWORD: Final = re.compile(r"(?i)://[^/\s:@]*:[^/\s]+@|\b(password|pwd)=")
"""Matches a URL or a connection string with a password."""


class _OutOfTime(BaseException):
    """Interrupts the code of a value, whatever exceptions that catches."""


def record(error: BaseException) -> None:
    """Write the stack of an uncaught exception to the run's files."""
    mode = os.environ.get(VARIABLE, "")
    if mode == "debug" and error.__traceback__:
        _debug(error)
        return
    path = Path(os.environ["CHRONOS_FILES"], FILE)
    is_about_child = _is_a(error, "subprocess", "CalledProcessError") and path.exists()
    if mode == "off" or is_about_child:
        return
    exceptions: list[dict[str, Any]] = []
    former = signal.signal(signal.SIGALRM, _interrupt)
    signal.setitimer(signal.ITIMER_REAL, SECONDS_MAX, SECONDS_MAX)
    try:
        _describe(error, exceptions, with_values=mode != "lines")
    except _OutOfTime:
        pass  # what has been described so far is written
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, former)
    if exceptions:
        path.parent.mkdir(exist_ok=True)
        path.write_text(json.dumps({"exceptions": exceptions}), encoding="utf-8")


def _interrupt(*_: object) -> None:
    raise _OutOfTime


def _debug(error: BaseException) -> None:
    """Start the debugger in the innermost of the user's frames."""
    import pdb  # the user has asked for it

    entry, last_own = error.__traceback__, None
    while entry:
        last_own = entry if _own_file(entry.tb_frame) else last_own
        entry = entry.tb_next
    if last_own:
        last_own.tb_next = None
    pdb.post_mortem(error.__traceback__)


def _describe(error: BaseException, exceptions: list[dict[str, Any]], *, with_values: bool) -> None:
    """Add an exception and its causes to a list. The values come last, because they can be slow."""
    described: list[tuple[FrameType, dict[str, Any]]] = []
    current: BaseException | None = error
    for _ in range(EXCEPTIONS_MAX):
        if current is None:
            break
        if frames := _own_frames(current):
            exception = {"type": type(current).__name__, "frames": [each for _, each in frames]}
            exceptions.append(exception)
            exception["message"] = _message(current)
            described += reversed(frames)
        current = current.__cause__ or (
            None if current.__suppress_context__ else current.__context__
        )
    bytes_left = VALUES_BYTES_MAX
    for frame, description in described if with_values else ():
        for name, value in _variables(frame):
            variable = _variable(name, value)
            bytes_left -= len(json.dumps(variable))
            if bytes_left < 0:
                return
            description["variables"].append(variable)


def _message(error: BaseException) -> str:
    try:
        return _whole(str(error), 4 * TEXT_CHARS_MAX)
    except Exception:
        return ""


def _own_file(frame: FrameType) -> str:
    """Return the path of a frame's file in the job's code, or "" if it belongs to a library."""
    folder, name = os.path.realpath(os.environ["CHRONOS_CODE"]) + "/", frame.f_code.co_filename
    path = os.path.realpath(name)
    # Compiled extensions name their source by a relative path, which does not exist here.
    is_own = path.startswith(folder) and os.path.isfile(path) and "/site-packages/" not in path
    return path[len(folder) :] if is_own else ""


def _own_frames(error: BaseException) -> list[tuple[FrameType, dict[str, Any]]]:
    """Return the innermost of the user's frames, each with the library frames that follow it."""
    frames: list[tuple[FrameType, dict[str, Any]]] = []
    for frame, line in traceback.walk_tb(error.__traceback__):
        if file := _own_file(frame):
            code = frame.f_code
            first = max(code.co_firstlineno, line - LINES_BEFORE)
            lines = linecache.getlines(code.co_filename)
            rest = takewhile(_is_indented, lines[line : line + LINES_AFTER])
            lines = "".join([*lines[first - 1 : line], *rest]).rstrip().split("\n")
            source = [_whole(text.rstrip(), TEXT_CHARS_MAX) for text in lines]
            place = {"file": file, "line": line, "function": code.co_name, "first_line": first}
            frames.append((frame, {**place, "source": source, "variables": [], "calls": []}))
        elif frames:
            frames[-1][1]["calls"].append(str(frame.f_globals.get("__name__")).partition(".")[0])
    return frames[-FRAMES_MAX:]


def _is_indented(line: str) -> bool:
    return line[:1].isspace()


def _variables(frame: FrameType) -> list[tuple[str, Any]]:
    return [
        (name, value)
        for name, value in frame.f_locals.items()
        if type(name) is str and not name.startswith(("__", "."))
        if not issubclass(type(value), _DEFINITIONS)
    ][-VARIABLES_MAX:]


def _variable(name: str, value: Any) -> dict[str, Any]:
    variable: dict[str, Any] = {"name": name, "type": type(value).__name__, "summary": ""}
    if _CREDENTIAL.search(name):
        return {**variable, "summary": HIDDEN}
    try:
        if table := _table(value):
            return {**variable, "table": table}
        return {**variable, "summary": _summary(value)}
    except Exception:  # a library's object can be in any state
        return variable


def _is_a(value: object, module: str, class_name: str) -> bool:
    """Like `isinstance`, which would run the code of a proxy object."""
    return issubclass(type(value), getattr(sys.modules.get(module), class_name, ()))


def _whole(text: str, chars_max: int) -> str:
    return text if len(text) <= chars_max else f"({len(text):,} characters)"


def _text(value: str, quote: str = "") -> str:
    """Return a string's value, unless it is long or contains a password."""
    if len(value) > TEXT_CHARS_MAX:
        return _whole(value, 0)
    return HIDDEN if _EMBEDDED_PASSWORD.search(value) else f"{quote}{value}{quote}"


def _summary(value: Any, depth: int = 2) -> str:
    """Describe a value of a known type. Of any other, only the type is known."""
    kind = type(value)
    if kind is str:
        return _text(value, "'")
    if kind in (bytes, bytearray):
        return f"({len(value):,} bytes)"
    if kind is int:
        return str(value) if value.bit_length() < TEXT_CHARS_MAX else "(a very large number)"
    if kind in _PRINTED or issubclass(kind, (date, time)) or _is_a(value, "numpy", "number"):
        return _whole(str(value), TEXT_CHARS_MAX)
    if _is_a(value, "numpy", "bool_") or kind.__name__ == "NAType":
        return str(value)
    if _is_a(value, "numpy", "ndarray"):
        return f"shape {value.shape}, {value.dtype}"
    # `repr` of an unknown type would run the user's code, which may be slow or reveal a secret.
    if not (kind in _BRACKETS or issubclass(kind, dict)):
        return f"<{kind.__name__}>"
    if kind in _BRACKETS:
        items = [_summary(item, depth - 1) for item in islice(value, ITEMS_SHOWN if depth else 0)]
    else:
        pairs = islice(dict.items(value), ITEMS_SHOWN if depth else 0)
        items = [f"{_summary(key, 0)}: {_member(key, item, depth - 1)}" for key, item in pairs]
    if len(value) > len(items):
        items.append(f"... {len(value):,} in all")
    brackets = _BRACKETS.get(kind, "{}")
    return brackets[0] + ", ".join(items) + brackets[1]


def _member(name: object, value: Any, depth: int) -> str:
    is_credential = type(name) is str and _CREDENTIAL.search(name)
    return HIDDEN if is_credential else _summary(value, depth)


def _table(value: Any) -> dict[str, Any] | None:
    """Return the shape, the columns and the first rows of a pandas, Polars or Arrow table."""
    if _is_a(value, "pandas", "Series"):
        head = value.head(ROWS_SHOWN).to_frame("value" if value.name is None else value.name)
        return _pandas_table(head, len(value), 1)
    if _is_a(value, "pandas", "DataFrame"):
        return _pandas_table(value.iloc[:ROWS_SHOWN, :COLUMNS_SHOWN], *value.shape)
    if _is_a(value, "polars", "DataFrame"):
        head = value[:ROWS_SHOWN, :COLUMNS_SHOWN]
        return _table_of(value.shape, head.columns, head.dtypes, head.rows())
    if _is_a(value, "pyarrow", "Table"):
        head = value.slice(0, ROWS_SHOWN).select(range(min(value.num_columns, COLUMNS_SHOWN)))
        rows = zip(*(column.to_pylist() for column in head.columns))  # noqa: B905  # Python 3.8
        return _table_of(value.shape, head.column_names, head.schema.types, rows)
    return None


def _pandas_table(head: Any, row_count: int, column_count: int) -> dict[str, Any]:
    hides_row = [type(label) is str and bool(_CREDENTIAL.search(label)) for label in head.index]
    has_labels = head.index.names != [None] or head.index.dtype.kind != "i"
    if has_labels:  # such as the keys of a groupby, or the columns of one row
        head = head.reset_index(allow_duplicates=True)
    rows = [
        [row[0], *[HIDDEN] * (len(row) - 1)] if hides_row[number] else row
        for number, row in enumerate(head.itertuples(index=False, name=None))
    ]
    return _table_of((row_count, column_count), head.columns, head.dtypes, rows)


def _table_of(shape: Any, names: Any, types: Any, rows: Any) -> dict[str, Any]:
    names = [_whole(str(name), TEXT_CHARS_MAX) for name in names]
    kinds = [_whole(str(kind), TEXT_CHARS_MAX) for kind in types]

    def cell(name: str, value: Any) -> str:
        is_plain = type(value) is str and not _CREDENTIAL.search(name)
        return _text(value) if is_plain else _member(name, value, 1)

    return {
        "row_count": shape[0],
        "column_count": shape[1],
        "columns": [{"name": name, "type": kinds[index]} for index, name in enumerate(names)],
        "rows": [[*map(cell, names, row)] for row in rows],
    }
