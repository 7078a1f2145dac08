"""The stack that a failed Python process leaves among its run's files."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

import msgspec

from engine.core.value import Value

HIDDEN_FOLDER: Final = ".chronos"
"""The folder in `CHRONOS_FILES` for the files that are meant for Chronos, and not for people."""
STACK_FILE: Final = f"{HIDDEN_FOLDER}/stack.json"
STACK_VARIABLE: Final = "CHRONOS_STACK"
STACK_BYTES_MAX: Final = 4 << 20


class StackColumn(Value, frozen=True, kw_only=True):
    """A column of a table, with its type as the table's library names it."""

    name: str
    type: str


class StackTable(Value, frozen=True, kw_only=True):
    """The size of a table, and its first columns and rows."""

    row_count: int
    column_count: int
    columns: tuple[StackColumn, ...]
    rows: tuple[tuple[str, ...], ...]


class StackVariable(Value, frozen=True, kw_only=True):
    """A variable of a frame, with a `summary` or a `table`."""

    name: str
    type: str
    summary: str
    table: StackTable | None = None


class StackFrame(Value, frozen=True, kw_only=True):
    """A call in the job's own code. `source` begins at `first_line`.

    `calls` has the package of each library frame between this frame and the next.
    """

    file: str
    line: int
    function: str
    first_line: int
    source: tuple[str, ...]
    variables: tuple[StackVariable, ...]
    calls: tuple[str, ...]

    @property
    def failing_line(self) -> str:
        """The source of the line that the frame had reached."""
        index = self.line - self.first_line
        return self.source[index] if 0 <= index < len(self.source) else ""

    @property
    def function_line(self) -> int:
        """The line at which the frame's function begins, or else the first line of `source`."""
        start = re.compile(rf"\s*(?:async )?def {re.escape(self.function)}\b")
        lines = enumerate(self.source, self.first_line)
        return next((number for number, text in lines if start.match(text)), self.first_line)


class StackException(Value, frozen=True, kw_only=True):
    """An exception with its frames, outermost first."""

    type: str
    frames: tuple[StackFrame, ...]
    message: str = ""

    @property
    def has_message(self) -> bool:
        """Whether the message was recorded. Of a long one, the recorder keeps only the length."""
        return not re.fullmatch(r"\([\d,]+ characters\)", self.message)


class Stack(Value, frozen=True, kw_only=True):
    """The uncaught exception, followed by those that led to it."""

    exceptions: tuple[StackException, ...]


def is_hidden(file_name: str) -> bool:
    """Return whether a run's file is left out of lists. The name may begin with its step."""
    return f"/{HIDDEN_FOLDER}/" in f"/{file_name}"


def frame_in(detail: Mapping[str, Any]) -> StackFrame | None:
    """Return the frame that a replay step describes, or None if it describes none."""
    try:
        return msgspec.convert(detail, StackFrame)
    except msgspec.ValidationError:
        return None
