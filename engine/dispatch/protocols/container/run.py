"""Runs the container of one attempt: its configuration, output and result."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, aclosing, suppress
from datetime import timedelta
from typing import Any, Final

import structlog

from engine.dispatch.commands import OnOutput, Ran, order_of
from engine.dispatch.commands.output import Output
from engine.dispatch.commands.stdout import StdoutBuffer
from engine.dispatch.dispatcher import Request
from engine.dispatch.protocols.command import error_of
from engine.dispatch.protocols.container.engine import NOT_FOUND, Container, Engine, Refused
from engine.dispatch.remote_work import RETRY_DELAY_S, RemoteWork, remote_work_name
from engine.dispatch.replies import Refusal, Reply
from engine.model.targets.container import Container as Options
from engine.model.targets.container import arguments_of
from engine.model.workflows.step_output import unavailable

log = structlog.get_logger(__name__)

LABEL: Final = "chronos.execution"
GRACE_S: Final = 2
"""Seconds between SIGTERM and SIGKILL when a container is stopped."""
MEMORY_POLL_S: Final = (0.5, 30.0)
"""The first and the longest interval between samples of a container's memory use."""
OUTPUT_DRAIN_S: Final = 3.0
"""How long a container's remaining output is read after it has exited."""


class ContainerRun(RemoteWork[str]):
    """The container of one attempt. Its handle is the container's name.

    Args:
        engine: the engine that runs the container.
        options: the job's container options, with secrets resolved.
        request: the attempt.
        show: receives the progress of pulling the image, then the output as it arrives.
    """

    def __init__(self, engine: Engine, options: Options, request: Request, show: OnOutput):
        self._engine = engine
        self._options = options
        self._request = request
        self._show = show
        self._output = Output(options.output, show, (*request.secrets.values(), *request.sensitive))
        self._flow_control = _FlowControl()
        self._output.connection_made(self._flow_control)
        self._name = remote_work_name(request.execution)
        self._log_error = ""
        self._memory = 0
        self._is_pulling = self._is_read = self._is_stopped = False
        self.has_begun = False
        """Whether the container may have started running."""
        self._starting: asyncio.Task[None] | None = None
        self._stdin_stack = AsyncExitStack()

    async def find(self) -> str | None:
        """Return the run's running or successful container, after any pending start."""
        if self._starting is not None:
            await asyncio.wait((self._starting,))
        for container in await self._engine.list_by_label(f"{LABEL}={self._request.execution.id}"):
            if container.is_running or (container.has_ended and self._is_success(container)):
                return container.name
        return None

    async def start(self) -> str:
        """Create and start the container, pulling its image if necessary."""
        if self._options.pull == "always":
            await self._pull()
        config = container_config(self._options, self._request)
        try:
            await self._engine.create(self._name, config)
        except Refused as refusal:
            # Docker and Podman report a duplicate name differently, so check for the container.
            existing = await self._engine.inspect_container(self._name)
            if existing is not None:
                if existing.is_running or existing.has_ended:
                    return self._name
                await self._discard()
            elif refusal.status != NOT_FOUND or self._options.pull == "never":
                raise
            else:
                await self._pull()
            await self._engine.create(self._name, config)
        # The engine finishes a start request even if the caller stops waiting for it.
        self._starting = asyncio.create_task(self._begin())
        await asyncio.shield(self._starting)
        return self._name

    async def _discard(self) -> None:
        """Remove an unstarted container whose stdin was lost with the node that created it."""
        try:
            await self._engine.remove(self._name)
        except Refused as refusal:  # it has just started, so retry and inspect it again
            raise ConnectionError(str(refusal)) from None

    async def _begin(self) -> None:
        if text := self._options.input:
            await self._stdin_stack.enter_async_context(self._engine.attach_stdin(self._name, text))
        self.has_begun = True
        await self._engine.start(self._name)

    async def outcome(self, handle: str) -> Reply:
        """Wait for the container to exit, and return its output or raise `Refusal`."""
        self._name, self.has_begun = handle, True
        reading = asyncio.create_task(self._read(handle))
        measuring = asyncio.create_task(self._measure(handle)) if self._options.memory else None
        try:
            try:
                await self._engine.wait(handle)
            except Refused as refusal:
                if refusal.status != NOT_FOUND:
                    raise
            await asyncio.wait((reading,), timeout=OUTPUT_DRAIN_S)
            container = await self._engine.inspect_container(handle)
        finally:
            reading.cancel()
            if measuring is not None:
                measuring.cancel()
        if container is not None and container.is_running:
            raise ConnectionError(
                "the container engine ended the wait request although the container is "
                "still running"
            )
        if not self._is_read:
            self._log_error = self._log_error or "the container's log was not read to the end"
        if container is None:
            reason = "the container was removed before its result could be read"
            raise Refusal(reason, self.current_reply(), is_doubtful=True)
        reply = self.current_reply(container.exit_status)
        if self._is_success(container):
            if self._request.execution.captures_output:
                return reply._replace(output=await self._step_output(handle))
            return reply
        raise Refusal(self._error_of(container), reply, is_doubtful=True)

    async def _step_output(self, container: str) -> str:
        """Read the standard output of a container that has ended."""
        stdout = StdoutBuffer(self._request.secrets.values())
        try:
            async with aclosing(self._engine.log(container, stderr=False)) as chunks:
                async for chunk in chunks:
                    stdout.add(chunk)
                    if stdout.is_overflowing:
                        break
        except (Refused, OSError) as error:
            return unavailable(f"could not be read from the container's log: {error}")
        return stdout.step_output()

    async def stop(self, handle: str) -> None:
        """Stop and remove the container, so that the next attempt cannot take it for a success."""
        await self._engine.stop(handle, GRACE_S)
        self._is_stopped = True
        await self._engine.remove(handle)

    async def close(self) -> None:
        """Release the container's input stream, whether or not it has finished."""
        await self._stdin_stack.aclose()

    def current_reply(self, exit_status: int = 0) -> Reply:
        """Return the container's output so far and its exit status. Call this only once."""
        detail = {"container": self._name, "log": self._log_error, "memory": self._memory}
        present: dict[str, Any] = {name: value for name, value in detail.items() if value}
        return Reply(
            self._output.final_text(), exit_status, present | {"bytes": self._output.written}
        )

    def overdue(self, timeout_us: int) -> str:
        """Return the error message for an attempt that has timed out."""
        within = f"within {timeout_us / 1e6:.1f} s"
        if not self.has_begun:
            return (
                f"did not start {within}{', while pulling its image' if self._is_pulling else ''}"
            )
        ended = "and ended" if self._is_stopped else "and the engine did not confirm stopping it"
        return f"did not finish {within}, {ended}"

    def _is_success(self, container: Container) -> bool:
        return container.exit_status in self._options.success_codes

    def _error_of(self, container: Container) -> str:
        ran = Ran(began=True, exit_status=container.exit_status, error=container.error)
        error = error_of(ran, self._options.success_codes, 0)
        if container.is_out_of_memory:
            most = self._options.memory
            error += f"; it used more than {most} MiB of memory" if most else "; memory ran out"
        return error

    async def _pull(self) -> None:
        options, self._is_pulling = self._options, True
        user, password = options.registry_user, options.registry_password
        try:
            async for progress in self._engine.pull(options.image, user, password):
                self._show(f"{progress}\n")
        except Refused as refusal:
            raise Refusal(f"the image {options.image} could not be pulled: {refusal}") from None
        self._is_pulling = False

    async def _read(self, container: str) -> None:
        """Read the container's log, resuming at the same position if the stream breaks."""
        while True:
            try:
                await self._take(self._engine.log(container))
                state = await self._engine.inspect_container(container)
                # otherwise the engine is restarting and the log continues
                if state is None or not state.is_running:
                    self._is_read = True
                    break
            except Refused as refusal:  # some logging drivers do not support reading
                self._log_error = str(refusal)
                break
            except OSError as error:
                log.debug("container log stream was interrupted", error=str(error))
            await asyncio.sleep(RETRY_DELAY_S)

    async def _measure(self, container: str) -> None:
        """Record the container's peak memory use in MiB, to detect oversized memory limits."""
        pause, seldom = MEMORY_POLL_S
        # the container has exited, or its engine has no statistics
        with suppress(Refused, OSError):
            while True:
                await asyncio.sleep(pause)
                self._memory = max(self._memory, await self._engine.memory(container))
                pause = min(2 * pause, seldom)

    async def _take(self, written: AsyncIterator[bytes]) -> None:
        skip = self._output.written
        async for data in written:
            new = data[skip:]
            skip -= len(data) - len(new)
            if new:
                self._output.data_received(new)
                await self._flow_control.wait_until_open()


