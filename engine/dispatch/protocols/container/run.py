"""Runs the container of one attempt: its configuration, output and result."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable
from contextlib import AsyncExitStack, aclosing, suppress
from datetime import timedelta
from functools import partial
from http import HTTPStatus
from typing import Any, Final

from msgspec import structs

from engine.core.durations import parse_duration
from engine.dispatch.commands import Ran, order_of
from engine.dispatch.commands.order import DEFAULT_VARIABLES
from engine.dispatch.commands.output import Output
from engine.dispatch.commands.output_file import READ_BYTES, with_output_file
from engine.dispatch.commands.shells import closed_pipe_hint
from engine.dispatch.commands.stdout import StdoutBuffer
from engine.dispatch.dispatcher import MaySend, Request
from engine.dispatch.protocols.command import error_of
from engine.dispatch.protocols.container.engine import Container, Engine, Refused
from engine.dispatch.remote.log import CUT_NOTICE, CUT_WARNING, RemoteLog
from engine.dispatch.remote.work import RETRY_DELAY_S, RemoteWork, Vanished, remote_work_name
from engine.dispatch.replies import Refusal, Reply
from engine.dispatch.secrets.redactor import redact, secrets_of
from engine.logs.writer import LogWriter
from engine.model.runs.report import NO_REPORT, OUTPUT_VARIABLE
from engine.model.runs.signals import killing_signal
from engine.model.targets.container import Container as Options
from engine.model.targets.container import arguments_of
from engine.model.workflows.step_output import unavailable

LABEL: Final = "chronos.execution"
LAST_OUTPUT_S: Final = 5.0
"""How long reading a stopped container's log may delay its removal."""
MEMORY_POLL_S: Final = (0.5, 30.0)
"""The first and the longest interval between samples of a container's memory use."""
_REPLACEMENT: Final = "\ufffd".encode()
_SPLIT_CHARACTER: Final = unavailable(
    "is damaged, because Docker's json-file log split a character in a line of over 16 KiB; "
    "use the logging driver `local`, shorter lines, or CHRONOS_OUTPUT"
)


