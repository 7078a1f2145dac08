"""The fork server: when it runs, what its shims inherit, and what happens when it fails."""

import asyncio
import contextlib
import os
import shutil
import signal
import subprocess
import sys
from functools import partial
from pathlib import Path

import psutil
import pytest
from structlog.testing import capture_logs

from engine.core.clock import SystemClock
from engine.core.system import limits
from engine.dispatch.commands import CommandSettings, shim_pool
from engine.dispatch.commands.runner import CommandRunner
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.protocols.command import CommandDispatcher
from engine.dispatch.worker import Worker
from tests.kit.cluster import ROOT, wait_for
from tests.kit.commands import ALL, WatchedLog, fork_servers, is_running, unrelated_order
from tests.kit.programs import require_program, require_root
from tests.kit.sent_values import job_with

UNTIL_FINISH = "echo $$ > new; mv new pid; until [ -e finish ]; do sleep 0.02; done; echo finished"


@pytest.fixture
async def runner(monkeypatch):
    monkeypatch.setattr(shim_pool, "CHECK_S", 0.02)
    with contextlib.closing(CommandRunner(ALL)) as runner:
        yield runner


async def until(condition):
    async with asyncio.timeout(60):
        while not condition():  # noqa: ASYNC110  # it depends on another process
            await asyncio.sleep(0.01)


def start(runner, line, **how):
    return asyncio.create_task(runner.run(unrelated_order(line, **how), WatchedLog()))


async def spare_shim(runner):
    runner.expect()
    await until(lambda: runner._shims._spares)
    (server,) = fork_servers()
    (spare,) = server.children()
    return spare


def has_ended(process):
    try:
        return process.status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


async def test_the_server_runs_only_while_commands_need_it(runner, tmp_path, monkeypatch):
    monkeypatch.setattr(shim_pool, "IDLE_S", 0)
    assert not fork_servers()
    running = start(runner, UNTIL_FINISH, directory=str(tmp_path))
    await until((tmp_path / "pid").exists)
    await asyncio.sleep(3 * shim_pool.CHECK_S)
    (server,) = fork_servers()
    (tmp_path / "finish").touch()
    await running
    await until(lambda: not server.is_running())
    assert (await start(runner, "echo again")).output == "again\n"


async def test_a_machine_that_allows_no_commands_starts_no_server():
    runner = CommandRunner(CommandSettings())
    runner.expect()
    assert not (await start(runner, "true")).began
    assert not fork_servers()


async def test_an_expected_command_finds_its_shim_ready(runner, monkeypatch):
    monkeypatch.setattr(shim_pool, "EXPECT_S", 600)
    spare = await spare_shim(runner)
    assert (await start(runner, "echo $PPID")).output == f"{spare.pid}\n"


async def test_a_spare_shim_ends_if_its_command_does_not_come(runner, monkeypatch):
    monkeypatch.setattr(shim_pool, "EXPECT_S", 600)
    spare = await spare_shim(runner)
    runner._shims._expected_until[0] = 0
    await until(lambda: has_ended(spare))


@pytest.mark.parametrize(("running_max", "processes", "spares"), [(3, 1_000, 3), (100, 32, 2)])
async def test_spare_shims_leave_processes_for_the_commands(
    monkeypatch, running_max, processes, spares
):
    monkeypatch.setattr(limits, "cgroup_processes", lambda: [(processes, 0)])
    with contextlib.closing(shim_pool.ShimPool(running_max)) as pool:
        for _ in range(20):
            pool.expect()
        await until(lambda: not pool._server.pending)
        (server,) = fork_servers()
        assert len(server.children()) == spares


async def test_a_spare_shim_that_was_killed_is_not_used(runner, monkeypatch):
    monkeypatch.setattr(shim_pool, "EXPECT_S", 600)
    spare = await spare_shim(runner)
    spare.kill()
    await until(lambda: has_ended(spare))
    assert (await start(runner, "echo ran")).output == "ran\n"


