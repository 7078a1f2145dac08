"""Routes that load and remove the demo: example jobs, or a whole fictional company."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Final

from fastapi import Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.demo import facts
from analytics.demo.generator import synthetic_history
from app.api.deps import Key, actor_of, services_of
from app.api.envelope import errors
from app.api.problems import Refusal, Reply, answer, invalid
from app.api.routing import ApiRouter, needs
from app.config.load import HttpServerSettings, split_address
from app.features.demo.history import import_history
from app.features.demo.ownership import demo_job
from app.features.demo.removal import remove_demo
from app.features.demo.schemas import DemoCleared, DemoLoaded
from app.formats.document import parse
from app.node.services import Services
from engine.core.clock import DAY_US
from engine.core.durations import parse_duration
from engine.core.errors import Problem
from engine.model.demo import TAGS, is_demo_job
from engine.model.jobs.job import Document

router = ApiRouter(prefix="/api/v1/demo", needs="job:create", tags=["demo"])

NAMESPACE: Final = facts.NAMESPACE
JOBS: Final = Path(__file__).parents[3] / "data" / "demo" / "jobs.yaml"


@router.post("", status_code=201, responses=errors(400, 403, 409, 503))
async def load_demo(
    request: Request,
    key: Key,
    history: Annotated[
        str | None,
        Query(description="Also load this much synthetic history, from 1d to 90d."),
    ] = None,
    company: Annotated[
        bool,
        Query(
            description=(
                "Instead of the example jobs, load a fictional company that uses every main "
                "feature. Its history covers 90 days unless `history` is given."
            )
        ),
    ] = False,
) -> Reply[DemoLoaded]:
    """Create the demo jobs that do not exist yet, in the namespace `demo`.

    With `company`, create the missing jobs and resources of the demo company, in three namespaces
    of its own.
    """
    services, actor = services_of(request), actor_of(request)
    days = _parse_history_days(history) if history is not None else 0
    base_url = _own_url(services.config.server.http)
    if company:
        from app.features.demo.company_loader import CompanyLoader

        return answer(await CompanyLoader(request, key, base_url).load(days or facts.DAYS), 201)
    job_documents = demo_jobs(base_url)
    if days:
        job_documents += history_jobs(base_url)
        _reject_name_conflicts(services)
    missing = [
        job for job in job_documents if services.view.job(f"{NAMESPACE}/{job['name']}") is None
    ]
    if missing:
        await services.gate.jobs.create(missing, actor=actor, request_id=key)
    loaded: DemoLoaded = {"created": len(missing), "namespace": NAMESPACE, "history": None}
    if days:
        job = demo_job(services, f"{NAMESPACE}/{facts.BEST_HOUR.name}")
        runs = await run_in_threadpool(synthetic_history, job.created_at // DAY_US * DAY_US, days)
        loaded["history"] = await import_history(services, job, runs, days, actor, key)
    return answer(loaded, 201)


@router.delete("", responses=errors(403, 409, 503))
@needs("job:delete")
async def clear_demo(request: Request, key: Key) -> Reply[DemoCleared]:
    """Delete the jobs that have the demo tag, and the resources of the demo company.

    With `admin:cluster`, this also deletes the runs of those jobs. Nothing else is deleted.
    """
    return answer(await remove_demo(services_of(request), actor_of(request), key))


def _parse_history_days(text: str) -> int:
    length = parse_duration(text, "history")
    if not DAY_US <= length <= facts.DAYS * DAY_US:
        raise invalid(
            "history",
            f"the length of the demo history, {text!r}, is out of range",
            f"use a duration from 1d to {facts.DAYS}d",
        )
    return length // DAY_US


def _reject_name_conflicts(services: Services) -> None:
    """Refuse to load synthetic history if a user's own job has the name of a demo job."""
    for planted in facts.JOBS:
        job = services.view.job(f"{NAMESPACE}/{planted.name}")
        if job is not None and not is_demo_job(job):
            name = f"{NAMESPACE}/{planted.name}"
            problem = Problem(
                "history",
                f"the demo needs the name {name}, which your own job has",
                "rename that job",
            )
            raise Refusal("CONFLICT", f"{name} already exists and is not a demo job", [problem])


def history_jobs(base_url: str) -> list[Document]:
    """Return the documents of the jobs that have synthetic history. All are disabled."""
    return [
        {
            "name": job.name,
            "namespace": NAMESPACE,
            "description": f"{job.description} {facts.SYNTHETIC}",
            "schedule": job.schedule,
            "timezone": "UTC",
            "window": job.window,
            "window_start": "fixed",
            "webhook": {"url": f"{base_url}/echo"},
            "tags": {**TAGS, "synthetic": "true", "fact": job.fact},
            "enabled": False,
        }
        for job in facts.JOBS
    ]


def demo_jobs(base_url: str) -> list[Document]:
    """Return the documents of the demo jobs, with their targets under `base_url`."""
    text = JOBS.read_text(encoding="utf-8").replace("{base_url}", base_url)
    return parse(text, JOBS.name)


def _own_url(http: HttpServerSettings) -> str:
    host, port = split_address(http.address)
    host = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(host, host)  # noqa: S104  # compared, not bound
    return http.url(f"[{host}]:{port}" if ":" in host else f"{host}:{port}")
