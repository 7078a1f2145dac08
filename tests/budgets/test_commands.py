"""Budgets for the work and the memory that each shell command needs."""

import asyncio
import sys
from contextlib import closing

from engine.dispatch.commands import shim_pool
from engine.dispatch.commands.runner import CommandRunner
from tests.budgets.counts import per_fire
from tests.budgets.probe import CallCounter
from tests.kit.commands import ALL, WatchedLog, fork_servers, unrelated_order

COMMANDS = 13
CALLS_PER_COMMAND = 180
"""Calls of Chronos's own functions in the node or worker, from the order to its result."""
SHIM_BYTES = 1 << 20


def run_all(runner, line):
    orders = [unrelated_order(line) for _ in range(COMMANDS)]
    return asyncio.gather(*(runner.run(order, WatchedLog()) for order in orders))


async def test_a_burst_starts_one_interpreter_and_stays_within_its_calls():
    counter = CallCounter()
    with closing(CommandRunner(ALL)) as runner:
        running = run_all(runner, "true")
        sys.setprofile(counter.profile)
        try:
            await running
        finally:
            sys.setprofile(None)
    calls = counter.take()
    programs = [call["count"] for call in calls if call["function"] == "subprocess.Popen.__init__"]
    assert sum(programs) == 1
    own = per_fire([call for call in calls if call["function"].startswith("engine.")], COMMANDS)
    assert 0 < own.total() <= CALLS_PER_COMMAND, own.most_common(20)


async def test_a_shim_imports_nothing(monkeypatch):
    """An import after the fork takes milliseconds, and copies hundreds of shared pages."""
    report_imports = (
        "import os, sys; server = os.getpid()\n"
        "sys.addaudithook(lambda event, details: event == 'import' and os.getpid() != server"
        " and os.write(2, details[0].encode()))\n"
    )
    monkeypatch.setattr(shim_pool, "_LOADER", report_imports + shim_pool._LOADER)
    with closing(CommandRunner(ALL)) as runner:
        result = await runner.run(unrelated_order("true"), WatchedLog())
    assert (result.exit_status, result.output) == (0, "")


async def test_a_shim_stays_within_its_memory():
    with closing(CommandRunner(ALL)) as runner:
        started = asyncio.Semaphore(0)
        # The orphan makes the shim reap a process, as it does every second.
        orders = [unrelated_order("(true &); echo; exec sleep 600") for _ in range(3)]
        tasks = [
            asyncio.create_task(runner.run(order, WatchedLog(lambda _: started.release())))
            for order in orders
        ]
        for _ in tasks:
            await started.acquire()
        (server,) = fork_servers()
        private = min(process.memory_full_info().uss for process in server.children())
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
    assert private <= SHIM_BYTES