async def test_more_commands_start_than_can_be_requested_at_once(runner, monkeypatch):
    monkeypatch.setattr(shim_pool, "REQUESTS_MAX", 2)
    results = await asyncio.gather(*(start(runner, f"echo {n}") for n in range(7)))
    assert [int(result.output) for result in results] == list(range(7))


async def test_a_command_that_is_cancelled_before_it_has_a_shim_never_starts(runner, tmp_path):
    cancelled = start(runner, "touch ran", directory=str(tmp_path))
    await asyncio.sleep(0)
    cancelled.cancel()
    assert (await start(runner, "echo next")).output == "next\n"
    await until(lambda: not fork_servers()[0].children())
    assert not os.listdir(tmp_path)


async def test_commands_outlive_a_killed_server_and_the_next_starts_a_new_one(runner, tmp_path):
    finishing = start(runner, UNTIL_FINISH, directory=str(tmp_path))
    (other := tmp_path / "other").mkdir()
    cancelled = start(runner, f"(setsid sh -c '{UNTIL_FINISH}' &); sleep 600", directory=str(other))
    await until(lambda: (tmp_path / "pid").exists() and (other / "pid").exists())
    with capture_logs() as logs:
        fork_servers()[0].kill()
        assert (await start(runner, "echo next")).output == "next\n"
    assert [(log["event"], log["status"]) for log in logs] == [
        ("the fork server for commands has ended unexpectedly", -signal.SIGKILL)
    ]
    cancelled.cancel()
    await asyncio.gather(cancelled, return_exceptions=True)
    assert not is_running(other / "pid")
    (tmp_path / "finish").touch()
    result = await finishing
    assert (result.exit_status, result.output) == (0, "finished\n")


async def test_the_server_survives_the_signals_that_a_service_manager_sends(runner):
    await start(runner, "true")
    (server,) = fork_servers()
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        server.send_signal(number)
    await start(runner, "true")
    assert fork_servers() == [server]


async def test_a_frozen_server_is_replaced(runner, monkeypatch):
    await start(runner, "true")
    (server,) = fork_servers()
    server.suspend()
    running = start(runner, "echo ran")
    await asyncio.sleep(0)
    runner._shims._server.active_at -= shim_pool.STALL_S
    assert (await running).output == "ran\n"
    assert not server.is_running()


@pytest.mark.parametrize(
    ("code", "reason"),
    [
        ("raise SystemExit(3)", "the fork server ended with status 3"),
        ("import os; os.fork = lambda: os.close(-1)", "Bad file descriptor"),
    ],
    ids=["start", "fork"],
)
async def test_a_command_without_a_shim_fails_and_can_be_retried(runner, monkeypatch, code, reason):
    monkeypatch.setattr(shim_pool, "_LOADER", f"{code}\n{shim_pool._LOADER}")
    runner.expect()
    for result in await asyncio.gather(start(runner, "true"), start(runner, "true")):
        assert (result.began, result.is_final, reason in result.error) == (False, False, True)


def memory_of(pid):
    """Return the writable memory of one of this test's processes."""
    regions = [line.split() for line in Path(f"/proc/{pid}/maps").read_text().splitlines()]
    bounds = [[int(end, 16) for end in at.split("-")] for at, mode, *_ in regions if "w" in mode]
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        return b"".join(os.pread(memory.fileno(), high - low, low) for low, high in bounds)


def open_inodes(pid):
    return {file.stat().st_ino for file in Path(f"/proc/{pid}/fd").iterdir()}


async def test_nothing_of_one_command_reaches_another(runner, tmp_path):
    secret = {"secrets": {"default/a": "c4n4ry-value"}, "env": {"TOKEN": "${secret:a}"}}
    first = start(runner, f"#!/bin/sh\n{UNTIL_FINISH}", directory=str(tmp_path), **secret)
    await until((tmp_path / "pid").exists)
    (server,) = fork_servers()
    (first_shim,) = server.children()
    (other := tmp_path / "other").mkdir()
    second = start(runner, f"ls /proc/$$/fd; env; {UNTIL_FINISH}", directory=str(other))
    await until((other / "pid").exists)
    (second_shim,) = set(server.children()) - {first_shim}
    processes = first_shim, second_shim, server
    assert [b"c4n4ry" in memory_of(process.pid) for process in processes] == [True, False, False]
    shared = os.stat(os.devnull).st_ino, os.fstat(shim_pool.owner_lock()).st_ino
    assert open_inodes(first_shim.pid) & open_inodes(second_shim.pid) == set(shared)
    for folder in (tmp_path, other):
        (folder / "finish").touch()
    await first
    output = (await second).output
    assert (output.partition("=")[0].split()[:-1], "TOKEN" in output) == (["0", "1", "2"], False)


