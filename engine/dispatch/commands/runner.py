"""Runs a machine's commands, delaying each until related commands have terminated.

The Raft log normally prevents overlap by keeping the earlier attempt open. This covers attempts
that are closed immediately: those of a deleted job or a stopped workflow, and those declared lost.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from functools import partial
from typing import Final, NamedTuple

from engine.dispatch.commands.handover import FoundCommand, Handover
from engine.dispatch.commands.order import CommandSettings, LeaseEnd, LeftCommand, Order, Ran
from engine.dispatch.commands.process import no_lease
from engine.dispatch.commands.run import resume, run
from engine.dispatch.commands.shim_pool import SPARES_MAX, ShimPool
from engine.dispatch.commands.workspace import Workspaces
from engine.logs.writer import LogWriter

KILL_WAIT_S: Final = 7.0
"""Longest wait after an earlier command's grace period. It has had SIGKILL and cannot run code."""


class _Command(NamedTuple):
    order: Order
    task: asyncio.Task[object]
    lease: LeaseEnd

    def precedes(self, order: Order) -> bool:
        """Return whether this command is about to end and the next command, `order`, must wait."""
        is_ending = self.task.cancelling() > 0 or self.lease() <= time.monotonic()
        return is_ending or self.order.execution_id == order.execution_id


class RunningCommands:
    """Tracks the commands of one event loop, so that none starts beside one that it succeeds."""

    def __init__(self) -> None:
        self._running: dict[str, dict[asyncio.Future[None], _Command]] = {}
        """The commands of each job ID and semaphore name, by the future that signals their end."""

    @asynccontextmanager
    async def admit(self, order: Order, lease: LeaseEnd = no_lease) -> AsyncIterator[None]:
        """Wait until no command of the same job or semaphore is terminating, and track this one."""
        keys = {order.job_id, *order.semaphores}
        if grace_periods := {
            ended: command.order.grace_s
            for key in keys
            for ended, command in self._running.get(key, {}).items()
            if command.precedes(order)
        }:
            await asyncio.wait(grace_periods, timeout=max(grace_periods.values()) + KILL_WAIT_S)
        with self.track(order, lease):
            yield

    @contextmanager
    def track(self, order: Order, lease: LeaseEnd) -> Iterator[None]:
        """Make later commands wait for this one while it is terminating."""
        task, keys = asyncio.current_task(), {order.job_id, *order.semaphores}
        assert task is not None
        ended = asyncio.get_running_loop().create_future()
        for key in keys:
            self._running.setdefault(key, {})[ended] = _Command(order, task, lease)
        try:
            yield
        finally:
            for key in keys:
                del self._running[key][ended]
                if not self._running[key]:
                    del self._running[key]
            ended.set_result(None)


class CommandRunner:
    """Runs the commands that `settings` allow, on one event loop. Its owner must close it.

    With a `handover`, they can outlive this process. With `workspaces`, they have code and files.
    """

    def __init__(
        self,
        settings: CommandSettings,
        running_max: int = SPARES_MAX,
        handover: Handover | None = None,
        workspaces: Workspaces | None = None,
    ):
        self._workspaces = workspaces
        self._settings = settings
        self._handover = handover
        self._commands = RunningCommands()
        self._shims = ShimPool(running_max)

    def expect(self) -> None:
        """Prepare for a command that is about to start."""
        if self._settings.modes:
            self._shims.expect()

    def close(self) -> None:
        """Stop the fork server. Running commands are not affected."""
        self._shims.close()
        if self._workspaces:
            self._workspaces.area.remove_if_empty()

    async def run(self, order: Order, log: LogWriter, lease: LeaseEnd = no_lease) -> Ran:
        """Run a command once its predecessors on this machine have ended."""
        async with self._commands.admit(order, lease):
            return await run(
                order, self._settings, self._shims, log, lease, self._handover, self._workspaces
            )

    def take_over(self) -> list[LeftCommand]:
        """Return the commands that an earlier process left. Each must be resumed. This blocks."""
        commands = self._handover.find_commands() if self._handover else []
        if self._workspaces:
            self._workspaces.remove_abandoned({str(found.order.log_id) for found in commands})
        return [
            LeftCommand(found.order, found.age_s, found.lease_end, partial(self._resume, found))
            for found in commands
        ]

    async def _resume(
        self, found: FoundCommand, order: Order, log: LogWriter, lease: LeaseEnd
    ) -> Ran:
        assert self._handover is not None
        with self._commands.track(order, lease):
            return await resume(found, log, lease, self._handover, self._workspaces)
