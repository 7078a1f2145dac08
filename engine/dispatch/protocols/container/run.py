"""The container of one attempt: its configuration, its output and its end."""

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
from engine.dispatch.followed import AGAIN_S, Work, name_of
from engine.dispatch.protocols.command import error_of
from engine.dispatch.protocols.container.engine import NOT_FOUND, Container, Engine, Refused
from engine.dispatch.replies import Refusal, Reply
from engine.model.step_output import unavailable
from engine.model.targets.container import Container as Options
from engine.model.targets.container import arguments_of

log = structlog.get_logger(__name__)

LABEL: Final = "chronos.execution"
GRACE_S: Final = 2
"""Between SIGTERM and SIGKILL."""
MEASURED_S: Final = (0.5, 30.0)
"""How soon its memory is looked at first, and how seldom later."""
LAST_WORDS_S: Final = 3.0
"""So long its output is read once a container is over."""


class Run(Work[str]):
    """See the module; a container is known by its name.

    Args:
        engine: where it runs.
        options: of its job, with secrets in them.
        request: the attempt.
        show: takes the output as it comes, and before it how its image is fetched.
    """

    def __init__(self, engine: Engine, options: Options, request: Request, show: OnOutput):
        self._engine = engine
        self._options = options
        self._request = request
        self._show = show
        self._output = Output(options.output, show, request.secrets.values())
        self._gate = _Gate()
        self._output.connection_made(self._gate)
        self._name = name_of(request.execution)
        self._log_fault = ""
        self._memory = 0
        self._is_pulling = self._is_read = self._is_stopped = False
        self.has_begun = False
        """Whether anything of it may have run."""
        self._starting: asyncio.Task[None] | None = None
        self._giving = AsyncExitStack()

    async def find(self) -> str | None:
        """As in `Work`; one that starts just now is waited for."""
        if self._starting is not None:
            await asyncio.wait((self._starting,))
        for one in await self._engine.labelled(f"{LABEL}={self._request.execution.id}"):
            if one.is_running or (one.has_ended and self._is_success(one)):
                return one.name
        return None

    async def start(self) -> str:
        """As in `Work`."""
        if self._options.pull == "always":
            await self._pull()
        config = config_of(self._options, self._request)
        try:
            await self._engine.create(self._name, config)
        except Refused as no:
            # Podman has other words than Docker for a name that is taken.
            known = await self._engine.look(self._name)
            if known is not None:
                if known.is_running or known.has_ended:
                    return self._name
                await self._discard()
            elif no.status != NOT_FOUND or self._options.pull == "never":
                raise
            else:
                await self._pull()
            await self._engine.create(self._name, config)
        # An engine that was asked goes on, also where nobody waits for its answer any more.
        self._starting = asyncio.create_task(self._begin())
        await asyncio.shield(self._starting)
        return self._name

    async def _discard(self) -> None:
        """Remove a container that never began: what it was to read went with whoever made it."""
        try:
            await self._engine.remove(self._name)
        except Refused as no:  # it begins just now, so there is another look at it
            raise ConnectionError(str(no)) from None

    async def _begin(self) -> None:
        if text := self._options.input:
            await self._giving.enter_async_context(self._engine.given(self._name, text))
        self.has_begun = True
        await self._engine.start(self._name)

    async def outcome(self, handle: str) -> Reply:
        """As in `Work`."""
        self._name, self.has_begun = handle, True
        reading = asyncio.create_task(self._read(handle))
        measuring = asyncio.create_task(self._measure(handle)) if self._options.memory else None
        try:
            try:
                await self._engine.wait(handle)
            except Refused as no:
                if no.status != NOT_FOUND:
                    raise
            await asyncio.wait((reading,), timeout=LAST_WORDS_S)
            found = await self._engine.look(handle)
        finally:
            reading.cancel()
            if measuring is not None:
                measuring.cancel()
        if found is not None and found.is_running:
            raise ConnectionError("its engine does not wait for its end any more")
        if not self._is_read:
            self._log_fault = self._log_fault or "it was not read to its end"
        if found is None:
            reason = "somebody removed its container before it said how it ended"
            raise Refusal(reason, self.so_far(), is_doubtful=True)
        reply = self.so_far(found.exit_status)
        if self._is_success(found):
            if self._request.execution.captures_output:
                return reply._replace(output=await self._step_output(handle))
            return reply
        raise Refusal(self._fault_of(found), reply, is_doubtful=True)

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
        """As in `Work`; nothing is left that the next attempt could take for well done."""
        await self._engine.stop(handle, GRACE_S)
        self._is_stopped = True
        await self._engine.remove(handle)

    async def close(self) -> None:
        """Leave it, over or not."""
        await self._giving.aclose()

    def so_far(self, exit_status: int = 0) -> Reply:
        """What it has written, and how it ended; it is asked once."""
        detail = {"container": self._name, "log": self._log_fault, "memory": self._memory}
        said: dict[str, Any] = {name: one for name, one in detail.items() if one}
        return Reply(self._output.over(), exit_status, said | {"bytes": self._output.written})

    def overdue(self, timeout_us: int) -> str:
        """What to say once its time is over."""
        within = f"within {timeout_us / 1e6:.1f} s"
        if not self.has_begun:
            return f"not begun {within}{', as its image was fetched' if self._is_pulling else ''}"
        ended = "and ended" if self._is_stopped else "and its engine did not say that it ended it"
        return f"not over {within}, {ended}"

    def _is_success(self, found: Container) -> bool:
        return found.exit_status in self._options.success_codes

    def _fault_of(self, found: Container) -> str:
        ran = Ran(began=True, exit_status=found.exit_status, error=found.error)
        fault = error_of(ran, self._options.success_codes, 0)
        if found.is_out_of_memory:
            most = self._options.memory
            fault += f"; it used more than {most} MiB of memory" if most else "; memory ran out"
        return fault

    async def _pull(self) -> None:
        options, self._is_pulling = self._options, True
        user, password = options.registry_user, options.registry_password
        try:
            async for told in self._engine.pull(options.image, user, password):
                self._show(f"{told}\n")
        except Refused as no:
            raise Refusal(f"{options.image} was not fetched: {no}") from None
        self._is_pulling = False

    async def _read(self, container: str) -> None:
        """Take what it writes; where a log breaks off, it is read anew and goes on there."""
        while True:
            try:
                await self._take(self._engine.log(container))
                found = await self._engine.look(container)
                if found is None or not found.is_running:  # else the engine stops, and not the log
                    self._is_read = True
                    break
            except Refused as no:  # some engines send their logs elsewhere
                self._log_fault = str(no)
                break
            except OSError as fault:
                log.debug("a log broke off", error=str(fault))
            await asyncio.sleep(AGAIN_S)

    async def _measure(self, container: str) -> None:
        """Note the most MiB that it was seen to use: it may be given more than it needs."""
        pause, seldom = MEASURED_S
        with suppress(Refused, OSError):  # it is over, or its engine does not count
            while True:
                await asyncio.sleep(pause)
                self._memory = max(self._memory, await self._engine.memory(container))
                pause = min(2 * pause, seldom)

    async def _take(self, written: AsyncIterator[bytes]) -> None:
        known = self._output.written
        async for data in written:
            new = data[known:]
            known -= len(data) - len(new)
            if new:
                self._output.data_received(new)
                await self._gate.opened()


class _Gate(asyncio.ReadTransport):
    """Holds back what floods the output."""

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

    async def opened(self) -> None:
        await self._is_open.wait()


async def tidy(engine: Engine, kept: timedelta) -> None:
    """Remove containers of runs that ended so long ago: no node asks for them any more."""
    for one in await engine.ended_before(LABEL, kept):
        with suppress(Refused):  # another node was quicker
            await engine.remove(one)


def config_of(options: Options, request: Request) -> dict[str, Any]:
    """What an engine is told of a container."""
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
