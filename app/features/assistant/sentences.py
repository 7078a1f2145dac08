"""Drafts a job from a sentence such as "call https://example.com/run every day at 6am"."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from app.features.assistant.closed_days import closed_day_rule
from app.features.assistant.job_options import AlertRequest, JobOptions, extract_job_options
from app.features.assistant.partial_schedules import partial_schedule
from app.features.assistant.schemas import PartialSchedule
from engine.core import limits
from engine.core.ids import Instant
from engine.model.jobs.job import Document
from engine.timing.dialects import Dialect
from engine.timing.parse import Timing
from engine.timing.schedule_grammar.parsing import ParsedSchedule, UnclearPhrase, UnknownWords
from engine.timing.schedule_grammar.phrases import parse_schedule_phrase
from engine.timing.schedule_grammar.tasks import TARGET, unknown_words

_NAME: Final = re.compile(r"[^A-Za-z0-9._-]+")
_TASK_NAME_MAX: Final = 64
_FOLLOW_UPS_MAX: Final = 3
_HOLIDAYS_QUESTION: Final = 'which calendar has the holidays? Add "using calendar NAME"'


class Draft(NamedTuple):
    """A job drafted from a sentence, with whatever the sentence leaves unspecified.

    `missing` lists required fields that were not given. `choices` are suggested replies to
    `question`. `named` is set if the sentence gives the job's name, and `changes` if it edits an
    existing job. `unknown` is set if the question is about words that match no rule, and
    `partial` is then what the remaining words say about a new job's schedule. `alert` is a request
    to be notified of failures. `holidays` is set, as in `ParsedSchedule`, if a calendar must be
    chosen or checked for them. `notes` say how words with more than one meaning were read.
    """

    job: Document
    missing: tuple[str, ...]
    question: str = ""
    choices: tuple[str, ...] = ()
    named: bool = False
    changes: bool = False
    unknown: bool = False
    partial: PartialSchedule | None = None
    alert: AlertRequest | None = None
    holidays: str | None = None
    notes: tuple[str, ...] = ()


def draft_from_sentence(sentence: str, timezone: str, now: Instant) -> Draft:
    """Draft the new job that a sentence describes, without saving anything.

    Args:
        sentence: the user's description of the job.
        timezone: the time zone to use if the sentence does not specify one.
        now: the time from which words such as "tomorrow" are counted.

    Raises:
        UnclearPhrase: the sentence is too long.
        InvalidDocument: the time zone is unknown.
    """
    if len(sentence) > limits.ASSISTANT_SENTENCE.maximum:
        raise UnclearPhrase(f"describe the job in at most {limits.ASSISTANT_SENTENCE.amount}")
    return with_checked_choices(lambda reply: _draft_job(sentence + reply, timezone, now))


def with_checked_choices(draft_with: Callable[[str], Draft]) -> Draft:
    """Draft a sentence, and offer only the answers with which the same parser accepts it.

    `draft_with` parses the sentence with a text appended. If no answer leads to a schedule, the
    question also names what is in the way.
    """

    def obstacle(text: str, question: str, depth: int) -> str:
        reply = draft_with(text)
        if reply.question == question or not (reply.choices or "schedule" in reply.job):
            return reply.question
        found = ""
        for choice in reply.choices if depth else ():
            if not (found := obstacle(f"{text}, {choice}", reply.question, depth - 1)):
                break
        return found

    draft = draft_with("")
    obstacles = {c: obstacle(f", {c}", draft.question, _FOLLOW_UPS_MAX) for c in draft.choices}
    choices = tuple(choice for choice, found in obstacles.items() if not found)
    other = next((found for found in obstacles.values() if found != draft.question), "")
    question = f"{draft.question} (Also: {other})" if other and not choices else draft.question
    return draft._replace(question=question, choices=choices)


def _draft_job(sentence: str, timezone: str, now: Instant) -> Draft:
    options = extract_job_options(sentence)
    job, rest = options.job, options.rest
    draft, parsed = Draft({}, (), alert=options.alert), ParsedSchedule("")
    try:
        parsed = _parse_rest(options, timezone, now)
    except UnclearPhrase as unclear:
        is_unknown = isinstance(unclear, UnknownWords)
        partial = partial_schedule(rest, timezone, now) if is_unknown else None
        draft = draft._replace(
            question=unclear.question, choices=unclear.choices, unknown=is_unknown, partial=partial
        )
    if parsed.schedule:
        bounds = {"starts_at": parsed.starts_at, "ends_at": parsed.ends_at}
        job |= {"schedule": parsed.schedule, "timezone": parsed.timezone or timezone}
        job |= {name: value for name, value in bounds.items() if value}
        draft = with_calendar_rules(draft, job, parsed.holidays, now)
    if "webhook" in job:
        job["webhook"].setdefault("method", "GET")
    is_named, name = "name" in job, _job_name(job, parsed.task)
    job = {"name": name} | job if name else job
    draft = draft._replace(notes=(*_task_notes(parsed.task, name), *parsed.notes))
    return draft._replace(job=job, missing=missing_job_fields(job), named=is_named)


def with_calendar_rules(draft: Draft, job: Document, holidays: str | None, now: Instant) -> Draft:
    """Set the job's `on_closed` field if it needs one, and ask for what its calendar lacks."""
    if holidays is None and job.keys().isdisjoint(("calendar", "on_closed")):
        return draft
    try:
        if rule := job.get("on_closed") or closed_day_rule(timing_of(job), now):
            job["on_closed"] = rule
    except UnclearPhrase as unclear:
        return draft._replace(question=unclear.question, choices=unclear.choices)
    if "calendar" in job:
        return draft._replace(holidays=holidays)
    return draft._replace(question=_HOLIDAYS_QUESTION, holidays=holidays or "")


