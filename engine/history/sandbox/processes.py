"""Starts, reuses and kills the processes that run SQL, and exchanges messages with them."""

from __future__ import annotations

import json
import subprocess
import sys
import threading
from collections.abc import Callable, Generator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import msgspec
import orjson

import engine
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.core.memory_budget import (
    BUDGET,
    Reservation,
    Workload,
)
from engine.history.sandbox.interface import RunningQuery, query_error
from engine.history.sandbox.protocol import (
    REDUCE_QUERY_HINT,
    FetchResult,
    ProfileRequest,
    QueryRequest,
    read_frame,
    write_frame,
)
from engine.model.jobs.job import Document

IDLE_WORKERS_MAX: Final = 2
KILL_EXTRA_S: Final = 3.0
STARTUP_S: Final = 20.0
"""Extra time for the first query of a worker, which includes starting the process."""


@dataclass(slots=True)
class WorkerGroup:
    """Workers with the same time limits: for each response, and for a whole query."""

    workload: Workload
    seconds_max: float
    total_seconds_max: float
    queue_seconds_max: float = 0.0
    idle: list[subprocess.Popen[bytes]] = field(default_factory=list)


class WorkerProcesses:
    """The worker processes of one sandbox. Its methods are thread-safe.

    Args:
        export_dir: the folder of the segments.
        memory_mb: DuckDB's memory limit in a worker, in MiB.

    Attributes:
        alive: the processes that have been started and not killed.
    """

    def __init__(self, export_dir: Path, memory_mb: int) -> None:
        self._export_dir = export_dir
        self._memory_mb = memory_mb
        self._lock = threading.Lock()
        self._open = True
        self.alive: set[subprocess.Popen[bytes]] = set()

    def stop(self) -> None:
        """Kill all workers, including busy ones."""
        with self._lock:
            self._open = False
            alive = list(self.alive)
        for process in alive:
            self._kill_worker(process)

    def cancel(self, running: RunningQuery) -> None:
        """Kill a query's worker, or the one that it is about to get."""
        with self._lock:
            running.cancelled = True
            if running.process is not None:
                running.process.kill()

    def responses(
        self,
        workers: WorkerGroup,
        memory: Reservation,
        running: RunningQuery,
        request: QueryRequest | ProfileRequest,
        fetch_file: Callable[[str], str] = lambda _: "",
    ) -> Generator[tuple[Document, bytes]]:
        """Send a request to a worker, and yield any chunks and then its final response.

        `fetch_file` provides a file that the worker asks for, and returns its problem if it cannot.
        """
        idle = self._take_idle_worker(workers)
        process = idle or self._spawn(workers)
        with self._lock:
            running.process = process
            if running.cancelled:  # cancelled while waiting
                process.kill()
        has_finished = False
        try:
            startup_s = 0 if idle else STARTUP_S
            with BUDGET.watch(memory, process.pid):
                header, payload = _exchange(
                    process, request, workers.seconds_max, startup_s, running
                )
                while "chunk" in header or "fetch" in header:
                    reply = None
                    if "fetch" in header:
                        reply = FetchResult(fetch_file(header["fetch"]))
                    else:
                        yield header, payload
                    header, payload = _exchange(process, reply, workers.seconds_max, 0, running)
            has_finished = True
        finally:
            with self._lock:
                running.process = None  # cancelling this query must no longer kill it
                is_needed = self._open and len(workers.idle) < IDLE_WORKERS_MAX
                is_reusable = has_finished and is_needed and not running.cancelled
                if is_reusable:
                    workers.idle.append(process)
            if not is_reusable:
                self._kill_worker(process)
        if "not_ready" in header:
            raise NotReady(header["not_ready"])
        if "problems" in header:
            raise InvalidDocument([Problem(*problem) for problem in header["problems"]])
        yield header, payload

    def _take_idle_worker(self, workers: WorkerGroup) -> subprocess.Popen[bytes] | None:
        with self._lock:
            process = workers.idle.pop() if workers.idle else None
        if process is not None and (
            process.poll() is not None or process.pid not in BUDGET.workers
        ):
            self._kill_worker(process)
            return None
        return process

    def _spawn(self, workers: WorkerGroup) -> subprocess.Popen[bytes]:
        options = {
            "export_dir": str(self._export_dir),
            "seconds_max": workers.seconds_max,
            "total_seconds_max": workers.total_seconds_max,
            "memory_mb": self._memory_mb,
        }
        root = Path(engine.__path__[0]).parent
        process = subprocess.Popen(
            [sys.executable, "-m", "engine.history.sandbox.worker", json.dumps(options)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            env={"PYTHONPATH": str(root), "PYTHONDONTWRITEBYTECODE": "1"},
            cwd=root,
            start_new_session=True,
        )
        with self._lock:
            self.alive.add(process)
        BUDGET.workers[process.pid] = process.kill
        return process

    def _kill_worker(self, process: subprocess.Popen[bytes]) -> None:
        BUDGET.workers.pop(process.pid, None)
        process.kill()
        process.wait()
        for pipe in (process.stdin, process.stdout):
            if pipe is not None:
                try:
                    pipe.close()
                except OSError:
                    continue  # buffered data for a dead worker is discarded
        with self._lock:
            self.alive.discard(process)


def _exchange(
    process: subprocess.Popen[bytes],
    request: QueryRequest | ProfileRequest | FetchResult | None,
    seconds_max: float,
    startup_s: float,
    running: RunningQuery,
) -> tuple[Document, bytes]:
    """Send a request if there is one, and return the worker's next response.

    Raises:
        InvalidDocument: the worker was too slow, died or was cancelled, and cannot be reused.
    """
    late = threading.Event()

    def end_late() -> None:
        late.set()
        process.kill()

    assert process.stdin is not None
    assert process.stdout is not None
    timer = threading.Timer(startup_s + seconds_max + KILL_EXTRA_S, end_late)
    timer.start()
    try:
        if request is not None:
            write_frame(process.stdin, msgspec.json.encode(request))  # type: ignore[arg-type]  # a pipe is a BinaryIO
            process.stdin.flush()
        header = read_frame(process.stdout)  # type: ignore[arg-type]  # a pipe is a BinaryIO
        payload = read_frame(process.stdout)  # type: ignore[arg-type]  # a pipe is a BinaryIO
    except OSError, ValueError:
        header = payload = None
    finally:
        timer.cancel()
    if running.cancelled:
        raise query_error("was cancelled", "run it again")
    if header is not None and payload is not None and not late.is_set():
        return orjson.loads(header), payload
    process.kill()
    if late.is_set() or process.wait() == -14:  # SIGALRM from the worker's own timer
        raise query_error(f"took longer than {seconds_max:g} s", REDUCE_QUERY_HINT)
    raise query_error("exceeded the memory limit for queries", REDUCE_QUERY_HINT)
