"""The owner of a chain, who repairs it and meanwhile starts its jobs and edits its calendar."""

from __future__ import annotations

import asyncio

from app.features.calendars.writes import CalendarWrites
from app.features.work.schemas import RepairRequest
from engine.core.clock import SECOND_US
from engine.state.messages.repairs import CancelRepair
from tests.simulation.chains.scenario import edited_calendar
from tests.simulation.mixes.scenario import Document
from tests.simulation.node import START
from tests.simulation.repairs.user import Operator


class ChainOwner(Operator):
    async def create(self, documents: list[Document]) -> None:
        await self._edit_calendar()
        await asyncio.sleep(0.05)  # every node applies it
        await self._create_jobs(documents)

    async def live(self) -> None:
        await asyncio.sleep(1)
        await self._act(
            {
                self._repair_some: 6,
                self._cancel_repair: 1,
                self._edit_calendar: 6 * any("calendar" in job for job in self._documents.values()),
                self._start: 3,
                self._rerun: 1.5,
                self._mark_done: 0.5,
                self._cancel: 1,
            }
        )

    async def _repair_some(self) -> None:
        """Request a repair, sometimes twice, and go on without waiting for the response."""
        rng = self._rng
        name = rng.choice(["job0", *self._model.links])
        request = RepairRequest(
            which=rng.choice(("outstanding", "outstanding", "incomplete")),
            downstream=rng.random() < 0.8,
            mark_done=rng.random() < 0.1,
            note="the target is back",
        )
        since_us = max(START, self._world.now_us - rng.choice((4, 20, 20)) * SECOND_US)
        for _ in range(rng.choice((1, 1, 1, 2))):
            self._world.requests.append(asyncio.create_task(self.repair(name, request, since_us)))
        await asyncio.sleep(0.01)

    async def _cancel_repair(self) -> None:
        for repair in self._view().repairs()[-1:]:
            await self._write(lambda gate: gate.proposer.propose, CancelRepair(id=repair.id))

    async def _edit_calendar(self) -> None:
        calendar = edited_calendar(self._rng, self._world.now_us)
        await self._write(lambda gate: gate.writer(CalendarWrites).save, calendar, if_version=None)
