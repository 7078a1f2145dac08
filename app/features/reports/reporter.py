"""Generates reports in subprocesses, with limited concurrency and a timeout."""

from __future__ import annotations

import asyncio
import threading
import time
from pathlib import Path
from typing import Final

from analytics.reports.document import Report
from app.node.worker_process import WorkerFailed, WorkerProcess
from app.node.worker_tasks import RenderedReport, RenderRequest, ReportRequest
from engine.core.errors import InvalidDocument, Problem

WRITE: Final = "app.features.reports.report_worker:write"
DRAW: Final = "app.features.reports.report_worker:draw"
CONCURRENT_REPORTS_MAX: Final = 2
SECONDS_MAX: Final = 60.0
TIMEOUT_HINT: Final = "choose a shorter period, or limit the report to a namespace or a job"


class Reporter:
    """Runs report subprocesses. Can be called from any thread that has no event loop.

    Args:
        export_dir: the directory of the history's exported segments, the only data that is read.
    """

    def __init__(self, export_dir: Path):
        self._export_dir = export_dir
        self._slots = threading.BoundedSemaphore(CONCURRENT_REPORTS_MAX)
        self._running: set[WorkerProcess[RenderedReport]] = set()
        self._closed = False

    def write(self, wanted: ReportRequest, seconds_max: float = SECONDS_MAX) -> RenderedReport:
        """Generate a report within `seconds_max`, which includes waiting for a free slot.

        Raises:
            InvalidDocument: a parameter is invalid, or the report timed out.
            WorkerFailed: the subprocess failed.
        """
        return self._run_task(WRITE, wanted, seconds_max)

    def draw(self, report: Report, form: str) -> RenderedReport:
        """Render an existing report in a format. Raises the same errors as `write`."""
        return self._run_task(DRAW, RenderRequest(report, form), SECONDS_MAX)

    def _run_task(
        self, task: str, request: ReportRequest | RenderRequest, seconds_max: float
    ) -> RenderedReport:
        end = time.monotonic() + seconds_max
        if not self._slots.acquire(timeout=seconds_max):
            raise _timeout_error(task, seconds_max)
        try:
            return asyncio.run(self._call_worker(task, request, end - time.monotonic()))
        except TimeoutError:
            raise _timeout_error(task, seconds_max) from None
        finally:
            self._slots.release()

    def close(self) -> None:
        """Kill all running report processes, and refuse new ones."""
        self._closed = True
        for worker in tuple(self._running):
            worker.kill()

    async def _call_worker(
        self, task: str, request: ReportRequest | RenderRequest, seconds: float
    ) -> RenderedReport:
        process = WorkerProcess(task, RenderedReport, self._export_dir, nice=10)
        async with asyncio.timeout(seconds), process as worker:
            self._running.add(worker)
            try:
                if self._closed:
                    raise WorkerFailed("the node is shutting down")
                [[written]] = [results async for results in worker.request(request)]
                return written
            finally:
                self._running.discard(worker)


def _timeout_error(task: str, seconds: float) -> InvalidDocument:
    reason = f"made the report take longer than {seconds:g} s"
    if task == DRAW:
        return InvalidDocument([Problem("format", reason, "use fewer rows, or another format")])
    return InvalidDocument([Problem("from", reason, TIMEOUT_HINT)])
