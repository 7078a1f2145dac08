"""Turns a natural-language sentence into a job draft and plan, without writing anything."""

from __future__ import annotations

from itertools import count
from typing import Final, NamedTuple, cast

from msgspec import structs
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import services_of
from app.api.fire_times import timing_document
from app.api.problems import invalid
from app.features.assistant.changes import change_request, draft_change
from app.features.assistant.failure_alerts import channels_for_failures, missing_channel_question
from app.features.assistant.holidays import with_holiday_calendar
from app.features.assistant.job_options import extract_job_options
from app.features.assistant.model import ModelResponseError, ask_model
from app.features.assistant.model_checks.schedules import job_disagreement, unchecked_parts
from app.features.assistant.prompts import (
    JOB_SCHEMA,
    JOB_TASK,
    job_from_response,
    question_from_response,
)
from app.features.assistant.questions.routing import topic_of
from app.features.assistant.quiet_minutes import quiet_slots
from app.features.assistant.schedule_changes import check_replacement
from app.features.assistant.schemas import JobPlan, Parsed
from app.features.assistant.sentences import Draft, draft_from_sentence, missing_job_fields
from app.features.assistant.settings import AssistantSettings
from app.features.jobs.job_plans import FIRES, plan_of
from app.features.jobs.schemas import Preview
from app.node.services import Services
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_timing
from engine.model.jobs.job import Document, Job, unsaved_job
from engine.model.jobs.job_document import job_document
from engine.timing.dialects import Dialect
from engine.timing.explain import explain
from engine.timing.parse import MANUALLY, REBOOT
from engine.timing.schedule_grammar.parsing import UnclearPhrase

GRAMMAR: Final = "grammar"
MODEL_CONFIDENCE: Final = 0.5
"""Marks a result that needs review. It is not a probability."""
_NAMES: Final = ("name", "namespace")
_NEVER_RUNS: Final = (
    'the job would never run, because "{}" has no future fire time that its start date, end date '
    "and calendar allow; choose another schedule, or change those first"
)


class DraftRequest(NamedTuple):
    """A sentence that describes a job, with the default time zone and namespace."""

    sentence: str
    timezone: str
    namespace: str


async def draft_job_from_sentence(request: Request, query: DraftRequest) -> Parsed:
    """Parse a sentence into a job draft, with follow-up questions or else a dry-run preview.

    Raises:
        InvalidDocument: the sentence is too long, or the time zone does not exist.
    """
    services = services_of(request)
    if topic_of(query.sentence) != "job":
        return _question_response(query)
    draft, timezone = await run_in_threadpool(_parse_with_grammar, services, query)
    provider = GRAMMAR
    if draft.unknown and services.config.section(AssistantSettings).url:
        provider, draft = await _complete_with_model(
            services, query._replace(timezone=timezone), draft
        )
    if draft.holidays is not None:
        draft = with_holiday_calendar(services, draft)
    draft, existing = _resolve_name_conflict(services, query.namespace, draft)
    if provider != GRAMMAR and draft.changes and existing and not draft.question:
        question = check_replacement(draft.job["schedule"], existing.spec.timing)
        draft = draft._replace(question=question)
    draft, notes = _check_alert(services, query.namespace, draft, existing)
    if provider != GRAMMAR and not draft.question:
        notes += unchecked_parts(query.sentence)
    if "schedule" in draft.missing and not draft.question:
        quiet = await run_in_threadpool(quiet_slots, services, query.sentence, timezone)
        choices = tuple(slot.phrase for slot in quiet.slots)
        draft = draft._replace(question="when should it run?", choices=choices)
    job, plan = draft.job, None
    if not (draft.question or draft.missing):
        document = {"namespace": query.namespace, **job, "enabled": True}
        if existing:
            document = {name: value for name, value in job.items() if name not in _NAMES}
            if "schedule" in job:
                document.setdefault("dialect", Dialect.DEBIAN.value)
        plan = await job_plan(request, document, existing.id if existing else "")
    preview = plan["preview"] if plan else None
    schedule = None if draft.question else job.get("schedule")
    if not plan and schedule:
        bounds = {name: job[name] for name in ("starts_at", "ends_at") if name in job}
        preview = schedule_preview(services, schedule, job["timezone"], **bounds)
    if preview and not preview["next"] and schedule not in (None, MANUALLY, REBOOT):
        draft = draft._replace(question=_NEVER_RUNS.format(schedule))
        schedule = preview = plan = None
    return {
        "about": "job",
        "provider": provider,
        "confidence": 0.0 if draft.question else 1.0 if provider == GRAMMAR else MODEL_CONFIDENCE,
        "schedule": schedule,
        "timezone": job.get("timezone", timezone),
        "draft": job,
        "missing": [*draft.missing],
        "message": draft.question,
        "choices": [*draft.choices],
        "preview": preview,
        "plan": plan,
        "partial": None if job.get("schedule") else draft.partial,
        "notes": [*draft.notes, *notes],
    }


def _question_response(query: DraftRequest) -> Parsed:
    """Return an empty job draft for input that is a question, which is handled elsewhere."""
    return {
        "provider": GRAMMAR,
        "confidence": 0.0,
        "schedule": None,
        "draft": {},
        "missing": [],
        "message": "",
        "choices": [],
        "preview": None,
        "plan": None,
        "about": topic_of(query.sentence),
        "timezone": query.timezone,
    }