OWNER = """
import asyncio, os, shutil, time, psutil
from engine.dispatch.commands import shim, shim_pool
from engine.dispatch.commands.runner import CommandRunner
from tests.kit.commands import ALL, WatchedLog, fork_servers, unrelated_order

async def main():
    runner = CommandRunner(ALL)
    def start(line):
        order = unrelated_order(line, directory=os.getcwd())
        return asyncio.create_task(runner.run(order, WatchedLog()))
    async def start_and_kill_server():
        running = start({until_finish!r})
        while not os.path.exists("pid"):
            await asyncio.sleep(0.01)
        fork_servers()[0].kill()
        return running
    {body}
    runner.close()

asyncio.run(main())
"""


def owner_command(*lines):
    """Return the command line of a process that runs commands, as a node does."""
    program = OWNER.format(until_finish=UNTIL_FINISH, body="\n    ".join(lines))
    return [sys.executable, "-c", f"import sys; sys.path.insert(1, {str(ROOT)!r})\n{program}"]


def test_a_command_ends_with_its_owner_even_if_a_fork_of_the_owner_lives_on(tmp_path):
    command = owner_command(
        "await start_and_kill_server()",
        "if not os.fork(): os.read(0, 1); os._exit(0)",
        "os.kill(os.getpid(), 9)",
    )
    with subprocess.Popen(command, cwd=tmp_path, stdin=subprocess.PIPE) as owner:
        assert owner.wait() == -signal.SIGKILL
        wait_for(lambda: not is_running(tmp_path / "pid"))


def test_commands_start_after_the_installed_files_have_changed(tmp_path):
    shutil.copytree(ROOT / "engine", tmp_path / "engine")
    command = owner_command(
        "unrelated_order('true').command",
        "assert shim.__file__.startswith(os.getcwd())",
        "for name in ('dispatch/commands', 'core/system'): shutil.rmtree(f'engine/{name}')",
        # The owner's descriptors may have the numbers at which a command gets its files.
        "while os.dup(0) < shim.FIRST_FILE - 1: pass",
        "assert shim_pool.owner_lock() == shim.FIRST_FILE",
        "print((await start('#!/bin/sh\\necho ran')).output, end='')",
    )
    assert subprocess.check_output(command, cwd=tmp_path, stdin=subprocess.DEVNULL) == b"ran\n"


@pytest.mark.external
def test_an_owner_with_process_id_1_reaps_the_shims_of_a_killed_server(tmp_path):
    require_root()
    container = [require_program("unshare", "util-linux"), "--pid", "--fork", "--mount-proc"]
    command = owner_command(
        "running = await start_and_kill_server()",
        "await start('touch finish')",
        "output = (await running).output.strip()",
        "children = psutil.Process().children()",
        "print(os.getpid(), output, children == fork_servers())",
    )
    output = subprocess.check_output([*container, *command], cwd=tmp_path, text=True)
    assert output.splitlines()[-1] == "1 finished True"


@pytest.mark.parametrize("env", [{}, {"TOKEN": "${secret:a}"}])
def test_a_node_forks_a_shim_for_a_job_that_is_about_to_fire(env):
    worker = Worker(
        limits=WorkerLimits(),
        clock=SystemClock(),
        may_send=lambda: True,
        on_results=print,
        own={"command": partial(CommandDispatcher, settings=ALL)},
    )
    worker.start()
    try:
        worker.expect([job_with("command", {"run": "true", "env": env})])
        wait_for(lambda: any(server.children() for server in fork_servers()))
    finally:
        worker.stop(0)
    assert not fork_servers()
