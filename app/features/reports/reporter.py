"""Renders reports in subprocesses, within the memory budget and a timeout."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path
from typing import Final

from analytics.reports.document import Report
from app.node.worker_process import WorkerFailed, WorkerProcess
from app.node.worker_tasks import RenderedReport, RenderRequest
from engine.core.errors import InvalidDocument, Problem
from engine.core.limits.limit import BYTES, LimitExceeded
from engine.core.memory_budget import BUDGET, RENDERING, Reservation
from engine.guard.namespace_set import NamespaceSet

DRAW: Final = "app.features.reports.report_worker:draw"
SECONDS_MAX: Final = 60.0
TIMEOUT_HINT: Final = "choose a shorter period, or limit the report to a namespace or a job"


class Reporter:
    """Runs report subprocesses. Can be called from any thread that has no event loop.

    Args:
        export_dir: the node's export directory, which a worker process is started with.
    """

    def __init__(self, export_dir: Path):
        self._export_dir = export_dir
        self._running: set[WorkerProcess[RenderedReport]] = set()
        self._closed = False

    def draw(
        self,
        team: NamespaceSet,
        report: Report,
        form: str,
        table: str | None = None,
        seconds_max: float = SECONDS_MAX,
    ) -> RenderedReport:
        """Render a report within `seconds_max`, which includes waiting for the team's turn.

        Raises:
            InvalidDocument: the table does not exist, or rendering timed out or ran out of memory.
            WorkerFailed: the subprocess failed.
        """
        request = RenderRequest(report, form, table)
        end = time.monotonic() + seconds_max
        try:
            with BUDGET.reserve(team, RENDERING, seconds_max) as memory:
                return asyncio.run(self._call_worker(request, memory, end - time.monotonic()))
        except (TimeoutError, LimitExceeded) as error:
            if isinstance(error, LimitExceeded) and error.limit.unit == BYTES:
                raise
            raise _render_timeout(seconds_max) from None

    def close(self) -> None:
        """Kill all running report processes, and refuse new ones."""
        self._closed = True
        for worker in tuple(self._running):
            worker.kill()

    async def _call_worker(
        self, request: RenderRequest, memory: Reservation, seconds: float
    ) -> RenderedReport:
        process = WorkerProcess(DRAW, RenderedReport, self._export_dir, nice=10)
        async with asyncio.timeout(seconds), process as worker:
            self._running.add(worker)
            BUDGET.workers[worker.pid] = worker.kill
            try:
                if self._closed:
                    raise WorkerFailed("the node is shutting down")
                with BUDGET.watch(memory, worker.pid):
                    [[written]] = [results async for results in worker.request(request)]
                return written
            finally:
                self._running.discard(worker)
                BUDGET.workers.pop(worker.pid, None)


def timeout_error(seconds: float, field: str = "from", hint: str = TIMEOUT_HINT) -> InvalidDocument:
    return InvalidDocument(
        [Problem(field, f"made the report take longer than {seconds:g} s", hint)]
    )


def _render_timeout(seconds: float) -> InvalidDocument:
    return timeout_error(seconds, "format", "use fewer rows, or another format")
