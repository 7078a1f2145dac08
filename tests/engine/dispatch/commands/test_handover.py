"""A command outlives its worker, and the next one gets its output and its result."""

import asyncio
import inspect
import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest

from engine.core.clock import SystemClock
from engine.dispatch.commands import CommandSettings, Order, shim_pool, succession
from engine.dispatch.commands.handover import FOLDER, Handover
from engine.dispatch.commands.order import LeftToSuccessor
from engine.dispatch.commands.orphans import lock_file_in, wait_for_orphans
from engine.dispatch.commands.process import no_lease
from engine.dispatch.commands.runner import CommandRunner
from engine.dispatch.commands.work_area import WorkArea
from engine.dispatch.commands.workspace import Workspaces
from engine.logs.store import LogStore
from engine.logs.writer import LogWriter
from tests.kit.cluster import ROOT

SECRET = "correct-horse-battery"
WITH_SECRET = {"secrets": {"default/token": SECRET}}
GAP = "[the worker was away here, and some output may be missing]\n"


def order_in(folder, before="echo before", after="echo after", **fields):
    """Return a command that pauses between its two parts until there is a file named `go`."""
    script = f"""trap 'touch terminated; exit 1' TERM
{before}
echo $PPID > shim; mv shim paused
until [ -e go ] || [ ! -e paused ]; do sleep 0.02; done
{after}"""
    usual = {"job_id": "j", "namespace": "default", "name": "job", "scheduled_us": 0}
    usual |= {"execution_id": "run1", "attempt": 1, "timeout_us": 60_000_000}
    return Order(options={"run": script, "directory": str(folder)}, **usual | fields)


async def until(condition):
    while not condition():  # noqa: ASYNC110  # it is about other processes
        await asyncio.sleep(0.01)


class Worker:
    """The part of a worker that runs commands."""

    def __init__(self, folder):
        self.folder, self.handover = folder, Handover(folder)
        settings = CommandSettings(modes=("host",), lock_file=lock_file_in(folder))
        source = SimpleNamespace(save=lambda _order, _area, chunks: b"".join(chunks).hex())
        workspaces = Workspaces(WorkArea(folder), source)
        self.runner = CommandRunner(settings, handover=self.handover, workspaces=workspaces)
        self.logs = LogStore(folder / "logs", SystemClock())

    async def pause(self, task):
        await until(lambda: (self.folder / "paused").exists() or task.done())
        await asyncio.sleep(0.05)  # for the output so far

    async def start(self, order, lease=no_lease):
        task = asyncio.create_task(
            self.runner.run(order, LogWriter(self.logs, order.log_id), lease)
        )
        await self.pause(task)
        self.runner.close()
        return task

    async def take_over(self):
        await wait_for_orphans(self.folder)
        (left,) = self.runner.take_over()
        log = LogWriter(self.logs, left.order.log_id)
        return asyncio.create_task(left.resume(left.order, log, no_lease))

    async def leave(self, task):
        self.handover.begin()
        with pytest.raises(LeftToSuccessor):
            await task

    def log(self):
        with self.logs.open(order_in("").log_id) as reader:
            assert reader.is_finished
            return b"".join(reader.read(0, reader.size)).decode()


async def stop_worker(folder, order, lease=no_lease):
    worker = Worker(folder)
    await worker.leave(await worker.start(order, lease))


async def die(folder, order):
    """The main function of a worker that is killed once its command's output is in the log."""
    worker = Worker(folder)
    await worker.start(order)
    await until(lambda: worker.logs.size(order.log_id))
    os.kill(os.getpid(), signal.SIGKILL)


async def kill_worker(folder, order):
    program = f"""from {__name__} import *
asyncio.run(die(type(ROOT)(sys.argv[1]), msgspec.json.decode(sys.argv[2], type=Order)))"""
    command = [sys.executable, "-c", program, folder, msgspec.json.encode(order)]
    await asyncio.to_thread(subprocess.run, command, cwd=ROOT, check=False)


async def finish(folder):
    """Start the next worker, and let the command end. Return its result and its log."""
    worker = Worker(folder)
    task = await worker.take_over()
    (folder / "go").touch()
    ran = await task
    await shim_has_exited(folder)
    assert not [*(folder / FOLDER).iterdir()]
    return ran, worker.log()


async def shim_has_exited(folder):
    def is_gone():
        try:
            with open(f"/proc/{int((folder / 'paused').read_text())}/stat") as stat:
                return stat.read().rpartition(") ")[2].startswith("Z")
        except FileNotFoundError, ProcessLookupError:
            return True

    await asyncio.sleep(0)
    await until(is_gone)