class ContainerRun(RemoteWork):
    """The container of one attempt.

    Args:
        log: receives the progress of pulling the image, then the output as it arrives.
    """

    def __init__(self, engine: Engine, request: Request, may_send: MaySend, log: LogWriter):
        super().__init__(request, may_send)
        assert isinstance(request.options, Options)
        self._options = options = request.options
        self.grace_s = parse_duration(options.grace_period) / 1e6
        self._engine = engine
        self._log_writer = log
        self._open_log(())
        self._log_error = self._step_output = ""
        self._is_read = False
        self._memory = 0
        self._container: Container | None = None
        self._stdin_stack = AsyncExitStack()

    def _open_log(self, env: tuple[str, ...]) -> None:
        actual = dict(entry.partition("=")[::2] for entry in env)
        self._secrets = tuple(self.secrets(self._options.env, actual))
        self._output = Output(
            self._options.output,
            self._log_writer,
            self._secrets,
            hides_tokens=self.request.execution.captures_output,
        )
        self._log = RemoteLog(self._output)

    async def find(self) -> bool:
        for container in await self._engine.list_by_label(f"{LABEL}={self.request.execution.id}"):
            has_succeeded = container.has_ended and self._is_success(container)
            is_own = container.has_ended and container.name == self.name
            if is_own or self.may_adopt(
                is_running=container.is_running, has_succeeded=has_succeeded
            ):
                self._open_log(container.env)
                self.name, self.created = container.name, container.created
                return True
        return False

    async def start(self) -> None:
        """Create and start the container, pulling its image if necessary."""
        if self._options.pull == "always":
            await self._pull()
        config = self._config()
        try:
            identity = await self._engine.create(self.name, config)
        except Refused as refusal:
            # Docker and Podman report a duplicate name differently, so check for the container.
            existing = await self._engine.inspect_container(self.name)
            if existing is not None:
                if existing.is_running or existing.has_ended:
                    return
                await self._discard()
            elif refusal.status != HTTPStatus.NOT_FOUND or self._options.pull == "never":
                raise
            else:
                await self._pull()
            identity = await self._engine.create(self.name, config)
        await self._prepare(identity)
        if text := self._options.input:
            await self._stdin_stack.enter_async_context(self._engine.attach_stdin(self.name, text))
        await self.send_start(self._engine.start(self.name))

    def _config(self) -> dict[str, Any]:
        return container_config(self._options, self.request)

    async def _prepare(self, identity: str) -> None:
        """Fill the container with this ID before it starts."""

    async def _discard(self) -> None:
        """Remove an unstarted container whose stdin was lost with the node that created it."""
        try:
            await self._engine.remove(self.name)
        except Refused as refusal:  # it has just started, so retry and inspect it again
            raise ConnectionError(str(refusal)) from None

    async def has_ended(self, *, is_cached: bool) -> bool:
        self._container = await self._engine.inspect_container(self.name)
        return self._container is None or not self._container.is_running

    async def follow(self) -> None:
        async with asyncio.TaskGroup() as tasks:
            for follower in (self._wait_for_exit, self._follow_log, self._measure):
                tasks.create_task(follower())

    async def _wait_for_exit(self) -> None:
        with suppress(Refused, OSError):  # a regular check then notices the exit
            await self._engine.wait(self.name)
        self.changed.set()

    async def _follow_log(self) -> None:
        open_log = partial(self._engine.log, self.name, follows=True)
        with suppress(Refused):
            while True:
                with suppress(OSError):
                    await self._log.read(open_log)
                await asyncio.sleep(RETRY_DELAY_S)

    @property
    def output_bytes(self) -> int:
        return self._output.written

    async def read_output(self) -> None:
        try:
            await self._log.read(partial(self._engine.log, self.name))
            if self.request.execution.captures_output and not self.workspace:
                self._step_output = await self._read_stdout()
        except Refused as refusal:  # some logging drivers do not support reading
            self._log_error = str(refusal)
        await self._read_output_file()
        self._is_read = True

    async def _read_output_file(self) -> None:
        report = structs.replace(NO_REPORT, peak_memory_bytes=self._memory << 20 or None)
        if self.workspace:  # the file is among its results
            self.report = report
            return
        try:
            data = await self._engine.read_file(self.name, output_file(self.name), READ_BYTES)
        except Refused as refusal:
            self.report = report.with_lost_outputs(f"{OUTPUT_VARIABLE} cannot be read: {refusal}")
        else:
            self.report = with_output_file(report, data, self._secrets)

    async def _read_stdout(self) -> str:
        """Return the step's output, unless its beginning has been rotated out of the log."""
        if await self._log.is_rotated(self._engine.log(self.name)):
            return unavailable("is incomplete, because the container's log was rotated")
        stdout, previous = StdoutBuffer(self.request.secrets.values()), b""
        async with aclosing(self._engine.log(self.name, stderr=False)) as stream:
            async for entries in stream:
                for _, data, _ in entries:
                    if previous.endswith(_REPLACEMENT) and data.startswith(_REPLACEMENT):
                        return _SPLIT_CHARACTER
                    stdout.add(previous := data)
                if stdout.is_overflowing:
                    break
        return stdout.step_output()

    async def result(self) -> Reply:
        if (container := self._container) is None:
            raise Vanished("the container was removed before its result could be read")
        if not self._is_read:
            self._output.notice(CUT_NOTICE)
            self.report = self.report.with_warnings(CUT_WARNING)
        reply = self.current_reply()._replace(status_code=container.exit_status)
        if not self._is_success(container):
            was_killed = container.is_out_of_memory or killing_signal(container.exit_status)
            self.has_failed_by_itself = not (container.error or was_killed)
            raise Refusal(self._error_of(container), reply, is_doubtful=True)
        output = self._step_output or unavailable("could not be read from the container's log")
        return reply._replace(output=output)

    async def stop(self) -> bool:
        """Stop and remove the container, so that the next attempt cannot take it for a success."""
        with suppress(Refused):  # it may be gone already
            await self._engine.stop(self.name, math.ceil(self.grace_s))
            if stopped := await self._engine.inspect_container(self.name):
                self.has_exited_cleanly = self._is_success(stopped)
            with suppress(TimeoutError):
                await asyncio.wait_for(self.read_output(), LAST_OUTPUT_S)
            await self._engine.remove(self.name)
        return await self._engine.inspect_container(self.name) is None

    async def close(self) -> None:
        """Release the container's input stream, whether or not it has finished."""
        await self._stdin_stack.aclose()

    def current_reply(self) -> Reply:
        detail = {"container": self.name, "log": self._log_error, "memory": self._memory}
        present: dict[str, Any] = {name: value for name, value in detail.items() if value}
        return Reply(self._output.final_text(), detail=present | {"bytes": self._output.written})

    def _is_success(self, container: Container) -> bool:
        return container.exit_status in self._options.success_codes

    def _error_of(self, container: Container) -> str:
        status = container.exit_status
        hint = closed_pipe_hint(self._options.run, status, str(self.current_reply().text))
        ran = Ran(began=True, exit_status=status, error=container.error, hint=hint)
        error = error_of(ran, self._options.success_codes, 0)
        if container.is_out_of_memory:
            most = self._options.memory
            error += f"; it used more than {most} MiB of memory" if most else "; memory ran out"
        return error

    async def _pull(self) -> None:
        options, self.waits_for = self._options, "it was still pulling its image"
        user, password = options.registry_user, options.registry_password
        try:
            async for progress in self._engine.pull(options.image, user, password):
                self._log_writer.notice(redact(progress, secrets_of(self.request)))
        except Refused as refusal:
            raise Refusal(f"the image {options.image} could not be pulled: {refusal}") from None
        self.waits_for = ""

    async def _measure(self) -> None:
        """Record the container's peak memory use in MiB, to detect oversized memory limits."""
        pause, seldom = MEMORY_POLL_S
        # the container has exited, or its engine has no statistics
        with suppress(Refused, OSError):
            while self._options.memory:
                await asyncio.sleep(pause)
                self._memory = max(self._memory, await self._engine.memory(self.name))
                pause = min(2 * pause, seldom)


async def remove_finished_containers(
    engine: Engine, retention: timedelta, is_tracked: Callable[[str], bool] = lambda _: False
) -> None:
    """Remove the containers that ended more than `retention` ago, unless a run still needs them."""
    for name in await engine.ended_before(LABEL, retention):
        if not is_tracked(name):
            with suppress(Refused):  # another node removed it first
                await engine.remove(name)


def output_file(container: str) -> str:
    """Return the path of `CHRONOS_OUTPUT` in a container. `/tmp` may be shared with others."""
    return f"/tmp/{container}.output"  # noqa: S108  # inside the container


def container_config(options: Options, request: Request) -> dict[str, Any]:
    """Return the engine's configuration for an attempt's container."""
    execution, spec = request.execution, request.job.spec
    env = DEFAULT_VARIABLES | {OUTPUT_VARIABLE: output_file(remote_work_name(execution))}
    env |= options.env | order_of(request).variables()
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
