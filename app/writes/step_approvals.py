"""Checks that only the approvers of a workflow's approval step get a run past it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from app.writes.refused import Refused
from engine.guard.caller import Caller
from engine.model.jobs.job import Job
from engine.model.references import approver_keys
from engine.model.resource import key_of
from engine.model.targets.workflow import Approval
from engine.model.workflows.workflow import Graph, graph_of, jobs_within
from engine.state.view import View

OKTA_ID_PREFIX: Final = "0oa"
"""The start of the client IDs that Okta generates."""


def check_approver(view: View, workflow: Job, node: str, actor: str) -> None:
    """Check that the caller may approve a workflow step.

    If the step names no approvers, anyone with permission to approve may do so.

    Raises:
        Refused: FORBIDDEN, if the caller is not one of the step's approvers.
    """
    step = graph_of(workflow).nodes.get(node)
    if step is None or step.type != "approval":
        return
    approvers = Approval.model_validate(step.config).approvers
    deleted = view.deleted_approvers(workflow)
    names = [name for name in approvers if set(approver_keys(name)).isdisjoint(deleted)]
    teams = filter(None, (view.resource(key_of("team", "", name)) for name in names))
    people = {member for team in teams for member in team.body.get("members", ())}
    if approvers and people.union(names).isdisjoint(_names_of(view, actor)):
        message = f"the step {node} must be approved by {', '.join(approvers)}, and not by {actor}"
        if deleted:
            message += "; an approver was deleted, and counts again only if it is removed and added"
        raise Refused("FORBIDDEN", message)


def _names_of(view: View, actor: str) -> Iterator[str]:
    """Yield the caller's name, and for a service client also its name without `client:`."""
    yield actor
    if (identity := view.identity(actor)) and identity.alias:
        yield identity.alias
    former = actor.former_name if isinstance(actor, Caller) else ""
    if not former or view.resource(key_of("team", "", former)):
        return
    # A freely chosen client ID may be the name of a person who has not logged in yet.
    is_chosen = actor.partition(":")[2] == former and not former.startswith(OKTA_ID_PREFIX)
    if not is_chosen:
        yield former


def check_mark(view: View, workflow: Job, node: str, actor: str) -> None:
    """Check that marking a step as done or skipped does not bypass an approval.

    Raises:
        Refused: the step is unknown, cannot be marked, or can be marked only by an approver.
    """
    graph = graph_of(workflow)
    if (step := graph.nodes.get(node)) is None:
        raise Refused("NOT_FOUND", f"the workflow {workflow.name} has no step {node}")
    problem = ""
    if step.type == "approval":
        problem = "it is an approval; approve or reject it instead"
    elif step.type == "condition":
        problem = "it is a condition; correct its expression and resume the run"
    elif any(_approvals_within(view, workflow, node)):
        problem = "its sub-workflow has an approval; mark a step of the sub-workflow's run instead"
    if problem:
        raise Refused("CONFLICT", f"step {node} cannot be marked as done or skipped: {problem}")
    for name in sorted(_avoidable_steps(graph, node)):
        for owner, approval in _approvals_within(view, workflow, name):
            check_approver(view, owner, approval, actor)


def _approvals_within(view: View, workflow: Job, node: str) -> Iterator[tuple[Job, str]]:
    """Yield the workflow and name of each approval that a step is, or runs at any depth."""
    if graph_of(workflow).nodes[node].type == "approval":
        yield workflow, node
    for job in jobs_within(workflow, node, view.job):
        steps = graph_of(job).nodes if job.spec.is_workflow else {}
        yield from ((job, name) for name, step in steps.items() if step.type == "approval")


def _avoidable_steps(graph: Graph, node: str) -> set[str]:
    """Return the steps that a run may get past without, depending on the result of `node`."""
    later = graph.following([node])
    avoidable = graph.with_descendants(
        edge.node
        for name in (node, *later)
        for edge in graph.after.get(name, ())
        if edge.when in ("true", "false", "failure")
    )
    # A sub-workflow has conditions of its own, and a fan-out may get an empty list.
    avoidable |= {name for name in later if graph.nodes[name].type != "approval"}
    alternatives = set[str]()
    sources = {name for name in later if graph.nodes[name].condition.startswith("any")}
    while sources:
        sources = {edge.node for name in sources for edge in graph.before.get(name, ())}
        sources -= {node, *alternatives}
        alternatives |= sources
    return avoidable | alternatives
