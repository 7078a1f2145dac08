"""Simulates a user who edits a workflow and its inputs between each failure and the resume.

The target is a warehouse in which each step builds a table from its request and from the tables of
the steps before it. In the end, the tables must be those that a fresh run would have built.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from app.features.workflows.resume import ResumeOptions, ResumePlan, ResumePlanner
from app.writes.gate import Gate
from engine.core.ids import Instant
from engine.model.workflows.workflow_document import as_job
from tests.simulation.mixes.checks import LogObserver
from tests.simulation.mixes.dispatch import Response
from tests.simulation.mixes.scenario import HOST, Document
from tests.simulation.referee import ensure
from tests.simulation.repairs.world import RepairWorld
from tests.simulation.users import Person

ROUNDS = 3
_VALUES = {
    "none": "none",
    "${{ inputs.day }}": "{day}",
    "${{ inputs.path }}": "raw-{day}",
    "${{ variables.label }}": "label-{day}",
}
"""The values that a step may read, each with the text that the target must receive."""


@dataclass(eq=False)
class Step:
    table: str
    name: str
    reads: str
    is_payment: bool
    sources: list[Step]
    revision: int = 0

    def node(self) -> Document:
        return {
            "type": "http",
            "config": {"url": f"{HOST}/{self.table}/{self.revision}-{self.reads}"},
            "guarantee": "at_most_once" if self.is_payment else "at_least_once",
            "retry_policy": {"max_attempts": 1},
        }

    def expected(self, day: str) -> tuple[Any, ...]:
        request = f"{self.revision}-{_VALUES[self.reads].format(day=day)}"
        return request, {source.table: source.expected(day) for source in self.sources}


class QuietObserver(LogObserver):
    """Only the target judges this simulation."""

    def _on_entry(self, entry: object) -> None:
        pass


class EditWorld(RepairWorld):
    SIZES = (1,)

    def __init__(self, seed: int):
        super().__init__(seed)
        self._steps: list[Step] = []
        self._tables: dict[str, tuple[Any, ...]] = {}
        self._called: list[Step] = []
        self._broken: Step | None = None
        self._day, self._serial = "day0", 0

    def _make_referee(self) -> Any:
        return QuietObserver()

    def deliver(self, *_: object) -> None:
        """Ignore notifications."""

    def receive(self, run: str, fire_us: Instant, url: str) -> Response:
        table, request = url.split("/")[-2:]
        step = next(step for step in self._steps if step.table == table)
        if step is self._broken:
            return Response(0.02, 400, "")
        self._called.append(step)
        sources = {source.table: self._tables.get(source.table) for source in step.sources}
        self._tables[table] = request, sources
        return Response(0.02, 200, "")

    async def _story(self) -> None:
        await self._start_cluster()
        self._user = Person(self, "owner")
        for _ in range(self.random.randint(3, 5)):
            self._insert(len(self._steps))
        (job,) = await self._write(lambda gate: gate.jobs.create, [self._document()])
        self._broken = self.random.choice(self._steps[1:])
        run = (await self._write(lambda gate: gate.executions.trigger, job.id)).id
        await self._wait_for_none(self._open_work, "progress: this work never ends")
        for left in reversed(range(self.random.randint(1, ROUNDS))):
            is_edited = self.random.random() < 0.85
            for _ in range(self.random.randint(1, 2) * is_edited):
                self._edit()
            await self._write(lambda gate: gate.jobs.update, job.id, self._document())
            self._broken = self.random.choice(self._steps) if left else None
            run = await self._resume(job.id, run, is_edited=is_edited)
        for step in self._steps:
            built, expected = self._tables.get(step.table), step.expected(self._day)
            ensure(built == expected, f"stale: {step.name} has built {built}, not {expected}")

    async def _resume(self, job: str, run: str, *, is_edited: bool) -> str:
        view, earlier = self.some_view(), {*self._called}
        planner = ResumePlanner(view, self.history, self.history)
        options = ResumeOptions(inputs={"day": self._day})
        plan = planner.plan(view.job(job), self.history.execution(run), options)
        self._called = []
        resumed = await self._write(
            lambda gate: gate.executions.restart,
            plan.checkpoint,
            overrides=plan.inputs,
            force=bool(plan.risks),
        )
        await self._wait_for_none(self._open_work, "progress: this work never ends")
        self._check_calls(plan, earlier, is_edited=is_edited)
        self._called += [step for step in self._steps if step.name in plan.checkpoint.steps]
        return resumed.id

    def _check_calls(self, plan: ResumePlan, earlier: set[Step], *, is_edited: bool) -> None:
        for step in (step for step in self._called if step in earlier):
            ensure(is_edited, f"repeat: {step.name} runs again although nothing has changed")
            ensure(plan.risks or not step.is_payment, f"consent: {step.name} pays again")
        listed = {step["step"] for step in plan.steps if step["action"] == "run"}
        called = {step.name for step in self._called}
        is_as_listed = called <= listed if self._broken else called == listed
        ensure(is_as_listed, f"preview: {sorted(called)} ran instead of {sorted(listed)}")

    async def _write(self, method: Any, *values: Any, **options: Any) -> Any:
        def act(gate: Gate, key: str) -> Any:
            return method(gate)(*values, **options, actor="owner", request_id=key)

        _, result, is_accepted = await self._user.ask(act)
        ensure(is_accepted, f"a request is refused: {result}")
        return result

    def _document(self) -> Document:
        edges = [f"{source.name} -> {step.name}" for step in self._steps for source in step.sources]
        workflow = {
            "name": "flow",
            "inputs": {"day": "day0", "path": "raw-${{ inputs.day }}"},
            "variables": {"label": "label-${{ inputs.day }}"},
            "nodes": {step.name: step.node() for step in self._steps},
            "edges": edges,
        }
        return as_job(workflow)

    def _edit(self) -> None:
        index = self.random.randrange(len(self._steps))
        step = self._steps[index]
        match self.random.choice(("insert", "remove", "rewire", "revise", "rename", "input")):
            case "insert":
                step.sources = [self._insert(index)]
            case "remove" if len(self._steps) > 2:
                self._steps.remove(step)
                for other in self._steps:
                    other.sources = [source for source in other.sources if source is not step]
            case "rewire":
                step.sources = self._sources(index)
            case "revise":
                step.revision += 1
            case "rename":
                step.name = self._unique("renamed")
            case _:
                self._day = self._unique("day")

    def _insert(self, index: int) -> Step:
        name, reads = self._unique("step"), self.random.choice([*_VALUES])
        step = Step(name, name, reads, self.random.random() < 0.25, self._sources(index))
        self._steps.insert(index, step)
        return step

    def _sources(self, index: int) -> list[Step]:
        return self.random.sample(self._steps[:index], min(index, self.random.randint(1, 2)))

    def _unique(self, prefix: str) -> str:
        self._serial += 1
        return f"{prefix}{self._serial}"


def broken_by(seed: int) -> str | None:
    """Return the invariant violation that a seed finds, or None."""
    try:
        EditWorld(seed).run()
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    return None
