"""Converts the rows of another system's history file to runs for import, without I/O.

It combines the column mapping, the parsing of times and numbers, and the mapping of status words.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any, Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from app.client.columns import DATES, DURATIONS, GUESSES, IGNORED, USAGE, Plan, make_plan
from app.client.outcomes import GOING_ON, OVER, STATUS_WORDS, STATUSES, plain, status_of
from app.client.row_values import RowValues
from app.client.run_times import TIMES, RunTimes
from app.client.titles import agrees_with, is_exact_zone, split_possible_zone, split_zone
from app.formats.spelled import (
    Order,
    Sign,
    Spelling,
    Unreadable,
    is_time_of_day,
    moment,
    number_of,
    order_of,
    shown,
)
from engine.core.errors import InvalidDocument, Problem

__all__ = [
    "DURATIONS",
    "GUESSES",
    "IGNORED",
    "STATUS_WORDS",
    "Plan",
    "Reading",
    "make_plan",
    "own_words",
    "settled",
    "to_document",
    "zone_note",
    "zone_of",
]

_TRIGGER_WORDS: Final = {
    **dict.fromkeys(("schedule", "scheduled", "cron", "timer", "backfill"), "schedule"),
    **dict.fromkeys(("manual", "user", "cli", "api", "web", "ui"), "manual"),
    **dict.fromkeys(("replay", "retry", "rerun"), "replay"),
    **dict.fromkeys(("event", "webhook", "asset_triggered", "dataset_triggered"), "event"),
    **dict.fromkeys(("workflow", "upstream", "parent"), "workflow"),
}
_EXIT: Final = re.compile(r"([0-9]+):[0-9]+")  # Slurm's format: the exit code and the signal
_SLURM_STEP: Final = re.compile(r"[0-9][0-9_+]*\.(?:batch|extern|interactive|[0-9+]+)")
_ROUNDED: Final = re.compile(r"\d(?:[.,]\d+)?E\+\d+")
_WHOLE: Final = re.compile(r"\d+\.0")
_FLAGS: Final = frozenset({"success", "succeeded", "successful", "is_success"})
_HTTP: Final = range(100, 600)
_AMOUNT_MAX: Final = 1 << 63


@dataclass(frozen=True, slots=True)
class Reading:
    """Options for interpreting ambiguous values in a history file.

    Attributes:
        zone: the time zone of timestamps that do not include one.
        job: the job name of rows that have none.
        namespace: the namespace of jobs that are named without one.
        dates: the order of day and month in dates such as 03/04/2026; "" if unknown.
        decimal: the decimal separator; "" if unknown.
        commas: whether other parts of the file suggest that the decimal separator is a comma.
        words: the user's own status words, each with the status that it means.
        only_namespace: the only namespace whose jobs the node may match.
        job_mapping: the job that the user chose for a job name in the file.
        seen: counts each pair of status word and the status that it was read as.
    """

    zone: ZoneInfo = field(default_factory=lambda: ZoneInfo("UTC"))
    job: str = ""
    namespace: str = ""
    dates: Order = ""
    decimal: Sign = ""
    commas: bool = False
    words: Mapping[str, str] = field(default_factory=dict)
    seen: Counter[tuple[str, str]] = field(default_factory=Counter, compare=False)
    only_namespace: str = ""
    job_mapping: Mapping[str, str] = field(default_factory=dict)

    @property
    def spelling(self) -> Spelling:
        """The options for parsing times and numbers."""
        return Spelling(self.zone, self.dates, self.decimal, self.commas)


def settled(rows: Iterable[Mapping[str, Any]], plan: Plan, reading: Reading) -> Reading:
    """Return the options with the date order that the file proves, such as by 13/04/2026.

    Only files with dates in this format are scanned in full. If a file proves both orders, the
    order stays unknown.
    """
    columns = [plan.columns[name] for name in (*TIMES, *DATES.values()) if name in plan.columns]
    if reading.dates or not columns:
        return reading
    proven: set[Order] = set()
    for row in rows:
        orders = [order for name in columns if (order := order_of(row.get(name))) is not None]
        values = (row.get(name) for name in columns)
        if (
            not orders
            and not proven
            and any(value and not is_time_of_day(value) for value in values)
        ):
            return reading  # the file uses another date format
        proven.update(order for order in orders if order)
    return replace(reading, dates=proven.pop()) if len(proven) == 1 else reading


def zone_note(rows: Iterable[Mapping[str, Any]], plan: Plan, reading: Reading) -> str:
    """Return a note on the time zone assumed for timestamps without one, or "" if none.

    The note names each column title that suggests another zone.
    """
    zone = reading.zone
    local = _fields_with_local_times(rows, plan, reading)
    notes = [
        f"{plan.columns[target]!r} is read as {zone.key}"
        for target in local
        if (name := plan.zones[target]) and not is_exact_zone(name) and agrees_with(name, zone)
    ]
    if all(plan.zones[target] for target in local):
        return "; ".join(notes)
    titles = [plan.columns[name] for name in (*TIMES, *DATES.values()) if name in plan.columns]
    doubts = []
    for title in (*titles, *plan.unused_times.values()):
        if (name := split_zone(title)[1]) and not agrees_with(name, zone):
            doubts.append(f"{title!r} names another zone")
        elif split_possible_zone(title)[1]:
            doubts.append(f"{title!r} may name a time zone that is not recognized")
    note = f"times without a time zone are read as {zone.key}"
    if doubts:
        note += f", but {' and '.join(doubts)}; if they are in that zone, specify it"
    return "; ".join([*notes, note])


def _fields_with_local_times(
    rows: Iterable[Mapping[str, Any]], plan: Plan, reading: Reading
) -> list[str]:
    """Return the time fields that have a value whose zone is in neither its cell nor its row."""
    elsewhere = replace(reading.spelling, zone=ZoneInfo("Pacific/Kiritimati"))
    local: set[str] = set()
    for row in rows:
        has_zone = RowValues(row, plan.columns).quantity("timezone")
        for target in TIMES:
            if target in local or (has_zone and not plan.zones[target]):
                continue
            value = row.get(plan.columns[target]) if target in plan.columns else None
            dated = f"2000-01-01 {value}" if is_time_of_day(value) else value
            with suppress(Unreadable):
                if dated and moment(dated, reading.spelling) != moment(dated, elsewhere):
                    local.add(target)
    return [target for target in TIMES if target in local]


def to_document(values: Mapping[str, Any], plan: Plan, reading: Reading) -> dict[str, Any]:
    """Convert a file row to the run document that the history import API accepts.

    Raises:
        InvalidDocument: lists every value that cannot be read, by column.
    """
    row = _Row(values, plan, reading)
    scheduled, started, completed = RunTimes(row, plan, row.spelling).read()
    status = row.status()
    if completed is None and not row.problems:
        row.refuse(
            "completed_at",
            "contains no time",
            "provide the run's end time, or its start time and duration",
        )
    document = {
        "scheduled_time": _iso(scheduled),
        "due_time": _iso(row.due_time(scheduled, started or completed)),
        "started_at": _iso(started),
        "completed_at": _iso(completed),
        "status": status,
        "attempts": row.count("attempts"),
        "status_code": row.http_status(),
        "error": row.text("error") or (row.exit_error() if status == "failed" else ""),
        "trigger": _TRIGGER_WORDS.get(plain(row.text("trigger")), "schedule"),
        "run_id": row.run_id(),
        "metrics": row.metrics(plan) or None,
        **row.usage(),
    }
    if row.problems:
        raise InvalidDocument(row.problems)
    present = {key: value for key, value in document.items() if value not in ("", None)}
    return job_fields(values, plan, reading) | present


def job_fields(values: Mapping[str, Any], plan: Plan, reading: Reading) -> dict[str, str]:
    """Return the fields of a row's run document that name its job."""
    row = RowValues(values, plan.columns)
    name = row.text("job_name") or reading.job
    fields = {
        "job_id": row.text("job_id"),
        "job_name": name,
        "namespace": row.text("namespace") or ("" if "/" in name else reading.namespace),
    }
    group = {"job_group": row.text("job_group")} if "job_group" in plan.columns else {}
    return {key: value for key, value in fields.items() if value} | group


