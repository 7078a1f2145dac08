"""Imports the demo's synthetic runs into the history."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from analytics.demo import facts
from analytics.demo.orders_load import LogLine, with_reports
from app.features.demo.schemas import DemoHistory
from app.features.imports.writes import ImportWrites, candidate_ids
from engine.core.ids import Instant, sub_request_id
from engine.logs.frames import END, Mark, Stream, encode_frame
from engine.logs.store import LogId

if TYPE_CHECKING:
    from app.node.services import Services
    from engine.model.jobs.job import Job
    from engine.model.runs.finished_run import FinishedRun

BATCH: Final = 4_000


def import_label(job: Job) -> str:
    return f"demo-{job.id[-8:]}"


def with_load_reports(services: Services, job: Job, runs: list[FinishedRun]) -> list[FinishedRun]:
    """Give the load's runs their numbers, and store their logs. `job` labels the import."""
    store, reported = services.context.dispatch.logs, []
    for run, lines in with_reports([run for run in runs if run.name == facts.LOAD.name]):
        reported.append(run)
        log = LogId(candidate_ids(import_label(job), run)[0], 1)
        if lines and not store.size(log):
            store.append(log, log_file(lines, run.started_us or run.scheduled_us, run.completed_us))
    return [run for run in runs if run.name != facts.LOAD.name] + reported


def log_file(lines: list[LogLine], started_us: Instant, completed_us: Instant) -> bytes:
    """Return a finished log whose lines are spread evenly over a run."""
    step_us = (completed_us - started_us) // len(lines)
    text, marks = b"", []
    for number, line in enumerate(lines):
        text += line.text.encode()
        stream = Stream.STDERR if line.is_error else Stream.STDOUT
        marks.append(Mark(len(text), started_us + number * step_us, stream))
    return encode_frame(text, marks) + END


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
