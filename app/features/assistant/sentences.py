"""Drafts a job from a sentence such as "call https://example.com/run every day at 6am"."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from app.features.assistant.normalization import NUMBERS
from app.features.assistant.parsing import ParsedSchedule, UnclearPhrase, UnknownWords
from app.features.assistant.partial_schedules import partial_schedule
from app.features.assistant.phrases import parse_schedule_phrase
from app.features.assistant.schemas import PartialSchedule
from engine.core.ids import Instant
from engine.model.jobs.job import Document
from engine.timing.union import SEPARATOR

SENTENCE_MAX: Final = 2_000
_NAME: Final = re.compile(r"[^A-Za-z0-9._-]+")
_CHANGE: Final = re.compile(
    r"\s*(?:please )?(?:change|move|reschedule)(?: the)?(?: job)?"
    r" ((?:[A-Za-z0-9][\w.-]*/)?[A-Za-z0-9][\w.-]*)(?: to\b| so that it\b)?",
    re.IGNORECASE,
)
"""Matches the start of a sentence that changes an existing job."""
_EVERY: Final = re.compile(r"\b(?:every|each|all|daily|hourly|nightly)", re.IGNORECASE)
_TIMES: Final = {"once": 1, "twice": 2}
_COUNT: Final = r"(\d+|once|twice|one|two|three|four|five|six|seven|eight|nine|ten)"


class Draft(NamedTuple):
    """A job drafted from a sentence, with whatever the sentence leaves unspecified.

    `missing` lists required fields that were not given. `choices` are suggested replies to
    `question`. `named` is set if the sentence gives the job's name, and `changes` if it edits an
    existing job. `unknown` is set if the question is about words that match no rule, and
    `partial` is then what the remaining words say about a new job's schedule.
    """

    job: Document
    missing: tuple[str, ...]
    question: str = ""
    choices: tuple[str, ...] = ()
    named: bool = False
    changes: bool = False
    unknown: bool = False
    partial: PartialSchedule | None = None


Part = Callable[[Document, re.Match[str]], None]
_PARTS: Final[list[tuple[re.Pattern[str], Part]]] = []
"""Patterns for the parts of a sentence other than the schedule. Each is matched once."""


def part(pattern: str) -> Callable[[Part], Part]:
    """Register the decorated function as the handler for a part of a sentence."""

    def keep(read: Part) -> Part:
        _PARTS.append((re.compile(pattern, re.IGNORECASE), read))
        return read

    return keep


def job_to_change(sentence: str) -> str:
    """Return the job that a sentence changes, as `name` or `namespace/name`, or "" if none.

    >>> job_to_change("move shop/orders to 7am")
    'shop/orders'
    >>> job_to_change("call https://example.com/move daily")
    ''
    """
    match = _CHANGE.match(sentence)
    return match[1] if match else ""


def draft_from_sentence(sentence: str, timezone: str, now: Instant, before: str = "") -> Draft:
    """Draft the job that a sentence describes, without saving anything.

    Args:
        sentence: the user's description of the job.
        timezone: the time zone to use if the sentence does not specify one.
        now: the time from which words such as "tomorrow" are counted.
        before: the current schedule of the job being changed. Its days are kept if the sentence
            gives only a time.

    Raises:
        UnclearPhrase: the sentence is too long.
        InvalidDocument: the time zone is unknown.
    """
    if len(sentence) > SENTENCE_MAX:
        raise UnclearPhrase(f"describe the job in at most {SENTENCE_MAX:,} characters")
    job: Document = {}
    changed = _CHANGE.match(sentence)
    rest = sentence[changed.end() :] if changed else sentence
    for pattern, read in _PARTS:
        if match := pattern.search(rest):
            read(job, match)
            rest = f"{rest[: match.start()]} , {rest[match.end() :]}"
    question, choices, parsed = "", tuple[str, ...](), ParsedSchedule("")
    is_unknown = False
    if rest.strip(" ,.;:"):
        try:
            parsed = parse_schedule_phrase(rest, timezone, now)
        except UnclearPhrase as unclear:
            question, choices = unclear.question, unclear.choices
            is_unknown = isinstance(unclear, UnknownWords)
    if parsed.schedule:
        schedule = _keep_previous_days(parsed.schedule, rest, before)
        job |= {"schedule": schedule, "timezone": parsed.timezone or timezone}
    if changed:
        job |= _name_and_namespace(changed[1])
    elif "webhook" in job:
        job["webhook"].setdefault("method", "GET")
    is_named = "name" in job
    job = {"name": _job_name(job)} | job if _job_name(job) else job
    partial = partial_schedule(rest, timezone, now) if is_unknown and not changed else None
    return Draft(
        job,
        missing_job_fields(job),
        question,
        choices,
        is_named,
        bool(changed),
        is_unknown,
        partial,
    )


def _keep_previous_days(schedule: str, phrase: str, before: str) -> str:
    """Keep the previous schedule's days if the phrase only gives a new time of day."""
    fields, previous_fields = schedule.split(), [] if SEPARATOR in before else before.split()
    if (
        fields[2:] != ["*", "*", "*"]
        or len(previous_fields) != len(fields)
        or _EVERY.search(phrase)
    ):
        return schedule
    return " ".join([*fields[:2], *previous_fields[2:]])


