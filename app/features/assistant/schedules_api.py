"""Assistant routes that explain, validate and suggest schedules without writing anything."""

from __future__ import annotations

from typing import NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.assistant.drafting import schedule_preview
from app.features.assistant.quiet_minutes import DAYS, quiet_slots
from app.features.assistant.schemas import (
    CheckedSchedule,
    ExplainedSchedule,
    Schedule,
    Suggested,
    WorkToSchedule,
)
from app.node.services import Services
from engine.core.errors import InvalidDocument
from engine.model.validation.document_model import (
    read_document,
)
from engine.timing.explain import explain
from engine.timing.parse import Timing, is_reboot

router = ApiRouter(prefix="/api/v1/assistant", needs="", tags=["assistant"])


class TextWithTimezone(NamedTuple):
    """A text field from a request, with the request's time zone."""

    text: str
    timezone: str


@router.post(
    "/explain-schedule",
    responses=errors(400),
    openapi_extra=json_body(Schedule),
)
async def explain_schedule(request: Request) -> Reply[ExplainedSchedule]:
    """Describe a schedule in words, with its next ten fire times and daylight saving effects."""
    query = await _read_text_and_timezone(request, Schedule, "25 2 * * MON-FRI")
    return answer(_explain(services_of(request), query))


@router.post(
    "/validate-schedule",
    responses=errors(400),
    openapi_extra=json_body(Schedule),
)
async def validate_schedule(request: Request) -> Reply[CheckedSchedule]:
    """Validate a schedule, and explain what it means or what is wrong with it."""
    query = await _read_text_and_timezone(request, Schedule, "25 2 * * MON-FRI")
    try:
        result = _explain(services_of(request), query)
    except InvalidDocument as error:
        explanation = "; ".join(map(str, error.problems))
        return answer(
            {"schedule": query.text, "valid": False, "explanation": explanation, "preview": None}
        )
    is_dead = not result["preview"]["next"] and not is_reboot(query.text)
    explanation = "the schedule never fires again" if is_dead else result["explanation"]
    return answer({**result, "valid": not is_dead, "explanation": explanation})


@router.post(
    "/suggest-schedule",
    responses=errors(400),
    openapi_extra=json_body(WorkToSchedule),
)
async def suggest_schedule(request: Request) -> Reply[Suggested]:
    """Suggest schedules for a described task, at minutes when few other jobs start."""
    query = await _read_text_and_timezone(
        request, WorkToSchedule, "nightly backup of the orders database"
    )
    return answer(await run_in_threadpool(_suggest, services_of(request), query))


async def _read_text_and_timezone(
    request: Request, model: type[Schedule | WorkToSchedule], example: str
) -> TextWithTimezone:
    body, (field,) = read_document(model, await read_object(request)), model.REQUIRED
    query = TextWithTimezone(getattr(body, field), body.timezone)
    if not query.text.strip():
        raise invalid(field, "is missing", f"such as: {example}")
    return query


def _explain(services: Services, query: TextWithTimezone) -> ExplainedSchedule:
    preview = schedule_preview(services, query.text, query.timezone)
    return {"schedule": query.text, "explanation": preview["words"], "preview": preview}


def _suggest(services: Services, query: TextWithTimezone) -> Suggested:
    quiet = quiet_slots(services, query.text, query.timezone)
    return {
        "kind": quiet.kind,
        "timezone": query.timezone,
        "fullest_minute": quiet.fullest,
        "days": DAYS,
        "suggestions": [
            {
                "description": explain(Timing(text=slot.schedule, timezone=query.timezone)),
                "schedule": slot.schedule,
                "use_case": slot.use_case,
                "starts": slot.starts,
            }
            for slot in quiet.slots
        ],
    }
