"""Updates previously imported jobs with the changes made in their source system."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from app.features.imports.importers.importer import SOURCE
from app.features.imports.importers.reimport import (
    ReimportPlan,
    imported_baselines,
)
from app.features.imports.importers.report import ImportItem
from app.node.services import Services
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.core.ids import JobId, sub_request_id
from engine.history.queries.version_origins import imported_versions
from engine.model.jobs.job import Document, Job
from engine.model.jobs.origin import OriginKind, VersionOrigin

HISTORY_WAIT_S: Final = 10.0
MAX_CONCURRENT_UPDATES: Final = 50
"""Maximum number of job updates that wait for the Raft log concurrently."""


def imported_before(services: Services, jobs: Sequence[Job], system: str) -> dict[JobId, Document]:
    """Return what was last imported for each job from another scheduler, from job versions.

    Raises:
        NotReady: this node's history does not have all versions yet.
    """
    imported = [job for job in jobs if job.spec.tags.get(SOURCE) == system]
    edited = [job.id for job in imported if job.version > 1]
    if edited and not services.history.wait_for(services.view.applied_index, HISTORY_WAIT_S):
        raise NotReady(
            "this node's history has not caught up with recent job changes; retry after a moment"
        )
    versions = imported_versions(services.history, edited) if edited else {}
    return imported_baselines(imported, versions)


async def apply_source_changes(
    services: Services,
    items: Sequence[ImportItem],
    options: dict[str, Any],
    *,
    dry_run: bool = False,
) -> list[ImportItem]:
    """Apply source changes to imported jobs. A refused update does not block the others."""
    at_once = asyncio.Semaphore(MAX_CONCURRENT_UPDATES)

    async def update(item: ImportItem) -> ImportItem:
        if item.existing_job is None or item.reimport.document is None:
            return item
        async with at_once:
            try:
                await services.gate.jobs.update(
                    item.existing_job.id,
                    item.reimport.document,
                    actor=options["actor"],
                    request_id=sub_request_id(options["request_id"], item.existing_job.id),
                    if_version=item.existing_job.version,
                    origin=VersionOrigin(kind=OriginKind.IMPORT),
                    dry_run=dry_run,
                    said=item.reimport.source_fields,
                )
            except InvalidDocument as error:
                return _mark_refused(item, error.problems[0])
            except Refused as error:
                hint = error.problems[0].hint if error.problems else ""
                return _mark_refused(item, Problem("", error.message, hint))
        return item

    return await asyncio.gather(*(update(item) for item in items))


def _mark_refused(item: ImportItem, problem: Problem) -> ImportItem:
    """Mark an imported job as unchanged because the cluster rejected its update."""
    return replace(
        item.with_refusal(problem),
        job=item.job,
        existing_job=item.existing_job,
        reimport=ReimportPlan(),
    )
