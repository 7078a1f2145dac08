"""Loads the demo's pipeline: two versions of its code, and the past nights of each."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from datetime import date
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any, Final

from analytics.demo.orders_load import LogLine
from app.features.demo.history import import_label, log_file
from app.features.demo.ownership import demo_job
from app.features.demo.sales_code import NAME, NAMESPACE, SalesCode, sales_versions
from app.features.demo.sales_records import night_runs
from app.features.demo.sales_results import StepResult, run_pipeline
from app.features.files.majority import MajorityCopier
from app.writes.policies import add_warning
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, to_datetime
from engine.core.errors import NotReady
from engine.core.ids import Instant, sub_request_id
from engine.files.store import Area, ContentId
from engine.logs.store import LogId
from engine.model.demo import is_demo_job
from engine.model.jobs.job import Document, Job
from engine.state.messages.imports import ImportWorkflowRuns, RecordedRun

if TYPE_CHECKING:
    from app.node.services import Services

SALES: Final = f"{NAMESPACE}/{NAME}"
LIBRARIES: Final = ("pandas", "plotly")
NIGHTS: Final = 60
NIGHTS_OF_NEW_CODE: Final = 20
FIRE_TIME_US: Final = 2 * HOUR_US
"""The time of day, in UTC, of the schedule in `sales.py`."""
RUN_LENGTH_US: Final = 2 * MINUTE_US
"""No run takes longer, so a night that began this long ago has ended."""
COPY_WAIT_S: Final = 1.0
"""How long loading waits for the files to reach a majority. They are copied further after that."""

Results = dict[date, list[StepResult]]


class SalesLoader:
    """Adds what is missing of the pipeline, unless a user has changed its code or run it."""

    def __init__(self, services: Services, actor: str, key: str, days: int):
        self._services = services
        self._node = services.context
        self._actor = actor
        self._key = key
        self._night_count = min(days, NIGHTS)
        self._fire_times: list[Instant] = []
        self._versions: list[SalesCode] = []

    async def documents(self, now_us: Instant) -> list[Document]:
        """Prepare the code, and return the job's first document, or none if it must be left out."""
        if reason := self._obstacle():
            add_warning(
                "job", (NAMESPACE, NAME), "code", f"the demo's pipeline is left out: {reason}"
            )
            return []
        stored = self._services.gate.view.job(SALES)
        ended_us = (stored.created_at if stored and is_demo_job(stored) else now_us) - RUN_LENGTH_US
        last_us = ended_us - (ended_us - FIRE_TIME_US) % DAY_US
        self._fire_times = [last_us - age * DAY_US for age in reversed(range(self._night_count))]
        self._versions = await asyncio.to_thread(sales_versions, _covered_day(last_us))
        return [self._versions[0].document]

    def _obstacle(self) -> str:
        if not all(map(find_spec, LIBRARIES)):
            return "install chronos-cron[console] on this node, and load the demo again"
        return ""

    async def store_first_code(self) -> None:
        """Store the code that the job's first document names."""
        if self._versions:
            await self._store_code(self._versions[0])

    async def record_nights(self) -> None:
        """Record the nights of the first version, change the code, and record the others."""
        if not self._versions:
            return
        old, new = self._versions
        job = demo_job(self._services, SALES)
        last = self._node.view.last_run(job.id)
        if job.version > len(self._versions) or not _has_code(job, self._versions[job.version - 1]):
            return
        missing = [at for at in self._fire_times if not last or at > last.scheduled_us]
        change_us = self._fire_times[-NIGHTS_OF_NEW_CODE:][0]
        earlier = [at for at in missing if at < change_us and job.version == 1]
        later = [at for at in missing if at >= change_us]
        days = [(old, [*map(_covered_day, earlier)]), (new, [*map(_covered_day, later)])]
        results: Results = {}
        if earlier or later:
            results = await asyncio.to_thread(run_pipeline, self._node.dispatch.contents, days)
        if job.version == 1:
            await self._record(job, earlier, results)
            await self._store_code(new)
            job = await self._services.gate.jobs.update(
                job.id,
                new.document,
                if_version=1,
                is_kept=True,  # or the demo's own policy would warn the caller about each step
                comment="Sum the revenue with groupby instead of a loop",
                **self._write("code"),
            )
        await self._record(job, later, results)
        if results:
            with suppress(NotReady):  # the other nodes then fetch them later
                await self._node.get(MajorityCopier).spread(_contents_of(results), COPY_WAIT_S)

    async def _store_code(self, code: SalesCode) -> None:
        contents = self._node.dispatch.contents
        await asyncio.to_thread(contents.add, Area.CODE, NAMESPACE, [code.archive])

    async def _record(self, job: Job, fire_times: Sequence[Instant], results: Results) -> None:
        if not fire_times:
            return
        label = import_label(job)
        runs = tuple(
            run
            for fire_us in fire_times
            for run in night_runs(job, label, fire_us, results[_covered_day(fire_us)])
        )
        command = ImportWorkflowRuns(label=label, job_id=job.id, version=job.version, runs=runs)
        await self._services.gate.proposer.propose(command, **self._write(f"runs/{job.version}"))
        # The logs come after their runs, because maintenance deletes a log whose run is unknown.
        await asyncio.to_thread(self._store_logs, runs)

    def _store_logs(self, runs: Sequence[RecordedRun]) -> None:
        store = self._node.dispatch.logs
        for run, result in runs:
            lines = [LogLine(text) for text in result.response.splitlines(keepends=True)]
            if lines and not store.size(log := LogId(run.id, 1)):
                store.append(log, log_file(lines, result.started_us, result.finished_us))

    def _write(self, part: str) -> dict[str, Any]:
        return {"actor": self._actor, "request_id": sub_request_id(self._key, f"sales/{part}")}


def _covered_day(fire_us: Instant) -> date:
    return to_datetime(fire_us - DAY_US).date()


def _has_code(job: Job, code: SalesCode) -> bool:
    return job.spec.code is not None and job.spec.code.digest == code.digest


def _contents_of(results: Results) -> list[ContentId]:
    files = (file for steps in results.values() for step in steps for file in step.report.files)
    return sorted({ContentId(Area.FILES, NAMESPACE, file.digest) for file in files})
