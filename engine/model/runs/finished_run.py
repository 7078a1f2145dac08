"""Parsing and validation of runs that finished in another system and are being imported.

The functions are pure: the caller passes the current time, and job names are not looked up.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from msgspec import structs

from engine.core.clock import SECOND_US, from_datetime, rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.runs.cause_block import find_cause_in_text
from engine.model.runs.execution import Status, Trigger
from engine.model.runs.report import NO_REPORT, AttemptReport
from engine.model.validation.hints import shown

FIELDS: Final = (
    "job_id",
    "job_name",
    "namespace",
    "scheduled_time",
    "due_time",
    "started_at",
    "completed_at",
    "status",
    "attempts",
    "status_code",
    "error",
    "trigger",
    "run_id",
    "metrics",
    "cpu_ms",
    "peak_memory_bytes",
)
STATUSES: Final = tuple(s.value for s in Status if s not in (Status.PENDING, Status.RUNNING))
TRIGGERS: Final = tuple(trigger.value for trigger in Trigger)
NAME_MAX: Final = 128
ERROR_MAX: Final = 2_000
RUN_ID_MAX: Final = 500
NUMBER_MAX: Final = 1_000_000
USAGE_MAX: Final = 10**15
CLOCK_SKEW_MAX_US: Final = 60 * SECOND_US
_JOINERS: Final = dict.fromkeys((0x200C, 0x200D))
"""Zero-width joiners and non-joiners, which occur in Persian and Hindi words and in emoji."""
_TIME_HINT: Final = "an RFC 3339 time with a UTC offset, such as 2026-01-31T09:00:00Z"


@dataclass(frozen=True, slots=True, kw_only=True)
class FinishedRun:
    """A finished run that is imported from another system.

    Attributes:
        job_id: set if the job was identified by its ID.
        run_id: the other system's identifier, which distinguishes runs with the same job and time.
        is_fire_time: whether `scheduled_us` was given explicitly. A job has only one run per fire
            time.
        due_us: the fire time to store instead of `scheduled_us`, which still identifies the run.
        report: the run's metrics, resource usage and cause, if any are known.
    """

    namespace: str
    name: str
    scheduled_us: Instant
    started_us: Instant | None
    completed_us: Instant
    status: Status
    trigger: Trigger = Trigger.SCHEDULE
    attempts: int = 1
    status_code: int = 0
    error: str = ""
    job_id: str = ""
    run_id: str = ""
    is_fire_time: bool = False
    due_us: Instant | None = None
    report: AttemptReport | None = None


def parse_finished(document: object, now_us: Instant) -> FinishedRun:
    """Parse and validate a document that describes a finished run.

    `scheduled_time` defaults to the start time, or to the completion time if the start is unknown.

    >>> parse_finished({"job_name": "shop/orders", "status": "success",
    ...     "completed_at": "2026-01-31T09:00:00Z"}, 1 << 60).namespace
    'shop'

    Args:
        document: an object with the fields in `FIELDS`.
        now_us: the current time. Runs must have ended by then, allowing one minute of clock skew.

    Raises:
        InvalidDocument: lists every problem in the document.
    """
    if not isinstance(document, Mapping):
        raise InvalidDocument(
            [Problem("", "the imported run is not an object", 'such as {"job_name": ...}')]
        )
    reader = _Reader(document)
    job_id, space, name = reader.job()
    completed = reader.time("completed_at")
    if completed is None:
        reader.add_problem(
            "completed_at", "is missing", "give the time when it ended: " + _TIME_HINT
        )
    started = reader.time("started_at")
    scheduled = reader.time("scheduled_time")
    due = reader.time("due_time")
    if due is not None and completed is not None and due > _first(started, completed):
        reader.add_problem("due_time", "is after the start of the run", "leave it out")
    status = reader.choice("status", STATUSES, None)
    trigger = reader.choice("trigger", TRIGGERS, Trigger.SCHEDULE.value)
    attempts = reader.number("attempts", 0 if started is None else 1)
    status_code = reader.number("status_code", 0)
    error = reader.text("error")
    run_id = reader.text("run_id")
    if len(run_id) > RUN_ID_MAX:
        reader.add_problem(
            "run_id", f"is longer than {RUN_ID_MAX} characters", "use a short name or number"
        )
    report = reader.report()
    has_failed = status in (Status.FAILED, Status.UNKNOWN)
    # An error of one line is its own cause. A longer one is the output of a program.
    if has_failed and "\n" in error.strip() and (block := find_cause_in_text(error)):
        report = structs.replace(report or NO_REPORT, cause_line=block.text)
    if completed is not None:
        reader.check_time_order(scheduled, started, completed, now_us)
    if reader.problems or completed is None:
        raise InvalidDocument(reader.problems)
    return FinishedRun(
        job_id=job_id,
        namespace=space,
        name=name,
        scheduled_us=_first(scheduled, started, completed),
        started_us=started,
        completed_us=completed,
        status=Status(status),
        trigger=Trigger(trigger),
        attempts=attempts,
        status_code=status_code,
        run_id=run_id,
        is_fire_time=scheduled is not None,
        due_us=due,
        report=report,
        error=_shortened_error(error),
    )


def _shortened_error(error: str) -> str:
    """Cut a long error in the middle, because a traceback ends with its exception."""
    if len(error) <= ERROR_MAX:
        return error
    half = ERROR_MAX // 2
    return f"{error[: half - 1]}…{error[-half:]}"


def _first(*instants: Instant | None) -> Instant:
    return next(instant for instant in instants if instant is not None)


class _Reader:
    """Reads the fields of a finished run's document and collects validation problems."""

    def __init__(self, document: Mapping[Any, Any]):
        self.document = document
        self.problems = [
            Problem(shown(key), "is not a known field", "one of " + ", ".join(FIELDS))
            for key in document
            if key not in FIELDS
        ]

    def add_problem(self, field: str, reason: str, hint: str = "") -> None:
        self.problems.append(Problem(field, reason, hint))

    def text(self, field: str) -> str:
        value = self.document.get(field)
        if value is None:
            return ""
        if not isinstance(value, str):
            self.add_problem(field, f"{shown(value)} is not text", "a string")
            return ""
        return value

    def job(self) -> tuple[str, str, str]:
        job_id, name, space = (self.text(key) for key in ("job_id", "job_name", "namespace"))
        if job_id:
            return job_id, space or "default", name
        if not name.strip():
            self.add_problem(
                "job_name", "is missing", "give the job's name, or job_id for a job in this cluster"
            )
            return "", "", ""
        if "/" in name and not space:
            # The name is a full one, such as `billing/invoices`.
            space, _, name = name.partition("/")
        for field, text in (("job_name", name), ("namespace", space or "default")):
            is_printable = text.translate(_JOINERS).isprintable()
            if not 1 <= len(text) <= NAME_MAX or "/" in text or not is_printable:
                hint = f"use 1 to {NAME_MAX} printable characters and no slash"
                self.add_problem(field, f"{shown(text)} is not a name", hint)
        return "", space or "default", name

    def time(self, field: str) -> Instant | None:
        value = self.document.get(field)
        if value is None or value == "":
            return None
        try:
            return from_datetime(datetime.fromisoformat(value))
        except ValueError, TypeError, OverflowError:
            self.add_problem(field, f"{shown(value)} is not a time", _TIME_HINT)
            return None

    def choice(self, field: str, choices: tuple[str, ...], default: str | None) -> str:
        value = self.document.get(field)
        if value in (None, "") and default is not None:
            return default
        if value not in choices:
            reason = "is missing" if value in (None, "") else f"{shown(value)} is not a {field}"
            self.add_problem(field, reason, "one of " + ", ".join(choices))
            return ""
        return str(value)

    def number(self, field: str, default: int) -> int:
        value = self.document.get(field)
        if value is None:
            return default
        if not isinstance(value, int) or isinstance(value, bool) or not 0 <= value <= NUMBER_MAX:
            self.add_problem(field, f"{shown(value)} is not a count", f"0 to {NUMBER_MAX}")
            return default
        return value

    def report(self) -> AttemptReport | None:
        """Return the run's numbers. A metric that is not a number becomes a warning."""
        metrics = self.document.get("metrics") or {}
        if not isinstance(metrics, Mapping):
            self.add_problem("metrics", "is not an object", 'such as {"rows": 120}')
            return None
        cpu_ms, memory = self._usage("cpu_ms"), self._usage("peak_memory_bytes")
        if not metrics and cpu_ms is None and memory is None:
            return None
        return AttemptReport(
            cpu_us=None if cpu_ms is None else round(cpu_ms * 1000),
            peak_memory_bytes=None if memory is None else round(memory),
        ).with_metrics((str(name), str(value)) for name, value in metrics.items())

    def _usage(self, field: str) -> float | None:
        value = self.document.get(field)
        if value is None or (type(value) in (int, float) and 0 <= value <= USAGE_MAX):
            return value
        self.add_problem(field, f"{shown(value)} is not an amount", "a number of at least 0")
        return None

    def check_time_order(
        self, scheduled: Instant | None, started: Instant | None, completed: Instant, now: Instant
    ) -> None:
        if completed < 0:
            self.add_problem("completed_at", "is before 1970", "give the time when it ended")
        if completed > now + CLOCK_SKEW_MAX_US:
            reason = f"{rfc3339(completed)} is in the future"
            self.add_problem("completed_at", reason, "only finished runs can be imported")
        if started is not None and not 0 <= started <= completed:
            self.add_problem(
                "started_at", "is after the end of the run", "started_at <= completed_at"
            )
        if scheduled is not None:
            latest = completed if started is None else started + CLOCK_SKEW_MAX_US
            if not 0 <= scheduled <= latest:
                hint = "scheduled_time <= started_at"
                self.add_problem("scheduled_time", "is after the start of the run", hint)
