"""`chronos worker` as a process beside a real server, and `chronosctl worker`."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
from typer.testing import CliRunner

from app.cli.serve import app
from engine.model.runs.execution import Status
from tests.kit.cluster import Node, wait_for
from tests.kit.door import Door
from tests.kit.fixtures.cli import Run
from tests.kit.served import Served
from tests.kit.workers import WorkerProcess

COUNT = 60


@pytest.mark.parametrize(
    ("flags", "words"),
    [
        ([], "this machine runs no commands yet"),
        (["--commands", "host", "--labels", "db1"], "'db1' is not a valid label"),
        (["--commands", "hosts"], "dispatcher.commands.modes"),
        (["--commands", "host", "--grace", "soon"], "--grace"),
    ],
)
def test_a_worker_that_could_not_work_says_why(flags: list[str], words: str) -> None:
    done = CliRunner().invoke(app, ["worker", *flags])
    assert (done.exit_code, words in done.output) == (2, True), done.output


def _nodes(served: Served) -> list[Node]:
    """The server, and a node that is down."""
    places = ("127.0.0.1:1", served.url.removeprefix("http://"))
    return [Node("n", Path(), http, "") for http in places]


@pytest.fixture
def crew(served: Served, tmp_path: Path) -> Iterator[list[WorkerProcess]]:
    crew = [WorkerProcess(tmp_path, name, *_nodes(served)).start() for name in ("w1", "w2")]
    yield crew
    assert [one.stop() for one in crew] == [0, 0]


def _runs(served: Served, folder: Path) -> list[str]:
    """Runs of a command that notes each time that it runs."""
    command = {"run": f"echo $CHRONOS_EXECUTION_ID >> {folder}/seen", "labels": {"pool": "test"}}
    document: dict[str, Any] = {
        "name": "a",
        "schedule": "@daily",
        "concurrency": "allow",
        "dispatch": {"type": "command", "command": command},
    }
    with httpx.Client(base_url=f"{served.url}/api/v1") as client:
        client.post("/jobs", json=document).raise_for_status()
        answers = [client.post("/jobs/default/a/trigger") for _ in range(COUNT)]
    return [answer.json()["data"]["id"] for answer in answers]


def test_workers_are_killed_and_nothing_is_lost(
    served: Served, run: Run, crew: list[WorkerProcess], tmp_path: Path
) -> None:
    door: Door = served.door
    runs = _runs(served, tmp_path)

    def over() -> bool:
        """What a leader does: what waits for its next attempt begins."""
        for one in door.store.view.open_executions():
            if one.status is Status.PENDING and not one.wants:
                door.begin(one.id)
        return not door.store.view.open_executions()

    over()
    for one in crew:
        before = max(1, len(door.store.view.open_executions()))
        wait_for(lambda before=before: len(door.store.view.open_executions()) < before)
        one.kill()
        one.start()
    wait_for(over, what="all commands are over")
    door.history.written_upto(door.store.index)
    found = [door.queries.execution(one) for one in runs]
    assert {one["status"] for one in found if one} == {"success"}
    seen = (tmp_path / "seen").read_text().split()
    assert set(seen) == set(runs), "each ran at least once"
    shown = run("worker", "list").output
    assert "pool=test" in shown
    assert "0 of 32" in shown
