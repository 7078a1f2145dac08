"""A run succeeds only when its files are safe, and an outage before its command is no failure."""

import hashlib
import os
import re
import shutil
import threading
from pathlib import Path

import pytest

from tests.kit.cluster import wait_for
from tests.kit.command_jobs import ended
from tests.kit.features.files import job, workers_of
from tests.kit.projects import Project, nodes_with_commands, package_index

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

RESULT_MB = 200
ROUNDS = int(os.environ.get("CHRONOS_ROUNDS", "2"))
"""How often the leader loses its disk."""


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1) as nodes:
        yield nodes.leader()


@pytest.fixture
def project(node, tmp_path):
    return Project(tmp_path / "project", node)


def start(node, name):
    return node.request("POST", f"/api/v1/jobs/default/{name}/trigger")["id"]


def kept_folder(run):
    return Path(re.search(r"the files are in (\S+) on ", run["error"])[1])


@pytest.mark.parametrize(
    ("name", "line", "cause", "count"),
    [
        ("many", "seq 1200 | xargs touch", "exceeds the limit of 1,000 files", 1200),
        ("linked", "echo 1 > data; ln -s data result", "it is a link", 2),
    ],
)
def test_a_file_that_cannot_be_stored_fails_the_run_and_stays(project, name, line, cause, count):
    retries = {"max_attempts": 3}
    project.apply(job(name, f'cd "$CHRONOS_FILES"; {line}', retry_policy=retries))
    run = project.run(name)
    assert (run["status"], run["attempts"]) == ("failed", 1)
    assert cause in run["error"]
    assert len([*kept_folder(run).iterdir()]) == count


def test_a_job_that_keeps_failing_does_not_fill_the_disk(project):
    project.apply(job("stubborn", 'ln -s /etc/hosts "$CHRONOS_FILES"'))
    folders = [kept_folder(project.run("stubborn")) for _ in range(7)]
    assert [folder.exists() for folder in folders] == [False] * 2 + [True] * 5


def test_a_run_waits_for_its_package_index(project, tmp_path, monkeypatch):
    with package_index(tmp_path / "index", monkeypatch) as index:
        index.publish("patient", "1.0")
        project.write({"requirements.txt": "patient"})
        command = {"run": "python -c 'import patient'", "env": {"UV_HTTP_RETRIES": "0"}}
        project.apply(job("patient", command, code="."))
        is_down, handler = threading.Event(), index.RequestHandlerClass
        index.RequestHandlerClass = lambda *request: is_down.is_set() or handler(*request)
        is_down.set()
        run_id = start(project.node, "patient")
        wait_for(lambda: "package index does not" in project.try_ctl("logs", run_id).stdout)
        is_down.clear()
        run = ended(project.node, run_id)
    assert (run["status"], run["attempts"]) == ("success", 1)


def test_a_run_fails_if_the_other_nodes_cannot_store_its_files(tmp_path):
    with nodes_with_commands(tmp_path / "cluster", 3) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        for follower in nodes.followers():
            (follower.data_dir / "run-files").touch()  # no folder of that name can be created
        project.apply(job("lonely", 'echo 1 > "$CHRONOS_FILES/result"'))
        run_id = start(project.node, "lonely")
        path = f"/api/v1/executions/{run_id}"
        wait_for(lambda: project.node.request("GET", path)["status"] == "failed", 90)
        run = ended(project.node, run_id)
        assert "could not be copied to a majority" in run["error"]
        assert project.files(run) == {"result": b"1\n"}


def test_a_dependent_waits_for_the_node_that_has_its_file(tmp_path):
    with nodes_with_commands(tmp_path / "cluster", 3, ()) as nodes, workers_of(nodes, tmp_path):
        project = Project(tmp_path / "project", nodes.leader())
        write, read = 'echo 42 > "$CHRONOS_FILES/n"', 'cat "$CHRONOS_UPSTREAM/write/n"'
        project.apply(
            job("write", {"run": write, "labels": {"pool": "a"}}),
            job("read", {"run": read, "labels": {"pool": "b"}}, dependencies=["write"]),
        )
        project.succeed("write")
        wait_for(lambda: all([*(n.data_dir / "run-files").glob("stored/*/*")] for n in nodes.nodes))
        away = nodes.followers()[0]
        away.kill()
        for other in nodes.up():
            shutil.rmtree(other.data_dir / "run-files")
        run_id = start(project.node, "read")
        wait_for(lambda: "[waiting" in project.try_ctl("logs", run_id).stdout)
        away.start()
        run = ended(project.node, run_id)
        assert (run["status"], run["attempts"]) == ("success", 1)
        assert run["response"].endswith("42\n")


def test_no_result_is_lost_with_the_leader_s_disk(tmp_path):
    line = f'head -c {RESULT_MB}M /dev/urandom | tee "$CHRONOS_FILES/big" | sha256sum'
    with nodes_with_commands(tmp_path / "cluster", 3) as nodes, workers_of(nodes, tmp_path):
        project = Project(tmp_path / "project", nodes.leader())
        project.apply(job("node", line), job("worker", {"run": line, "labels": {"pool": "a"}}))
        for number in range(ROUNDS):
            leader = project.node = nodes.leader()
            run = project.succeed(("node", "worker")[number % 2])
            leader.kill()
            shutil.rmtree(leader.data_dir)
            project.node = nodes.leader()
            assert hashlib.sha256(project.files(run)["big"]).hexdigest() in run["response"]
            leader.start()
            wait_for(leader.healthy)
            wait_for(nodes.settled)
