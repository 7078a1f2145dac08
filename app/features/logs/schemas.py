"""API models for the logs of runs."""

from __future__ import annotations

from typing import Literal

from app.api.envelope import ResponseModel
from app.features.executions.schemas import Status

LogState = Literal["running", "copying", "complete", "incomplete", "excerpt"]


class LogStatus(ResponseModel):
    """Which log was read, and how much of it there is."""

    attempt: int
    """The attempt that wrote the log. 0 if none has begun."""
    attempts: int
    """The number of the run's attempts that have begun."""
    status: Status
    """The status of the run."""
    state: LogState
    """The log can still grow while it is `running` or `copying`. An `excerpt` is the stored
    response of an attempt that has no log.
    """
    notice: str
    """An explanation of any missing part."""
    size_bytes: int


class LogLine(ResponseModel):
    """One line of a log, with its ANSI colour codes."""

    number: int
    """The line's position in the log, from 1."""
    offset: int
    """The position of its first byte."""
    at: str
    stream: Literal["stdout", "stderr", "notice"]
    """A notice is from Chronos."""
    text: str
    is_truncated: bool
    """Whether the line is longer than `text`, which has at most 10,000 bytes."""


class LogLines(LogStatus):
    """Some lines of a log."""

    line_count: int
    lines: list[LogLine]
    next_start: int | None
    """The `start` with which to continue. Null at the end of the log."""


class LogBytes(LogStatus):
    """A range of a log, exactly as it was written, apart from redaction."""

    data: str
    """The bytes in Base64."""
    started_us: int
    """The time of the log's first byte, or 0. If it changes, read the log again from its start."""


class NewLine(LogLine):
    """A line that recent successful runs did not have."""

    count: int
    """How many lines differ from it only in times, numbers, paths and IDs, including itself."""


class NewLines(LogStatus):
    """The lines of a log that the job's recent successful runs did not have."""

    compared_with: list[str]
    """The IDs of those runs. Without any, no line counts as new."""
    lines: list[NewLine]
    """The first and the last of the new lines, in order."""
    total: int
    """The number of distinct new lines."""
    is_partial: bool
    """Whether a log was too large to compare all of it."""


class LogMatch(LogLine):
    """A line that a search has found."""

    execution_id: str
    job: str
    """The run's job, as `namespace/name`."""
    attempt: int
    scheduled_time: str


class LogMatches(ResponseModel):
    """The matching lines in the logs of some runs, newest run first."""

    matches: list[LogMatch]
    runs_searched: int
    notices: list[str]
    """The logs that were not searched to their end, each with the reason."""
    next_cursor: str | None


class Output(ResponseModel):
    """The latest output of a command."""

    attempt: int
    """The attempt that wrote this output. 0 if the run has none."""
    text: str
    next: str
    """Cursor to send as `after` to get the output that follows."""
    missed: bool
    """Whether earlier output was left out, because there was more than 64 KiB."""
    status: Status
    node_id: str
    """The node that runs or ran the command."""
