"""The choices that a resume needs once another run has changed the working folder.

Neither reusing nor repeating a finished step is safe then. It may have read the folder, and it may
have sent a mail, and Chronos sees neither. So the user decides about each.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator

from app.features.workflows.past_work import PastRun
from engine.model.jobs.job import Job
from engine.model.workflows.repeats import Repeats
from engine.model.workflows.workflow import does_work, graph_of
from engine.state.view import View


class FolderSinceRun:
    """Compares the working folder of `job` with the one that the run `past` had.

    Args:
        reuse: the steps that the user wants to keep.
        will_change: whether another run is about to change the folder.

    Attributes:
        accepted: the steps that write to the folder, and are kept although it has changed.
        outdated: the other finished steps that write to it. They run again.
        kept: the steps after those that the user wants to keep.
    """

    def __init__(
        self, view: View, job: Job, past: PastRun, reuse: Collection[str], *, will_change: bool
    ):
        self._view, self._job, self._past, self._graph = view, job, past, graph_of(job)
        self._reuse, self._has_succeeded = reuse, past.row["status"] == "success"
        self._writers = set[str]()
        if job.spec.keeps_folder:
            self._writers = {
                *view.steps_with_outdated_folder(job.id, past.id, will_change=will_change)
            }
        # Reusing a step of a failed run would lose its changes, so a user cannot accept that.
        self.accepted = self._writers.intersection(reuse if self._has_succeeded else ())
        self.outdated = {*filter(self._has_worked_in_folder, self._writers - self.accepted)}
        self.kept = self._graph.following(self.outdated).intersection(reuse) - self.outdated

    def _has_worked_in_folder(self, name: str) -> bool:
        step, work = self._job.spec.steps.get(name), self._past.work
        return bool(step and step.has_workspace and work.outputs[name]) and name not in work.marks

    def risks_of_undecided_steps(
        self, repeats: Repeats, restarted: Collection[str]
    ) -> Iterator[str]:
        """Yield a risk for the finished steps in question, given those that run again anyway."""
        if not self._writers:
            return
        graph, job, run = self._graph, self._job, self._past.id
        in_question = {*filter(self._has_worked_in_folder, graph.nodes)}
        in_question |= graph.following(self.outdated) & repeats.duplicated
        decided = graph.with_descendants(restarted) | (repeats.steps - repeats.duplicated)
        undecided = in_question.difference(decided, self._reuse)
        steps = (name for name, node in graph.nodes.items() if does_work(node))
        caution = self._caution(self.outdated & undecided)
        if names := ", ".join(filter(undecided.__contains__, steps)):
            yield (
                f"the working folder is no longer that of the run, so choose for {names}: run "
                f"chronosctl workflow resume {job.namespace}/{job.name} {run} with --from STEP to "
                f"repeat a step and those after it, and --reuse STEP to keep one{caution}"
            )

    def _caution(self, steps: Collection[str]) -> str:
        """Return what the user must know about some steps that write to the folder."""
        if not (writers := ", ".join(sorted(steps))):
            return ""
        if self._has_succeeded:
            return f"; the folder already has what {writers} wrote"
        if self._view.builds_on_success(self._job.id, self._past.id):
            return f"; to keep {writers}, resume the earlier, successful run with --force"
        return f"; the folder would lack what {writers} wrote, so that cannot be kept"

    def risks_of_unkept_changes(self, settled: Collection[str]) -> Iterator[str]:
        """Yield a risk for each fan-out with outdated changes that a mark or fallback settles."""
        for step in self._view.steps_with_unkept_files(self._job.id, self._past.id):
            if step in self._writers and step in settled:
                yield (
                    "the working folder has changed since, and would lack what the finished "
                    f"entries of {step} wrote; resume {self._past.id} with --from {step} instead"
                )