class _FlowControl(asyncio.ReadTransport):
    """A transport stub through which `Output` pauses a container that writes too fast."""

    def __init__(self) -> None:
        super().__init__()
        self._is_open = asyncio.Event()
        self._is_open.set()

    def pause_reading(self) -> None:
        self._is_open.clear()

    def resume_reading(self) -> None:
        self._is_open.set()

    def is_closing(self) -> bool:
        return False

    async def wait_until_open(self) -> None:
        await self._is_open.wait()


async def remove_finished_containers(engine: Engine, kept: timedelta) -> None:
    """Remove the containers of runs that ended more than `kept` ago."""
    for name in await engine.ended_before(LABEL, kept):
        with suppress(Refused):  # another node removed it first
            await engine.remove(name)


def container_config(options: Options, request: Request) -> dict[str, Any]:
    """Return the engine's configuration for an attempt's container."""
    execution, spec = request.execution, request.job.spec
    env = options.env | order_of(request).variables()
    bounds = {
        "Binds": options.volumes,
        "NetworkMode": options.network,
        "NanoCpus": round((options.cpus or 0) * 1e9),
        "Memory": (options.memory or 0) << 20,
    }
    config = {
        "Image": options.image,
        "Cmd": arguments_of(options.command),
        "Entrypoint": arguments_of(options.entrypoint),
        "Env": [f"{name}={value}" for name, value in env.items()],
        "WorkingDir": options.directory,
        "User": options.user,
        "OpenStdin": bool(options.input),
        "StdinOnce": bool(options.input),
        "Labels": {
            LABEL: execution.id,
            "chronos.job": f"{spec.namespace}/{spec.name}",
            "chronos.attempt": str(execution.attempt),
        },
        "HostConfig": {name: value for name, value in bounds.items() if value},
    }
    return {name: value for name, value in config.items() if value or name == "HostConfig"}