def is_slurm_step(values: Mapping[str, Any]) -> bool:
    """Return whether a row of Slurm's `sacct` is a step of a job, which has a row of its own."""
    if "JobName" not in values:
        return False
    if job_id := values.get("JobID") or values.get("JobIDRaw"):
        return bool(_SLURM_STEP.fullmatch(str(job_id)))
    is_slurm = bool(_EXIT.fullmatch(str(values.get("ExitCode"))))
    return is_slurm and values["JobName"] in ("batch", "extern", "interactive")


def own_words(given: Iterable[str]) -> dict[str, str]:
    """Parse the user's `WORD=status` options into a mapping from word to run status.

    >>> own_words(["Ended yellow=success"])
    {'ended_yellow': 'success'}

    Raises:
        InvalidDocument: an option is not in this format, or names an unknown status.
    """
    words = {}
    for text in given:
        word, _, status = text.rpartition("=")
        if not word.strip() or status.strip() not in STATUSES:
            hint = f"write WORD=status, where the status is one of {', '.join(STATUSES)}"
            raise InvalidDocument(
                [Problem("status", f"{text[:60]!r} is not in the format WORD=status", hint)]
            )
        words[plain(word)] = status.strip()
    return words


def zone_of(name: str) -> ZoneInfo:
    """Return the time zone with the given IANA name.

    Raises:
        InvalidDocument: no time zone has this name.
    """
    try:
        return ZoneInfo(name)
    except ZoneInfoNotFoundError, ValueError, OSError:
        problem = Problem(
            "timezone",
            f"{name!r} is not a known time zone",
            "use an IANA name, such as Europe/Paris",
        )
        raise InvalidDocument([problem]) from None