def timing_of(job: Document) -> Timing:
    """Return the schedule, time zone and cron dialect of a drafted job."""
    return Timing(job["schedule"], job["timezone"], Dialect(job.get("dialect", Dialect.DEBIAN)))


def _task_notes(task: str, name: str) -> tuple[str, ...]:
    """Point out the words that were not read as part of the schedule."""
    role = "name" if name == _job_name({}, task) else "description"
    note = f'"{task}" is read as the {role} of the job, and does not affect when it runs.'
    return (note,) if task else ()


def _parse_rest(options: JobOptions, timezone: str, now: Instant) -> ParsedSchedule:
    """Parse what remains of a sentence without its options."""
    if not options.rest.strip(f" ,.;:{TARGET}"):
        return ParsedSchedule("")
    parsed = parse_schedule_phrase(options.rest, timezone, now)
    if parsed.task and not options.is_command_certain:
        raise unknown_words(parsed.task)
    return parsed


def missing_job_fields(job: Document) -> tuple[str, ...]:
    """Return the required job fields that a draft lacks."""
    needed = {"name": "name" in job, "schedule": "schedule" in job, "target": _has_target(job)}
    return tuple(field for field, is_there in needed.items() if not is_there)


def _has_target(job: Document) -> bool:
    return "webhook" in job or "dispatch" in job


def _job_name(job: Document, task: str) -> str:
    """Return the job's explicit name, or derive one from its task, URL or command."""
    if "name" in job:
        return str(job["name"])
    if " " in task or not _has_target(job):  # a verb alone says less than the target
        return _NAME.sub("-", task)[:_TASK_NAME_MAX].strip("-._")
    if "webhook" in job:
        try:
            parts = urlsplit(job["webhook"]["url"])
        except ValueError:  # the plan reports what is wrong with the URL
            return "webhook"
        segments = [*filter(None, parts.path.split("/"))][-2:] or [parts.hostname or ""]
        return _NAME.sub("-", "-".join(segments)).strip("-.")[:128]
    program = "".join(job["dispatch"]["command"]["run"].split()[:1])
    return _NAME.sub("-", program.rpartition("/")[2]).strip("-.")[:128]
