"""From a sentence to the plan of a job, with what exists in view; nothing is written."""

from __future__ import annotations

import re
from itertools import count
from typing import Final, NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import services_of
from app.api.fires import timing_document
from app.api.job_plans import FIRES, plan_of
from app.api.problems import invalid
from app.api.quiet_minutes import quiet_slots
from app.services import Services
from app.workbench.assistant.model import NoAnswer, ask_model
from app.workbench.assistant.questions import BEGINNINGS
from app.workbench.assistant.readings import JOB_TASK, job_of, question_of
from app.workbench.assistant.said import Unclear
from app.workbench.assistant.sentences import Draft, changed_in, draft_of, missing_in
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument
from engine.model.document import job_document, parse_timing
from engine.model.job import COMMAND_ATTEMPTS, COMMAND_TIMEOUT, Document, Job, unsaved
from engine.timing.dialects import Dialect
from engine.timing.explain import explain

GRAMMAR: Final = "grammar"
_WHY: Final = re.compile(r"\s*why (?:did|does|do|is|are)\b", re.IGNORECASE)
_NAMES: Final = ("name", "namespace")
_NO_JOB: Final[Document] = {
    "provider": GRAMMAR,
    "confidence": 0.0,
    "schedule": None,
    "draft": {},
    "missing": [],
    "message": "",
    "choices": [],
    "preview": None,
    "plan": None,
}
"""The answer to a question: it describes no job, and is asked elsewhere."""


class Asked(NamedTuple):
    """What somebody says, by whose clock and in which namespace where they name none."""

    sentence: str
    timezone: str
    namespace: str


async def parsed(request: Request, asked: Asked) -> Document:
    """What a sentence describes: a draft, what is open of it, and its plan where nothing is.

    Raises:
        InvalidDocument: it is too long, or there is no such time zone.
    """
    services = services_of(request)
    if BEGINNINGS.match(asked.sentence):
        about = "failure" if _WHY.match(asked.sentence) else "past"
        return {**_NO_JOB, "about": about, "timezone": asked.timezone}
    draft, timezone = _drafted(services, asked)
    provider = GRAMMAR
    if draft.unknown and services.config.assistant.url:
        provider, draft = await _by_model(services, asked._replace(timezone=timezone), draft)
    draft, known = _beside(services, asked.namespace, draft)
    if "schedule" in draft.missing and not draft.question:
        quiet = await run_in_threadpool(quiet_slots, services, asked.sentence, timezone)
        choices = tuple(one.phrase for one in quiet.slots)
        draft = draft._replace(question="when should it run?", choices=choices)
    job, plan = draft.job, None
    if "dispatch" in job and not known:  # a new command
        job = {"timeout": COMMAND_TIMEOUT, "retry_policy": {"max_attempts": COMMAND_ATTEMPTS}} | job
    if not (draft.question or draft.missing):
        document = {"namespace": asked.namespace, **job, "enabled": True}
        if known:
            document = {name: one for name, one in job.items() if name not in _NAMES}
            if "schedule" in job:
                document["dialect"] = Dialect.DEBIAN.value  # the grammar writes no other
        plan = await plan_of(request, document, known.id if known else "")
    return {
        "about": "job",
        "provider": provider,
        "confidence": 0.0 if draft.question else 1.0,
        "schedule": job.get("schedule"),
        "timezone": job.get("timezone", timezone),
        "draft": job,
        "missing": [*draft.missing],
        "message": draft.question,
        "choices": [*draft.choices],
        "preview": plan["preview"] if plan else _preview(services, job),
        "plan": plan,
    }


def _drafted(services: Services, asked: Asked) -> tuple[Draft, str]:
    """What the grammar reads, and by whose clock: that of a job that is to be changed."""
    ref = changed_in(asked.sentence)
    known = services.view.job(ref if "/" in ref else f"{asked.namespace}/{ref}") if ref else None
    timezone = known.spec.timezone if known else asked.timezone
    before = known.spec.schedule if known and known.spec.dialect is Dialect.DEBIAN else ""
    try:
        return draft_of(asked.sentence, timezone, services.clock.now_us(), before), timezone
    except Unclear as unclear:
        raise invalid("input", unclear.question, "a shorter one") from None


def _beside(services: Services, namespace: str, draft: Draft) -> tuple[Draft, Job | None]:
    """A draft beside the job that has its name: it changes that one, or gets another name."""
    place, name = draft.job.get("namespace") or namespace, draft.job.get("name")
    same = services.view.job(f"{place}/{name}") if name else None
    if same is None:
        if draft.changes:
            draft = draft._replace(question=f"there is no job {place}/{name}", choices=())
        return draft, None
    if draft.named:
        return draft._replace(missing=()), same
    names = (f"{name}-{number}" for number in count(2))
    free = next(one for one in names if services.view.job(f"{place}/{one}") is None)
    if not _does(same, draft.job):
        return draft._replace(job={**draft.job, "name": free}), None
    when = explain(same.spec.timing, same.id)
    question = f"{place}/{name} does that already: {when}. Change it, or make another?"
    return (
        draft._replace(
            question=draft.question or question,
            choices=draft.choices or (f"call it {name}", f"call it {free}"),
        ),
        None,
    )


async def _by_model(services: Services, asked: Asked, draft: Draft) -> tuple[str, Draft]:
    """Who read the sentence, and the draft with what the model says of words that are unknown.

    What is called or run, and which job is changed, stays as the grammar found it in the sentence.
    """
    settings, now = services.config.assistant, services.clock.now_us()
    said = {"sentence": asked.sentence, "timezone": asked.timezone, "now": rfc3339(now) or ""}
    try:
        answer = await ask_model(settings, services.egress.route(), JOB_TASK, said)
    except NoAnswer as error:
        return GRAMMAR, draft._replace(question=f"{draft.question} ({settings.model}: {error})")
    read = job_of(answer)
    if question := question_of(answer):
        return settings.model, draft._replace(question=question)
    if "schedule" not in read:
        return GRAMMAR, draft
    sure = {name: one for name, one in draft.job.items() if name != "name" or draft.named}
    job = {"timezone": asked.timezone} | draft.job | read | sure
    try:
        parse_timing({"schedule": job["schedule"], "timezone": job["timezone"]}, "")
    except InvalidDocument as error:
        why = f"{settings.model} reads it as {read['schedule']!r:.80}: {error.problems[0].reason}"
        return GRAMMAR, draft._replace(question=why)
    return settings.model, draft._replace(job=job, missing=missing_in(job), question="")


def _preview(services: Services, draft: Document) -> Document | None:
    """When a job would run of which no more is known."""
    if not draft.get("schedule"):
        return None
    now = services.clock.now_us()
    timing = {"schedule": draft["schedule"], "timezone": draft["timezone"]}
    job = unsaved(parse_timing(timing, ""), at=now)
    return timing_document(job, services.view.fires(job), now, FIRES)


def _does(job: Job, draft: Document) -> bool:
    """Whether a job does already what a draft would do."""
    there = job_document(job)
    if "webhook" in draft:
        return bool((there.get("webhook") or {}).get("url") == draft["webhook"]["url"])
    command = (there.get("dispatch") or {}).get("command") or {}
    return bool(command.get("run") == draft["dispatch"]["command"]["run"])
