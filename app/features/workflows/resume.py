"""Determines what a resumed workflow run can reuse, and whether resuming is safe."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from datetime import datetime
from typing import Any, Final, NamedTuple, cast

import msgspec

from app.features.executions.schemas import Status as RunStatus
from app.features.workflows.past_work import PastWork, outdated_steps
from app.features.workflows.schemas import Resume
from engine.core.clock import from_datetime
from engine.core.ids import ExecutionId
from engine.history.queries.history import Queries
from engine.history.queries.later_runs import LaterRun, later_runs, superseded_work
from engine.history.queries.run_contexts import contexts_of, inputs_of
from engine.history.queries.workflow_records import records_of
from engine.history.queries.workflow_steps import PastStep, steps_of
from engine.history.readable import Readable
from engine.model.jobs.job import Guarantee, Job
from engine.model.runs.context import RunContext, enclosing_work
from engine.model.runs.outcome import Outcome
from engine.model.runs.sealed import is_sealed, shown_value
from engine.model.workflows.checkpoint import (
    Checkpoint,
    StepMark,
    partly_done,
)
from engine.model.workflows.input_readers import input_readers, inputs_passed_on
from engine.model.workflows.repeats import steps_to_repeat
from engine.model.workflows.workflow import Graph, graph_of, job_run_by, jobs_within, step_job
from engine.state.view import View

RESUMES_MAX: Final = 100
"""The maximum number of resumes that are listed for one run."""
_OPEN: Final = ("pending", "running")


class ResumePlan(NamedTuple):
    """The checkpoint from which a workflow run resumes.

    `risks` describes work that resuming could repeat. If there is any, the user must force the
    resume.
    """

    checkpoint: Checkpoint
    risks: list[str]


class ResumePlanner:
    """Plans the resumption of finished workflow runs. It blocks, so call it in a thread."""

    def __init__(self, view: View, history: Readable, queries: Queries):
        self._view = view
        self._history = history
        self._queries = queries

    def resumes_of(self, job: Job, run: ExecutionId) -> list[Resume]:
        """Return the `id` and `status` of the runs that resumed or replayed a run, oldest first."""
        replays = [
            execution
            for execution in self._view.open_executions(job.id)
            if execution.replay_of == run
        ]
        statuses = {execution.id: execution.status.value for execution in replays}
        ended = self._queries.replays_of(run, RESUMES_MAX)
        statuses = {row["id"]: row["status"] for row in ended} | statuses
        return [
            {"id": identity, "status": cast("RunStatus", status)}
            for identity, status in statuses.items()
        ]

    def risks_as_step(self, run: Mapping[str, Any]) -> list[str]:
        """Return a risk if a run was a step of a workflow that has gone on without it."""
        work = contexts_of(self._history, [run["id"]]).get(run["id"], RunContext()).work
        ended_us = from_datetime(datetime.fromisoformat(run["completed_at"]))
        is_superseded = (
            "/" in work
            and run["status"] != "success"
            and (
                self._view.recent_outcome(run["job_id"], work, ended_us) is Outcome.SUCCEEDED
                or not superseded_work(self._history, ended_us)
                .keys()
                .isdisjoint(enclosing_work(work))
            )
        )
        return ["its work has since been repeated or marked as done"] if is_superseded else []

    def without_redacted(self, run: ExecutionId, inputs: Mapping[str, Any]) -> dict[str, Any]:
        """Drop the inputs that a caller sends back redacted, so that they keep their values."""
        earlier = inputs_of(self._history, run)
        return {
            name: value
            for name, value in inputs.items()
            if not (is_sealed(earlier.get(name)) and value == shown_value(earlier[name]))
        }

    def plan(
        self,
        job: Job,
        run: Mapping[str, Any],
        restart_from: Collection[str] = (),
        overrides: Mapping[str, Any] | None = None,
        marks: Mapping[str, StepMark] | None = None,
    ) -> ResumePlan:
        """Plan how to resume a finished run, using the workflow's current definition.

        `overrides` are the inputs that the new run is given, with UNSET for an unknown value.
        `marks` are the steps that the user now marks as done or skipped.
        """
        graph, records = graph_of(job), records_of(self._history, run["id"])
        steps = steps_of(self._history, run["id"])
        work, marks = PastWork(steps, records), marks or {}
        work.add_marks(marks)
        failed = [node for node in graph.nodes if node in work.keys and not work.is_complete(node)]
        context = contexts_of(self._history, [run["id"]]).get(run["id"], RunContext())
        risks = self._add_later_runs(
            job, work, later_runs(self._history, run["id"], context, steps)
        )
        repaired = {*filter(work.is_complete, failed)}
        complete = [node for node in graph.nodes if work.is_complete(node)]
        incomplete = [node for node in graph.nodes if not work.is_complete(node)]
        sub_runs = dict[str, dict[str, Checkpoint]]()
        restarted = graph.with_descendants(restart_from)
        # Later resumes and retries must know about the repairs too.
        if self._view.rules().records_repairs:
            work.add_marks(work.repairs_as_marks(repaired))
        earlier = {**graph.workflow.inputs, **context.inputs}
        changed = [
            name
            for name, value in (overrides or {}).items()
            if value != self._view.sealer(job.id).open(earlier.get(name)).value
        ]
        affected = input_readers(graph, changed)
        for node in incomplete:
            risks += self._ambiguous_ends(job, node, work.unfinished[node].values())
            passed = inputs_passed_on(graph.nodes[node], changed, affected) if changed else []
            runs = dict(records.start.sub_runs.get(node, {}))
            for key, end in work.unfinished[node].items():
                if latest := end.execution_id or _earlier_run(graph, steps, end):
                    runs[key] = latest
            for key, sub_run in runs.items():
                if key in work.outputs[node]:
                    continue
                if inner := self._sub_plan(job, node, sub_run, passed):
                    sub_runs.setdefault(node, {})[key] = inner.checkpoint
                    risks += inner.risks
                elif node not in restarted:
                    risks += self._deleted_sub_run(job, node, sub_run)
        scheduled_us = from_datetime(datetime.fromisoformat(run["scheduled_time"]))
        done = Checkpoint(
            run=run["id"],
            job_id=job.id,
            scheduled_us=records.start.scheduled_us or scheduled_us,
            steps={node: work.output(node) for node in complete},
            entries={node: work.outputs[node] for node in incomplete if work.outputs[node]},
            sub_runs=sub_runs,
            marks=work.marks,
        )
        repeats = steps_to_repeat(
            graph,
            [node for node in failed if node not in repaired],
            {*filter(work.had_effect, graph.nodes)},
            partial=partly_done(sub_runs),
            requested=restart_from,
            changed=affected,
            marked={*work.marks, *repaired},
            outdated=outdated_steps(graph, steps, records.start.steps).difference(work.marks),
        )
        # A new mark stands, but a cleanup must follow the setup that is now repeated.
        standing = [node for node in marks if not graph.nodes[node].undoes]
        checkpoint = done.without(graph, repeats.steps.difference(standing))
        checkpoint.marks.update(marks)
        for node in sorted(repeats.duplicated.difference(marks)):
            jobs = jobs_within(job, node, self._view.job)
            consequence = "would run again, because it follows a step that is repeated"
            if any(sender.spec.has_at_most_once_request for sender in jobs):
                risks.append(f"step {node} is at_most_once and {consequence}")
            elif node in work.marks or node in repaired:
                risks.append(f"step {node} was marked or repaired but {consequence}")
        return ResumePlan(checkpoint, risks)

    def _add_later_runs(self, workflow: Job, work: PastWork, later: list[LaterRun]) -> list[str]:
        """Add the steps that were repaired separately, and return the risks of other repeats."""
        nodes = graph_of(workflow).nodes
        for run in later:
            name, *entry = run.path or [""]
            if name in nodes and len(entry) == (2 if nodes[name].each else 0):
                work.add_repair(run)
        return [
            f"the work of {workflow.name} was already repeated as {run.id} ({run.status})"
            for run in later
            if not run.path
        ]

    def _job_of(self, workflow: Job, node: str) -> Job | None:
        name = job_run_by(workflow.spec, node)
        return self._view.job(name) if name else step_job(workflow, node)

    def _ambiguous_ends(self, workflow: Job, node: str, ends: Collection[PastStep]) -> list[str]:
        """Return a risk message if an `at_most_once` step ended without a known result."""
        job = self._job_of(workflow, node) if ends else None
        if job is None or job.spec.guarantee is not Guarantee.AT_MOST_ONCE:
            return []
        ambiguous = (end for end in ends if end.status in ("unknown", "cancelled"))
        if any(end.attempts or self._is_deleted(end.execution_id) for end in ambiguous):
            return [f"step {node} is at_most_once and may already have had its effect"]
        return []

    def _deleted_sub_run(self, workflow: Job, node: str, run: ExecutionId) -> list[str]:
        """Return a risk message if a sub-workflow's run has been deleted from the history."""
        job = self._job_of(workflow, node)
        if job is None or not job.spec.is_workflow or not self._is_deleted(run):
            return []
        return [
            f"the run of step {node} is no longer in the history, "
            "so its sub-workflow would start again from the beginning"
        ]

    def _is_deleted(self, run: ExecutionId) -> bool:
        return bool(run) and self._queries.execution(run) is None

    def _sub_plan(
        self, workflow: Job, node: str, run: ExecutionId, changed_inputs: Collection[str]
    ) -> ResumePlan | None:
        """Plan the resume of a sub-workflow run, following any separate resumes of it."""
        job = self._job_of(workflow, node)
        if job is None or not job.spec.is_workflow or not run:
            return None
        risks: list[str] = []
        while resumes := self.resumes_of(job, run):
            if resumes[-1]["status"] in _OPEN:
                risks.append(f"the run of step {node} is being resumed as {resumes[-1]['id']}")
                break
            run = resumes[-1]["id"]
        ended = self._queries.execution(run)
        if ended is None or ended["job_id"] != job.id:
            return None
        job = self._view.requested_version(job)
        plan = self.plan(job, ended, overrides=dict.fromkeys(changed_inputs, msgspec.UNSET))
        return plan._replace(risks=risks + plan.risks)


def _earlier_run(graph: Graph, steps: list[PastStep], end: PastStep) -> ExecutionId:
    """Return the earlier run that a workflow step would have resumed if it had started."""
    if end.item is not None:
        return ""
    between = set[str]()
    for step in reversed(steps):
        if step.node != end.node:
            between.add(step.node)
        elif step.execution_id:
            is_outdated = step.status == "success" or end.node in graph.with_descendants(between)
            return "" if is_outdated or step.item is not None else step.execution_id
    return ""
