"""What a resume must repeat, or ask about, because another run has changed the working folder."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from app.features.workflows.past_work import PastRun
from engine.model.jobs.job import Job
from engine.model.workflows.workflow import does_work, graph_of
from engine.state.view import View


class FolderSinceRun:
    """Compares the working folder of `job` with the one that the run `past` had.

    Args:
        reuse: the steps that the user wants to keep.
        with_files: the steps that have stored result files.

    Attributes:
        accepted: the steps that write to the folder, and are kept although it has changed.
        outdated: why each of the other finished steps that depend on the folder runs again.
    """

    def __init__(
        self,
        view: View,
        job: Job,
        past: PastRun,
        reuse: Collection[str],
        with_files: Collection[str],
    ):
        self._view, self._job, self._past, self._graph = view, job, past, graph_of(job)
        self._has_succeeded = past.row["status"] == "success"
        writers = view.steps_with_outdated_folder(job.id, past.id) if job.spec.keeps_folder else ()
        self._writers = {*writers} & job.spec.steps.keys()
        # Reusing a step of a failed run would lose its changes, so a user cannot accept that.
        self.accepted = self._writers.intersection(reuse if self._has_succeeded else ())
        self.outdated = self._outdated_steps(reuse, with_files) if writers else {}

    def _outdated_steps(
        self, reuse: Collection[str], with_files: Collection[str]
    ) -> dict[str, str]:
        # A result may have been read from the folder, as the time of the last load is.
        with_result = {*with_files, *self._graph.read}.difference(reuse)
        reasons = {
            name: "its result may come from the working folder, which has changed since"
            for name, step in self._job.spec.steps.items()
            if step.has_workspace and name in with_result
        }
        for name in self._writers - self.accepted:
            reasons[name] = "it writes to the working folder, which has changed since"
        work = self._past.work
        return {
            name: reason
            for name, reason in reasons.items()
            if work.outputs[name] and name not in work.marks
        }

    def followers(self, duplicated: Collection[str]) -> set[str]:
        """Return those of some repeated steps that do work, and follow an outdated one."""
        later = self._graph.following(self.outdated).intersection(duplicated)
        return {name for name in later if does_work(self._graph.nodes[name])}

    def risks_of_stored_changes(self, requested: Collection[str]) -> Iterator[str]:
        """Yield a risk if steps would run again although the folder has their changes."""
        run, repeated = self._past.id, self._writers.intersection(self.outdated)
        names = ", ".join(sorted(repeated - self._graph.with_descendants(requested)))
        if names and self._has_succeeded:
            keeping = "with --reuse STEP"
        elif names and self._view.builds_on_success(self._job.id, run):
            keeping = "the successful run with --reuse STEP --force"
        else:
            return
        yield (
            f"the working folder has changed since, so {names} would run again and may add the "
            f"same data twice; resume {run} with --from STEP to repeat, or {keeping} to use the "
            "folder as it is now"
        )

    def risks_of_followers(self, repeated: Collection[str]) -> Iterator[str]:
        """Yield a risk for the `followers` that run again, because their work is elsewhere."""
        if repeated:
            yield (
                "the working folder has changed since, so an earlier step runs again, and then the "
                f"finished {', '.join(sorted(repeated))}; resume {self._past.id} with --from STEP "
                "to repeat or --reuse STEP to keep each"
            )

    def risks_of_unkept_changes(self, settled: Collection[str]) -> Iterator[str]:
        """Yield a risk for each fan-out with outdated changes that a mark or fallback settles."""
        for step in self._view.steps_with_unkept_files(self._job.id, self._past.id):
            if step in self._writers and step in settled:
                yield (
                    "the working folder has changed since, and would lack what the finished "
                    f"entries of {step} wrote; resume {self._past.id} with --from {step} instead"
                )
