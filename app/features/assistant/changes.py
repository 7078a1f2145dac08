"""Drafts a change to an existing job from a sentence such as "move shop/orders to 7am"."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from msgspec import structs

from app.features.assistant.closed_days import business_day_rule
from app.features.assistant.job_options import JobOptions, extract_job_options
from app.features.assistant.schedule_changes import change_schedule
from app.features.assistant.sentences import (
    Draft,
    timing_of,
    with_calendar_rules,
    with_checked_choices,
)
from app.writes.job_refs import similar_jobs
from engine.core import limits
from engine.core.clock import DAY_US
from engine.core.ids import Instant
from engine.model.jobs.job import Job
from engine.state.view import View
from engine.timing.closures import ClosedRule
from engine.timing.dialects import Dialect
from engine.timing.schedule_grammar.parsing import ParsedSchedule, UnclearPhrase, UnknownWords
from engine.timing.schedule_grammar.scanner import scan
from engine.timing.schedule_grammar.tasks import TARGET
from engine.timing.schedule_grammar.terms import And, Comma, EndDate, StartDate, Word

_JOB: Final = r"(?:the )?(?:job )?(?P<job>(?:[A-Za-z0-9][\w.-]*/)?[A-Za-z0-9][\w.-]*)"
_FIELD: Final = r"(?P<field>timeout|time ?zone|schedule)"
_FORMS: Final = tuple(
    re.compile(rf"\s*(?:please )?{form}", re.IGNORECASE)
    for form in (
        rf"(?:change|set) (?:the )?{_FIELD} (?:of|for) {_JOB} to\b",
        rf"(?:change|set) {_JOB}(?:['’]s)? {_FIELD} to\b",
        rf"(?:change|move|reschedule) {_JOB}(?P<field>)",
    )
)
_INTRODUCTION: Final = re.compile(
    r"^[\s,]*(?:(?:to|so that it) )?(?:(?P<only>only )?runs? )?", re.IGNORECASE
)
_START: Final = re.compile(
    r"\b(?:start|begin)s?(?: running| to run)?\b(?! +(?:running |to run )?(?:at|of|every)\b)",
    re.IGNORECASE,
)
"""A new job that is to "start on Monday" runs then. For an existing job, that is a start date."""
_CHANGE_TO: Final = re.compile(r"\s*(?:please )?(?:change|set) .*\b(?:to|so that) ", re.IGNORECASE)
_FROM_TO: Final = re.compile(r"[\s,]*from .* to ", re.IGNORECASE)
"""In "move orders from Monday to Friday", this is either the old and new day, or a range."""
_CALENDAR_FIELDS: Final = ("calendar", "on_closed")
_YEAR_US: Final = 366 * DAY_US


class ChangeRequest(NamedTuple):
    """The job that a sentence changes, and what the sentence says about it.

    `can_set_dates` is set for "change it to ...". "Reschedule it until Monday" means a delay.
    """

    namespace: str
    name: str
    text: str
    can_set_dates: bool

    @property
    def options(self) -> JobOptions:
        """The job fields that the text sets, and the rest of the text."""
        return extract_job_options(self.text)


def change_request(sentence: str, namespace: str) -> ChangeRequest | None:
    """Return the change that a sentence asks for, or None if it describes a new job.

    >>> change_request("move shop/orders to 7am", "default")[:2]
    ('shop', 'orders')
    >>> change_request("call https://example.com/move daily", "default")
    """
    match = next(filter(None, (form.match(sentence) for form in _FORMS)), None)
    if not match:
        return None
    field = "" if match["field"].lower() == "schedule" else match["field"]
    text = field + sentence[match.end() :]
    written, _, name = match["job"].rpartition("/")
    namespace = written or extract_job_options(text).job.get("namespace", namespace)
    return ChangeRequest(namespace, name, text, bool(_CHANGE_TO.match(sentence)))


def draft_change(view: View, request: ChangeRequest, now: Instant) -> Draft:
    """Draft the fields that a sentence changes, or ask a question. Nothing is saved."""
    return with_checked_choices(lambda reply: _draft_change(view, request, reply, now))


def _draft_change(view: View, request: ChangeRequest, reply: str, now: Instant) -> Draft:
    request = request._replace(text=request.text + reply)
    options, names = request.options, {"name": request.name, "namespace": request.namespace}
    draft = Draft(options.job | names, (), named=True, changes=True, alert=options.alert)
    try:
        job = _find_job(view, request)
        parsed, dialect = ParsedSchedule(job.spec.schedule), job.spec.dialect
        if phrase := _schedule_phrase(request):
            parsed, dialect = change_schedule(phrase, job.spec.timing, job.id, now)
            if parsed.starts_at or parsed.ends_at:
                _check_dates(phrase, request)
            if parsed.holidays is None and options.job.keys().isdisjoint(_CALENDAR_FIELDS):
                _check_added_runs(view, job, parsed.schedule, dialect, now)
        elif options.job.keys().isdisjoint(_CALENDAR_FIELDS):
            return draft
    except UnclearPhrase as unclear:
        is_unknown = isinstance(unclear, UnknownWords)
        return draft._replace(
            question=unclear.question, choices=unclear.choices, unknown=is_unknown
        )
    timing = {
        "schedule": parsed.schedule,
        "dialect": dialect.value,
        "timezone": parsed.timezone or job.spec.timezone,
        "starts_at": parsed.starts_at,
        "ends_at": parsed.ends_at,
    }
    fields = draft.job | {name: text for name, text in timing.items() if text}
    return _with_calendar(draft._replace(job=fields, notes=parsed.notes), job, parsed.holidays, now)


def _check_dates(phrase: str, request: ChangeRequest) -> None:
    """Refuse a date or duration that may limit the change instead of the job: "10am for a week"."""
    if (
        not request.can_set_dates
        or request.options.alert
        or request.options.job.keys() - {"name", "namespace"}
        or not all(isinstance(t, StartDate | EndDate | And | Comma | Word) for t in scan(phrase))
    ):
        raise UnclearPhrase(
            "a change applies at once and has no end; to set when the job itself starts or ends, "
            f'use a separate sentence such as "change {request.name} to end on June 30"'
        )


def _check_added_runs(view: View, job: Job, schedule: str, dialect: Dialect, now: Instant) -> None:
    """Ask if a new schedule adds fire times, and the job's calendar removes all of them."""
    if not job.spec.calendar:
        return
    changed = structs.replace(job.spec, schedule=schedule, dialect=dialect)

    def added_runs(calendar: str) -> int:
        before, after = (
            view.fires_of(structs.replace(spec, calendar=calendar), job.id).count(
                now, now + _YEAR_US
            )
            for spec in (job.spec, changed)
        )
        return after - before

    # Moving a run to another day can bring one more run into the year.
    if added_runs("") > 1 and added_runs(job.spec.calendar) == 0:
        raise UnclearPhrase(
            f"the job would not run more often, because its calendar {job.spec.calendar} is closed "
            "at the added times; leave them out, or change the calendar first"
        )


