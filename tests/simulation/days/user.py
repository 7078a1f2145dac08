"""The owner of a pipeline, who edits its schedules, and repeats and repairs its days."""

from __future__ import annotations

import random
from contextlib import suppress
from dataclasses import replace
from datetime import date
from itertools import count
from types import SimpleNamespace
from typing import Any

from app.features.work.candidates import Selection
from app.features.work.planning import RepairPlan, RepairPlanner
from app.features.work.schemas import RepairRequest
from app.features.work.selection import requested_spans
from app.writes.refused import Refused
from engine.core.clock import to_datetime
from engine.core.errors import InvalidDocument
from engine.core.ids import JobId, repair_id
from engine.model.runs.repair import Repair
from engine.state.job_graph import with_downstream
from engine.state.messages.repairs import CancelRepair, StartRepair
from tests.simulation.days.model import Request, Warehouse
from tests.simulation.days.node import SteppedNode
from tests.simulation.days.scenario import TIMES, ZONES, Link, Scenario
from tests.simulation.referee import ensure

OWNER = "owner"


class Owner:
    def __init__(
        self, rng: random.Random, scenario: Scenario, node: SteppedNode, warehouse: Warehouse
    ):
        self._rng, self._scenario, self._node, self._warehouse = rng, scenario, node, warehouse
        self._ids: dict[Link, JobId] = {}
        self._serials = count(1)

    async def create_jobs(self) -> None:
        links = self._scenario.links
        await self._node.gate.jobs.create([*map(Link.document, links)], **self._caller())
        self._ids = {link: self._node.view.job(f"default/{link.name}").id for link in links}

    async def act(self) -> str:
        """Do something, and return its name."""
        actions = {
            self._edit_time: 4,
            self._edit_zone: 2,
            self._rename: 1,
            self._rerun: 2,
            self._run_date: 2,
            self._mark_wrong: 1,
            self._repair_some: 3,
        }
        (action,) = self._rng.choices([*actions], [*actions.values()])
        await action()
        return action.__name__

    async def repair_all(self) -> RepairPlan:
        first = self._scenario.links[0]
        request = RepairRequest(jobs=[first.name], since="60d", **self._repair_options())
        return await self._repair(request.model_copy(update={"downstream": True}))

    def cancel_repairs(self) -> None:
        for identity in [*self._node.view.running_repairs()]:
            self._node.apply(CancelRepair(id=identity))

    def _caller(self) -> dict[str, str]:
        return {"actor": OWNER, "request_id": f"{OWNER}-{next(self._serials)}"}

    # ---- edits ----------------------------------------------------------------------------------

    async def _edit_time(self) -> None:
        await self._edit(self._scheduled_link(), time=self._rng.choice(TIMES))

    async def _edit_zone(self) -> None:
        # It is a documented limit that a run must not be waiting during this edit.
        if not any(run.after for run in self._node.view.open_executions()):
            link = self._scheduled_link()
            time = self._rng.choice(TIMES) if self._rng.random() < 0.3 else link.time
            await self._edit(link, zone=self._rng.choice(ZONES), time=time)

    async def _rename(self) -> None:
        link = self._rng.choice(self._scenario.links)
        await self._edit(link, name=f"{link.key}{next(self._serials)}")

    def _scheduled_link(self) -> Link:
        return self._rng.choice([link for link in self._scenario.links if link.time])

    async def _edit(self, link: Link, **changes: Any) -> None:
        document = replace(link, **changes).document()
        try:
            await self._node.gate.jobs.update(self._ids[link], document, **self._caller())
        except InvalidDocument as error:
            ensure("due before the run for the previous one" in str(error), f"edit: {error}")
        else:
            vars(link).update(changes)
            if "time" in changes:
                self._warehouse.edit_times.append(to_datetime(self._node.clock.wall))

    # ---- repeats --------------------------------------------------------------------------------

    def _recent_request(self) -> Request | None:
        """Choose a request, with the same chance for each job, however often it runs."""
        link = self._rng.choice(self._scenario.links)
        requests = [each for each in self._warehouse.requests if each.work.link is link]
        recent = requests[-30:] if link.unit == "hour" else requests[-4:]
        return self._rng.choice(recent) if recent else None

    async def _rerun(self) -> None:
        request = self._recent_request()
        if request and not self._node.view.execution(request.run):
            with suppress(Refused):  # the job's queue may be full
                await self._node.gate.executions.replay(request.run, **self._caller())

    async def _run_date(self) -> None:
        if request := self._recent_request():
            options = self._repair_options()
            await self._repair(RepairRequest(selection=[_cell(request)], which="all", **options))

    async def _mark_wrong(self) -> None:
        request = self._recent_request()
        if request is None:
            return
        plan = await self._repair(
            RepairRequest(selection=[_cell(request)], mark_wrong=True, note="the feed was empty")
        )
        if plan.items:
            ensure(len(plan.items) == 1, f"period: {request.work} selects {[*plan.items]}")
            self._warehouse.mark_wrong(request.work)

    async def _repair_some(self) -> None:
        link, since = self._rng.choice(self._scenario.links), self._rng.choice(("2d", "60d"))
        await self._repair(RepairRequest(jobs=[link.name], since=since, **self._repair_options()))

    def _repair_options(self) -> dict[str, Any]:
        return {
            "downstream": self._rng.random() < 0.6,
            "newest_first": self._rng.random() < 0.3,
            "parallel": self._rng.choice((1, 10, 10, 10)),
        }

    async def _repair(self, request: RepairRequest) -> RepairPlan:
        """Plan and start a repair, with the calls of the REST route."""
        view, history, now_us = self._node.view, self._node.history, self._node.clock.wall
        spans = requested_spans(SimpleNamespace(view=view), request, now_us)
        jobs = with_downstream(view, map(view.job, spans), lambda _: request.downstream)
        planner = RepairPlanner(view, history, history, request, OWNER, now_us)
        plan = planner.plan(jobs, Selection(spans))
        if plan.items:
            key = self._caller()["request_id"]
            repair = Repair(
                id=repair_id(key),
                items=plan.items,
                namespaces=("default",),
                planned_index=plan.index,
                parallel=request.parallel,
                note=request.note,
                by=OWNER,
            )
            command = StartRepair(repair=repair, known=tuple(plan.known.values()))
            await self._node.gate.proposer.propose(command, OWNER, key)
        return plan


def _cell(request: Request) -> dict[str, str]:
    """Select the work of a request: by its date, or for an hour by its fire time."""
    link, period = request.work
    at = period if type(period) is date else request.fire_time
    return {"job": link.name, "at": at.isoformat()}
