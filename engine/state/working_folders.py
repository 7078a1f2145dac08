"""The working folders of jobs: which layers each has, and those of its open and failed runs.

A run works on the commits that its job had when it began. Its own layers become one more commit
in the entry that records its success, so a folder never has a part of a run.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from engine.core.clock import DAY_US
from engine.core.ids import ExecutionId, Instant
from engine.core.value import Value
from engine.model.runs.working_folder import Commits, FolderChanges
from engine.model.workflows.workflow import Graph

FAILED_RUNS_MAX: Final = 3
"""For how many of a job's latest failed runs the changes are retained, whatever their size."""
SMALL_RUNS_MAX: Final = 40
SMALL_RUN_BYTES: Final = 64 << 20
"""Smaller changes are retained for more runs, so that a month's failures can be examined."""
DELETED_JOB_US: Final = 30 * DAY_US
"""How long a deleted job's folder is retained, so that restoring the job brings it back."""


type Follows = Callable[[str, Instant], bool]
"""Whether an attempt started with the changes that some step had made by some time."""


class AttemptLayer(Value, frozen=True, kw_only=True):
    """The changes of one attempt of the run `run`, which is a step's own run in a workflow."""

    run: ExecutionId
    changes: FolderChanges
    is_success: bool
    ended_us: Instant


class Creator(NamedTuple):
    """The step that has created a file, when it ended, and the file's content key."""

    step: str
    ended_us: Instant
    content_key: int


@dataclass(slots=True)
class RunFolder:
    """The working folder of one attempt of a job or workflow.

    Attributes:
        base: the commits on which it works, which were the folder's `version`.
        layers: by step, in the order of their ends. A job without steps has only "".
        replaced: the successful step that has replaced each file, by fingerprint.
        creators: the latest successful attempt that has created each new file, by fingerprint.
        taken: the fingerprints that other runs have committed since it began.
        enclosing: once it has failed, the workflow runs that it was a part of.
        builds_on_success: whether it reuses steps whose changes are already part of its base.
    """

    base: Commits
    version: int
    layers: dict[str, list[AttemptLayer]] = field(default_factory=dict)
    replaced: dict[int, str] = field(default_factory=dict)
    creators: dict[int, Creator] = field(default_factory=dict)
    taken: dict[int, None] = field(default_factory=dict)
    enclosing: tuple[ExecutionId, ...] = ()
    builds_on_success: bool = False

    @property
    def size_bytes(self) -> int:
        return sum(layer.changes.size_bytes for layers in self.layers.values() for layer in layers)

    def note_overlap(self, changes: FolderChanges) -> None:
        """Note what another run has committed while this one is open."""
        self.taken |= dict.fromkeys(changes.fingerprints)

    def taken_name(self, changes: FolderChanges) -> str:
        """Return a file whose change would undo that of another run, or ""."""
        clashes = {key for key in changes.fingerprints if key in self.taken}
        return changes.name_of(changes.clearest_among(clashes)) if clashes else ""

    def add(self, step: str, layer: AttemptLayer) -> None:
        self.layers.setdefault(step, []).append(layer)
        if layer.is_success:
            self.replaced |= dict.fromkeys(layer.changes.replaced, step)
            for key, content_key in layer.changes.created.items() if step else ():
                self.creators[key] = Creator(step, layer.ended_us, content_key)

    def clash_of(self, step: str, changes: FolderChanges, follows: Follows) -> str:
        """Return the error for a step's changes if they clash with another step's, or else ""."""
        rivals = {key: self.replaced[key] for key in changes.replaced if key in self.replaced}
        for key, content_key in changes.created.items():
            creator = self.creators.get(key)
            # A step may create a file again that an earlier one created, and another has deleted.
            if creator is None or follows(creator.step, creator.ended_us):
                continue
            if not content_key or content_key != creator.content_key:
                rivals[key] = creator.step
        if not rivals:
            return ""
        key = changes.clearest_among(rivals)
        if rivals[key] == step:
            rival, ordering = "another entry", "set parallel: 1"
        else:
            rival, ordering = f"the parallel step {rivals[key]}", "order the steps"
        return (
            f"{rival} changed {changes.name_of(key)} in the working folder too; give each its own "
            "file, print the lines of a log instead, write it only in an earlier step, "
            f"{ordering}, delete a scratch file at the step's end, or set fresh: true"
        )

    def successes(self, steps: Collection[str] | None = None) -> Iterator[AttemptLayer]:
        """Yield the layers of the successful attempts of some steps, or of all."""
        for step, layers in self.layers.items():
            if steps is None or step in steps:
                yield from (layer for layer in layers if layer.is_success)

    def commits_before(self, graph: Graph, step: str, started_us: Instant) -> Commits:
        """Return what a step starts with: the base, and the changes of the steps before it."""
        earlier = graph.seen_by(step)
        finished = (layer for layer in self.successes(earlier) if layer.ended_us <= started_us)
        layers = tuple(layer.changes.layer for layer in finished)
        return (*self.base, layers) if layers else self.base


@dataclass(slots=True)
class JobFolder:
    """The working folder of a job.

    Attributes:
        version: counts the changes of its files.
        last_run: the run that made the latest of those.
        writers: the steps that have ever changed it.
        open: by run. One that is not here has changed nothing, and works on `commits`.
        failed: the latest runs that did not succeed, oldest first.
        deleted_us: when its job was last deleted.
    """

    commits: Commits = ()
    version: int = 0
    last_run: ExecutionId = ""
    writers: dict[str, None] = field(default_factory=dict)
    open: dict[ExecutionId, RunFolder] = field(default_factory=dict)
    failed: dict[ExecutionId, RunFolder] = field(default_factory=dict)
    deleted_us: Instant = 0

    def open_run(self, run: ExecutionId) -> RunFolder:
        """Return the record of a running attempt, which from now on keeps its base."""
        if run not in self.open:
            self.open[run] = RunFolder(self.commits, self.version)
        return self.open[run]

    def outdated_steps(self, run: ExecutionId) -> Collection[str]:
        """Return the steps of an ended run that must not be reused.

        Once the folder has changed, those are all that ever write to it. Comparing the changes
        is not enough: a step may have rewritten equal bytes, or deleted a file that was absent.
        """
        failed = self.failed.get(run)
        is_current = run == self.last_run or (failed is not None and failed.version == self.version)
        return () if is_current else [*self.writers]

    def retain(self, run_id: ExecutionId, run: RunFolder) -> None:
        """Keep the changes of a failed run, and drop those of old ones."""
        run.replaced, run.creators, run.taken = {}, {}, {}
        self.failed.pop(run_id, None)
        self.failed[run_id] = run
        for age, (key, failed) in enumerate(reversed([*self.failed.items()]), 1):
            is_small = failed.size_bytes <= SMALL_RUN_BYTES
            if age > (SMALL_RUNS_MAX if is_small else FAILED_RUNS_MAX):
                del self.failed[key]

    def layers(self) -> set[str]:
        """Return the hashes of all layers that it needs."""
        runs = [*self.open.values(), *self.failed.values()]
        # The base of an outdated run is not retained, because it can be a whole former database.
        bases = [run.base for run in runs if run.version == self.version]
        bases += [self.commits, *(run.base for run in self.open.values())]
        own = (layer for run in runs for layers in run.layers.values() for layer in layers)
        committed = {layer for commits in bases for layers in commits for layer in layers}
        return committed | {layer.changes.layer for layer in own}
