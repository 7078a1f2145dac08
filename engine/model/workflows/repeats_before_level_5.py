"""Which steps a retry repeats in log entries of level 4, which must replay unchanged."""

from __future__ import annotations

from collections.abc import Collection

from engine.model.workflows.checkpoint import Checkpoint
from engine.model.workflows.input_readers import output_readers
from engine.model.workflows.repeats import Repeats, computed_steps, steps_to_repeat
from engine.model.workflows.workflow import Graph


def former_repeats(graph: Graph, failed: Collection[str], succeeded: Collection[str]) -> set[str]:
    """Return the steps that a run's next attempt repeats, which ignores what was undone."""
    return steps_to_repeat(graph, failed, {*succeeded} - {*graph.undoing.values()}).steps


def former_sub_run_repeats(
    graph: Graph, done: Checkpoint, failed: Collection[str], undone: Collection[str]
) -> Repeats:
    """Return what a sub-workflow repeats. After a compensated step, that is only its readers."""
    effective = {*done.steps, *filter(done.entries.get, done.entries)}
    compensated = {name for name in undone if graph.undoing[name] in effective}
    readers = output_readers(graph, compensated)
    repeated = compensated | readers
    repeated |= computed_steps(graph, graph.following(repeated))
    repeated |= former_repeats(graph, failed, [*done.steps, *done.entries])
    return Repeats(repeated, readers & effective)
