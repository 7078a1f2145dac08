"""Finds the line of a failed command's log that a person would point to.

A failure usually leaves several lines: the error itself, errors that follow from it, and a summary.
The lines are graded, and the first explanation in the last group of the best grade is chosen.

The state stores lines that these rules choose, so changing them needs a log level. `cause_block`
builds on them, and is free to change.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from enum import IntEnum
from typing import Final, NamedTuple

from engine.model.runs.log_text import mask

KEYWORDS: Final = (
    *("err", "exception", "fatal", "panic", "critical", "fail", "not ", "n't ", "no ", "unable"),
    *("denied", "refused", "time", "invalid", "unknown", "unexpected", "exceed", "kill", "fault"),
    *("corrupt", "lock", "missing", "exists", "reset", "unreachable", "broken", "out of", "died"),
    *(
        "conflict",
        "many",
        "violat",
        "forbidden",
        "unauthori",
        "quota",
        "read-only",
        "expired",
        "reject",
    ),
)
"""Lower-case texts, one of which most lines that can explain a failure contain."""
GROUP_GAP_MAX: Final = 4
"""The most lines from one error to the next of the same group."""
EXAMINED_CHARS_MAX: Final = 1_000

_REASON: Final = re.compile(
    r"no such \w+|not found|(?:does not|doesn't|do not) exist|already (?:exists|locked|in use)"
    r"|denied|refused|unreachable|no route|reset by|broken pipe|timed? ?out\b(?![=:] ?\d)"
    r"|no space left|quota|read-only file|too many|out of memory|file exists"
    r"|not a directory|is a directory|is locked|deadlock|unauthori[sz]ed|forbidden|violat"
    r"|syntax error|unexpected (?:end|eof|token)|unbound variable|(?:not|can't) resolve"
    r"|has changed and|not known|\bexpired\b|\brejected\b|not permitted|mismatch"
    r"|not in \w+ format|corrupt|\binvalid\b|wrong password|authentication fail"
    r"|verification failed|segmentation fault|\bkilled\b|division by zero|can't locate"
    r"|(?:can't|cannot|couldn't|could not) find|(?-i:\bE(?:NOENT|ACCES|NOSPC|CONN[A-Z]+)\b)",
    re.IGNORECASE,
)
_EXCEPTION: Final = re.compile(
    r"^(?:Exception in thread \"[^\"]*\" |Caused by: |\s*\[cause\]: |Uncaught |E {3})?"
    r"(?:panic: |[\w$.]*(?:Error|Exception|Interrupt)(?: \[\w+\])?(?:: |$)"
    r"|(?:[a-z_]\w*\.)+[A-Z]\w+: )(?<!^Error: )"
)
_MARKER: Final = re.compile(
    r"\b(?:ERROR|FATAL|CRITICAL|SEVERE|PANIC)\b|^curl: \(\d+\)|\bORA-\d+|\bERR!|^CONFLICT\b"
    r"|(?i:(?<![\w./-])(?:error|fatal|panic)(?: ?[(\[][^:]*[)\]]| near line \d+| \w*\d+)?: "
    r"|level\"?[=:] ?\"?(?:error|fatal|critical))"
)
_TROUBLE: Final = re.compile(
    r"(?<![\w./-])(?:cannot|can't|could not|couldn't|did not|unable to|failed|failure|error|died"
    r"|missing|unknown|unexpected|exceeded|aborted|aborting|incomplete)(?![\w/-]|\.\w)",
    re.IGNORECASE,
)
_HARMLESS: Final = re.compile(
    r"^\s+at |^\s+File \"|^\s*\d*\s+\| |^\s*(?:DETAIL|CONTEXT|HINT|LINE \d+|Traceback)\b|^\++ "
    r"|\b(?:INFO|DEBUG|TRACE|NOTICE|WARN|WARNING)\b|\w+Warning: "
    r"|(?i:\b(?:warning|note|hint|detail): |level\"?[=:] ?\"?(?:info|debug|warn)"
    r"|\bretrying\b|will retry|\bignor(?:ed|ing)\b|\bskipping\b|\bcontinuing\b|falling back"
    r"|unable to do partial parsing|using (?:the )?default|\boptional\b)"
)
_NO_ERRORS: Final = re.compile(
    r"\b(?:0|no|zero|without) (?:errors?|fail\w+|invalid|missing|corrupt\w*|rejected|expired)\b"
    r"|\b(?:errors?|fail\w+|invalid|missing|rejected|expired)\"? ?[=:] ?(?:0|none|null|false)\b",
    re.IGNORECASE,
)
_SUMMARY: Final = re.compile(
    r"^\S*make(?:\[\d+\])?: (?:\*\*\* \[|Target )|^rsync error: |previous errors|see above"
    r"|transaction is aborted|\bexit(?:ed|ing)? (?:with |now|status|code|\d)|non-zero exit"
    r"|\b(?:status|rc|code)[ =]\d{1,3}\)?\.?$(?<![45]\d\d)|child returned status|giving up"
    r"|(?<![\w:.,-])\d+ (?:\w+ )?(?:errors?|failed|failures?)\b|compilation (?:aborted|terminated)",
    re.IGNORECASE,
)
_GIVES_UP: Final = re.compile(r"[,;:-] (?:aborting|exiting|giving up)\W*$", re.IGNORECASE)
_PATH: Final = re.compile(r"/[\w./-]+")
_COUNT: Final = re.compile(r"(?:^|[:,] )\d+ (?:\w+ ){0,2}(?:rejected|expired|invalid)\b")
_FAILED_CHILD: Final = re.compile(r"non-zero exit|Command failed|exit(?:ed with)? (?:code|status)")
_PROGRAM: Final = re.compile(r"(?!(?i:error|fatal))[A-Za-z_./][\w./-]*:")
_PROGRAM_MESSAGE: Final = re.compile(r"[\w./-]+(?:\[\d+\])?: \S| at \S+ line \d+")


class CandidateLine(NamedTuple):
    """A line of a log without colours. `number` counts from 1."""

    number: int
    text: str
    is_stderr: bool = False


class _Grade(IntEnum):
    HARMLESS = 0
    PLAIN = 1
    SUMMARY = 2
    MESSAGE = 3
    """A program's message on standard error, such as `tar: short read`."""
    TROUBLE = 4
    """It says that something failed, but not why."""
    REASON = 5
    """It has a well-known reason, but is not marked as an error."""
    ERROR = 6


