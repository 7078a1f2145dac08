"""Tests for the `chronos worker` process and `chronosctl cluster worker` with a real server."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
from typer.testing import CliRunner

from app.cli.serve import app
from engine.model.runs.execution import Status
from tests.kit.api_node import ApiNode
from tests.kit.cluster import Node, wait_for
from tests.kit.fixtures.cli import Run
from tests.kit.served import ServedNode
from tests.kit.workers import WorkerProcess

COUNT = 60


@pytest.mark.parametrize(
    ("flags", "words"),
    [
        ([], "no command mode is enabled"),
        (["--commands", "host", "--labels", "db1"], "'db1' is not a name=value label"),
        (["--commands", "hosts"], "dispatcher.commands.modes"),
        (["--commands", "host", "--grace", "soon"], "--grace"),
    ],
)
def test_invalid_worker_options_exit_with_a_reason(flags: list[str], words: str) -> None:
    done = CliRunner().invoke(app, ["worker", *flags])
    assert (done.exit_code, words in done.output) == (2, True), done.output


def _nodes(served: ServedNode) -> list[Node]:
    """Return a node that is down, followed by the real server."""
    addresses = ("127.0.0.1:1", served.url.removeprefix("http://"))
    return [Node("n", Path(), http, "") for http in addresses]


@pytest.fixture
def crew(served: ServedNode, tmp_path: Path) -> Iterator[list[WorkerProcess]]:
    crew = [WorkerProcess(tmp_path, name, *_nodes(served)).start() for name in ("w1", "w2")]
    yield crew
    assert [worker.stop() for worker in crew] == [0, 0]


def _runs(served: ServedNode, folder: Path) -> list[str]:
    """Trigger runs of a command that logs each invocation, and return their IDs."""
    command = {"run": f"echo $CHRONOS_EXECUTION_ID >> {folder}/seen", "labels": {"pool": "test"}}
    document: dict[str, Any] = {
        "name": "a",
        "schedule": "@daily",
        "concurrency": "allow",
        "dispatch": {"type": "command", "command": command},
    }
    with httpx.Client(base_url=f"{served.url}/api/v1") as client:
        client.post("/jobs", json=document).raise_for_status()
        responses = [client.post("/jobs/default/a/trigger") for _ in range(COUNT)]
    return [response.json()["data"]["id"] for response in responses]


@pytest.mark.slow
def test_no_run_is_lost_when_workers_are_killed(
    served: ServedNode, run: Run, crew: list[WorkerProcess], tmp_path: Path
) -> None:
    api_node: ApiNode = served.api_node
    runs = _runs(served, tmp_path)

    def over() -> bool:
        """Start pending attempts as the leader would; return whether all runs have ended."""
        for execution in api_node.store.view.open_executions():
            if execution.status is Status.PENDING and not execution.wants:
                api_node.begin(execution.id)
        return not api_node.store.view.open_executions()

    over()
    for worker in crew:
        before = len(api_node.store.view.open_executions())
        wait_for(
            lambda before=before: over() or len(api_node.store.view.open_executions()) < before
        )
        worker.kill()
        worker.start()
    wait_for(over, what="all commands are over")
    api_node.history.written_upto(api_node.store.index)
    executions = [api_node.queries.execution(run_id) for run_id in runs]
    assert {execution["status"] for execution in executions if execution} == {"success"}
    executed = (tmp_path / "seen").read_text().split()
    assert set(executed) == set(runs), "each ran at least once"
    output = run("cluster", "worker", "list").output
    assert "pool=test" in output
    assert "0 of 32" in output


def test_the_name_of_a_stopped_worker_can_be_released(served: ServedNode, run: Run) -> None:
    path = f"{served.url}/api/v1/workers/w9"
    httpx.put(path, json={"session": "s", "labels": {"host": "a"}, "places": 1}).raise_for_status()
    httpx.delete(path, params={"session": "s"}).raise_for_status()
    assert "w9 was released" in run("cluster", "worker", "release", "w9").output
    assert run("cluster", "worker", "release", "w9").exit_code != 0
