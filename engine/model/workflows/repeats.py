"""The rule that decides which steps a resumed or retried workflow run repeats."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from collections.abc import Set as AbstractSet
from graphlib import TopologicalSorter
from typing import Any, NamedTuple

from engine.core.graphs import reachable
from engine.model.workflows.workflow import Graph, does_work, runs_after_failure


class Repeats(NamedTuple):
    """The steps that start afresh. Other failed steps continue where they stopped.

    Attributes:
        steps: the steps whose earlier results are discarded.
        duplicated: those whose effect was not undone, and that neither the user nor an edge from a
            failed step asks to repeat. An `at_most_once` step among them needs the user's consent.
        cleaned_up: those that a cleanup step without `undoes` may have undone, with that step.
            Only the user can know, so they rule out a retry, and a resume needs the user's consent.
        recovered: the failed steps that do not run again, because a fallback has done their work.
    """

    steps: set[str]
    duplicated: set[str]
    cleaned_up: Mapping[str, str] = {}
    recovered: tuple[str, ...] = ()


def steps_to_repeat(
    graph: Graph,
    failed: Collection[str],
    effective: AbstractSet[str],
    *,
    partial: Collection[str] = (),
    requested: Collection[str] = (),
    kept: Collection[str] = (),
    changed: Collection[str] = (),
    marked: Collection[str] = (),
    outdated: Collection[str] = (),
    not_cleaned_up: Collection[str] = (),
) -> Repeats:
    """Return the steps that failed, were undone or have changed, and those that follow them.

    Args:
        graph: the workflow as the new run executes it.
        failed: the steps that failed or were cancelled.
        effective: the steps of which any part succeeded or may have, including compensations.
        partial: the failed steps whose sub-workflows did some of their work.
        requested: the steps that the user wants repeated.
        kept: the steps that the user wants to keep, even after a requested one.
        changed: the steps that would be given another definition or other values.
        marked: the steps that a user marked as done, skipped or repaired separately.
        outdated: the steps that a retry would have repeated, if it had reached them.
        not_cleaned_up: the steps that no cleanup step has undone, unless it names them.
    """
    begun = {*effective, *partial}
    standing = begun.union(marked) - _undone_steps(graph, begun)
    recovered = _recovered_steps(graph, failed, standing) - graph.with_descendants(requested)
    recovered |= _recovered_steps(graph, failed, standing.intersection(kept))
    finished = {*effective, *marked}.difference(failed) | recovered
    failed = {*failed} - recovered
    unblocked = {
        edge.node for name in marked for edge in graph.after.get(name, ()) if edge.when != "failure"
    }
    affected = graph.with_descendants([*failed, *outdated, *(unblocked - finished)])
    expected = graph.with_descendants(requested) | _reactions(graph, affected, finished, outdated)
    undone = {name for name, compensation in graph.undoing.items() if compensation in begun}
    # The work after such a handler was done without the failed step.
    handlers = (handler for name in failed for handler in graph.handlers_of(name))
    unrecovering = [name for name in handlers if graph.nodes[name].recovers is False]
    repeated = expected | graph.with_descendants([*undone, *changed, *unrecovering])
    unconfirmed, cleaned_up = begun.difference(marked, not_cleaned_up), dict[str, str]()
    while True:  # a repeated step can in turn need what another cleanup step has undone
        running = affected | repeated
        setups = _needed_setups(graph, repeated & begun, running) - undone
        presumed = _presumed_setups(graph, repeated & begun, running, unconfirmed - repeated)
        if not (setups or presumed):
            break
        undone |= setups
        cleaned_up |= presumed
        repeated |= graph.with_descendants([*setups, *presumed]).difference(marked) | setups
    duplicated = (repeated & begun) - expected - undone
    stale = graph.following([*failed, *marked]).difference(marked)
    return Repeats(
        repeated | computed_steps(graph, stale), duplicated, cleaned_up, tuple(sorted(recovered))
    )


def _undone_steps(graph: Graph, begun: set[str]) -> set[str]:
    """Return the steps that a compensation or a cleanup step has undone."""
    nodes = [graph.nodes[name] for name in begun & graph.nodes.keys()]
    return {step for node in nodes for step in (node.compensates, *(node.undone_steps or ()))}


def _recovered_steps(graph: Graph, failed: Collection[str], effective: set[str]) -> set[str]:
    """Return the failed steps whose fallback has had an effect, itself or by its own fallback."""
    replaced_by = defaultdict[str, list[str]](list)
    for name in failed:
        for fallback in graph.substitutes_of(name):
            replaced_by[fallback].append(name)
    replaced = [name for fallback in effective for name in replaced_by[fallback]]
    return {*reachable(replaced, replaced_by.__getitem__)}


def computed_steps(graph: Graph, steps: Iterable[str]) -> set[str]:
    """Return the conditions and transforms among `steps`. Evaluating them has no effect."""
    return {name for name in steps if graph.nodes[name].type in ("condition", "transform")}


def _needed_setups(graph: Graph, cleanups: set[str], running: set[str]) -> set[str]:
    """Return the steps that `cleanups` undid, unless all work before the cleanup is finished."""
    return {
        setup
        for name in cleanups
        if any(edge.node in running for edge in graph.before.get(name, ()))
        for setup in graph.nodes[name].undone_steps or ()
    }


def _presumed_setups(
    graph: Graph, ran: set[str], running: set[str], candidates: set[str]
) -> dict[str, str]:
    """Return the `candidates` that a cleanup without `undoes` may have undone, each with that step.

    A cleanup begins at a step that runs after a failure, and ends at the first that has `undoes`.
    """

    def undeclared(names: Iterable[str]) -> list[str]:
        return [name for name in names if graph.nodes[name].undone_steps is None]

    def undeclared_after(name: str) -> list[str]:
        return undeclared(edge.node for edge in graph.after.get(name, ()))

    presumed: dict[str, str] = {}
    for first in undeclared(graph.before) if candidates else ():
        join = graph.nodes[first].condition
        if not any(
            edge.node in running and runs_after_failure(join, edge.when)
            for edge in graph.before[first]
        ):
            continue
        steps = (name for name in reachable([first], undeclared_after) if name in ran)
        if cleanup := next((name for name in steps if does_work(graph.nodes[name])), ""):
            earlier = graph.preceding(first) & candidates
            presumed |= {name: cleanup for name in earlier if does_work(graph.nodes[name])}
    return presumed


def undeclared_cleanups(graph: Graph) -> list[str]:
    """Return the steps without `undoes` that could leave a retry in doubt about earlier steps."""
    steps = {*graph.nodes}
    return sorted({*_presumed_setups(graph, steps, steps, steps).values()})


def with_harmless_cleanups(workflow: Mapping[str, Any]) -> dict[str, Any]:
    """Return the nodes of a workflow's document, in which a cleanup undoes only what it names."""
    nodes = dict(workflow["nodes"])
    for edge in workflow.get("edges", ()):
        node = nodes[name := edge["target_node"]]
        if runs_after_failure(node.get("condition", ""), edge.get("condition", "")):
            nodes[name] = node | {"undoes": node.get("undoes") or []}
    return nodes


def _reactions(
    graph: Graph, affected: set[str], finished: set[str], outdated: Collection[str]
) -> set[str]:
    """Return the error handlers and cleanup steps of failed steps, and what follows only them.

    A step at which another branch joins got past the failure, so its result is still valid.
    """
    before = {name: [edge.node for edge in graph.before.get(name, ())] for name in affected}
    repeated = {*outdated}
    for name in filter(before.get, TopologicalSorter(before).static_order()):
        reacts = any(
            runs_after_failure(graph.nodes[name].condition, edge.when)
            and edge.node in affected
            and (edge.node in repeated or edge.node not in finished)
            for edge in graph.before[name]
        )
        if reacts or repeated.issuperset(before[name]):
            repeated.add(name)
    return repeated
