"""The rule that decides which steps a resumed or retried workflow run repeats."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from collections.abc import Set as AbstractSet
from graphlib import TopologicalSorter
from typing import NamedTuple

from engine.model.workflows.workflow import Graph


class Repeats(NamedTuple):
    """The steps that start afresh. Other failed steps continue where they stopped.

    Attributes:
        steps: the steps whose earlier results are discarded.
        duplicated: those whose effect was not undone, and that neither the user nor an edge from a
            failed step asks to repeat. An `at_most_once` step among them needs the user's consent.
    """

    steps: set[str]
    duplicated: set[str]


def steps_to_repeat(
    graph: Graph,
    failed: Collection[str],
    effective: AbstractSet[str],
    *,
    partial: Collection[str] = (),
    requested: Collection[str] = (),
    changed: Collection[str] = (),
    marked: Collection[str] = (),
    outdated: Collection[str] = (),
) -> Repeats:
    """Return the steps that failed, were undone or have changed, and those that follow them.

    Args:
        graph: the workflow as the new run executes it.
        failed: the steps that failed or were cancelled.
        effective: the steps of which any part succeeded or may have, including compensations.
        partial: the failed steps whose sub-workflows did some of their work.
        requested: the steps that the user wants repeated.
        changed: the steps that would be given another definition or other values.
        marked: the steps that a user marked as done, skipped or repaired separately.
        outdated: the steps that a retry would have repeated, if it had reached them.
    """
    succeeded = {*effective, *marked}.difference(failed)
    unblocked = {
        edge.node for name in marked for edge in graph.after.get(name, ()) if edge.when != "failure"
    }
    affected = graph.with_descendants([*failed, *outdated, *(unblocked - succeeded)])
    expected = graph.with_descendants(requested) | _reactions(graph, affected, succeeded, outdated)
    begun = {*effective, *partial}
    undone = {name for name, compensation in graph.undoing.items() if compensation in begun}
    repeated = expected | graph.with_descendants([*undone, *changed])
    while setups := _needed_setups(graph, repeated & begun, affected | repeated) - undone:
        undone |= setups
        repeated |= graph.with_descendants(setups).difference(marked) | setups
    duplicated = (repeated & begun) - expected - undone
    stale = graph.following([*failed, *marked]).difference(marked)
    return Repeats(repeated | computed_steps(graph, stale), duplicated)


def computed_steps(graph: Graph, steps: Iterable[str]) -> set[str]:
    """Return the conditions and transforms among `steps`. Evaluating them has no effect."""
    return {name for name in steps if graph.nodes[name].type in ("condition", "transform")}


def _needed_setups(graph: Graph, cleanups: set[str], running: set[str]) -> set[str]:
    """Return the steps that `cleanups` undid, unless all work before the cleanup is finished."""
    return {
        graph.nodes[name].undoes
        for name in cleanups
        if graph.nodes[name].undoes and any(edge.node in running for edge in graph.before[name])
    }


def _reactions(
    graph: Graph, affected: set[str], succeeded: set[str], outdated: Collection[str]
) -> set[str]:
    """Return the error handlers and cleanup steps of failed steps, and what follows only them.

    A step at which another branch joins got past the failure, so its result is still valid.
    """
    before = {name: [edge.node for edge in graph.before.get(name, ())] for name in affected}
    repeated = {*outdated}
    for name in filter(before.get, TopologicalSorter(before).static_order()):
        awaits_any_end = graph.nodes[name].condition.endswith("complete")
        reacts = any(
            (awaits_any_end or edge.when in ("complete", "failure"))
            and edge.node in affected
            and (edge.node in repeated or edge.node not in succeeded)
            for edge in graph.before[name]
        )
        if reacts or repeated.issuperset(before[name]):
            repeated.add(name)
    return repeated
