"""Prepares the output of a run for a notification."""

from __future__ import annotations

import re
from typing import Final

from engine.core.ids import ExecutionId
from engine.history.queries import Queries
from engine.history.readable import Readable
from engine.state.view import View

HISTORY_WAIT_S: Final = 2.0
LINES_MAX: Final = 20
BYTES_MAX: Final = 1_500
"""Leaves room for the rest of the message at services that accept 4 KiB."""
_UNPRINTABLE: Final = re.compile(r"\x1b\[[0-?]*[ -/]*[@-~]|[\x00-\x08\x0b-\x1f\x7f-\x9f]")


def recorded_output(history: Readable, view: View, run: ExecutionId) -> str:
    """The output or response of a run's last attempt. Blocks.

    It is read from the history so that the replicated state holds no output.
    """
    history.wait_for(view.applied_index, HISTORY_WAIT_S)
    attempts = Queries(history).attempts(run)
    return str(attempts[-1]["response"] or "") if attempts else ""


def printable(text: str) -> str:
    r"""The text without terminal colours and control characters.

    >>> printable("\x1b[31mdisk full\x1b[0m\x07")
    'disk full'
    """
    return _UNPRINTABLE.sub("", re.sub(r"\r\n?", "\n", text))


def output_tail(output: str) -> str:
    """The last lines of an output; an ellipsis marks that there was more."""
    text = printable(output).rstrip()
    lines = "\n".join(text.split("\n")[-LINES_MAX:])
    tail = lines.encode(errors="replace")[-BYTES_MAX:].decode(errors="ignore")
    return tail if len(tail) == len(text) else f"…\n{tail}"