class _Row(RowValues):
    """Reads a history row's outcome, counts and run ID."""

    def __init__(self, values: Mapping[str, Any], plan: Plan, reading: Reading):
        super().__init__(values, plan.columns)
        self._reading = reading
        self.spelling = reading.spelling

    def due_time(self, scheduled: datetime | None, started: datetime | None) -> datetime | None:
        """Return the later time for which a run waited, such as the end of its data interval.

        The interval of a manual Airflow run ends before its logical date, so it has none.
        """
        if (value := self.quantity("due_time")) is None or started is None:
            return None
        try:
            end = moment(value, self.spelling)
        except Unreadable as error:
            self.refuse("due_time", str(error), error.hint)
            return None
        return end if end <= started and (scheduled is None or scheduled < end) else None

    def run_id(self) -> str:
        """Return the source system's run ID, or "" if a spreadsheet has rounded it.

        Rounded IDs are no longer unique.
        """
        text = self.text("run_id")
        # If a column has missing values, pandas writes its integers as 8001.0.
        if _ROUNDED.fullmatch(text):
            return ""
        return text.removesuffix(".0") if _WHOLE.fullmatch(text) else text

    def metrics(self, plan: Plan) -> dict[str, float | str]:
        """Return the run's metrics. The node turns one that is not a number into a warning."""
        amounts = {name: self._amount(target) for name, target in plan.metrics.items()}
        return {name: amount for name, amount in amounts.items() if amount is not None}

    def usage(self) -> dict[str, float]:
        """Return the run's CPU time and peak memory, where its cells have valid amounts."""
        return {
            name: amount * factor
            for target, (name, factor) in USAGE.items()
            if isinstance(amount := self._amount(target), int | float) and amount >= 0
        }

    def _amount(self, target: str) -> float | str | None:
        """Return a field's number, or else its text, which includes an ambiguous number."""
        if (value := self.quantity(target)) is None:
            return None
        with suppress(Unreadable):
            number = number_of(value, self.spelling)
            if number is not None and abs(number) < _AMOUNT_MAX:
                return int(number) if number == int(number) else float(number)
        return str(value)[:100]

    def count(self, target: str) -> int | None:
        value = self.quantity(target)
        if value is None:
            return None
        try:
            number = number_of(value, self.spelling)
        except Unreadable as error:
            self.refuse(target, str(error), error.hint)
            return None
        if number is None or number != int(number) or not 0 <= number < 10**6:
            self.refuse(target, f"{shown(value)} is not a valid count", "a whole number")
            return None
        return int(number)

    def http_status(self) -> int | None:
        code = self.count("status_code")
        if code and code not in _HTTP:
            hint = "if the column contains process exit codes, map it to exit_code"
            self.refuse("status_code", f"{code} is not an HTTP status code", hint)
        return code

    def status(self) -> str:
        """Return the run's status. If the word only means "finished", prefer the code columns."""
        given = self.text("status")
        if given in ("0", "1") and plain(self._columns["status"]) in _FLAGS:
            given = "true" if given == "1" else "false"
        status = status_of(given, self._reading.words) if given else None
        if given and (status is None or (plain(given) not in OVER)):
            return self._judged(given, status)
        by_code = self._by_code()
        if by_code:
            return by_code
        if given:
            return self._judged(given, status)
        self.refuse("status", "is empty", "provide the run's outcome")
        return ""

    def _judged(self, given: str, status: str | None) -> str:
        if status is None:
            reason, hint = (
                f"{shown(given)} is not a known status",
                f"map it with --status '{given[:40]}=success', or =failed",
            )
            if plain(given) in GOING_ON:
                reason, hint = (
                    f"{shown(given)} means that the run has not finished",
                    "import the run after it has finished",
                )
            elif given.lstrip("-").isdigit():
                reason = f"{given} is a number, not a status word"
                hint = (
                    "if the column contains exit codes or HTTP status codes, map it to "
                    "exit_code or status_code"
                )
            self.refuse("status", reason, hint)
            return ""
        self._reading.seen[given, status] += 1
        return status

    def _by_code(self) -> str:
        """Derive the run's status from its exit code or HTTP status code; "" if it has none."""
        exit_code = self.quantity("exit_code")
        if exit_code is not None:
            text = str(exit_code)
            # Spring Batch writes COMPLETED in this column
            status = status_of(text, self._reading.words)
            if status:
                return self._judged(text, status)
            code = self._exit_status(text)
            if code is None:
                self.refuse(
                    "exit_code", f"{shown(exit_code)} is not an exit code", "a whole number"
                )
                return ""
            return "success" if code == "0" else "failed"
        if self.quantity("status_code") is not None:
            return "success" if 200 <= (self.count("status_code") or 0) < 300 else "failed"
        return ""

    def exit_error(self) -> str:
        """Return the error that a nonzero exit code stands for, or "" if the row has none.

        The history has no field for exit codes, so they are stored as errors, as for commands.
        """
        exit_code = self.quantity("exit_code")
        code = None if exit_code is None else self._exit_status(str(exit_code))
        return "" if code in (None, "0") else f"exit status {code}"

    def _exit_status(self, text: str) -> str | None:
        """Return an exit code in decimal, or None if the text is not an exit code.

        Slurm's `CODE:SIGNAL` is kept if it has a signal.
        """
        slurm = _EXIT.fullmatch(text)
        if slurm and not text.endswith(":0"):
            return text
        try:
            code = number_of(slurm[1] if slurm else _unhexed(text), self.spelling)
        except Unreadable:
            return None
        return None if code is None or code != int(code) else str(int(code))


def _unhexed(text: str) -> str:
    """Convert a hexadecimal exit code, such as the 0x1 that Windows writes, to decimal."""
    return str(int(text, 16)) if re.fullmatch(r"0[xX][0-9a-fA-F]{1,16}", text) else text


def _iso(at: datetime | None) -> str | None:
    return datetime.isoformat(at) if at else None
