"""Computes the values that a finished workflow run had, and those that its resume would have."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

from msgspec import structs

from app.features.workflows.past_work import PastRun, PastWork
from engine.core.errors import InvalidDocument
from engine.core.ids import ExecutionId
from engine.model.expressions.errors import ExpressionError, OverBudget
from engine.model.expressions.expression import Work, evaluate
from engine.model.jobs.job import Job
from engine.model.runs.context import RunContext
from engine.model.runs.inputs import resolve_expressions
from engine.model.workflows.checkpoint import NO_ENTRY, entry_keys, entry_path
from engine.model.workflows.step_changes import RunValues, changed_value, paths_in
from engine.model.workflows.workflow import Graph, Step, StepStatus, graph_of, job_run_by
from engine.scheduler.run_values import completed_context, previous_fire_time, variables_of
from engine.scheduler.step_values import StepValues
from engine.state.view import View

_NEW_RUN: Final = "exe_resumed"
"""Stands for the ID of the new run, which is not known yet."""


class ResumeValues:
    """The decrypted values on both sides of a resume. They are compared, and never stored.

    Attributes:
        earlier: what the finished run gave its steps.
        now: what a run with `context` would give them, if it had the finished run's ID.
        with_new_id: the variables of `now` with another `run.id`.
        with_new_code: the steps whose code is not the one that the finished run had.
    """

    def __init__(self, view: View, job: Job, past: PastRun, context: RunContext):
        self._view, self._job, self._context = view, job, context
        self.earlier = RunValues(past.graph, earlier_values(view, job, past))
        self.now = RunValues(graph_of(job), self._new_values(past.id))
        self.with_new_id = self._new_values(_NEW_RUN)
        self.with_new_code = _steps_with_new_code(view, job, past)

    def _new_values(self, run: ExecutionId) -> dict[str, Any]:
        context = self._context
        # Invalid inputs are reported when the run is requested, or by the step that passes them.
        with Work(self._job.namespace), suppress(InvalidDocument):
            context = completed_context(self._view, self._job, run, context)
        values = variables_of(self._view, self._job, run, context).values
        return _with_variables(self._job, graph_of(self._job), values)

    def entries(self, node: str, work: PastWork) -> dict[str, dict[str, Any]]:
        """Return the variables of each entry of a step, by key, given the results in `work`."""
        graph, sealer = self.now.graph, self._view.sealer(self._job.id)
        done = {
            name: Step(status=StepStatus.SUCCESS, output=work.output(name))
            for name in filter(work.is_complete, graph.nodes)
        }
        steps = StepValues(graph, done, {}, lambda stored: sealer.open(stored).value)
        values = self.with_new_id | {"steps": steps}
        if not graph.nodes[node].each:
            return {NO_ENTRY: values}
        with Work(self._job.namespace), suppress(ExpressionError):
            if isinstance(items := evaluate(graph.nodes[node].each, values, for_each=True), list):
                keys = enumerate(entry_keys(items))
                return {key: values | {"item": items[i], "index": i} for i, key in keys}
        return {}

    def sub_context(self, node: str, entry: Mapping[str, Any], earlier: RunContext) -> RunContext:
        """Return the context that one of a step's `entries` would give its sub-workflow."""
        work = f"{self._context.work}/{node}"
        if "item" in entry:
            work += entry_path(entry["item"], entry["index"])
        written = self.now.graph.nodes[node].config.get("inputs", {})
        inputs = _resolved(self._job, written, entry)
        return structs.replace(earlier, work=work, inputs=inputs, first_run="")


def _steps_with_new_code(view: View, job: Job, past: PastRun) -> set[str]:
    nodes, changed = graph_of(job).nodes, set[str]()
    if past.code != (job.spec.code.digest if job.spec.code else ""):
        changed = {name for name, step in job.spec.steps.items() if step.has_workspace}
    called = {
        name: other.spec.code.digest
        for name in nodes
        if (other := view.job(job_run_by(job.spec, name))) and other.spec.code
    }
    earlier = past.code_of_called_jobs() if called else {}
    return changed | {
        name for name, digest in called.items() if earlier.get(name, set()) - {digest}
    }


def earlier_values(view: View, job: Job, past: PastRun) -> dict[str, Any]:
    """Return the variables of a finished run. Before level 5, its defaults were not recorded."""
    previous_us = past.context.previous_us or previous_fire_time(view, job, past.context.fire_us)
    context = structs.replace(past.context, previous_us=previous_us)
    values = variables_of(view, job, past.id, context).values
    values["run"] |= dict.fromkeys(("job", "workflow"), past.row["job_name"])
    defaults = past.graph.workflow.inputs
    missing = {name: defaults[name] for name in defaults.keys() - context.inputs.keys()}
    values["inputs"] |= _resolved(job, missing, values)
    return _with_variables(job, past.graph, values)


def default_reads_change(
    job: Job, name: str, earlier: Mapping[str, Any], inputs: Mapping[str, Any]
) -> bool:
    """Return whether an input's default, or a schedule's value for it, reads a changed input."""
    written = [declared.default for declared in job.spec.declared_inputs if declared.name == name]
    written += [values.get(name) for values in job.spec.schedule_inputs.values()]
    return bool(changed_value(paths_in(written), {"inputs": earlier}, {"inputs": inputs}))


def equals_default(job: Job, name: str, values: Mapping[str, Any]) -> bool:
    """Return whether an input has the value that its default gives."""
    defaults = {declared.name: declared.default for declared in job.spec.declared_inputs}
    return _resolved(job, {name: defaults[name]}, values) == {name: values["inputs"].get(name)}


def _with_variables(job: Job, graph: Graph, values: dict[str, Any]) -> dict[str, Any]:
    return values | {"variables": _resolved(job, graph.workflow.variables, values)}


def _resolved(job: Job, written: Mapping[str, Any], values: Mapping[str, Any]) -> dict[str, Any]:
    """Evaluate named values. One that has no result is left out, so it differs from any value."""
    resolved = {}
    with Work(job.namespace):
        for name, value in written.items():
            try:
                resolved[name] = resolve_expressions(value, values)
            except OverBudget:
                raise
            except ExpressionError:
                continue
    return resolved
