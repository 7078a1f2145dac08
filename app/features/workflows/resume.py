"""Determines what a resumed workflow run can reuse, and whether resuming is safe."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from typing import Any, Final, NamedTuple, cast

from msgspec import UNSET, structs

from app.features.executions.schemas import Status as RunStatus
from app.features.workflows.past_work import PastRun, outdated_steps
from app.features.workflows.resume_folder import FolderSinceRun
from app.features.workflows.resume_preview import preview_steps
from app.features.workflows.resume_risks import StepRisks
from app.features.workflows.resume_values import (
    ResumeValues,
    default_reads_change,
    earlier_values,
    equals_default,
)
from app.features.workflows.reuse import StepChanges
from app.features.workflows.schemas import Resume, ResumeStep
from app.node.run_content import content_of
from app.writes.unkept_files import losses_in_sub_workflows
from engine.core.clock import from_datetime
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import ExecutionId
from engine.files.whereabouts import NOTHING_LOST, LostFiles
from engine.history.queries.history import Queries
from engine.history.queries.later_runs import later_runs, superseded_work
from engine.history.queries.run_files import files_of, step_runs
from engine.history.readable import Readable
from engine.model.expressions.errors import ExpressionError
from engine.model.jobs.job import Job
from engine.model.runs.context import RunContext, enclosing_work
from engine.model.runs.outcome import Outcome
from engine.model.runs.sealed import is_sealed, shown_value
from engine.model.workflows.checkpoint import (
    Checkpoint,
    StepMark,
    partly_done,
)
from engine.model.workflows.repeats import steps_to_repeat
from engine.model.workflows.workflow import graph_of, job_run_by
from engine.state.view import View

RESUMES_MAX: Final = 100
"""The maximum number of resumes that are listed for one run."""
_OPEN: Final = ("pending", "running")
_SUB_RUN_DELETED: Final = (
    "is no longer in the history, so its sub-workflow would start again from the beginning"
)


@dataclass(frozen=True, kw_only=True)
class ResumeOptions:
    """A user's choices for a resume.

    Attributes:
        restart_from: the steps to repeat, with those after them.
        reuse: the steps to reuse although their definitions or values have changed.
        inputs: the inputs that replace those of the finished run.
        marks: the steps that the user now marks as done or skipped.
        is_preview: a sensitive input in `inputs` counts as changed, so that it cannot be guessed.
        is_one_of_several: other runs of the workflow are repeated too, perhaps before this one.
    """

    restart_from: Collection[str] = ()
    reuse: Collection[str] = ()
    inputs: Mapping[str, Any] = field(default_factory=dict)
    marks: Mapping[str, StepMark] = field(default_factory=dict)
    is_preview: bool = False
    is_one_of_several: bool = False


class ResumePlan(NamedTuple):
    """How a finished workflow run would be resumed.

    Attributes:
        checkpoint: the work that the new run reuses.
        steps: what happens to each step, and why.
        risks: the work that could be done twice. If there is any, the user must consent.
        inputs: the inputs that the new run overrides. UNSET stands for the default.
        outdated: the successful steps that run again, because the working folder has moved on.
    """

    checkpoint: Checkpoint
    steps: list[ResumeStep]
    risks: list[str]
    inputs: Mapping[str, Any] = {}
    outdated: Collection[str] = ()


class ResumePlanner:
    """Plans the resumption of finished workflow runs. It blocks, so call it in a thread."""

    def __init__(
        self, view: View, history: Readable, queries: Queries, lost_files: LostFiles = NOTHING_LOST
    ):
        self._view = view
        self._history = history
        self._queries = queries
        self._lost_files = lost_files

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

    def plan(
        self, job: Job, run: Mapping[str, Any], options: ResumeOptions | None = None
    ) -> ResumePlan:
        """Plan how to resume a finished run with the workflow's current definition.

        Raises:
            InvalidDocument: the run's values cannot be computed, or a step cannot be reused.
        """
        options = options or ResumeOptions()
        job = self._view.requested_version(job, run["job_version"])
        past = PastRun(self._history, self._queries, job, run)
        given = _without_redacted(options.inputs, past.context.inputs)
        if options.is_preview:
            past.redact_inputs(given)
        try:
            inputs = given | dict.fromkeys(self._outdated_defaults(job, past, given), UNSET)
            if options.is_preview:  # a default could confirm a guess too
                past.redact_inputs(inputs)
            merged = (past.context.inputs | inputs).items()
            kept = {name: value for name, value in merged if value is not UNSET}
            plan = self._plan(job, past, structs.replace(past.context, inputs=kept), options)
        except ExpressionError as error:
            raise InvalidDocument([Problem("inputs", str(error))]) from None
        _check_reused(plan, options.reuse)
        resumed = [
            f"it was already resumed as {resume['id']} ({resume['status']})"
            for resume in self.resumes_of(job, past.id)
        ]
        return plan._replace(risks=plan.risks + self._risks_as_step(past) + resumed, inputs=inputs)

    def _outdated_defaults(self, job: Job, past: PastRun, given: Mapping[str, Any]) -> list[str]:
        """Return the inputs that were computed from an input which now gets another value."""
        if not given:
            return []
        earlier = earlier_values(self._view, job, past)["inputs"]
        inputs = earlier | given
        for name in (declared.name for declared in job.spec.declared_inputs):
            is_affected = name not in given and default_reads_change(job, name, earlier, inputs)
            if is_affected and self._was_default(job, past, name):
                inputs.pop(name, None)
        return [name for name in earlier if name not in inputs]

    def _was_default(self, job: Job, past: PastRun, name: str) -> bool:
        """Return whether no user gave an input's value, to this run or to one that it repeats."""
        sealer = self._view.sealer(job.id)
        while name in past.start.inputs:
            if not past.row["replay_of"]:
                return False
            row = self._queries.execution(past.row["replay_of"])
            if row is None:  # retention has deleted it
                return equals_default(job, name, earlier_values(self._view, job, past))
            value = sealer.open(past.context.inputs.get(name)).value
            past = PastRun(self._history, self._queries, job, row)
            if value != sealer.open(past.context.inputs.get(name)).value:
                return False
        return True

    def _risks_as_step(self, past: PastRun) -> list[str]:
        """Return a risk if a run was a step of a workflow that has gone on without it."""
        run, work = past.row, past.context.work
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

    def _plan(
        self, job: Job, past: PastRun, context: RunContext, options: ResumeOptions
    ) -> ResumePlan:
        """Plan the resume of a workflow or sub-workflow as a run with `context`."""
        graph, work, marks = graph_of(job), past.work, options.marks
        unsuccessful = work.failed(graph)
        work.add_marks(marks)
        repaired, risks = self._add_later_runs(job, past)
        marked = {*work.marks, *repaired}
        values = ResumeValues(self._view, job, past, context)
        sub_runs, sub_risks = self._plan_sub_runs(job, past, values, options)
        folder = FolderSinceRun(
            self._view, job, past, options.reuse, will_change=options.is_one_of_several
        )
        accepted = [*options.reuse, *marks]
        changes = StepChanges(self._view, job, values, work, accepted, folder.outdated)
        changes.add_missing_files(self._steps_without_files(past))
        # Reusing a step says that no cleanup has undone it, or the steps before it.
        reused = {*options.reuse}.union(*map(graph.preceding, options.reuse))
        repeats_of = partial(
            steps_to_repeat,
            graph,
            work.failed(graph) + changes.relisted,
            {*filter(work.had_effect, graph.nodes)},
            partial=partly_done(sub_runs),
            requested=options.restart_from,
            kept=options.reuse,
            marked=marked,
            outdated=outdated_steps(graph, past.steps, past.start.steps).difference(work.marks),
            not_cleaned_up=reused if self._view.rules().has_declared_handlers else graph.nodes,
        )
        repeats = changes.propagate(repeats_of, unsuccessful)
        changed = {
            node: f"the cleanup step {cleanup} may have undone it"
            for node, cleanup in repeats.cleaned_up.items()
        } | changes.reasons
        # A new mark stands, but a cleanup must follow the setup that is now repeated.
        standing = {node for node in marks if not graph.nodes[node].undoes}
        standing |= folder.kept
        done = past.checkpoint(graph, sub_runs, changes.relisted)
        checkpoint = done.without(graph, repeats._replace(steps=repeats.steps - standing))
        checkpoint = structs.replace(checkpoint, accepted=tuple(sorted(folder.accepted)))
        checkpoint.marks.update(marks)

        step_risks = StepRisks(self._view, job, past, self._is_deleted)
        risks += [*sub_risks, *step_risks.of_ambiguous_ends(repeats.recovered)]
        risks += [*step_risks.of_removed_steps(), *step_risks.of_detached_fallbacks()]
        risks += step_risks.of_duplicates(repeats.duplicated - {*marks} - standing, marked, changed)
        risks += step_risks.of_cleanups(repeats.cleaned_up)
        risks += folder.risks_of_undecided_steps(repeats, [*options.restart_from, *changes.edited])
        risks += folder.risks_of_unkept_changes([*marks, *repeats.recovered])
        risks += losses_in_sub_workflows(self._view, job, past.id, marks)
        reasons = dict.fromkeys(work.failed(graph), "it did not succeed") | changed
        reasons |= dict.fromkeys(changes.relisted, "its list has changed")
        reasons |= dict.fromkeys(options.restart_from, "it was chosen as a starting point")
        steps = preview_steps(graph, checkpoint, reasons)
        return ResumePlan(checkpoint, steps, risks, outdated=sorted(folder.outdated))

    def _steps_without_files(self, past: PastRun) -> set[str]:
        """Return the successful steps with a file that could not be stored, or has been lost."""
        steps = step_runs(self._history, past.id, past.row["replay_of"] or "", past.context.work)
        folders = {step.folder: step.execution_id for step in steps if step.is_success}
        files = files_of(self._history, folders)
        lost = self._lost_files.among([content_of(found) for found in files if found.file.digest])
        missing = (found for found in files if found.file.problem or content_of(found) in lost)
        return {found.path.partition("/")[0] for found in missing}

    def _add_later_runs(self, workflow: Job, past: PastRun) -> tuple[set[str], list[str]]:
        """Add the steps that were repaired separately. Return them, and other repeats as risks."""
        graph, work, risks = graph_of(workflow), past.work, []
        failed = work.failed(graph)
        for run in later_runs(self._history, past.id, past.context, past.steps):
            name, *entry = run.path or [""]
            if not name:
                repeat = f"{run.id} ({run.status})"
                risks.append(f"the work of {workflow.name} was already repeated as {repeat}")
            elif name in graph.nodes and len(entry) == (2 if graph.nodes[name].each else 0):
                work.add_repair(run)
        repaired = {*filter(work.is_complete, failed)}
        # Later resumes and retries must know about the repairs too.
        work.add_marks(work.repairs_as_marks(repaired))
        return repaired, risks

    def _plan_sub_runs(
        self, workflow: Job, past: PastRun, values: ResumeValues, options: ResumeOptions
    ) -> tuple[dict[str, dict[str, Checkpoint]], list[str]]:
        """Return where sub-workflows continue, by step and entry key, and the risks."""
        graph, sub_runs, risks = graph_of(workflow), dict[str, dict[str, Checkpoint]](), []
        restarted = graph.with_descendants(options.restart_from)
        for node in graph.nodes:
            job = self._view.job(name) if (name := job_run_by(workflow.spec, node)) else None
            if job is None or not job.spec.is_workflow or not (runs := past.sub_runs(node)):
                continue
            job, entries = self._view.requested_version(job), values.entries(node, past.work)
            for key, run in runs.items():
                row, open_resume = self._latest_resume(job, run)
                if open_resume:
                    risks.append(f"the run of step {node} is being resumed as {open_resume}")
                if row is None and node not in restarted:
                    risks.append(f"the run of step {node} {_SUB_RUN_DELETED}")
                if row is None or row["job_id"] != job.id:
                    continue
                inner = PastRun(self._history, self._queries, job, row)
                context = inner.context
                if key in entries:
                    context = values.sub_context(node, entries[key], context)
                plan = self._plan(
                    job, inner, context, ResumeOptions(is_one_of_several=options.is_one_of_several)
                )
                sub_runs.setdefault(node, {})[key] = plan.checkpoint
                risks += plan.risks
        return sub_runs, risks

    def _latest_resume(self, job: Job, run: ExecutionId) -> tuple[Mapping[str, Any] | None, str]:
        """Follow a run's resumes. Return the last finished run, and the ID of an open one or ""."""
        while (resumes := self.resumes_of(job, run)) and resumes[-1]["status"] not in _OPEN:
            run = resumes[-1]["id"]
        return self._queries.execution(run), resumes[-1]["id"] if resumes else ""

    def _is_deleted(self, run: ExecutionId) -> bool:
        return bool(run) and self._queries.execution(run) is None


def _without_redacted(inputs: Mapping[str, Any], earlier: Mapping[str, Any]) -> dict[str, Any]:
    """Drop the inputs that a caller sends back redacted, so that they keep their values."""
    return {
        name: value
        for name, value in inputs.items()
        if not (is_sealed(earlier.get(name)) and value == shown_value(earlier[name]))
    }


def _check_reused(plan: ResumePlan, reuse: Collection[str]) -> None:
    for step in plan.steps:
        if step["step"] in reuse and step["action"] == "run":
            reason = f"step {step['step']} cannot be reused, because {step['reason']}"
            raise InvalidDocument([Problem("reuse", reason, "leave it out")])
