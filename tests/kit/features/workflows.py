"""Runs and resumes workflows on an in-process node."""

from __future__ import annotations

from typing import Any

from engine.model.runs.execution import AttemptOutcome, AttemptResult, Status
from engine.scheduler.steps_due import DueWorkflowRuns
from engine.state.messages.executions import Begin, RecordExecutions, StartExecutions
from tests.kit.api_node import ApiNode

NIGHTLY: dict[str, Any] = {
    "name": "nightly",
    "inputs": {"day": "today"},
    "nodes": {
        "extract": {"type": "http", "config": {"url": "http://h/${{ inputs.day }}"}},
        "load": {
            "type": "http",
            "config": {"url": "http://h/load"},
            "each": "steps.extract.output",
        },
        "sign": {"type": "approval", "config": {"message": "Publish it?"}},
        "publish": {"type": "http", "config": {"url": "http://h/publish"}},
    },
    "edges": ["extract -> load", "load -> sign", "sign -> publish"],
}


class FakeLeader:
    """Test driver that advances workflows like a leader and fakes the targets' responses."""

    def __init__(self, api_node: ApiNode):
        self.api_node = api_node
        self.due = DueWorkflowRuns(api_node.store.view)
        api_node.replica.subscribe(self.due.on_committed)
        self.broken: set[str] = set()
        self.called: list[str] = []
        self.responses = {"extract": "[1, 2]"}

    def finish(self) -> None:
        while self.step():
            pass

    def advance(self) -> bool:
        """Start the runs and steps that are due. Return False if there are none."""
        store, view = self.api_node.store, self.api_node.store.view
        prepared = self.api_node.prepare()
        if waiting := [run for run in view.open_executions() if run.starts_at_due_time]:
            begins = tuple(Begin(run.id, run.attempt) for run in waiting)
            store.apply(StartExecutions(epoch=view.epoch, begins=begins))
        if command := self.due.plan(store.now_us(), epoch=view.epoch, policies=None):
            store.apply(command)
        return bool(self.api_node.prepare() or prepared or waiting or command)

    def step(self) -> bool:
        has_advanced, store = self.advance(), self.api_node.store
        runs = store.view.open_executions()
        running = [run for run in runs if run.status is Status.RUNNING and run.lease is None]
        if running:
            store.apply(RecordExecutions(results=tuple(map(self._answer, running))))
        return has_advanced or bool(running)

    def name_of(self, execution: Any) -> str:
        job = self.api_node.store.view.sent_by(execution)
        assert job is not None
        return job.name.removeprefix("nightly.").removeprefix("a.")

    def _answer(self, execution: Any) -> AttemptResult:
        name = self.name_of(execution)
        self.called.append(name)
        is_broken = name in self.broken
        return AttemptResult(
            execution_id=execution.id,
            attempt=execution.attempt,
            outcome=AttemptOutcome.FAILED if is_broken else AttemptOutcome.SUCCESS,
            started_us=execution.attempt_started_us,
            finished_us=execution.attempt_started_us + 1,
            status_code=400 if is_broken else 200,
            error="HTTP 400" if is_broken else "",
            response=self.responses.get(name, "{}"),
            retry_after_us=None if is_broken else 0,
        )


async def response_data(request: Any, status: int = 200) -> Any:
    response = await request
    assert response.status_code == status, response.text
    return response.json()["data"]


PATH = "/api/v1/workflows/default/nightly"


def call(path, **fields):
    config = {"url": f"http://h/{path}"}
    return {"type": "http", "config": config, "retry_policy": {"max_attempts": 1}, **fields}


class Workflows(FakeLeader):
    """Driver for the workflow `nightly`. A request fails if its path is in `broken`."""

    def __init__(self, api_node, client):
        super().__init__(api_node)
        self.client = client

    def name_of(self, execution):
        job = self.api_node.store.view.sent_by(execution)
        return (execution.change.url if execution.change else job.spec.url).rpartition("/")[2]

    async def create(self, nodes, *edges, name="nightly", **fields):
        document = {"name": name, "nodes": nodes, "edges": edges, **fields}
        response = await self.client.post("/api/v1/workflows", json=document)
        assert response.status_code == 201, response.text
        return response

    async def start(self, path="trigger", *, broken=(), at=PATH, **body):
        self.broken, self.called = set(broken), []
        run = await response_data(self.client.post(f"{at}/{path}", json=body), 202)
        self.finish()
        return await response_data(self.client.get(f"{at}/runs/{run['id']}"))

    async def resume(self, run, **options):
        return await self.start(f"runs/{run['id']}/restart", **options)

    async def rejection(self, run, **body):
        response = await self.client.post(f"{PATH}/runs/{run['id']}/restart", json=body)
        assert response.status_code == 409, response.text
        return response.text


def states(run):
    return {name: state["status"] for name, state in run["node_states"].items()}


def delete_run(api_node, run):
    """Remove a run from the history, as a retention rule for its job does."""
    assert api_node.history.wait_for(api_node.store.index, 60)
    with api_node.history.cursor() as db:
        db.execute("DELETE FROM executions WHERE id = $id", {"id": run})


BACKUP = {"mount": call("mount"), "copy": call("copy"), "unmount": call("unmount", undoes="mount")}
BACKUP_EDGES = "mount -> copy", "copy -> unmount: complete"