def missing_job_fields(job: Document) -> tuple[str, ...]:
    """Return the required job fields that a draft lacks."""
    needed = {"name": "name" in job, "schedule": "schedule" in job, "target": _has_target(job)}
    return tuple(field for field, is_there in needed.items() if not is_there)


def _name_and_namespace(name: str) -> Document:
    """Split `name` or `namespace/name` into the fields of a job definition."""
    namespace, slash, job_name = name.rpartition("/")
    return {"name": job_name} | ({"namespace": namespace} if slash else {})


def _has_target(job: Document) -> bool:
    return "webhook" in job or "dispatch" in job


def _job_name(job: Document) -> str:
    """Return the job's explicit name, or derive one from its URL or command."""
    if "name" in job:
        return str(job["name"])
    if "webhook" in job:
        parts = urlsplit(job["webhook"]["url"])
        segments = [*filter(None, parts.path.split("/"))][-2:] or [parts.hostname or ""]
        return _NAME.sub("-", "-".join(segments)).strip("-.")[:128]
    if "dispatch" in job:
        program = job["dispatch"]["command"]["run"].split()[0]
        return _NAME.sub("-", program.rpartition("/")[2]).strip("-.")[:128]
    return ""


@part(r"(?:(post|put|patch|delete|get)(?: to)? |(?:call|ping|request|fetch|check|hit|invoke) )?"
      r"(https?://[^\s\"'<>]*[^\s\"'<>.,;:!?)])")  # fmt: skip
def _url(job: Document, found: re.Match[str]) -> None:
    job["webhook"] = {"url": found[2]} | ({"method": found[1].upper()} if found[1] else {})


@part(r"(?:run |execute |start )?(?:`([^`]+)`|\"([^\"]+)\"|'([^']+)')|(?:run|execute|start) (/\S+)")
def _command(job: Document, found: re.Match[str]) -> None:
    line = next(filter(None, found.groups()))
    if "webhook" in job:
        job["webhook"]["body"] = line
        return
    command: dict[str, Any] = {"run": line}
    job["dispatch"] = {"type": "command", "command": command}


@part(rf"(?:and )?(?:with )?(?:up to )?\b{_COUNT} retr(?:y|ies)\b")
@part(rf"(?:and )?(?:retry|try again)(?: it)?(?: up to)? {_COUNT}(?: times?| more)?"
      r"(?: (?:on failure|if it fails|when it fails))?")  # fmt: skip
def _retries(job: Document, found: re.Match[str]) -> None:
    count = _TIMES.get(found[1].lower()) or int(NUMBERS.get(found[1].lower(), found[1]))
    job["retry_policy"] = {"max_attempts": count + 1}


@part(r"(?:with (?:a )?)?(?:time-?out(?: of| after)?|give up after|within) (\d+) ?"
      r"(s|seconds?|m|minutes?|h|hours?)\b")  # fmt: skip
def _timeout(job: Document, found: re.Match[str]) -> None:
    job["timeout"] = f"{found[1]}{found[2][0].lower()}"


@part(r"(?:and )?(?:name it|call it|named|called) ([A-Za-z0-9][A-Za-z0-9._-]{0,127})(?<![.])")
def _name(job: Document, found: re.Match[str]) -> None:
    job["name"] = found[1]


@part(r"in (?:the )?namespace ([A-Za-z0-9][A-Za-z0-9._-]{0,127})(?<![.])")
def _namespace(job: Document, found: re.Match[str]) -> None:
    job["namespace"] = found[1]
