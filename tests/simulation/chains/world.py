"""Simulates the repairs of a chain of jobs while its target and the nodes fail.

Then everything recovers, and one downstream repair of the first job must do all that is left.
"""

from __future__ import annotations

import asyncio
import random
from typing import Any

from app.features.work.schemas import RepairRequest
from engine.core.supervisor import Work
from engine.state.messages import Committed
from tests.simulation.chains.model import ChainModel
from tests.simulation.chains.scenario import generate
from tests.simulation.chains.user import ChainOwner
from tests.simulation.mixes.checks import LogObserver
from tests.simulation.referee import ensure
from tests.simulation.repairs.world import FAILURES_S, LATE_PROPOSALS_S, RepairNode, RepairWorld


class ChainObserver(LogObserver):
    """Passes the log to the model."""

    def __init__(self, model: ChainModel):
        super().__init__()
        self.model = model

    def _on_entry(self, entry: Committed) -> None:
        for event in entry.events:
            self.seen[type(event).__name__] += 1
            self.model.on_event(event, entry)


class ChainNode(RepairNode):
    """A node without notifications, triggers and shared circuit breakers."""

    def _leader_tasks(self) -> dict[str, Work]:
        return {}


class ChainWorld(RepairWorld):
    """`requests` has the repair requests whose responses the owner did not wait for."""

    SIZES = (1, 1, 1, 3)

    def __init__(self, seed: int):
        super().__init__(seed)
        self.requests: list[asyncio.Task[Any]] = []

    def _make_referee(self) -> Any:
        return ChainObserver(ChainModel(generate(random.Random(f"scenario {self.seed}"))))

    def _make_node(self, number: int) -> ChainNode:
        return ChainNode(self, number, skew_us=0)

    async def _story(self) -> None:
        harm = await self._start_cluster()
        owner, model = ChainOwner(self), self.referee.model
        await owner.create([link.document for link in model.links.values()])
        await self._inject_faults(owner, harm, FAILURES_S)
        await self._watch(asyncio.gather(*self.requests))
        await self._wait(LATE_PROPOSALS_S * self.has_node_faults)
        await self._settle()

        is_waived = any(work.may_be_waived for work in model.fires.values())
        which = "incomplete" if is_waived else "outstanding"
        request = RepairRequest(downstream=True, which=which, force=True)  # with all manual starts
        await owner.repair("job0", request)
        await self._settle()
        ensure(not model.undone(), f"loss: the last repair leaves out {model.undone()}")
        again = await owner.repair("job0", request)
        ensure(not (again.items or again.left_out), f"repeat: work is still outstanding: {again}")
        self.referee.seen.update(f"{run.kind} {run.status}" for run in model.runs.values())

    async def _settle(self) -> None:
        await self._wait_for_none(self._open_work, "progress: this work never ends")
        self._look()
        self.referee.model.check_fire_times()


def broken_by(seed: int) -> str | None:
    """Return the invariant violation that a seed finds, or None."""
    try:
        ChainWorld(seed).run()
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    return None
