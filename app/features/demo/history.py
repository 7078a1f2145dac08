"""Imports the demo's synthetic runs into the history."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from app.features.demo.schemas import DemoHistory
from app.features.imports.writes import ImportWrites
from engine.core.ids import sub_request_id

if TYPE_CHECKING:
    from app.node.services import Services
    from engine.model.jobs.job import Job
    from engine.model.runs.finished_run import FinishedRun

BATCH: Final = 4_000


def import_label(job: Job) -> str:
    return f"demo-{job.id[-8:]}"


async def import_history(
    services: Services, job: Job, runs: Sequence[FinishedRun], days: int, actor: str, key: str
) -> DemoHistory:
    """Import the runs that are not in the history yet.

    The import's label is derived from `job`, one of the demo's jobs. A repeated or resumed load
    therefore adds no run twice, while a demo that was cleared and reloaded gets new ones.
    """
    label = import_label(job)
    imported = 0
    for start in range(0, len(runs), BATCH):
        done = await services.gate.writer(ImportWrites).take(
            label, runs[start : start + BATCH], actor=actor, request_id=sub_request_id(key, start)
        )
        imported += done.imported
    return {"label": label, "days": days, "executions": len(runs), "imported": imported}
