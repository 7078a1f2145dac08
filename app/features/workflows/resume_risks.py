"""Finds the steps that a resume may repeat only with the user's consent."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping

from app.features.workflows.past_work import PastRun
from engine.core.ids import ExecutionId
from engine.model.jobs.job import Guarantee, Job
from engine.model.targets.workflow import Node
from engine.model.workflows.workflow import (
    does_work,
    graph_of,
    is_inline_step,
    job_run_by,
    jobs_within,
    step_job,
)
from engine.state.view import View


class StepRisks:
    """Describes the work of `past` that may have taken effect, and that `job` would do again."""

    def __init__(
        self, view: View, job: Job, past: PastRun, is_deleted: Callable[[ExecutionId], bool]
    ):
        self._view, self._job, self._past, self._is_deleted = view, job, past, is_deleted

    def of_ambiguous_ends(self, recovered: Collection[str]) -> Iterator[str]:
        """Yield a risk for each `at_most_once` step that runs again after an unknown result."""
        nodes = (node for node in graph_of(self._job).nodes if node not in recovered)
        for node in filter(self._is_in_doubt, nodes):
            name = job_run_by(self._job.spec, node)
            job = self._view.job(name) if name else step_job(self._job, node)
            if job and job.spec.guarantee is Guarantee.AT_MOST_ONCE:
                yield f"step {node} is at_most_once and may already have had its effect"

    def of_duplicates(
        self, duplicated: Collection[str], marked: Collection[str], reasons: Mapping[str, str]
    ) -> Iterator[str]:
        """Yield a risk for each repeated step that is `at_most_once`, or that a user repaired."""
        for node in sorted(duplicated):
            reason = reasons.get(node, "it follows a step that is repeated")
            if self._is_at_most_once(self._job, node) or self._was_at_most_once(node):
                yield f"step {node} is at_most_once and would run again, because {reason}"
            elif node in marked:
                yield f"step {node} was marked or repaired but would run again, because {reason}"

    def of_cleanups(self, cleaned_up: Mapping[str, str]) -> Iterator[str]:
        """Yield a risk for each step without `undoes`, given the steps that it may have undone."""
        nodes = graph_of(self._job).nodes
        for cleanup in sorted({*cleaned_up.values()}):
            steps = ", ".join(node for node in nodes if cleaned_up.get(node) == cleanup)
            yield (
                f"step {cleanup} may have undone {steps}; give it undoes: STEP or undoes: [], "
                f"or resume {self._past.id} with --from STEP to repeat or --reuse STEP to keep them"
            )

    def of_detached_fallbacks(self) -> Iterator[str]:
        """Yield a risk for each fallback that has done its work, but is renamed or removed."""
        graph, earlier, work = graph_of(self._job), self._past.graph, self._past.work
        for failed in work.failed(earlier):
            for fallback in filter(work.had_effect, earlier.substitutes_of(failed)):
                if fallback not in graph.fallbacks_of(failed):
                    yield (
                        f"step {fallback} has done the work of {failed}, but is no longer its "
                        "fallback, so that work may be done again"
                    )

    def of_removed_steps(self) -> Iterator[str]:
        """Yield a risk for each `at_most_once` step that may be back under another name."""
        nodes, earlier, work = graph_of(self._job).nodes, self._past.graph.nodes, self._past.work
        if not self._past.has_definition:
            yield "the version that ran is not in this node's history, so edits cannot be detected"
        added = [name for name in nodes if name not in earlier and _sends_request(nodes[name])]
        for node in sorted(earlier.keys() - nodes.keys()) if added else ():
            other = self._earlier_job(node)
            is_partial = other and other.spec.is_workflow and self._past.sub_runs(node)
            had_effect = work.had_effect(node) or self._is_in_doubt(node) or is_partial
            if had_effect and self._was_at_most_once(node):
                yield (
                    f"step {node} is at_most_once and was removed after it ran, "
                    f"so the new step {added[0]} may repeat its work"
                )

    def _is_in_doubt(self, node: str) -> bool:
        ends = self._past.work.unfinished[node].values()
        ambiguous = (end for end in ends if end.status in ("unknown", "cancelled"))
        return any(end.attempts or self._is_deleted(end.execution_id) for end in ambiguous)

    def _is_at_most_once(self, workflow: Job, node: str) -> bool:
        jobs = jobs_within(workflow, node, self._view.job)
        return any(job.spec.has_at_most_once_request for job in jobs)

    def _was_at_most_once(self, node: str) -> bool:
        step = self._past.graph.nodes.get(node)
        if step is None:
            return False
        if is_inline_step(step):
            return (step.guarantee or self._past.guarantee) == Guarantee.AT_MOST_ONCE
        job = self._earlier_job(node)
        if job and job.spec.is_workflow:
            return any(self._is_at_most_once(job, inner) for inner in graph_of(job).nodes)
        return job is not None and job.spec.has_at_most_once_request

    def _earlier_job(self, node: str) -> Job | None:
        """Return the other job that a step ran, if it still exists."""
        step = self._past.graph.nodes[node]
        name = step.config.get("job") or step.config.get("workflow")
        if is_inline_step(step) or not name:
            return None
        return self._view.job(name if "/" in name else f"{self._job.namespace}/{name}")


def _sends_request(step: Node) -> bool:
    return not step.compensates and does_work(step)
