"""The operations on remote work that a protocol provides to the reconciler."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Coroutine, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

import httpx

from engine.dispatch.dispatcher import MaySend, Request
from engine.dispatch.replies import EMPTY_REPLY, NotSent, Refusal, Reply, describe_error
from engine.model.runs.execution import Execution
from engine.model.runs.report import NO_REPORT

if TYPE_CHECKING:
    from engine.dispatch.remote.workspace import RemoteWorkspace

RETRY_DELAY_S: Final = 0.5


class Unreachable(ConnectionError):
    """The request was not sent, because there is no connection to the server."""


class Throttled(ConnectionError):
    """The server did not act on the request because of a rate limit or quota, but may later."""

    def __init__(self, reason: str, wait_s: float = 0.0):
        super().__init__(reason)
        self.wait_s = wait_s


class Vanished(Exception):
    """The work was deleted unobserved, so its result will never be known."""


class RemoteWork(ABC):
    """One attempt's work on a server.

    A method raises `Refusal` if the server rejects it. After a network error it is called again.

    Attributes:
        allows_retry: False if the server does the retrying, so that a failure is final.
        changed: set it to have the work checked before its next regular check.
        created: the server's timestamp of the work's creation, if `find` found it.
        fatal_error: set if the work can never succeed, to have it stopped.
        grace_s: how long the work may take to end after `stop`.
        has_failed_by_itself: set by `result` if the cause of a failure is in the work's log.
        has_exited_cleanly: set by `stop`. The work may have finished, or just handled the signal.
        may_exist: whether a request to start the work may have taken effect.
        report: the values that the work has reported, once it has ended.
        timeout_us: how long the work may run.
        waits_for: why the work is not making progress, if that is known.
        workspace: set if the work runs a command with code and files.
    """

    workspace: RemoteWorkspace | None = None

    def __init__(self, request: Request, may_send: MaySend):
        self.request = request
        self.name = remote_work_name(request.execution)
        self.allows_retry = True
        self.changed = asyncio.Event()
        self.created = self.fatal_error = self.waits_for = ""
        self.grace_s = 0.0
        self.has_exited_cleanly = self.has_failed_by_itself = self.may_exist = False
        self.report = NO_REPORT
        self.timeout_us = request.job.spec.timeout_us
        self._may_send = may_send
        self._starting: asyncio.Task[Any] | None = None

    @property
    def output_bytes(self) -> int:
        """How much of the work's log has been read."""
        return 0

    @abstractmethod
    async def find(self) -> bool:
        """Look for this attempt's work, or else for work of its run that it `may_adopt`."""

    @abstractmethod
    async def start(self) -> None:
        """Start the work through `send_start`, unless an earlier call has already done so."""

    @abstractmethod
    async def has_ended(self, *, is_cached: bool) -> bool:
        """Return whether the work has ended. Unless `is_cached`, the server must be queried."""

    @abstractmethod
    async def result(self) -> Reply:
        """Return the result of work that has ended, or raise `Refusal` if it failed."""

    @abstractmethod
    async def stop(self) -> bool:
        """Request the end of the work, and return whether the server confirms that it has ended."""

    async def supply(self) -> None:  # noqa: B027  # optional for subclasses
        """Copy the workspace into work that is waiting for it, unless `start` has done that."""

    async def halt(self) -> bool:
        """Request the end of a workspace's command, and return whether to fetch its files now."""
        return True

    async def fetch_files(self) -> None:  # noqa: B027  # optional for subclasses
        """Store the results in the workspace."""

    async def follow(self) -> None:  # noqa: B027  # optional for subclasses
        """Collect output and set `changed` in the background, until cancelled."""

    async def read_output(self) -> None:  # noqa: B027  # optional for subclasses
        """Read the remaining output of work that has ended."""

    def current_reply(self) -> Reply:
        """Return the output so far. Any later output is discarded."""
        return EMPTY_REPLY

    async def close(self) -> None:  # noqa: B027  # optional for subclasses
        """Release local resources. The work itself is not affected."""

    def may_adopt(self, *, is_running: bool, has_succeeded: bool) -> bool:
        """Return whether to continue with work that an earlier attempt lost sight of.

        If responses are checked, that attempt may instead have rejected the work's output.
        """
        return is_running or (has_succeeded and not self.request.checks_response)

    def secrets(self, written: Mapping[str, str], actual: Mapping[str, str]) -> Iterator[str]:
        """Yield the values to redact, including those that the work got before a rotation.

        Args:
            written: the environment that the work would get now.
            actual: the environment that it has.
        """
        yield from self.request.sensitive
        for secret in filter(None, self.request.secrets.values()):
            yield secret
            for name in written.keys() & actual.keys():
                before, found, after = written[name].partition(secret)
                if found and actual[name] != written[name]:
                    yield actual[name].removeprefix(before).removesuffix(after)

    async def send_start[T](self, request: Coroutine[Any, Any, T]) -> T:
        """Send the request that starts the work. It continues if the caller is cancelled."""
        if not self._may_send():
            request.close()
            raise Throttled("this node is not sure that it is still the leader")
        existed, self.may_exist = self.may_exist, True
        self._starting = starting = asyncio.create_task(request)
        try:
            return await asyncio.shield(starting)
        except Unreachable, Throttled, NotSent, Refusal:
            self.may_exist = existed
            raise

    async def wait_for_start(self) -> None:
        """Wait for a start request that is under way, so that `find` sees its effect."""
        if self._starting is not None:
            await asyncio.wait((self._starting,))


def connection_error(error: httpx.HTTPError) -> ConnectionError:
    """Convert an httpx exception, naming the OS or TLS error that it wraps."""
    is_unsent = isinstance(error, httpx.ConnectError | httpx.ConnectTimeout)
    cause: BaseException | None = error
    while cause is not None and not (isinstance(cause, OSError) and cause.errno):
        cause = cause.__cause__ or cause.__context__
    is_timeout = isinstance(error, httpx.TimeoutException)
    reason = "the server did not respond" if is_timeout else describe_error(cause or error)
    return (Unreachable if is_unsent else ConnectionError)(reason)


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