def _parse_with_grammar(services: Services, query: DraftRequest) -> tuple[Draft, str]:
    """Parse a sentence with the built-in grammar, and return the draft and its time zone.

    If the sentence changes an existing job, that job's time zone is used.
    """
    now, sentence = services.clock.now_us(), query.sentence
    if len(sentence) <= limits.ASSISTANT_SENTENCE.maximum and (
        change := change_request(sentence, query.namespace)
    ):
        existing = services.view.job(f"{change.namespace}/{change.name}")
        timezone = existing.spec.timezone if existing else query.timezone
        return draft_change(services.view, change, now), timezone
    try:
        return draft_from_sentence(sentence, query.timezone, now), query.timezone
    except UnclearPhrase as unclear:
        raise invalid("input", unclear.question, "use a shorter sentence") from None


def _resolve_name_conflict(
    services: Services, namespace: str, draft: Draft
) -> tuple[Draft, Job | None]:
    """Handle a draft whose name is taken: either update that job or pick another name."""
    target_ns, name = draft.job.get("namespace") or namespace, draft.job.get("name")
    same = services.view.job(f"{target_ns}/{name}") if name else None
    if same is None:
        return draft, None
    if draft.named:
        return draft._replace(missing=()), same
    names = (f"{name}-{number}" for number in count(2))
    free = next(
        candidate for candidate in names if services.view.job(f"{target_ns}/{candidate}") is None
    )
    if not _has_same_target(same, draft.job):
        return draft._replace(job={**draft.job, "name": free}), None
    schedule = explain(same.spec.timing, same.id)
    question = f"{target_ns}/{name} does that already: {schedule}. Change it, or add another?"
    return (
        draft._replace(
            question=draft.question or question,
            choices=draft.choices or (f"call it {name}", f"call it {free}"),
        ),
        None,
    )


def _check_alert(
    services: Services, namespace: str, draft: Draft, existing: Job | None
) -> tuple[Draft, list[str]]:
    """Return a note on who is notified of the job's failures, or else ask for a channel."""
    if draft.alert is None:
        return draft, []
    spec = structs.replace(
        parse_timing({"schedule": MANUALLY}, ""),
        name=draft.job.get("name", ""),
        namespace=draft.job.get("namespace") or namespace,
    )
    if channels := channels_for_failures(services, existing or unsaved_job(spec), draft.alert):
        return draft, [f"If the job fails, Chronos notifies {', '.join(channels)}."]
    question = missing_channel_question(draft.alert)
    return (draft, [question]) if draft.question else (draft._replace(question=question), [])


async def _complete_with_model(
    services: Services, query: DraftRequest, draft: Draft
) -> tuple[str, Draft]:
    """Use a language model to complete a draft with words that the grammar does not know.

    Returns the name of the parser that was used, and the draft. The model cannot change the URL,
    the command or the job to update that the grammar found in the sentence. A result that
    disagrees with the sentence is not used.
    """
    settings, now = services.config.section(AssistantSettings), services.clock.now_us()
    prompt = {"sentence": query.sentence, "timezone": query.timezone, "now": rfc3339(now)}
    try:
        response = await ask_model(settings, services.egress.route(), JOB_TASK, prompt, JOB_SCHEMA)
    except ModelResponseError as error:
        return GRAMMAR, draft._replace(question=f"{draft.question} ({settings.model}: {error})")
    read = job_from_response(response, extract_job_options(query.sentence).rest)
    if question := question_from_response(response):
        return settings.model, draft._replace(
            question=f"{draft.question} ({settings.model} asks: {question})"
        )
    if "schedule" not in read:
        return GRAMMAR, draft
    sure = {name: value for name, value in draft.job.items() if name != "name" or draft.named}
    job = {"timezone": query.timezone} | draft.job | read | sure
    try:
        spec = parse_timing({"schedule": job["schedule"], "timezone": job["timezone"]}, "")
        reason = await run_in_threadpool(
            job_disagreement, query.sentence, draft, job, query.timezone, now
        )
        reading = explain(spec.timing)
    except InvalidDocument as error:
        reading, reason = read["schedule"], error.problems[0].reason
    if reason:
        rejection = f"{settings.model} reads it as {reading!r:.120}, which was rejected: {reason}"
        return GRAMMAR, draft._replace(question=f"{draft.question} ({rejection})")
    draft = draft._replace(choices=())
    return settings.model, draft._replace(job=job, missing=missing_job_fields(job), question="")


async def job_plan(request: Request, document: Document, job_id: str) -> JobPlan:
    """Return a preview of creating a job or, with `job_id`, of merge-patching that job."""
    return cast("JobPlan", await plan_of(request, document, job_id))


def schedule_preview(services: Services, schedule: str, timezone: str, **bounds: str) -> Preview:
    """Preview the fire times of a schedule that belongs to no job yet."""
    now = services.clock.now_us()
    job = unsaved_job(
        parse_timing({"schedule": schedule, "timezone": timezone, **bounds}, ""), at=now
    )
    return cast("Preview", timing_document(job, services.view.fires(job), now, FIRES))


def _has_same_target(job: Job, draft: Document) -> bool:
    """Return whether a job already calls the same URL or runs the same command as a draft."""
    existing = job_document(job)
    if "webhook" in draft:
        return bool((existing.get("webhook") or {}).get("url") == draft["webhook"]["url"])
    command = (existing.get("dispatch") or {}).get("command") or {}
    return "dispatch" in draft and bool(command.get("run") == draft["dispatch"]["command"]["run"])
