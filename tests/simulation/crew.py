"""Workers: the real program of one, killed at any line, on a way to the nodes that loses answers.

What is not real is the way itself, the disk, of which what was written is kept, and the commands.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING, Any

import msgspec

from app.features.workers.agent.link import Denied, NoNodeAvailable
from app.features.workers.agent.program import Settings, WorkerProgram
from app.features.workers.exchange import Claim, FinishedCommand, Register, Report, ReportResponse
from app.writes.refused import Refused
from engine.core.errors import ChronosError
from engine.dispatch.commands import OnOutput, Order, Ran
from engine.model.runs.execution import AttemptOutcome
from tests.simulation.node import SimNode, StrictSupervisor

if TYPE_CHECKING:
    from tests.simulation.world import World

LABELS = {"w1": {"host": "db1"}, "w2": {"host": "db1", "disk": "ssd"}, "w3": {"host": "web"}}
WANTED = ({"host": "db1"}, {"host": "db1"}, {"disk": "ssd"}, {"host": "web"})
LOST = 0.1
"""So many requests, and so many answers, get lost in the storm."""
ANSWER_S = 5.0


class Disk:
    """In the place of `Journal`: it outlives the process."""

    def __init__(self) -> None:
        self._kept: dict[tuple[str, int], FinishedCommand] = {}

    def __len__(self) -> int:
        return len(self._kept)

    def undelivered(self, most: int) -> list[FinishedCommand]:
        return list(self._kept.values())[:most]

    def add(self, ended: FinishedCommand) -> None:
        self._kept[ended.execution_id, ended.attempt] = ended

    def delivered(self, results: list[FinishedCommand]) -> None:
        for one in results:
            self._kept.pop((one.execution_id, one.attempt), None)


class Way:
    """In the place of `Link`: calls the desk of some node."""

    def __init__(self, world: World, name: str):
        self._world, self._name = world, name

    async def call(
        self, method: str, path: str, body: Any, answer: type[Any], *, patience_s: float = 0.0
    ) -> Any:
        world = self._world
        up = world.group.up()
        if not up or self._is_lost():
            await asyncio.sleep(0.1)
            raise NoNodeAvailable("nobody answers")
        node = world.random.choice(up)
        # Through JSON, as in life.
        sent = msgspec.json.encode(body)
        task = node.spawn(self._ask(node, method, path, sent), asked=True)
        done, _ = await asyncio.wait({task}, timeout=ANSWER_S + patience_s)
        if not done or task.cancelled() or self._is_lost():
            task.cancel()
            raise NoNodeAvailable("no answer came")
        fault = task.exception()
        if isinstance(fault, Refused):
            field = fault.problems[0].field if fault.problems else ""
            raise Denied(fault.code, fault.message, field)
        if fault is not None:
            raise NoNodeAvailable(str(fault))
        return msgspec.json.decode(msgspec.json.encode(task.result()), type=answer)

    def _is_lost(self) -> bool:
        return self._world.hostile and self._world.random.random() < LOST

    async def _ask(self, node: SimNode, method: str, path: str, sent: bytes) -> Any:
        name = self._name
        if method == "PUT":
            told = msgspec.json.decode(sent, type=Register)
            await node.gate.workers.register(
                name,
                session=told.session,
                labels=told.labels,
                version=told.version,
                places=told.places,
                actor=name,
                request_id=f"{name}-{told.session}",
            )
            return {}
        if method == "DELETE":
            await node.desk.dismiss(name, path.partition("session=")[2], name)
            return {}
        if path.endswith("claim"):
            return await node.desk.claim(name, msgspec.json.decode(sent, type=Claim), name)
        report = msgspec.json.decode(sent, type=Report)
        return ReportResponse(await node.desk.report(name, report, name))


class Crew:
    """One worker, process after process."""

    def __init__(self, world: World, name: str):
        self._world, self._name, self._disk = world, name, Disk()

    async def live(self) -> None:
        """Be killed and begin anew in the storm; in the calm, work on."""
        world = self._world
        StrictSupervisor(world).activate()
        while True:
            program = WorkerProgram(
                Settings(name=self._name, labels=LABELS[self._name], places=3),
                Way(world, self._name),  # type: ignore[arg-type]  # what a worker uses of it
                self._disk,  # type: ignore[arg-type]  # as above
                world.group.nodes[0].clock,
                self._run,
            )
            process = world.loop.create_task(program.serve(asyncio.Event()))
            life_s = world.random.uniform(0.2, 4.0) if world.hostile else 1e9
            await asyncio.wait({process}, timeout=life_s)
            if process.done() and not process.cancelled():
                fault = process.exception()
                if fault is not None and not isinstance(fault, ChronosError):
                    world.fails(fault)
            process.cancel()
            with contextlib.suppress(BaseException):
                await process
            world.referee.seen["a worker is killed"] += 1
            await asyncio.sleep(world.random.uniform(0.01, 1.0))

    async def _run(self, order: Order, on_output: OnOutput, _lease: object) -> Ran:
        """A command that goes as its job's mood says."""
        world = self._world
        world.referee.runs_at(self._name, order.execution_id, order.attempt)
        job = world.some_view().job(order.job_id)
        mood = job.spec.tags.get("mood", "good") if job else "good"
        seconds, effect, ended, status = world.targets.met(mood)
        if effect is not None:
            world.loop.call_later(effect, world.targets.effects.update, [order.execution_id])
        on_output("begun")
        await asyncio.sleep(seconds)
        if ended is AttemptOutcome.TIMEOUT:
            return Ran(began=True, timed_out=True)
        good = ended is AttemptOutcome.SUCCESS
        return Ran(began=True, exit_status=0 if good else 1 + status % 9)
