"""Tests that a worker process responds, reports errors and never outlives its parent."""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import msgspec
import psutil
import pytest

from app.node.worker_process import BATCH_BYTES_MAX, WorkerFailed, WorkerProcess
from engine.core.errors import InvalidDocument, Problem
from engine.core.program import program
from tests.kit.cluster import wait_for

THIS = "tests.app.node.test_worker_process"
LARGE = "x" * BATCH_BYTES_MAX


class EchoResponse(msgspec.Struct):
    pid: int
    text: str


class EchoRequest(msgspec.Struct):
    texts: list[str]


def echo(folder: Path, wish: EchoRequest) -> Iterator[EchoResponse]:
    """Handle a request in the worker process: echo each text, or fail or hang on demand."""
    for text in wish.texts:
        if text == "refuse":
            raise InvalidDocument([Problem("texts", "was refused", "ask for another")])
        if text == "break":
            raise LookupError("its last words")
        if text == "hang":
            (folder / "pid").write_text(str(os.getpid()), encoding="utf-8")
            time.sleep(600)
        yield EchoResponse(os.getpid(), text)


async def collect_batches(
    worker: WorkerProcess[EchoResponse], *texts: str
) -> list[list[EchoResponse]]:
    return [batch async for batch in worker.request(EchoRequest(list(texts)))]


async def test_process_is_reused_even_after_a_rejected_request(tmp_path: Path) -> None:
    async with WorkerProcess(f"{THIS}:echo", EchoResponse, tmp_path) as worker:
        [[first, two]] = await collect_batches(worker, "one", "two")
        with pytest.raises(InvalidDocument, match="texts: was refused"):
            await collect_batches(worker, "one", "refuse")
        large = await collect_batches(worker, LARGE, LARGE)
        assert await collect_batches(worker) == []
    assert [first.text, two.text] == ["one", "two"]
    assert [[response.text for response in batch] for batch in large] == [[LARGE], [LARGE]]
    assert {response.pid for batch in large for response in batch} == {first.pid}


async def test_background_process_starts_at_the_lowest_priority(tmp_path: Path) -> None:
    before = set(psutil.Process().children())
    async with WorkerProcess(f"{THIS}:echo", EchoResponse, tmp_path, background=True):
        [process] = set(psutil.Process().children()) - before
        assert process.nice() == 19


async def test_crashed_process_reports_its_last_error(tmp_path: Path) -> None:
    async with WorkerProcess(f"{THIS}:echo", EchoResponse, tmp_path) as worker:
        with pytest.raises(WorkerFailed, match="its last words"):
            await collect_batches(worker, "one", "break")
        with pytest.raises(WorkerFailed):
            await collect_batches(worker, "one")


@pytest.mark.parametrize("iterations", range(1, 9))
def test_event_loop_ending_at_any_point_leaves_no_process(tmp_path: Path, iterations: int) -> None:
    """`asyncio.run` cancels the task while the process starts or exits, then closes the loop."""

    async def start_and_stop() -> None:
        async with WorkerProcess(f"{THIS}:echo", EchoResponse, tmp_path):
            pass

    async def main() -> asyncio.Task[None]:
        task = asyncio.create_task(start_and_stop())
        for _ in range(iterations):
            await asyncio.sleep(0)
        return task

    before = set(psutil.Process().children())
    asyncio.run(main())
    assert set(psutil.Process().children()) <= before


@pytest.mark.slow
def test_busy_process_exits_when_its_node_is_killed(tmp_path: Path) -> None:
    node = subprocess.Popen(program(THIS, str(tmp_path)))
    wait_for((tmp_path / "pid").exists, what="it is busy")
    wait_for(lambda: (tmp_path / "pid").read_text(encoding="utf-8"), what="its id is written")
    busy = int((tmp_path / "pid").read_text(encoding="utf-8"))
    os.kill(busy, 0)
    node.send_signal(signal.SIGKILL)
    node.wait()
    wait_for(lambda: not _is_running(busy), what="it has ended")


def _is_running(pid: int) -> bool:
    """Return whether the process exists and is not a zombie."""
    try:
        return ") Z " not in Path(f"/proc/{pid}/stat").read_text(encoding="utf-8")
    except OSError:
        return False


async def _hang(folder: Path) -> None:
    async with WorkerProcess(f"{THIS}:echo", EchoResponse, folder) as worker:
        await collect_batches(worker, "hang")


if __name__ == "__main__":
    asyncio.run(_hang(Path(sys.argv[1])))
