"""An operator who repairs failures, and meanwhile starts, pauses, edits and deletes jobs.

Each request makes the calls of its REST route, on the state and history of a random node.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from app.features.backfills.planning import plan_backfill
from app.features.backfills.writes import BackfillWrites
from app.features.dead_letters.selection import find_dead_letters, plan_redrive
from app.features.pauses.writes import PauseWrites
from app.features.work.candidates import Selection
from app.features.work.planning import RepairPlan, RepairPlanner
from app.features.work.schemas import RepairRequest
from app.features.workflows.resume import ResumePlanner
from app.writes.gate import Gate
from app.writes.refused import known_job
from engine.core.clock import SECOND_US, rfc3339
from engine.core.ids import Instant, backfill_id, redrive_id, repair_id, requested_execution_id
from engine.model.runs.backfill_document import parse_backfill
from engine.model.runs.redrive import Redrive
from engine.model.runs.redrive_document import DeadLetterSelection
from engine.model.runs.repair import Repair
from engine.model.workflows.workflow_document import as_job
from engine.state.job_graph import with_downstream
from engine.state.messages.redrives import StartRedrive
from engine.state.messages.repairs import StartRepair
from tests.simulation.mixes.history import MemoryHistory
from tests.simulation.mixes.scenario import HOST, Document
from tests.simulation.mixes.user import User
from tests.simulation.node import START
from tests.simulation.referee import ensure
from tests.simulation.repairs.model import Intent, Run
from tests.simulation.repairs.scenario import DEFAULT_SHOP, declared_inputs

OPERATOR = "operator"


class Operator(User):
    def __init__(self, world: Any):
        super().__init__(world, OPERATOR)
        self._rng, self._model = world.random, world.referee.model
        self._documents: dict[str, Document] = {}
        self._focus: Run | None = None

    async def create(self, documents: list[Document]) -> None:
        await self._create_jobs(documents)
        await self._save([("channel", {"name": "chat", "address": f"{HOST}/chat"})])
        if self._rng.random() < 0.2:
            await self._save([("trigger", {"name": "orders", "job": documents[0]["name"]})])

    async def _create_jobs(self, documents: list[Document]) -> None:
        jobs = [*map(_as_job, documents)]
        _, result, is_accepted = await self._write(lambda gate: gate.jobs.create, jobs)
        ensure(is_accepted, f"the jobs of the scenario are rejected: {result}")
        self._documents = dict(zip((job.id for job in result), documents, strict=True))

    async def live(self) -> None:
        actions = {
            self._start: 3,
            self._send_event: 2 * len(self._view().resources("trigger")),
            self._rerun: 3,
            self._redrive: 3,
            self._resume_run: 6,
            self._backfill: 3,
            self._repair: 8 * (self._world.seed % 10 >= 8),
            self._mark_done: 2,
            self._cancel: 1,
            self._pause: 3,
            self._end_pause: 1,
            self._rename: 1,
            self._change_default: 1,
            self._delete: 0.5,
        }
        await self._act(actions)

    async def _act(self, actions: dict[Callable[[], Awaitable[None]], float]) -> None:
        """Choose actions by their weights until the faults stop."""
        while self._world.hostile:
            await asyncio.sleep(self._rng.choice((0.01, 0.3, 2.0, 3.0)) * self._rng.random())
            await self._rng.choices([*actions], [*actions.values()])[0]()

    async def _write(
        self, method: Callable[[Gate], Callable[..., Awaitable[Any]]], *values: Any, **options: Any
    ) -> tuple[str, Any, bool]:
        return await self.ask(
            lambda gate, key: method(gate)(*values, **options, actor=OPERATOR, request_id=key)
        )

    def _intend(self, job: str, kind: str, shop: str = "") -> None:
        """Record the purpose of the run that the next request creates."""
        key = f"{OPERATOR}-{self._count + 1}"
        self._model.intents[requested_execution_id(job, key)] = Intent(kind, shop)

    def _history(self, gate: Gate) -> MemoryHistory:
        return next(node.history for node in self._world.group.nodes if node.gate is gate)

    def _job_id(self) -> str:
        return self._rng.choice([*self._documents])

    def _ended_run(self, fits: Callable[[Run], bool]) -> Run | None:
        """Choose a run, preferably one related to the previous choice, so that repairs collide."""
        runs = [run for run in self._model.runs.values() if run.job in self._documents]
        runs = [run for run in runs if run.ended and fits(run)]
        related = [run for run in runs if self._focus and run.work[:2] == self._focus.work[:2]]
        if not runs:
            return None
        self._focus = self._rng.choice(related if related and self._rng.random() < 0.7 else runs)
        return self._focus

    def _is_workflow(self, run: Run) -> bool:
        return "nodes" in self._documents[run.job]

    # ---- runs -----------------------------------------------------------------------------------

    async def _start(self) -> None:
        job = self._job_id()
        has_input = "inputs" in self._documents[job] and self._rng.random() < 0.8
        inputs = {"shop": f"shop{self._count}"} if has_input else {}
        self._intend(job, "start", **inputs)
        await self._write(lambda gate: gate.executions.trigger, job, inputs=inputs)

    async def _rerun(self) -> None:
        takes_any = self._rng.random() < 0.3
        if run := self._ended_run(lambda run: takes_any or run.status != "success"):
            self._intend(run.job, "rerun")
            await self._write(lambda gate: gate.executions.replay, run.id)

    async def _mark_done(self) -> None:
        if run := self._ended_run(lambda run: run.status != "success"):
            self._intend(run.job, "mark")
            await self._write(lambda gate: gate.executions.mark_done, run.id, note="done by hand")

    async def _resume_run(self) -> None:
        async def resume(gate: Gate, key: str) -> None:
            history, job = self._history(gate), known_job(gate.view, run.job)
            planner, ended = ResumePlanner(gate.view, history, history), history.execution(run.id)
            if ended is None or planner.resumes_of(job, run.id):
                return
            plan = planner.plan(job, ended)
            if not plan.risks:
                await gate.executions.restart(
                    plan.checkpoint,
                    planned_at=gate.view.repair_position(),
                    force=False,
                    actor=OPERATOR,
                    request_id=key,
                )

        if run := self._ended_run(lambda run: self._is_workflow(run) and run.status != "success"):
            self._intend(run.job, "resume")
            await self.ask(resume)

    async def _redrive(self) -> None:
        async def redrive(gate: Gate, key: str) -> None:
            history, every_us = self._history(gate), self._rng.choice((1, 10)) * SECOND_US // 10
            letters, _ = find_dead_letters(history, gate.view, DeadLetterSelection())
            blank = Redrive(
                id=redrive_id(key),
                runs=(),
                namespaces=(),
                total=0,
                every_us=every_us,
                note="",
                by=OPERATOR,
            )
            if letters:
                plan = plan_redrive(history, letters, blank)
                await gate.proposer.propose(StartRedrive(redrive=plan), OPERATOR, key)

        if self._ended_run(lambda run: run.has_failed and not self._is_workflow(run)):
            await self.ask(redrive)

    async def _backfill(self) -> None:
        if run := self._ended_run(lambda run: run.kind == "schedule" and run.status != "success"):
            which = self._rng.choice(("undone", "undone", "undone", "failed", "skipped", "all"))
            await self.backfill(run.job, which)

    async def backfill(self, job_id: str, which: str) -> None:
        """Backfill a job from the start of the simulation."""
        document = {"from": rfc3339(START), "which": which, "parallel": self._rng.choice((1, 3))}

        async def start(gate: Gate, key: str) -> None:
            job, identity = known_job(gate.view, job_id), backfill_id(key)
            self._model.intents[identity] = Intent("backfill all" if which == "all" else "backfill")
            request = parse_backfill(document, self._world.now_us)
            plan = plan_backfill(self._history(gate), gate.view, job, request, identity, OPERATOR)
            await gate.writer(BackfillWrites).start(
                plan.backfill, generation=job.generation, actor=OPERATOR, request_id=key
            )

        _, result, _ = await self.ask(start)
        if "resume that run first" in str(result):  # the operator insists
            await self.backfill(job_id, "failed")
            await self.backfill(job_id, "skipped")

    async def _repair(self) -> None:
        if run := self._ended_run(lambda run: not run.parent and run.status != "success"):
            await self.repair(self._documents[run.job]["name"], RepairRequest(downstream=True))

    async def repair(
        self, name: str, request: RepairRequest, since_us: Instant = START
    ) -> RepairPlan:
        """Plan a repair and start it. While faults are active, the plan may become outdated."""

        async def start(gate: Gate, key: str) -> RepairPlan:
            job, now_us = known_job(gate.view, f"default/{name}"), self._world.now_us
            jobs = with_downstream(gate.view, [job], lambda _: request.downstream)
            history, identity = self._history(gate), repair_id(key)
            planner = RepairPlanner(gate.view, history, history, request, OPERATOR, now_us)
            plan = planner.plan(jobs, Selection({job.id: [(since_us, now_us + 1)]}))
            repair = Repair(
                id=identity,
                items=plan.items,
                namespaces=("default",),
                planned_index=plan.index,
                parallel=self._rng.choice((1, 10)),
                note=request.note,
                by=OPERATOR,
            )
            self._model.intents[identity] = Intent("mark" if request.mark_done else "repair")
            if plan.items:
                await asyncio.sleep(self._world.hostile * self._rng.choice((0, 0, 1.5)))
                command = StartRepair(repair=repair, known=tuple(plan.known.values()))
                await gate.proposer.propose(command, OPERATOR, key)
            return plan

        return (await self.ask(start))[1]

    # ---- jobs -----------------------------------------------------------------------------------

    async def _pause(self) -> None:
        scope = "all" if self._rng.random() < 0.3 else f"job:{self._job_id()}"
        pause = {"scope": scope, "for": f"{self._rng.randint(1, 3)}s"}
        if self._rng.random() < 0.4:
            pause["from"] = rfc3339(self._world.now_us + SECOND_US)
        await self._write(lambda gate: gate.writer(PauseWrites).pause, pause)

    async def _end_pause(self) -> None:
        for pause in self._view().pauses()[-1:]:
            await self._write(lambda gate: gate.writer(PauseWrites).resume, pause.id)

    async def _rename(self) -> None:
        job = self._job_id()
        await self._update(job, name=f"{self._documents[job]['name']}-{self._count}")

    async def _change_default(self) -> None:
        if "inputs" in self._documents[job := self._job_id()]:
            await self._update(job, inputs=declared_inputs(f"{DEFAULT_SHOP}{self._count}"))

    async def _update(self, job: str, **changes: Any) -> None:
        document = self._documents[job] | changes
        _, _, is_accepted = await self._write(lambda gate: gate.jobs.update, job, _as_job(document))
        if is_accepted:
            self._documents[job] = document

    async def _delete(self) -> None:
        await self._write(lambda gate: gate.jobs.delete, self._job_id())


def _as_job(document: Document) -> Document:
    return as_job(document) if "nodes" in document else document
