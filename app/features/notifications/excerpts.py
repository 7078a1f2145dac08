"""Prepares the output of a run for a notification."""

from __future__ import annotations

import re
from typing import Final

from engine.core.ids import ExecutionId
from engine.dispatch.dispatcher import WorkerLimits
from engine.history.queries.history import Queries
from engine.history.readable import Readable
from engine.model.jobs.job import Document
from engine.state.view import View

HISTORY_WAIT_S: Final = 2.0
LINES_MAX: Final = 20
BYTES_MAX: Final = 1_500
"""Maximum size of a run's output in a notification, for services that accept only 4 KiB."""
TRUNCATED: Final = "… (truncated)"
_RECORDED_BYTES: Final = WorkerLimits().response_bytes_max
_UNPRINTABLE: Final = re.compile(r"\x1b\[[0-?]*[ -/]*[@-~]|[\x00-\x08\x0b-\x1f\x7f-\x9f]")


def recorded_output(history: Readable, view: View, run: ExecutionId) -> str:
    """Return the output or HTTP response of a run's last attempt. Blocks.

    It is read from the history so that the replicated state holds no output. The end of a long
    response is not recorded, so only its first lines are returned.
    """
    history.wait_for(view.applied_index, HISTORY_WAIT_S)
    attempts = Queries(history).attempts(run)
    if not attempts:
        return ""
    response = str(attempts[-1]["response"] or "")
    return _first_lines(response) if _may_be_truncated(attempts[-1], response) else response


def _may_be_truncated(attempt: Document, response: str) -> bool:
    """Return whether an attempt's HTTP response reaches the size limit for recording."""
    details = (step["detail"] for step in attempt["steps"])
    sizes = [detail.get("bytes", 0) for detail in details if "http" in detail]
    return bool(response and sizes) and max(sizes[-1], len(response)) >= _RECORDED_BYTES


def _first_lines(response: str) -> str:
    """Return the start of a response, marked as truncated and sized to fit `output_tail`."""
    lines = "\n".join(printable(response).split("\n")[:LINES_MAX])
    head = lines.encode(errors="replace")[: BYTES_MAX - len(TRUNCATED.encode())]
    return head.decode(errors="ignore").rstrip() + TRUNCATED


def printable(text: str) -> str:
    r"""Remove terminal colour codes and control characters from text.

    >>> printable("\x1b[31mdisk full\x1b[0m\x07")
    'disk full'
    """
    return _UNPRINTABLE.sub("", re.sub(r"\r\n?", "\n", text))


def output_tail(output: str) -> str:
    """Return the last lines of a run's output, with an ellipsis if there was more."""
    text = printable(output).rstrip()
    lines = "\n".join(text.split("\n")[-LINES_MAX:])
    tail = lines.encode(errors="replace")[-BYTES_MAX:].decode(errors="ignore")
    return tail if len(tail) == len(text) else f"…\n{tail}"