@pytest.fixture
def folder(tmp_path):
    """A data directory whose path is too long for the address of a socket."""
    (path := tmp_path / ("long" * 30)).mkdir()
    yield path
    (path / "go").touch()


@pytest.fixture
def short_wait(monkeypatch):
    source = inspect.getsource(succession) + "\nWAIT_S = 0.1"
    monkeypatch.setitem(shim_pool._MODULES, succession.__name__, source)


@pytest.mark.parametrize("ends_meanwhile", [False, True])
async def test_nothing_is_lost_when_the_worker_stops(folder, ends_meanwhile):
    before = 'echo a=1 >> "$CHRONOS_OUTPUT"; printf "one\\ntw"'
    after = 'echo o; echo b=2 >> "$CHRONOS_OUTPUT"; exit 3'
    await stop_worker(folder, order_in(folder, before, after, captures_output=True))
    if ends_meanwhile:
        (folder / "go").touch()
        await shim_has_exited(folder)
    ran, log = await finish(folder)
    assert (ran.exit_status, ran.is_lost, ran.written) == (3, False, 8)
    assert log == ran.output == "one\ntwo\n"
    assert ran.step_output == "one\ntwo"
    assert ran.report.outputs == {"a": "1", "b": "2"}
    assert ran.report.log.size_bytes == 8


async def test_a_command_is_handed_over_several_times(folder):
    await stop_worker(folder, order_in(folder))
    for _ in range(3):
        worker = Worker(folder)
        await worker.leave(await worker.take_over())
    ran, log = await finish(folder)
    assert (ran.exit_status, log) == (0, "before\nafter\n")


async def test_a_command_that_starts_during_the_stop_is_not_lost(folder):
    worker, order = Worker(folder), order_in(folder)
    worker.handover.begin()
    await worker.leave(await worker.start(order))
    await until(lambda: [*folder.glob(f"{FOLDER}/*.[sr]*")])
    task = await Worker(folder).take_over()
    (folder / "go").touch()
    ran = await task
    assert ran.exit_status == 0 or (ran.is_lost and not ran.began)


@pytest.mark.parametrize("ends_meanwhile", [False, True])
async def test_a_secret_that_spans_the_handover_is_redacted(folder, ends_meanwhile):
    order = order_in(folder, f"printf 'is {SECRET[:9]}'", f"echo {SECRET[9:]}", **WITH_SECRET)
    await stop_worker(folder, order)
    if ends_meanwhile:
        (folder / "go").touch()
        await until(lambda: [*folder.glob(f"{FOLDER}/*.result")])
        assert b"correct" not in next(folder.glob(f"{FOLDER}/*.result")).read_bytes()
    ran, log = await finish(folder)
    assert (ran.exit_status, log, ran.output) == (0, "is ***\n", "is ***\n")


async def test_a_late_worker_gets_the_result_but_not_the_output_of_a_command_with_secrets(folder):
    after = f'echo {SECRET} | tee -a "$CHRONOS_OUTPUT"'
    await stop_worker(folder, order_in(folder, after=after, **WITH_SECRET))
    (folder / "go").touch()
    await until(lambda: [*folder.glob(f"{FOLDER}/*.result")])
    os.kill(int((folder / "paused").read_text()), signal.SIGKILL)
    await shim_has_exited(folder)
    ran, log = await finish(folder)
    assert (ran.exit_status, log) == (0, f"before\n{GAP}")
    assert "CHRONOS_OUTPUT are lost" in ran.report.lost_outputs


@pytest.mark.parametrize("fields", [WITH_SECRET, {}])
async def test_a_late_worker_stores_only_files_that_cannot_have_a_secret(folder, fields):
    await stop_worker(
        folder, order_in(folder, after=f'echo {SECRET} > "$CHRONOS_FILES/a"', **fields)
    )
    (folder / "go").touch()
    await until(lambda: [*folder.glob(f"{FOLDER}/*.result")])
    if fields:  # its shim keeps the secret in memory for a while
        os.kill(int((folder / "paused").read_text()), signal.SIGKILL)
    await shim_has_exited(folder)
    [file] = (await finish(folder))[0].report.files
    assert bool(file.digest) != bool(fields)


@pytest.mark.usefixtures("short_wait")
async def test_a_command_ends_if_no_worker_comes(folder):
    await stop_worker(folder, order_in(folder))
    await shim_has_exited(folder)
    assert (folder / "terminated").exists()
    ran, _ = await finish(folder)
    assert ran.is_lost
    assert "its worker stopped, and did not return" in ran.error