def find_error_line(lines: Sequence[CandidateLine]) -> CandidateLine | None:
    """Return the line that best explains a failure, or None if none can."""
    graded = [
        (_grade(line), line)
        for line in (line._replace(text=line.text[:EXAMINED_CHARS_MAX]) for line in lines)
    ]
    best = max((grade for grade, _ in graded), default=_Grade.HARMLESS)
    if best is _Grade.HARMLESS:
        return None
    finalists = [line for grade, line in graded if grade is best]
    chosen = finalists[-1]
    if best is _Grade.PLAIN:
        chosen = next((line for line in reversed(finalists) if line.is_stderr), chosen)
    elif _EXCEPTION.match(chosen.text):
        exceptions = [line for line in finalists if _EXCEPTION.match(line.text)]
        chosen = next((line for line in reversed(exceptions) if not _is_vague(line.text)), chosen)
    else:
        related = [line for grade, line in graded if grade >= min(best, _Grade.REASON)]
        chosen = _first_of_group(related, chosen)
        if program := _PROGRAM.match(chosen.text):  # its later errors often follow from its first
            own = (line for line in finalists if line.text.startswith(program[0]))
            chosen = _first_of_group(related, next(own, chosen))
    return chosen._replace(text=chosen.text.strip())


def is_exception(line: str) -> bool:
    """Return whether a line begins with the type of an exception."""
    return bool(_EXCEPTION.match(line))


def is_failed_child(message: str) -> bool:
    """Return whether an exception's message only reports the exit status of another program."""
    return bool(_FAILED_CHILD.search(message))


def is_marked_error(line: str) -> bool:
    """Return whether a program has labelled a line as an error, and says more than that."""
    text = line[:EXAMINED_CHARS_MAX]
    return bool(_MARKER.search(text)) and _grade(CandidateLine(0, text)) is _Grade.ERROR


def is_trouble(line: CandidateLine) -> bool:
    """Return whether a line has any sign of a failure."""
    return _grade(line) > _Grade.PLAIN


def signature(line: str) -> str:
    """Return what a line has in common with the same line of another run, or "" if it is empty.

    Masking alone would confuse "0 errors" with "3 errors", and errors about different files.
    """
    text = line[:EXAMINED_CHARS_MAX].strip()
    grade = _grade(CandidateLine(0, text))
    paths = _PATH.findall(re.sub(r"\d", "", text)) if grade >= _Grade.TROUBLE else ()
    return text and " ".join((mask(text), grade.name, *paths))


def _first_of_group(lines: Sequence[CandidateLine], last: CandidateLine) -> CandidateLine:
    """Return the line from which `last` follows, preferring one that gives a reason."""
    group = [last]
    for line in reversed(lines):
        if 0 < group[-1].number - line.number <= GROUP_GAP_MAX:
            group.append(line)
    exception = next((line for line in group if _EXCEPTION.match(line.text)), None)
    if exception:
        return exception
    group.reverse()
    if _MARKER.search(group[0].text):
        return group[0]
    reasons = [line for line in group if _REASON.search(line.text)] or group
    return next((line for line in reasons if _MARKER.search(line.text)), reasons[0])


def _is_vague(error: str) -> bool:
    """Return whether the message after an error's label says that something failed, but not why."""
    label = _EXCEPTION.match(error) or _MARKER.match(error)
    message = error[label.end() if label else 0 :].lstrip(":] ")
    return ":" not in message and bool(_TROUBLE.search(message)) and not _REASON.search(message)


def _grade(line: CandidateLine) -> _Grade:
    text = _NO_ERRORS.sub("", line.text)
    if _EXCEPTION.match(text):
        return _Grade.SUMMARY if _FAILED_CHILD.search(text) else _Grade.ERROR
    marker, harmless = _MARKER.search(text), _HARMLESS.search(text)
    if not text.strip() or (harmless and not (marker and marker.start() < harmless.start())):
        return _Grade.PLAIN if _GIVES_UP.search(text) else _Grade.HARMLESS
    if text.startswith("    ") and not marker:  # source code or a detail
        return _Grade.HARMLESS
    is_count = _COUNT.search(text) and not marker
    if _REASON.search(text) and not (is_count or text.startswith("rsync error")):
        return _Grade.ERROR if marker else _Grade.REASON
    if _SUMMARY.search(text):
        return _Grade.SUMMARY
    if marker:
        return _Grade.TROUBLE if _is_vague(text[marker.start() :]) else _Grade.ERROR
    is_message = line.is_stderr and _PROGRAM_MESSAGE.search(text)
    if _TROUBLE.search(text):
        return _Grade.TROUBLE if line.is_stderr or ": " in text else _Grade.SUMMARY
    return _Grade.MESSAGE if is_message else _Grade.PLAIN
