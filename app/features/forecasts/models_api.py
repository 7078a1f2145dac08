"""Routes that list forecast model cards and their test results, and request training."""

from __future__ import annotations

from typing import Annotated

from fastapi import Depends, Query
from starlette.requests import Request

from analytics.models.withdrawal import withdrawn_at
from app.api import body
from app.api.deps import (
    Cursor,
    Key,
    Limit,
    Offset,
    actor_of,
    confirm_read,
    parse_choices,
    services_of,
)
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job
from app.api.paging import page_of
from app.api.problems import Reply, answer, fetched, not_found
from app.api.routing import ApiRouter, needs
from app.features.forecasts.schemas import ForecastJob, ModelDetail, Models, Training, TrainingAsked
from app.features.forecasts.schemas import ModelCard as ModelCardShape
from engine.core.clock import rfc3339
from engine.model.jobs.job import Job
from engine.model.model_card import ModelCard, ModelKind, Verdict
from engine.state.messages.models import TrainModels
from engine.state.view import View

router = ApiRouter(prefix="/api/v1/models", needs="execution:read", tags=["models"])
READS = [Depends(confirm_read)]


@router.get("", responses=errors(400, 404), dependencies=READS)
async def list_models(
    request: Request,
    kind: Annotated[
        str | None, Query(description="Only models of these kinds, separated by commas.")
    ] = None,
    verdict: Annotated[
        str | None,
        Query(description="Only models with these backtest verdicts, separated by commas."),
    ] = None,
    job: Annotated[
        str | None, Query(description="Only models of this job, given by ID or namespace/name.")
    ] = None,
    limit: Limit = 200,
    cursor: Cursor = None,
    offset: Offset = 0,
) -> Reply[Models]:
    """List the latest model card for each kind and job, most recently trained first."""
    services = services_of(request)
    kinds = parse_choices("kind", [kind or ""], [*ModelKind], "a valid kind")
    verdicts = parse_choices("verdict", [verdict or ""], [*Verdict], "a valid verdict")
    job_id = find_job(services, job).id if job else None
    cards = [
        versions[0]
        for versions in services.view.models()
        if (not kinds or versions[0].kind.value in kinds)
        and (not verdicts or versions[0].verdict.value in verdicts)
        and (job_id is None or versions[0].job_id == job_id)
    ]
    page, following = page_of(
        cards, lambda card: (-card.trained_at, card.id), limit, cursor, offset
    )
    training = [
        {"job_id": job_id, "requested_at": rfc3339(requested_us)}
        for job_id, requested_us in services.view.trainings().items()
    ]
    page_documents = [card_document(card, services.view) for card in page]
    data: Models = {
        "models": page_documents,
        "total": len(cards),
        "next_cursor": following,
        "training": training,
    }
    return fetched(request, data)


@router.get("/{model_id}", responses=errors(404), dependencies=READS)
async def read_model(request: Request, model_id: str) -> Reply[ModelDetail]:
    """Show a model card with its parameters and the other versions of the model."""
    view = services_of(request).view
    for versions in view.models():
        for card in versions:
            if card.id == model_id:
                version_documents = [card_document(version, view) for version in versions]
                detail: ModelDetail = {
                    **card_document(card, view),
                    "numbers": card.numbers,
                    "versions": version_documents,
                }
                return fetched(request, detail)
    raise not_found(
        "model", model_id, "use an id listed by GET /api/v1/models; old models are deleted"
    )


@router.post(
    "/train",
    status_code=202,
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(Training),
)
@needs("model:create")
async def train_models(request: Request, key: Key) -> Reply[TrainingAsked]:
    """Request immediate training of one job's models, or of all models.

    The leader trains them in the background, and the results appear in the model cards.
    """
    services = services_of(request)
    ref = (await body.read_model(request, Training)).job
    job_id = find_job(services, ref).id if ref else ""
    requested_us: int = await services.gate.proposer.propose(
        TrainModels(job_id=job_id), actor_of(request), key
    )
    return answer({"job_id": job_id, "requested_at": rfc3339(requested_us)}, 202)


def card_document(card: ModelCard, view: View) -> ModelCardShape:
    """Return a model card's API representation, without its numeric parameters."""
    job = view.job(card.job_id) if card.job_id else None
    return {
        "id": card.id,
        "kind": card.kind.value,
        **job_identity(card.job_id, job),
        "version": card.version,
        "trained_at": rfc3339(card.trained_at),
        "data_since": rfc3339(card.since_us) if card.since_us else None,
        "data_until": rfc3339(card.until_us) if card.until_us else None,
        "rows": card.rows,
        "algorithm": card.algorithm,
        "verdict": card.verdict.value,
        "why": card.why,
        "metrics": card.metrics,
        "withdrawn_at": rfc3339(withdrawn_at(card)),
    }


def job_identity(job_id: str, job: Job | None) -> ForecastJob:
    """Return a job's ID, name and namespace. The names are empty if there is no such job.

    That is the case for a deleted job, and for a model of the whole cluster.
    """
    return {
        "job_id": job_id,
        "job_name": job.name if job else "",
        "namespace": job.namespace if job else "",
    }
