"""Prepares the output, command and URL of a run for a notification."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from engine.dispatch.dispatcher import WorkerLimits
from engine.model.credentials.recognition import looks_generated, may_name_credential
from engine.model.credentials.redaction import HIDDEN

HISTORY_WAIT_S: Final = 2.0
LINES_MAX: Final = 20
BYTES_MAX: Final = 1_500
"""Maximum size of a run's output in a notification, for services that accept only 4 KiB."""
TRUNCATED: Final = "… (truncated)"
_RECORDED_BYTES: Final = WorkerLimits().response_bytes_max
_UNPRINTABLE: Final = re.compile(r"\x1b\[[0-?]*[ -/]*[@-~]|[\x00-\x08\x0b-\x1f\x7f-\x9f]")
_WORD: Final = re.compile(r"[\w+%-]+")
_LOGIN: Final = re.compile(
    r"\s-[pPwk]\s*[^\s/-]|\s(?:-u|--user)[ =]?\S+:|[:/][^\s:/]+@|sshpass|redis-cli|\blogin\b"
)
"""Matches the usual ways to give a program a password without calling it one."""
LINE_MAX: Final = 300


def shown_command(command: str) -> str:
    """Return the start of a command, or only its program if that part may have a credential."""
    start = one_line(command, 2 * LINE_MAX)
    words = _WORD.findall(start)
    if _LOGIN.search(start) or any(
        may_name_credential(word) or looks_generated(word) for word in words
    ):
        program = re.match(r"[\w./-]+ ", start)
        return f"{program[0] if program else ''}… (hidden, because it may contain a credential)"
    return one_line(command)


def shown_url(url: str) -> str:
    """Mask the tokens in a redacted URL that have no name, as in the path of a chat's webhook.

    >>> shown_url("https://hooks.example.com/services/x8Kq2LmP0aZ?day=2027-03-12")
    'https://hooks.example.com/services/***?day=2027-03-12'
    """
    *server, path = url.replace("%2A", "*").split("/", 3)
    path = _WORD.sub(lambda word: HIDDEN if looks_generated(word[0]) else word[0], path)
    return one_line("/".join((*server, path)))


def one_line(text: str, length_max: int = LINE_MAX) -> str:
    """Return the start of a text as one printable line."""
    line = " ".join(printable(text).split())
    return line if len(line) <= length_max else f"{line[:length_max]}…"


def recorded_output(attempts: Sequence[Mapping[str, Any]]) -> str:
    """Return the output or HTTP response of a run's last attempt.

    The end of a long response is not recorded, so only its first lines are returned.
    """
    if not attempts:
        return ""
    response = str(attempts[-1]["response"] or "")
    return _first_lines(response) if _may_be_truncated(attempts[-1], response) else response


def _may_be_truncated(attempt: Mapping[str, Any], response: str) -> bool:
    """Return whether an attempt's HTTP response reaches the size limit for recording."""
    details = (step["detail"] for step in attempt["steps"])
    sizes = [detail.get("bytes", 0) for detail in details if "http" in detail]
    return bool(response and sizes) and max(sizes[-1], len(response)) >= _RECORDED_BYTES


def _first_lines(response: str) -> str:
    """Return the start of a response, marked as truncated and sized to fit `output_tail`."""
    lines = "\n".join(visible_lines(response).split("\n")[:LINES_MAX])
    head = lines.encode(errors="replace")[: BYTES_MAX - len(TRUNCATED.encode())]
    return head.decode(errors="ignore").rstrip() + TRUNCATED


def printable(text: str) -> str:
    r"""Remove terminal colour codes and control characters from text.

    >>> printable("\x1b[31mdisk full\x1b[0m\x07")
    'disk full'
    """
    return _UNPRINTABLE.sub("", re.sub(r"\r\n?", "\n", text))


def visible_lines(output: str) -> str:
    r"""Return what a terminal shows of a program's output: the last frame of each line.

    >>> visible_lines("10%\r50%\r\x1b[0m\r\ndisk full")
    '50%\ndisk full'
    """
    lines = ([*filter(None, map(printable, line.split("\r")))] for line in output.split("\n"))
    return "\n".join(frames[-1] if frames else "" for frames in lines)


def output_tail(output: str) -> str:
    """Return the last lines of a run's output, with an ellipsis if there was more."""
    text = visible_lines(output).rstrip()
    lines = "\n".join(text.split("\n")[-LINES_MAX:])
    tail = lines.encode(errors="replace")[-BYTES_MAX:].decode(errors="ignore")
    return tail if len(tail) == len(text) else f"…\n{tail}"
