"""The rule that a resume reuses a step only if the step would be given the same values."""

from __future__ import annotations

from collections.abc import Callable, Collection

from app.features.workflows.past_work import PastWork
from app.features.workflows.resume_values import ResumeValues
from engine.model.jobs.job import Job
from engine.model.runs.inputs import request_expressions
from engine.model.workflows.checkpoint import NO_ENTRY
from engine.model.workflows.repeats import Repeats, computed_steps
from engine.model.workflows.step_changes import (
    Path,
    changed_value,
    has_same_list,
    has_same_request,
    paths_in,
    paths_read,
    request_paths,
    structure_change,
)
from engine.model.workflows.workflow import graph_of, job_run_by
from engine.state.view import View


class StepChanges:
    """Finds the steps whose results no longer fit, except for those that the user has `accepted`.

    Args:
        outdated: the steps whose changes to the working folder no longer apply.

    Attributes:
        reasons: why each of these steps starts afresh.
        edited: those of them whose own definition, code or values have changed.
        relisted: the finished fan-outs whose lists have changed. They keep their entries.
    """

    def __init__(
        self,
        view: View,
        job: Job,
        values: ResumeValues,
        work: PastWork,
        accepted: Collection[str],
        outdated: Collection[str],
    ):
        self._values, self._work, self._graph = values, work, values.now.graph
        self._paths = {name: _paths_of(view, job, name) for name in self._graph.nodes}
        exempt = {*accepted, *self._graph.undoing.values()}
        steps = [name for name in self._graph.nodes if name not in exempt]
        self._done = [name for name in steps if work.outputs[name] and name not in work.marks]
        self.edited = {name: reason for name in steps if (reason := self._change(name))}
        in_folder = "it writes to the working folder, which is no longer that of its run"
        self.reasons = dict.fromkeys(outdated, in_folder) | self.edited
        self.relisted = [
            name
            for name in filter(work.is_complete, self._done)
            if name not in self.reasons and not has_same_list(name, values.earlier, values.now)
        ]
        for name in self.relisted:
            for edge in self._graph.after.get(name, ()):
                self.reasons.setdefault(edge.node, f"it follows {name}")

    def add_missing_files(self, steps: Collection[str]) -> None:
        """Have these steps start afresh, because the next ones could not read their files."""
        for name in self._done:
            if name in steps:
                self.reasons.setdefault(name, "one of its files is missing")

    def _change(self, name: str) -> str:
        earlier, now, work = self._values.earlier, self._values.now, self._work
        if reason := structure_change(name, earlier.graph, now.graph):
            return reason
        if not work.outputs[name]:
            return ""
        if name in earlier.graph.undoing and work.had_effect(earlier.graph.undoing[name]):
            return "it was undone"
        if path := changed_value(self._paths[name], earlier.values, now.values):
            return f"{path} has changed"
        if name in work.marks:  # the user did the work, whatever the definition says
            return ""
        if not has_same_request(earlier.graph.nodes[name], now.graph.nodes[name]):
            return "its definition has changed"
        if name in self._values.with_new_code:
            return "its code has changed"
        keeps_entries = NO_ENTRY not in work.outputs[name] and ("index",) not in self._paths[name]
        return "" if keeps_entries or has_same_list(name, earlier, now) else "its list has changed"

    def propagate(self, repeats_of: Callable[..., Repeats], failed: Collection[str]) -> Repeats:
        """Return what is repeated, including the steps that share a value with one that runs."""
        while True:
            repeats = repeats_of(changed=self.reasons)
            found = self._run_id_readers(repeats) | self._result_readers(repeats, failed)
            if not (added := found.keys() - repeats.steps):
                return repeats
            self.reasons |= {name: found[name] for name in added}

    def _run_id_readers(self, repeats: Repeats) -> dict[str, str]:
        """Return the finished steps that would disagree with the new run about `run.id`."""
        ids = self._values.now.values, self._values.with_new_id
        paths = self._paths | {"the outputs": paths_in(self._graph.workflow.outputs)}
        readers = {name for name in paths if changed_value(paths[name], *ids)}
        running = readers - ({*filter(self._work.is_complete, readers)} - repeats.steps)
        if len(readers) == 1 or not running:
            return {}
        reason = "it shares run.id, which changes, with other steps"
        return dict.fromkeys(readers.intersection(self._done), reason)

    def _result_readers(self, repeats: Repeats, failed: Collection[str]) -> dict[str, str]:
        """Return the finished steps that read a result which the new run replaces."""
        retried = {*failed}.difference(repeats.recovered)
        sources = {*retried, *self.relisted, *self._graph.with_descendants(self.reasons)}
        sources |= repeats.steps - computed_steps(self._graph, repeats.steps)
        reason = "it reads the result of a step that runs again"
        return dict.fromkeys(self._readers_of(sources, self._done), reason)

    def _readers_of(self, sources: set[str], steps: Collection[str]) -> set[str]:
        """Return those of `steps` that read the result of a source, directly or through others."""
        downstream, readers = self._graph.following(sources), set[str]()
        while found := {
            name
            for name in steps
            if name not in readers and self._reads(name, sources, follows=name in downstream)
        }:
            sources, readers = sources | found, readers | found
        return readers

    def _reads(self, name: str, sources: set[str], *, follows: bool) -> bool:
        """Return whether a step reads a source. A computed name may be any step that it follows."""
        paths = self._paths[name]
        if self._work.is_complete(name):
            paths = paths | paths_read([self._graph.nodes[name].each])
        named = (path[1:] for path in paths if path[0] == "steps")
        return any(step[0] in sources if step else follows for step in named)


def _paths_of(view: View, workflow: Job, name: str) -> set[Path]:
    """Return what a step reads. A job that is passed inputs also sees the workflow's values."""
    step = graph_of(workflow).nodes[name]
    other = job_run_by(workflow.spec, name)
    job = view.job(other) if other and step.config.get("inputs") else None
    if job is None or job.spec.is_workflow:
        return request_paths(step)
    shared = paths_read(request_expressions(job.spec))
    return request_paths(step) | {path for path in shared if path[0] != "inputs"}