def _with_calendar(draft: Draft, job: Job, holidays: str | None, now: Instant) -> Draft:
    """Keep the job's calendar and `on_closed`, unless the change needs other values."""
    if job.spec.calendar and holidays is None:
        rule = business_day_rule(timing_of(draft.job))
        if rule and rule != business_day_rule(job.spec.timing):
            draft.job.setdefault("on_closed", rule)
        return draft
    draft = with_calendar_rules(draft, draft.job, holidays, now)
    if holidays is not None and job.spec.on_closed is not ClosedRule.SKIP:
        draft.job.setdefault("on_closed", ClosedRule.SKIP.value)
    return draft


def _schedule_phrase(request: ChangeRequest) -> str:
    """Return the words about the schedule, or "" if the sentence only changes other fields."""
    options, names = request.options, {"name": request.name, "namespace": request.namespace}
    if any(options.job.get(field, value) != value for field, value in names.items()):
        raise UnclearPhrase("a sentence cannot change a job's name or namespace")
    if not options.is_command_certain:
        raise UnclearPhrase("is the quoted text a command? If so, put it in `backticks`")
    if _FROM_TO.match(options.rest):
        raise UnclearPhrase(f'give only the new schedule, as in "move {request.name} to Fridays"')
    phrase = _INTRODUCTION.sub(r"\g<only>", options.rest.replace(TARGET, ",")).strip(" ,.;:")
    if len(phrase) > limits.ASSISTANT_QUESTION.maximum:
        raise UnclearPhrase(f"describe the schedule in at most {limits.ASSISTANT_QUESTION.amount}")
    if phrase.lower() not in ("", "to"):
        return _START.sub("starting", phrase)
    if not (options.alert or options.job.keys() - names.keys()):
        raise UnclearPhrase(f"what should change in {request.namespace}/{request.name}?")
    return ""


def _find_job(view: View, request: ChangeRequest) -> Job:
    """Return the job to change, or raise `UnclearPhrase` with similar jobs."""
    if job := view.job(f"{request.namespace}/{request.name}"):
        return job
    question = f"there is no job {request.namespace}/{request.name}"
    if similar := similar_jobs(view.jobs(), request.name):
        question += f"; did you mean {' or '.join(similar)}?"
    raise UnclearPhrase(question)
