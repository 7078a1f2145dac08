"""The cause of a failure: the text that a person would point to, with what varies masked."""

from __future__ import annotations

import re
from enum import Enum, auto
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple

from engine.model.runs.cause_block import SEPARATOR, find_cause_in_text
from engine.model.runs.execution import AttemptOutcome
from engine.model.runs.http_errors import response_message, status_error
from engine.model.runs.log_text import data_paths, mask
from engine.model.runs.report import NO_REPORT
from engine.model.runs.signals import killing_signal
from engine.model.runs.vague_text import is_progress, names_nothing

if TYPE_CHECKING:
    from engine.model.runs.execution import AttemptResult

LOG_METHODS: Final = ("RUN", "PING")
"""The request methods of commands and heartbeats, whose response is the excerpt of a log."""
CAUSE_CHARS_MAX: Final = 300
_PROGRAM_NAME: Final = re.compile(r"^(?:psql|pg_\w+): (?=error: )")
"""The clients of PostgreSQL report the same errors, each under its own name."""
LOCATION_DEPTH: Final = 2
"""How many folders of a path tell its disk or its project, as in `/mnt/feed` or `/home/ann`."""
_FILE_ERROR: Final = re.compile(
    r"no such file|not found|(?:does not|doesn't) exist|(?:cannot|can't) (?:cd|find)"
    r"|permission denied",
    re.IGNORECASE,
)
_PLURAL: Final = re.compile(r"(<n> [a-z]{3,})s\b")


class CauseKind(Enum):
    """How much a cause says about why a run failed."""

    REASON = auto()
    """It names what went wrong, so jobs that have it are related."""
    SYMPTOM = auto()
    """An exit status, a signal, a timeout, a heading or a count. Unrelated jobs can have it."""
    FALSE_CONDITION = auto()
    """The work ended normally, but did not meet a condition of its job."""


class Cause(NamedTuple):
    """Why a run failed. Equal failures have the same `masked` text. `line` is the original."""

    masked: str
    line: str
    kind: CauseKind = CauseKind.REASON

    @classmethod
    @lru_cache(maxsize=256)  # an outage repeats one error for many runs
    def of_line(cls, line: str, kind: CauseKind | None = None) -> Cause:
        """Return the cause with a text. Without a `kind`, the text itself is judged."""
        examined = line[: 4 * CAUSE_CHARS_MAX]
        main, separator, details = _PROGRAM_NAME.sub("", mask(examined)).partition(SEPARATOR)
        # "Got 1 result" and "Got 10 results" are details of the same failure.
        masked = main + separator + _PLURAL.sub(r"\1", details)
        kind = kind or (CauseKind.SYMPTOM if names_nothing(examined) else CauseKind.REASON)
        return cls(shortened(masked), shortened(line), kind)

    @property
    def is_explained(self) -> bool:
        """Whether the cause says more than that a run failed."""
        return self.kind is not CauseKind.SYMPTOM

    @property
    def location(self) -> str:
        """The top folders of the file that is missing or forbidden, or "" for any other cause.

        Files in different locations are missing for different reasons. Those in one location are
        missing together if their disk is not mounted.

        >>> Cause.of_line("cat: /mnt/feed/2027/orders.csv: No such file or directory").location
        'mnt/feed'
        """
        paths = data_paths(self.line) if _FILE_ERROR.search(self.line) else []
        if not paths:
            return ""
        *folders, name = re.split(r"[/\\]+", paths[0].strip("/"))
        if "." not in name:  # it is probably a folder too
            folders.append(name)
        is_temporary = folders[:1] == ["tmp"]  # its folders have random names
        return "/".join(map(mask, folders[: 1 if is_temporary else LOCATION_DEPTH]))

    @property
    def is_false_condition(self) -> bool:
        """Whether a success condition was false, which unrelated jobs can have in common."""
        return self.kind is CauseKind.FALSE_CONDITION


def cause_of(result: AttemptResult, method: str) -> Cause:
    """Return the cause of an attempt that did not succeed. `method` is that of its job."""
    report, error = result.report or NO_REPORT, " ".join(result.error.split())
    if result.is_definite:
        return Cause.of_line(error, CauseKind.FALSE_CONDITION)
    if method == "RUN" and (signal := killing_signal(result.status_code)):
        return cause_of_signal(signal, report.peak_memory_bytes)
    # A result that is rebuilt from the history has its error as its cause if it had no other.
    if report.cause_line and report.cause_line != error:
        return _cause_in_log(report.cause_line)
    if result.outcome is AttemptOutcome.TIMEOUT:
        return Cause.of_line(error, CauseKind.SYMPTOM)
    has_failed_by_itself = method == "PING" or (method == "RUN" and result.status_code != 0)
    if has_failed_by_itself:
        was_log_searched = report.log is not None and not report.log.missing_bytes
        block = None if was_log_searched else find_cause_in_text(result.response)
        return _cause_in_log(block.text) if block else Cause.of_line(error, CauseKind.SYMPTOM)
    if error == status_error(result.status_code) and (message := response_message(result.response)):
        return Cause.of_line(f"{error}: {message}")
    return Cause.of_line(error)


@lru_cache(maxsize=256)
def _cause_in_log(block: str) -> Cause:
    is_only_progress = SEPARATOR not in block and is_progress(block)
    return Cause.of_line(block, CauseKind.SYMPTOM if is_only_progress else None)


def shortened(text: str) -> str:
    """Cut a text to the length of a cause."""
    return text if len(text) <= CAUSE_CHARS_MAX else f"{text[: CAUSE_CHARS_MAX - 1]}…"


def cause_of_signal(signal: str, peak_memory_bytes: int | None) -> Cause:
    """Return the cause of a killed process. Its memory varies, so it is left out of `masked`."""
    masked = line = f"killed by {signal}"
    if peak_memory_bytes:
        line += f" at a peak memory of {peak_memory_bytes / 2**20:,.0f} MiB"
    return Cause(masked, line, CauseKind.SYMPTOM)
