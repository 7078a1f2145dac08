"""Renders reports in subprocesses, with limited concurrency and a timeout."""

from __future__ import annotations

import asyncio
import threading
import time
from pathlib import Path
from typing import Final

from analytics.reports.document import Report
from app.node.worker_process import WorkerFailed, WorkerProcess
from app.node.worker_tasks import RenderedReport, RenderRequest
from engine.core.errors import InvalidDocument, Problem

DRAW: Final = "app.features.reports.report_worker:draw"
CONCURRENT_REPORTS_MAX: Final = 2
SECONDS_MAX: Final = 60.0
TIMEOUT_HINT: Final = "choose a shorter period, or limit the report to a namespace or a job"


class Reporter:
    """Runs report subprocesses. Can be called from any thread that has no event loop.

    Args:
        export_dir: the node's export directory, which a worker process is started with.
    """

    def __init__(self, export_dir: Path):
        self._export_dir = export_dir
        self._slots = threading.BoundedSemaphore(CONCURRENT_REPORTS_MAX)
        self._running: set[WorkerProcess[RenderedReport]] = set()
        self._closed = False

    def draw(
        self, report: Report, form: str, table: str | None = None, seconds_max: float = SECONDS_MAX
    ) -> RenderedReport:
        """Render a report within `seconds_max`, which includes waiting for a free slot.

        Raises:
            InvalidDocument: the table does not exist, or rendering timed out.
            WorkerFailed: the subprocess failed.
        """
        request = RenderRequest(report, form, table)
        end = time.monotonic() + seconds_max
        if not self._slots.acquire(timeout=seconds_max):
            raise _render_timeout(seconds_max)
        try:
            return asyncio.run(self._call_worker(request, end - time.monotonic()))
        except TimeoutError:
            raise _render_timeout(seconds_max) from None
        finally:
            self._slots.release()

    def close(self) -> None:
        """Kill all running report processes, and refuse new ones."""
        self._closed = True
        for worker in tuple(self._running):
            worker.kill()

    async def _call_worker(self, request: RenderRequest, seconds: float) -> RenderedReport:
        process = WorkerProcess(DRAW, RenderedReport, self._export_dir, nice=10)
        async with asyncio.timeout(seconds), process as worker:
            self._running.add(worker)
            try:
                if self._closed:
                    raise WorkerFailed("the node is shutting down")
                [[written]] = [results async for results in worker.request(request)]
                return written
            finally:
                self._running.discard(worker)


def timeout_error(seconds: float, field: str = "from", hint: str = TIMEOUT_HINT) -> InvalidDocument:
    return InvalidDocument(
        [Problem(field, f"made the report take longer than {seconds:g} s", hint)]
    )


def _render_timeout(seconds: float) -> InvalidDocument:
    return timeout_error(seconds, "format", "use fewer rows, or another format")
