"""Starts work that a server runs on its own, such as a container, and waits for its end.

The work outlives the node that started it. An attempt therefore first looks for work from an
earlier attempt of the same run, so that nothing is started twice after a leader change.
"""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from typing import Final, Generic, TypeVar

import structlog

from engine.dispatch.replies import NotSent, Refusal, Reply, describe_error
from engine.model.runs.execution import Execution

log = structlog.get_logger(__name__)

UNREACHABLE_TIMEOUT_S: Final = 10.0
"""How long a server running our work may be unreachable before the attempt is in doubt."""
RETRY_DELAY_S: Final = 0.5
STOP_TIMEOUT_S: Final = 3.0

Handle = TypeVar("Handle")
T = TypeVar("T")


class RemoteWork(ABC, Generic[Handle]):
    """One attempt's work on a remote server, which identifies the work by a handle.

    Each method may raise `Refusal` and `NotSent` as `Client.send` does. Any other error means that
    the server is unreachable, and the method is called again.
    """

    @abstractmethod
    async def find(self) -> Handle | None:
        """Return the run's running or successful work from any attempt, or None.

        Failed work is ignored, because its failure has already been reported.
        """

    @abstractmethod
    async def start(self) -> Handle:
        """Start the work under its `remote_work_name`, or adopt existing work with that name."""

    @abstractmethod
    async def outcome(self, handle: Handle) -> Reply:
        """Wait until the remote work has ended, and return its result.

        Raises:
            Refusal: the work failed.
        """

    @abstractmethod
    async def stop(self, handle: Handle) -> None:
        """Stop the remote work because it timed out or its run was cancelled."""


def remote_work_name(execution: Execution) -> str:
    """Return the name of an attempt's remote work, in a format that servers accept.

    The name changes after a failed attempt, but not after a lost one.

    >>> from engine.model.runs.execution import Status, Trigger
    >>> run = {"job_id": "", "job_version": 1, "trigger": Trigger.SCHEDULE, "scheduled_us": 0}
    >>> execution = Execution(id="exe_01AB", status=Status.RUNNING, attempt=5, failures=1, **run)
    >>> remote_work_name(execution)
    'chronos-exe-01ab-2'
    """
    run = execution.id.lower().replace("_", "-")
    return f"chronos-{run}-{execution.failures + 1}"


async def run_remote_work(
    work: RemoteWork[Handle], execution: Execution, is_leaving: Callable[[], bool]
) -> Reply:
    """Start remote work unless it already exists, and wait for its result.

    Args:
        work: the attempt's work.
        execution: the run that the work belongs to.
        is_leaving: returns whether a cancellation is due to node shutdown. If so, the work keeps
            running for the next leader.
    """
    handle = None
    try:
        if execution.attempt > 1:
            handle = await _retry_until_reachable(work.find)
        if handle is None:
            handle = await _retry_until_reachable(work.start)
        begun = handle
        return await _retry_until_reachable(lambda: work.outcome(begun))
    except asyncio.CancelledError:
        if not is_leaving():
            await _stop_work(work, handle)
        raise


async def _stop_work(work: RemoteWork[Handle], handle: Handle | None) -> None:
    """Stop any remote work that the attempt may have started."""
    try:
        async with asyncio.timeout(STOP_TIMEOUT_S):
            handle = handle if handle is not None else await _retry_until_reachable(work.find)
            if handle is not None:
                begun = handle
                await _retry_until_reachable(lambda: work.stop(begun))
    except Exception as error:
        log.warning("failed to stop abandoned remote work", error=describe_error(error))


async def _retry_until_reachable(call: Callable[[], Awaitable[T]]) -> T:
    """Return the result of a call, retrying for a while if the server is unreachable."""
    loop = asyncio.get_running_loop()
    until = 0.0
    while True:
        began = loop.time()
        try:
            return await call()
        except (Refusal, NotSent):
            raise
        except Exception as error:
            # A call that blocked for a long time had reached the server, so restart the timeout.
            if not until or loop.time() - began > UNREACHABLE_TIMEOUT_S:
                until = loop.time() + UNREACHABLE_TIMEOUT_S
            if loop.time() >= until:
                raise
            log.debug("server running remote work is unreachable", error=describe_error(error))
        await asyncio.sleep(RETRY_DELAY_S)
