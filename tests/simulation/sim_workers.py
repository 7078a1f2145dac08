"""Runs the real worker program with random kills and a lossy network.

Only the network, the disk (which retains every write) and the commands are simulated. A command
outlives its worker, unless the machine loses power.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
from typing import TYPE_CHECKING, Any

import msgspec

from app.features.workers.agent.link import Denied, NoNodeAvailable
from app.features.workers.agent.program import Settings, WorkerProgram
from app.features.workers.exchange import Claim, FinishedCommand, Register, Report, ReportResponse
from app.features.workers.writes import WorkerWrites
from app.writes.refused import Refused
from engine.core.errors import ChronosError, InvalidDocument
from engine.dispatch.commands import Order, Ran
from engine.dispatch.commands.order import LeftCommand, LeftToSuccessor
from engine.logs.frames import Stream
from engine.model.machine import Machine
from engine.model.runs.execution import AttemptOutcome
from tests.simulation.node import SimNode, StrictSupervisor

if TYPE_CHECKING:
    from tests.simulation.world import World

LABELS = {"w1": {"host": "db1"}, "w2": {"host": "db1", "disk": "ssd"}, "w3": {"host": "web"}}
WANTED = ({"host": "db1"}, {"host": "db1"}, {"disk": "ssd"}, {"host": "web"})
LOST = 0.1
"""Share of requests, and of responses, that are lost while faults are active."""
POWER_FAILURES = 0.3
"""Share of kills that end the commands too."""
STOPS = 0.3
"""Share of restarts that begin with SIGTERM."""
RESPONSE_TIMEOUT_S = 5.0


class Disk:
    """In-memory replacement for `Journal` that survives worker restarts."""

    def __init__(self) -> None:
        self._pending: dict[tuple[str, int], FinishedCommand] = {}

    def __len__(self) -> int:
        return len(self._pending)

    def undelivered(self, most: int) -> list[FinishedCommand]:
        return list(self._pending.values())[:most]

    def add(self, ended: FinishedCommand) -> None:
        self._pending.setdefault((ended.execution_id, ended.attempt), ended)

    def mark_delivered(self, results: list[FinishedCommand]) -> None:
        for result in results:
            self._pending.pop((result.execution_id, result.attempt), None)


class SimLink:
    """Replacement for `Link` that calls the worker service of a random node."""

    def __init__(self, world: World, name: str):
        self._world, self._name = world, name

    def learn_members(self, urls) -> None:
        """Ignore the URLs, because every call goes to a random node."""

    async def call(
        self, method: str, path: str, body: Any, answer: type[Any], *, patience_s: float = 0.0
    ) -> Any:
        world = self._world
        up = world.group.up()
        if not up or self._is_lost():
            await asyncio.sleep(0.1)
            raise NoNodeAvailable("nobody answers")
        node = world.random.choice(up)
        # Round-trip through JSON, as in production.
        sent = msgspec.json.encode(body)
        task = node.spawn(self._ask(node, method, path, sent), asked=True)
        done, _ = await asyncio.wait({task}, timeout=RESPONSE_TIMEOUT_S + patience_s)
        if not done or task.cancelled() or self._is_lost():
            task.cancel()
            raise NoNodeAvailable("no answer came")
        error = task.exception()
        if isinstance(error, Refused):
            field = error.problems[0].field if error.problems else ""
            raise Denied(error.code, error.message, field)
        if isinstance(error, InvalidDocument):
            raise Denied("VALIDATION_ERROR", str(error), error.problems[0].field)
        if error is not None:
            raise NoNodeAvailable(str(error))
        return msgspec.json.decode(msgspec.json.encode(task.result()), type=answer)

    def _is_lost(self) -> bool:
        return self._world.hostile and self._world.random.random() < LOST

    async def _ask(self, node: SimNode, method: str, path: str, sent: bytes) -> Any:
        name = self._name
        if method == "PUT":
            registration = msgspec.json.decode(sent, type=Register)
            await node.gate.writer(WorkerWrites).register(
                name,
                session=registration.session,
                labels=registration.labels,
                version=registration.version,
                places=registration.places,
                machine=registration.machine,
                holds=[(held.execution_id, held.attempt) for held in registration.holds or ()],
                actor=name,
                request_id=f"{name}-{registration.session}",
            )
            return {}
        if method == "DELETE":
            await node.worker_service.dismiss(name, path.partition("session=")[2], name)
            return {}
        if path.endswith("claim"):
            return await node.worker_service.claim(
                name, msgspec.json.decode(sent, type=Claim), name
            )
        report = msgspec.json.decode(sent, type=Report)
        return ReportResponse(await node.worker_service.report(name, report, name))


class SimWorker:
    """One simulated worker across its restarts. It adds its commands to `started`."""

    def __init__(self, world: World, name: str, started: dict | None = None):
        self._started = {} if started is None else started
        self._world, self._name, self._disk = world, name, Disk()
        self._shims: dict[tuple[str, int], tuple[Order, asyncio.Task[Ran]]] = {}
        self._is_dead = False
        self._handover = asyncio.Event()

    async def live(self) -> None:
        """Run the worker, killing and restarting it while faults are active."""
        world = self._world
        StrictSupervisor(world).activate()
        try:
            while True:
                await self._live_once()
                world.referee.seen["a worker is killed"] += 1
                if world.random.random() < POWER_FAILURES:
                    self._end_commands()
                await asyncio.sleep(world.random.uniform(0.01, 1.0))
        finally:
            self._end_commands()

    async def _live_once(self) -> None:
        world, stop = self._world, asyncio.Event()
        self._is_dead, self._handover = False, asyncio.Event()
        started_us = round(world.loop.passed * 1e6)
        machine = Machine(modes=("host",), boot_id="boot", limits_all=True, started_us=started_us)
        program = WorkerProgram(
            Settings(
                name=self._name, labels=LABELS[self._name], slots=3, grace_s=0, machine=machine
            ),
            SimLink(world, self._name),  # type: ignore[arg-type]  # a partial fake
            self._disk,  # type: ignore[arg-type]  # as above
            world.group.nodes[0].clock,
            self._start,
            leave_commands=self._handover.set,
        )
        program.take_over(
            LeftCommand(order, 0.0, math.inf, self._follow) for order, _ in self._shims.values()
        )
        world.referee.seen["a command is taken over"] += len(self._shims)
        process = world.loop.create_task(program.serve(stop))
        life_s = world.random.uniform(0.2, 4.0) if world.hostile else 1e9
        await asyncio.wait({process}, timeout=life_s)
        if world.random.random() < STOPS:
            stop.set()
            await asyncio.wait({process}, timeout=world.random.uniform(0.01, 3.0))
        if process.done() and not process.cancelled():
            error = process.exception()
            if error is not None and not isinstance(error, ChronosError):
                world.fails(error)
        self._is_dead = True
        process.cancel()
        with contextlib.suppress(BaseException):
            await process

    def _end_commands(self) -> None:
        for _, command in self._shims.values():
            command.cancel()
        for key in self._shims:
            del self._started[key]
        self._shims.clear()

    async def _start(self, order: Order, log, lease: object) -> Ran:
        key = order.execution_id, order.attempt
        earlier = (self._started.get((key[0], attempt)) for attempt in range(1, order.attempt))
        if not all(not task or task.done() for task in earlier):  # the worker would catch an error
            self._world.fails(AssertionError(f"{key} overlaps with an earlier attempt"))
        command = self._started[key] = self._world.loop.create_task(self._run(order, log, lease))
        self._shims[key] = order, command
        return await self._follow(order, log, lease)

    async def _follow(self, order: Order, _log, _lease: object) -> Ran:
        key = order.execution_id, order.attempt
        _, command = self._shims[key]
        handover = asyncio.create_task(self._handover.wait())
        try:
            await asyncio.wait({command, handover}, return_when=asyncio.FIRST_COMPLETED)
        except asyncio.CancelledError:
            if not self._is_dead:
                self._shims.pop(key)[1].cancel()
                del self._started[key]
            raise
        finally:
            handover.cancel()
        if not command.done():
            raise LeftToSuccessor
        del self._shims[key]
        return command.result()

    async def _run(self, order: Order, log, _lease: object) -> Ran:
        """Simulate a command whose outcome depends on the job's `mood` tag."""
        world = self._world
        world.referee.runs_at(self._name, order.execution_id, order.attempt)
        job = world.some_view().job(order.job_id)
        mood = job.spec.tags.get("mood", "good") if job else "good"
        seconds, effect, ended, status = world.targets.met(mood)
        if effect is not None:
            world.loop.call_later(effect, world.targets.effects.update, [order.execution_id])
        log.write(Stream.STDOUT, b"begun")
        await asyncio.sleep(seconds)
        if ended is AttemptOutcome.TIMEOUT:
            return Ran(began=True, timed_out=True)
        good = ended is AttemptOutcome.SUCCESS
        return Ran(began=True, exit_status=0 if good else 1 + status % 9)
