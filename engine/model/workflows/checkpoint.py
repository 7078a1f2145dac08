"""The finished work of a workflow run, from which a resumed or retried run continues."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from hashlib import blake2b
from typing import Any, Final

import msgspec
from msgspec import field, structs

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Value
from engine.model.runs.sealed import is_sealed
from engine.model.workflows.repeats import Repeats
from engine.model.workflows.workflow import Graph, Step, StepStatus

NO_ENTRY: Final = ""
"""The entry key of a workflow step that does not fan out."""
RECOVERED: Final = Step(
    status=StepStatus.FAILED, error="it failed earlier, and a fallback made up for it"
)
"""The state of a step that does not run again, because its fallback has done the work."""


class StepMark(Value, frozen=True, kw_only=True):
    """A user's decision that a workflow run continues as if a step had succeeded.

    Attributes:
        is_skipped: the step's work was not done, so there is nothing to compensate.
        is_inherited: the decision was made for an earlier run, and audited then.
    """

    note: str
    is_skipped: bool = False
    output: str = ""
    is_inherited: bool = False


class Checkpoint(Value, frozen=True, kw_only=True):
    """The work that a new run takes over from the earlier run `run` of the workflow `job_id`.

    Attributes:
        scheduled_us: what expressions saw as `run.scheduled_time`.
        steps: the outputs of the steps that succeeded.
        entries: the outputs of the successful entries of other fan-out steps, by entry key.
        sub_runs: the checkpoints of sub-workflow runs that did not succeed, by step and entry key.
        marks: the steps that a user marked as done or skipped. Only those in `steps` are reused.
        recovered: the failed steps whose work a fallback has done.
        accepted: the steps of a successful run that a user reuses, although the working folder has
            changed since.
    """

    run: ExecutionId
    job_id: JobId
    scheduled_us: Instant = 0
    steps: dict[str, str] = field(default_factory=dict)
    entries: dict[str, dict[str, str]] = field(default_factory=dict)
    sub_runs: dict[str, dict[str, Checkpoint]] = field(default_factory=dict)
    marks: dict[str, StepMark] = field(default_factory=dict)
    recovered: tuple[str, ...] = ()
    accepted: tuple[str, ...] = ()

    def without(self, graph: Graph, repeats: Repeats) -> Checkpoint:
        """Return the work that a run of `graph` reuses if it repeats the given steps."""
        valid = graph.nodes.keys() - repeats.steps - {*graph.undoing.values()}
        return structs.replace(
            self,
            steps={name: output for name, output in self.steps.items() if name in valid},
            entries={name: outputs for name, outputs in self.entries.items() if name in valid},
            sub_runs={name: runs for name, runs in self.sub_runs.items() if name in valid},
            marks={
                name: structs.replace(mark, is_inherited=True)
                for name, mark in self.marks.items()
                if name in valid
            },
            recovered=repeats.recovered,
        )


def entry_keys(values: Sequence[Any]) -> list[str]:
    """Return keys that identify fan-out entries by value, so that the list may change.

    >>> first, other, repeated = entry_keys(["a", "b", "a"])
    >>> entry_keys(["b", "a"]) == [other, first], first == repeated
    (True, False)
    """
    keys, seen = [], Counter[str]()
    for value in values:
        digest = str(value.get("digest")) if is_sealed(value) else entry_digest(value)
        keys.append(f"{digest}.{seen[digest]}")
        seen[digest] += 1
    return keys


def entry_path(value: Any, index: int) -> str:
    """Return what a fan-out entry adds to the key of its step's work."""
    return f"/{entry_keys([value])[0]}/{index}"


def entry_digest(value: Any) -> str:
    """Return the hash of a fan-out entry. An encrypted entry carries that of its value."""
    return blake2b(msgspec.json.encode(value, order="sorted"), digest_size=10).hexdigest()


def index_key(index: int) -> str:
    """Return the key of a fan-out item in an old workflow run whose list was not recorded.

    Lists are recorded from version 4 of the log format.
    """
    return f"#{index}"


def partly_done(sub_runs: dict[str, dict[str, Checkpoint]]) -> set[str]:
    """Return the steps whose unfinished sub-workflows have done some of their work."""
    return {
        name
        for name, runs in sub_runs.items()
        for run in runs.values()
        if run.steps or any(run.entries.values()) or partly_done(run.sub_runs)
    }
