"""Helpers that run shell commands directly, without a Raft log."""

from __future__ import annotations

import itertools
from contextlib import closing
from pathlib import Path
from typing import Any

import psutil
from msgspec import structs

from engine.dispatch.commands import CommandSettings, Order, Ran
from engine.dispatch.commands.runner import CommandRunner
from engine.logs.store import LogId
from engine.logs.writer import LogWriter
from tests.kit.programs import require_program

ALL = CommandSettings(modes=("host", "sandbox"), users=("*",))
_numbers = itertools.count(2)


def order(line: str, timeout_s: float = 30, **options: Any) -> Order:
    """Return an order that runs a shell line. `secrets` is keyed by `default/name`."""
    return Order(
        execution_id="exe_1",
        attempt=1,
        job_id="job_a",
        namespace="default",
        name="a",
        scheduled_us=1_000_000,
        timeout_us=round(timeout_s * 1e6),
        secrets=options.pop("secrets", {}),
        options={"run": line, **options},
    )


def unrelated_order(line: str, **how: Any) -> Order:
    """Return an order of a new job, which waits for no other command."""
    number = next(_numbers)
    return structs.replace(order(line, **how), execution_id=f"exe_{number}", job_id=f"job_{number}")


def fork_servers() -> list[psutil.Process]:
    """Return the fork servers that this process has started and not stopped."""
    children = psutil.Process().children()
    return [
        child
        for child in children
        if child.status() != psutil.STATUS_ZOMBIE and "fork server" in " ".join(child.cmdline())
    ]


class WatchedLog(LogWriter):
    """A log that is not stored, and passes each part of its text to a function."""

    def __init__(self, on_text=len):
        super().__init__(None, LogId("exe_1", 1))
        self._on_text = on_text

    def write(self, stream, data):
        super().write(stream, data)
        if data:
            self._on_text(data.decode(errors="replace"))


async def run(order: Order, settings: CommandSettings, *arguments: Any) -> Ran:
    """Run a command with a fork server of its own."""
    with closing(CommandRunner(settings)) as runner:
        return await runner.run(order, *arguments)


async def run_line(line: str, settings: CommandSettings = ALL, **how: Any) -> Ran:
    """Run a shell line and return its result."""
    return await run(order(line, **how), settings, WatchedLog())


async def run_sandboxed(line: str, settings: CommandSettings = ALL, **how: Any) -> Ran:
    """Run a shell line in a sandbox and return its result."""
    require_program("bwrap", "bubblewrap")
    return await run_line(line, settings, mode="sandbox", **how)


def is_running(pid_file: Path) -> bool:
    """Return whether the process whose ID is in a file exists and is not a zombie."""
    try:
        return psutil.Process(int(pid_file.read_text())).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False
