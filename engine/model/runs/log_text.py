"""Normalizes the text of logs, for display and for comparing the lines of different runs."""

from __future__ import annotations

import re
from typing import Final

_UNPRINTABLE: Final = re.compile(r"\x1b\[[0-?]*[ -/]*[@-~]|[\x00-\x08\x0b-\x1f\x7f-\x9f]")
_MONTH: Final = r"(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)"
_ZONE: Final = r"(?: ?(?:Z|[+-]\d\d:?\d\d|[A-Z]{1,3}T|UTC)\b)"
_CLOCK: Final = rf"\d\d?:\d\d:\d\d(?:[.,]\d+)?(?: ?[AP]M)?{_ZONE}?"
_VARYING: Final = {
    # Status codes, error codes and hosts tell failures apart, so they stay.
    "code": r"(?i:\b(?:HTTP(?:/[\d.]+)?|status|code|errno|error:?|signal|SQLSTATE)[ =:\[]+)"
    r"\d{1,5}\b(?![-:./]\d)|(?<=curl: )\(\d+\)|\bORA-\d+|\b[45]\d\d(?= [A-Z][a-z]+\b)"
    r"|\b\d\dP\d\d\b",
    "host": r"(?i:\b(?:host|server at|server on) [\"']?)[\w.-]*\d\b(?:\.[\w.-]*\w)?"
    r"|(?<![\w./-])(?:[a-z][a-z-]*\d{1,2}(?:\.[a-z.-]*[a-z])?|\d+(?:\.\d+){3})(?=:\d{2,5}\b)",
    "url": r"\b[a-z][a-z0-9+]{1,20}://[^\s'\"<>)]*[^\s'\"<>).,:;]",
    "time": rf"\d{{4}}[-/]\d\d[-/]\d\d(?:[T ]{_CLOCK})?|{_CLOCK}"
    rf"|\b(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? )?(?:\d\d? {_MONTH} \d{{4}}|{_MONTH} +\d\d?\b)",
    "path": r"(?<![\w.~/-])(?:(?:~|\.\.?)?/|[\w.-]+/(?=[\w.-]*[/.\d]))[\w.@=+%~/-]*[\w/]"
    r"|\b[A-Z]:\\[^\s'\"]+",
    "id": r"\b0x[0-9a-fA-F]+\b|(?<![0-9A-Za-z])(?:"
    r"[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4,12}){2,4}"
    r"|(?=[0-9a-f]*[a-f])(?=[a-f]*\d)[0-9a-f]{6,}"
    r"|(?=(?:[A-Za-z]*\d+[A-Za-z]){2})[0-9A-Za-z]{8,})(?![0-9A-Za-z])",
    "n": r"\d+(?:[.,]\d+)*",
}
_PATTERN: Final = "|".join(f"(?P<{name}>{pattern})" for name, pattern in _VARYING.items())
_LINE_NUMBER: Final = re.compile(r":\d|: \d+:|:? line \d")
_LEADING_TIME: Final = re.compile(r"^(?:\[?<time>\]?[ :|-]*)+")


def plain_line(line: str) -> str:
    r"""Return a line as a terminal would leave it, without colours and control characters.

    >>> plain_line("10%\r\x1b[31mdisk full\x1b[0m\r\n")
    'disk full'
    """
    return _UNPRINTABLE.sub("", line.rstrip("\r\n").rpartition("\r")[2])


def plain_lines(text: str) -> list[str]:
    """Split text into lines without colours and control characters."""
    return [*map(plain_line, text.rstrip().split("\n"))] if text.strip() else []


def mask(line: str) -> str:
    """Replace what varies between runs in a line: times, URLs, paths, IDs and numbers.

    >>> mask("2026-03-01 02:00:07 cannot open /srv/in/day-0301.csv after 3 tries (HTTP 404)")
    'cannot open <path> after <n> tries (HTTP 404)'
    """
    masked = " ".join(re.sub(_PATTERN, _placeholder, line).split())
    return _LEADING_TIME.sub("", masked) or masked


def data_paths(line: str) -> list[str]:
    """Return the paths in a line, except those of source code, which have a line number.

    >>> data_paths("/srv/load.sh: line 3: /mnt/in/a.csv: No such file or directory")
    ['/mnt/in/a.csv']
    """
    return [
        match[0]
        for match in re.finditer(_PATTERN, line)
        if match.lastgroup == "path" and not _LINE_NUMBER.match(line, match.end())
    ]


def _placeholder(match: re.Match[str]) -> str:
    return match[0] if match.lastgroup in ("code", "host") else f"<{match.lastgroup}>"
