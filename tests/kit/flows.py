"""Runs workflows on the state machine and planner alone, with simulated targets."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from typing import Any

from engine.core.ids import ExecutionId
from engine.model.jobs.document import parse_job
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status
from engine.model.workflows.workflow_document import as_job
from engine.scheduler.preparation import plan_preparations
from engine.scheduler.steps_due import DueWorkflowRuns
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import (
    Begin,
    ExecutionEnded,
    RecordExecutions,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import CreateJobs, NewJob
from engine.state.messages.workflows import StepSettled
from engine.state.view import View
from tests.kit.jobs import SECOND, Log

StepResponder = Callable[[str, Execution], str | None]
"""Maps a step's job name and run to its response, or to None for a failure."""


class Flows(Log):
    """A log whose leader advances workflows, and whose targets respond immediately."""

    def __init__(self, respond: StepResponder = lambda _name, _run: "ok") -> None:
        super().__init__()
        self.now = SECOND
        self.view = View(self.state, nullcontext())
        self.due = DueWorkflowRuns(self.view)
        self.subscribers = [self.due.on_committed]
        self.answer = respond
        self.sent: list[tuple[str, str]] = []
        self.take_over()

    def take_over(self) -> None:
        self.do(ClaimLeadership(node="n1", nonce=str(self.index)))
        self.due.rebuild()

    def do(self, command: Any, request_id: str = "") -> Any:
        committed = super().do(command, request_id)
        for subscriber in self.subscribers:
            subscriber(committed)
        return committed

    def workflow(self, nodes: dict[str, Any], *edges: str, **fields: Any) -> str:
        document = {"kind": "workflow", "name": "nightly", "nodes": nodes, "edges": [*edges]}
        return self.job(**as_job(document | fields))

    def job(self, **document: Any) -> str:
        spec, _ = parse_job({"schedule": "@manually", **document})
        identity = f"job_{spec.name}"
        self.ok(CreateJobs(jobs=(NewJob(id=identity, spec=spec, enabled=True, next_us=None),)))
        return identity

    def begin(self, job: str = "job_nightly", run: ExecutionId = "exe_1", **how: Any) -> str:
        self.ok(TriggerJob(job_id=job, execution_id=run, **how))
        self._start_waiting()
        return run

    def _start_waiting(self) -> None:
        due = [
            execution
            for execution in self.state.executions.values()
            if execution.starts_at_due_time and execution.due_us <= self.now
        ]
        due += self.view.next_in_line(1_000)
        if due:
            begins = tuple(Begin(run.id, run.attempt) for run in due)
            self.ok(StartExecutions(epoch=self.state.epoch, begins=begins))
        self.prepare()

    def prepare(self) -> None:
        runs, epoch = self.state.executions, self.state.epoch
        if command := plan_preparations(self.view, runs, epoch=epoch, now=self.now):
            self.ok(command)

    def step(self) -> bool:
        """Run one leader pass and complete the sent attempts. Return False if nothing is left."""
        self._start_waiting()
        command = self.due.plan(self.now, epoch=self.state.epoch, policies=None)
        if command is not None:
            self.ok(command)
            self.prepare()
        running = [
            execution
            for execution in self.state.executions.values()
            if execution.status is Status.RUNNING and execution.lease is None
        ]
        if running:
            self.ok(RecordExecutions(results=tuple(map(self._answered, running))))
        return bool(command or running or self.view.next_in_line(1))

    def _answered(self, execution: Execution) -> AttemptResult:
        name = self.state.dispatched_version(execution).name.rpartition(".")[2]
        response = self.answer(name, execution)
        self.sent.append((name, execution.id))
        return AttemptResult(
            execution_id=execution.id,
            attempt=execution.attempt,
            outcome=AttemptOutcome.FAILED if response is None else AttemptOutcome.SUCCESS,
            started_us=self.now,
            finished_us=self.now,
            status_code=500 if response is None else 200,
            error="broke" if response is None else "",
            response=response or "",
            retry_after_us=None if response is None else 0,
        )

    def finish(self, most: int = 100_000) -> None:
        """Step until nothing is left to do at the current time."""
        while self.step():
            most -= 1
            assert most, "it never ends"

    def run(self, **how: Any) -> ExecutionEnded:
        """Start a run, finish it, and return its end event."""
        run = self.begin(**how)
        self.finish()
        return self.end(run)

    def end(self, run: ExecutionId) -> ExecutionEnded:
        """Return the end event of a run, asserting that there is exactly one."""
        ends = [
            event
            for entry in self.committed
            for event in entry.events
            if isinstance(event, ExecutionEnded) and event.execution.id == run
        ]
        assert len(ends) == 1, ends
        return ends[0]

    @property
    def settled(self) -> dict[str, StepSettled]:
        """The latest `StepSettled` event of each step that does not run a job."""
        events = (event for entry in self.committed for event in entry.events)
        return {
            outcome.settled.node: outcome for outcome in events if isinstance(outcome, StepSettled)
        }
