"""Which steps a retry repeats in log entries of level 4, which must replay unchanged."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection
from typing import Final

from engine.model.targets.workflow import expressions_of
from engine.model.workflows.checkpoint import Checkpoint
from engine.model.workflows.repeats import Repeats, computed_steps, steps_to_repeat
from engine.model.workflows.workflow import Graph

_OUTPUT_REFERENCE: Final = re.compile(
    r"""(?<![\w.])steps\s*(?:\.\s*(\w+)\b|\[\s*["']([\w-]+)["']\s*\])"""
    r"(?!\s*\.\s*(?:status|error)\b)"
)


def former_repeats(graph: Graph, failed: Collection[str], succeeded: Collection[str]) -> set[str]:
    """Return the steps that a run's next attempt repeats, which ignores what was undone."""
    effective = {*succeeded} - {*graph.undoing.values()}
    return steps_to_repeat(graph, failed, effective, not_cleaned_up=graph.nodes).steps


def former_sub_run_repeats(
    graph: Graph, done: Checkpoint, failed: Collection[str], undone: Collection[str]
) -> Repeats:
    """Return what a sub-workflow repeats. After a compensated step, that is only its readers."""
    effective = {*done.steps, *filter(done.entries.get, done.entries)}
    compensated = {name for name in undone if graph.undoing[name] in effective}
    readers = _output_readers(graph, compensated)
    repeated = compensated | readers
    repeated |= computed_steps(graph, graph.following(repeated))
    repeated |= former_repeats(graph, failed, [*done.steps, *done.entries])
    return Repeats(repeated, readers & effective)


def _output_readers(graph: Graph, steps: Collection[str]) -> set[str]:
    """Return the other steps that directly or indirectly read the output of one of `steps`.

    A step with a dynamic reference counts as reading every step that it follows.
    """
    if not steps:
        return set()
    readers = defaultdict[str, set[str]](set)
    for name, node in graph.nodes.items():
        for expression in () if node.compensates else expressions_of(node):
            for dotted, quoted in _OUTPUT_REFERENCE.findall(expression):
                readers[dotted or quoted].add(name)
    found, waiting = set[str](), [*steps]
    while waiting:
        source = waiting.pop()
        dynamic = graph.dynamic_readers and graph.dynamic_readers & graph.with_descendants([source])
        new = (readers[source] | dynamic) - found
        found |= new
        waiting += new
    return found.difference(steps)
