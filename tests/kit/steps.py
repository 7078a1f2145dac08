"""A workflow with every kind of step, run through the in-process API."""

from __future__ import annotations

from engine.dispatch.dispatcher import Request
from engine.guard.policy.cache import PolicyCache
from engine.guard.policy.runs import RunPolicies
from engine.scheduler.steps_due import DueWorkflowRuns
from engine.state.messages.executions import Begin, StartExecutions

HTTP = {"type": "http", "config": {"url": "http://127.0.0.1:9/"}}
NODES = {
    "load": HTTP,
    "fan": HTTP | {"each": "[1, 2]"},
    "other": {"type": "job", "config": {"job": "plain"}},
    "sub": {"type": "sub_workflow", "config": {"workflow": "inner"}},
}
SENDERS = ["inner.deep", "nightly.fan", "nightly.fan", "nightly.load", "plain"]
"""The job name of each request that a run of `nightly` sends."""


async def create(client, path, document, **options):
    response = await client.post(f"/api/v1/{path}", json=document, **options)
    assert response.is_success, response.text
    return response.json()["data"]


async def create_nightly(client):
    """Create the workflow `nightly`, tagged team:etl, and what it runs."""
    plain = {"name": "plain", "schedule": "@manually", "webhook": HTTP["config"]}
    await create(client, "jobs", plain)
    await create(client, "workflows", {"name": "inner", "nodes": {"deep": HTTP}})
    await create(client, "workflows", {"name": "nightly", "nodes": NODES, "tags": {"team": "etl"}})


def advance(api_node):
    """Do the leader's work until only targets are awaited; return their requests by job name."""
    store, view = api_node.store, api_node.store.view
    book = PolicyCache(view.resources, lambda: view.resource_changes)
    policies = RunPolicies(book, suspensions=view.suspensions)
    while True:
        due = DueWorkflowRuns(view)
        due.rebuild()
        if waiting := [run for run in view.open_executions() if run.starts_at_due_time]:
            begins = tuple(Begin(run.id, run.attempt) for run in waiting)
            store.apply(StartExecutions(epoch=view.epoch, begins=begins))
        elif command := due.plan(store.now_us(), epoch=view.epoch, policies=policies or None):
            store.apply(command)
        elif not api_node.prepare():
            break
    requests = (Request(execution=run, job=view.sent_by(run)) for run in view.open_executions())
    sent = (request for request in requests if request.job.spec.has_target)
    return sorted(sent, key=lambda request: request.job.name)


async def start_nightly(api_node, client, **options):
    """Start a run; return its id and the requests of its steps."""
    run = await create(client, "workflows/default/nightly/trigger", {}, **options)
    requests = advance(api_node)
    assert [request.job.name for request in requests] == SENDERS
    return run["id"], requests
