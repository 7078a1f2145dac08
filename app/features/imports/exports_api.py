"""Exports jobs to the formats of other schedulers, to avoid lock-in."""

from __future__ import annotations

from typing import Annotated

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import confirm_read, parse_tag_filters, services_of
from app.api.envelope import documents
from app.api.problems import not_found
from app.api.routing import ApiRouter
from app.features.imports.exporters.exporter import exporters
from app.writes.resources import sealed_connection
from engine.core.registry import UnknownName
from engine.model.connection import Connection
from engine.model.jobs.tags import has_tag
from engine.model.resource import CONNECTION

router = ApiRouter(
    prefix="/api/v1/exports",
    needs="job:read",
    tags=["imports"],
    dependencies=[Depends(confirm_read)],
)


@router.get(
    "/{form}",
    responses={
        **documents(200, None, 404),
        200: {
            "content": {"text/plain": {}, "application/yaml": {}},
            "description": (
                "The exported jobs. Settings that the format cannot express appear as comments."
            ),
        },
    },
)
async def export_jobs(
    request: Request,
    form: str,
    namespace: str | None = None,
    tag: Annotated[
        list[str] | None, Query(description="Only jobs with this tag, as `key:value` or `key`.")
    ] = None,
) -> Response:
    """Export jobs as a `crontab` or as `kubernetes` CronJobs."""
    view = services_of(request).view
    try:
        exporter = exporters.get(form)
    except UnknownName as error:
        raise not_found("form", form, str(error)) from None
    tag_filters = parse_tag_filters(tag or [])
    jobs = [
        job
        for job in view.jobs_by_name()
        if namespace in (None, job.namespace)
        and all(has_tag(job.spec.tags, tag_filter) for tag_filter in tag_filters)
    ]

    def server(name: str) -> Connection:
        connection = view.resource(f"{CONNECTION}/{name}")
        return sealed_connection(connection) if connection else Connection(f"CONNECTION-{name}")

    text = await run_in_threadpool(exporter.write, jobs, server)
    named = {"Content-Disposition": f'attachment; filename="{exporter.file_name}"'}
    return Response(text, headers=named, media_type=exporter.media_type)
