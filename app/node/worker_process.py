"""Runs slow tasks in low-priority subprocesses, so that they never delay a run.

A task is a function `(folder, request)` that yields results, and its signature gives the request
and result types. Only the subprocess imports the task's module, because the statistics and model
libraries take seconds and several hundred MiB.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import subprocess
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Final

import msgspec

from engine.core.errors import ChronosError, InvalidDocument, Problem
from engine.core.memory_budget import BUDGET
from engine.core.program import program

LINE_BYTES_MAX: Final = 1 << 30
BATCH_BYTES_MAX: Final = 256 * 1024
ONE_CORE: Final = {"OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1", "MKL_NUM_THREADS": "1"}


class WorkerFailed(ChronosError):
    """A subprocess exited before it finished responding. The message includes its error."""


class WorkerProcess[Answer]:
    """A subprocess that serves requests for one task, for the duration of an `async with`.

    Args:
        task: the task, as `module:function`.
        answer: the struct class of its results.
        folder: the directory that the function reads.
        nice: the increment of the process's niceness, relative to the node.
        background: whether no caller is waiting. The process then also starts and imports its
            libraries at low priority.
    """

    _process: subprocess.Popen[bytes]
    _stdin: asyncio.WriteTransport
    _stdout: asyncio.StreamReader

    def __init__(
        self,
        task: str,
        answer: type[Answer],
        folder: Path,
        *,
        nice: int = 19,
        background: bool = False,
    ):
        self._startup_nice = nice if background else 0
        self._result_type = answer
        self._command = program(
            "app.node.worker_main", task, str(folder), str(nice - self._startup_nice)
        )
        self._cleanup = contextlib.AsyncExitStack()

    async def __aenter__(self) -> WorkerProcess[Answer]:
        # An asyncio subprocess is cleaned up only while its event loop keeps running. If it is
        # cancelled while it starts or exits, and the loop then ends, it leaks or hangs the loop.
        loop = asyncio.get_running_loop()
        self._process = process = subprocess.Popen(  # noqa: ASYNC220  # asyncio blocks here too
            self._command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            bufsize=0,
            env={**os.environ, **ONE_CORE},
        )
        self._stdout = asyncio.StreamReader(LINE_BYTES_MAX)
        protocol = asyncio.StreamReaderProtocol(self._stdout)
        async with contextlib.AsyncExitStack() as cleanup:
            cleanup.push_async_callback(self._kill_and_reap)
            BUDGET.helpers.add(process.pid)
            cleanup.callback(BUDGET.helpers.discard, process.pid)
            if self._startup_nice:
                niceness = os.getpriority(os.PRIO_PROCESS, 0) + self._startup_nice
                os.setpriority(os.PRIO_PROCESS, process.pid, niceness)
            reading, _ = await loop.connect_read_pipe(lambda: protocol, process.stdout)
            cleanup.callback(reading.close)
            self._stdin, _ = await loop.connect_write_pipe(asyncio.Protocol, process.stdin)
            cleanup.callback(self._close_stdin)
            self._cleanup = cleanup.pop_all()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._cleanup.aclose()

    def _close_stdin(self) -> None:
        if not self._stdin.is_closing():
            self._stdin.abort()  # `close` would wait to send what is buffered

    async def _kill_and_reap(self) -> None:
        """Kill the process, and wait for it in a thread that a cancellation does not stop."""
        self.kill()
        loop = asyncio.get_running_loop()
        # `Popen.__exit__` closes the pipes and waits.
        await asyncio.shield(loop.run_in_executor(None, self._process.__exit__, None, None, None))

    @property
    def pid(self) -> int:
        return self._process.pid

    def kill(self) -> None:
        """Kill the process. Safe to call from any thread, and after the process has exited."""
        self._process.kill()

    async def request(self, asked: object) -> AsyncIterator[list[Answer]]:
        """Send a request, and yield its results in batches that each fit into one log entry.

        Raises:
            InvalidDocument: the task rejected the request.
            WorkerFailed: the process exited before it finished responding.
        """
        # Encoding many jobs on the event loop, which may be the scheduler's, would delay fires.
        request = await asyncio.to_thread(msgspec.json.encode, asked)
        self._stdin.write(request + b"\n")  # if the process has exited, its output says why
        results: list[Answer] = []
        size = 0
        while (line := await self._stdout.readline()).startswith(b"{"):
            if results and size + len(line) > BATCH_BYTES_MAX:
                yield results
                results, size = [], 0
            results.append(msgspec.json.decode(line, type=self._result_type))
            size += len(line)
        end = msgspec.json.decode(line or b'"no error was reported"', type=str | list[Problem])
        if isinstance(end, str):
            raise WorkerFailed(f"the background process ended before it finished its task: {end}")
        if end:
            raise InvalidDocument(end)
        if results:
            yield results
