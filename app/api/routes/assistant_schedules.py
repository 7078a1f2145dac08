"""Schedules explained, checked and suggested; nothing is written."""

from __future__ import annotations

from typing import NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import read_object
from app.api.deps import services_of
from app.api.fires import timing_document
from app.api.job_plans import FIRES
from app.api.problems import answer
from app.api.quiet_minutes import DAYS, quiet_slots
from app.api.routing import ApiRouter
from app.api.schemas.assistant import (
    CheckedSchedule,
    ExplainedSchedule,
    Schedule,
    Suggested,
    WorkToSchedule,
)
from app.api.schemas.envelope import Envelope, documents, takes
from app.services import Services
from engine.core.errors import InvalidDocument, Problem
from engine.model.document import parse_timing
from engine.model.job import Document, unsaved
from engine.model.reader import Reader
from engine.timing.explain import explain
from engine.timing.parse import Timing, is_reboot

router = ApiRouter(prefix="/api/v1/assistant", needs="", tags=["assistant"])


class Said(NamedTuple):
    """A text and a time zone."""

    text: str
    timezone: str


@router.post(
    "/explain-schedule",
    responses=documents(200, Envelope[ExplainedSchedule], 400),
    openapi_extra=takes(Schedule),
)
async def explain_schedule(request: Request) -> Response:
    """Put a schedule into words, with its next ten fire times and what clock changes do to it."""
    said = await _said(request, "schedule", "25 2 * * MON-FRI")
    return answer(_explained(services_of(request), said))


@router.post(
    "/validate-schedule",
    responses=documents(200, Envelope[CheckedSchedule], 400),
    openapi_extra=takes(Schedule),
)
async def validate_schedule(request: Request) -> Response:
    """Say whether a schedule is one: what it means, or what is wrong with it."""
    said = await _said(request, "schedule", "25 2 * * MON-FRI")
    try:
        found = _explained(services_of(request), said)
    except InvalidDocument as error:
        why = "; ".join(map(str, error.problems))
        return answer({"schedule": said.text, "valid": False, "explanation": why, "preview": None})
    is_dead = not found["preview"]["next"] and not is_reboot(said.text)
    why = "it never fires again" if is_dead else found["explanation"]
    return answer({**found, "valid": not is_dead, "explanation": why})


@router.post(
    "/suggest-schedule",
    responses=documents(200, Envelope[Suggested], 400),
    openapi_extra=takes(WorkToSchedule),
)
async def suggest_schedule(request: Request) -> Response:
    """Suggest schedules for what a job does, at minutes in which few other jobs start."""
    said = await _said(request, "description", "nightly backup of the orders database")
    return answer(await run_in_threadpool(_suggested, services_of(request), said))


async def _said(request: Request, field: str, example: str) -> Said:
    problems = list[Problem]()
    reader = Reader(await read_object(request), "", problems)
    said = Said(reader.text(field), reader.text("timezone") or "UTC")
    if not said.text.strip():
        reader.fault(field, "is missing", f"such as: {example}")
    if problems:
        raise InvalidDocument(problems)
    return said


def _explained(services: Services, said: Said) -> Document:
    now = services.clock.now_us()
    job = unsaved(parse_timing({"schedule": said.text, "timezone": said.timezone}, ""), at=now)
    preview = timing_document(job, services.view.fires(job), now, FIRES)
    return {"schedule": said.text, "explanation": preview["words"], "preview": preview}


def _suggested(services: Services, said: Said) -> Document:
    found = quiet_slots(services, said.text, said.timezone)
    return {
        "kind": found.kind,
        "timezone": said.timezone,
        "fullest_minute": found.fullest,
        "days": DAYS,
        "suggestions": [
            {
                "description": explain(Timing(text=one.schedule, timezone=said.timezone)),
                "schedule": one.schedule,
                "use_case": one.use_case,
                "starts": one.starts,
            }
            for one in found.slots
        ],
    }
