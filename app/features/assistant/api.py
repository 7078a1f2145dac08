"""Assistant routes that draft and plan jobs without writing anything."""

from __future__ import annotations

from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import services_of
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.assistant.drafting import DraftRequest, draft_job_from_sentence, job_plan
from app.features.assistant.schemas import JobPlan, Parsed, ParseResult, Sentence, ToPlan
from engine.core import limits
from engine.model.validation.document_model import (
    read_document,
)

router = ApiRouter(prefix="/api/v1/assistant", needs="", tags=["assistant"])


@router.post("/parse", responses=errors(400), openapi_extra=json_body(Sentence))
async def parse_sentence(request: Request) -> Reply[Parsed]:
    """Draft and plan the job that a natural-language sentence describes. Nothing is written."""
    return answer(await _draft_from_request(request))


@router.post(
    "/parse-simple",
    responses=errors(400),
    openapi_extra=json_body(Sentence),
)
async def parse_simply(request: Request) -> Reply[ParseResult]:
    """Parse a sentence into a schedule and the other job fields, each as plain text.

    This is a simplified form of `POST /api/v1/assistant/parse`.
    """
    result = await _draft_from_request(request)
    draft = result["draft"]
    return answer(
        {
            "schedule": result["schedule"] or "",
            "name": draft.get("name", ""),
            "timezone": result["timezone"],
            "confidence": result["confidence"],
            "suggestions": result["choices"],
            "parsed": {name: str(value) for name, value in draft.items()},
        }
    )


async def _draft_from_request(request: Request) -> Parsed:
    sentence = read_document(Sentence, await read_object(request))
    query = DraftRequest(sentence.input, sentence.timezone, sentence.namespace)
    if not query.sentence.strip():
        raise invalid("input", "is missing", "such as: call https://example.com every day at 6am")
    return await draft_job_from_sentence(request, query)


@router.post("/plan", responses=errors(400, 404), openapi_extra=json_body(ToPlan))
@accepts(limits.BULK_BODY)
async def plan_job(request: Request) -> Reply[JobPlan]:
    """Preview what creating or changing a job would do. Nothing is written.

    The response includes policy results, the next ten fire times and the effect of daylight saving
    changes. To apply the plan, send its `document` to `POST /api/v1/jobs` for a new job, or to
    `PATCH /api/v1/jobs/{job_id}` with its `version` as `If-Match`.
    """
    services, body = services_of(request), await read_object(request)
    document, ref = body.get("document"), body.get("job") or ""
    if not isinstance(document, dict):
        raise invalid("document", "is not an object", 'send {"document": {"schedule": ...}}')
    if not isinstance(ref, str):
        raise invalid("job", "is not a string", "use a job id or namespace/name")
    job = find_job(services, ref).id if ref else ""
    return answer(await job_plan(request, document, job))