async def test_the_lease_holds_without_a_worker(folder):
    worker, end = Worker(folder), time.monotonic() + 60
    task = await worker.start(order_in(folder), lambda: end)
    end = time.monotonic() + 0.7
    await asyncio.sleep(0.3)
    worker.handover.begin()
    await asyncio.wait([task])
    task.exception()
    await until((folder / "terminated").exists)
    assert time.monotonic() < end + succession.WAIT_S / 2


async def test_a_shutdown_is_not_the_failure_of_the_command(folder):
    await stop_worker(folder, order_in(folder))
    await wait_for_orphans(folder)
    os.kill(int((folder / "paused").read_text()), signal.SIGTERM)
    await shim_has_exited(folder)
    ran, _ = await finish(folder)
    assert (ran.is_lost, ran.error) == (True, "terminated because its machine was shut down")


async def test_the_next_worker_can_cancel_the_command(folder):
    await stop_worker(folder, order_in(folder))
    task = await Worker(folder).take_over()
    await asyncio.sleep(0.05)
    task.cancel()
    await asyncio.wait([task])
    assert (folder / "terminated").exists()


async def test_a_damaged_result_and_a_dead_socket_are_removed(folder):
    await stop_worker(folder, order_in(folder))
    await wait_for_orphans(folder)
    os.kill(int((folder / "paused").read_text()), signal.SIGKILL)
    await shim_has_exited(folder)
    (folder / FOLDER / "run2.1.result").touch()
    assert Worker(folder).runner.take_over() == []
    assert not [*(folder / FOLDER).iterdir()]


async def test_a_command_that_cannot_be_read_ends_and_the_others_are_taken_over(folder):
    (other := folder / "other").mkdir()
    worker = Worker(folder)
    worker.folder, terms = other, worker.handover.terms
    worker.handover.terms = lambda *given: terms(*given)._replace(note=b'{"from": "the future"}')
    await worker.leave(await worker.start(order_in(other, execution_id="run2")))
    await stop_worker(folder, order_in(folder))
    ran, _ = await finish(folder)
    assert ran.exit_status == 0
    assert (other / "terminated").exists()


async def test_a_command_that_cannot_be_read_is_killed_if_it_ignores_sigterm(folder, monkeypatch):
    monkeypatch.setattr("engine.dispatch.commands.handover.GRACE_S", 0.1)
    worker = Worker(folder)
    terms = worker.handover.terms
    worker.handover.terms = lambda *given: terms(*given)._replace(note=b"{}")
    order = order_in(folder, "trap '' TERM; echo $$ > command")
    await worker.leave(await worker.start(order))
    await wait_for_orphans(folder)
    assert Worker(folder).runner.take_over() == []
    command = Path("/proc", (folder / "command").read_text().strip())
    async with asyncio.timeout(2):
        await until(lambda: not command.exists())


async def test_a_result_that_cannot_be_saved_waits_in_memory(folder):
    await stop_worker(folder, order_in(folder, after="echo after; touch ended; exit 3"))
    await wait_for_orphans(folder)
    (folder / FOLDER / "run1.1.partial").symlink_to("/dev/full")
    (folder / "go").touch()
    await until(lambda: not (folder / FOLDER / "run1.1.partial").is_symlink())
    ran, log = await finish(folder)
    assert (ran.exit_status, log) == (3, f"before\n{GAP}")


@pytest.mark.slow
async def test_a_killed_worker_leaves_a_notice_and_no_part_of_a_secret(folder):
    before, after = f"echo before; printf {SECRET[:9]}", f"echo {SECRET[9:]} after"
    await kill_worker(folder, order_in(folder, before, after, **WITH_SECRET))
    ran, log = await finish(folder)
    assert (ran.exit_status, log) == (0, f"before\n{GAP}*** after\n")


@pytest.mark.slow
async def test_a_command_whose_output_is_only_searched_continues(folder):
    await kill_worker(folder, order_in(folder, captures_output=True, tolerates_gaps=True))
    ran, log = await finish(folder)
    assert (ran.exit_status, ran.is_lost, log) == (0, False, f"before\n{GAP}after\n")
    assert "a metric may have missed a line" in ran.report.warnings[0]


@pytest.mark.slow
async def test_a_step_whose_output_may_be_incomplete_is_lost(folder):
    await kill_worker(folder, order_in(folder, captures_output=True))
    ran = await (await Worker(folder).take_over())
    assert ran.is_lost
    assert (folder / "terminated").exists()
