"""Runs the Ray template on three real nodes, and compares each run with what a real Ray reports."""

from datetime import date

import pytest

from tests.kit.cluster import wait_for
from tests.kit.projects import nodes_with_commands
from tests.kit.remote_runs import RemoteRun, install, waiting_command
from tests.kit.servers import ray as ray_server

pytestmark = pytest.mark.external

TEMPLATE = "data-pipeline/ray-job"


@pytest.fixture(scope="module")
def ray():
    with ray_server.ray() as server:
        yield server


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("nodes"), 3) as cluster:
        secret = {"name": "ray", "value": ray_server.TOKEN}
        cluster.leader().request("POST", "/api/v1/secrets", json=secret)
        yield cluster


@pytest.fixture
def start(nodes, ray):
    def start_run(entrypoint, **values):
        values = {"dashboard_url": ray.url, "token": "${secret:ray}"} | values
        return RemoteRun(nodes, install(nodes.leader(), TEMPLATE, entrypoint=entrypoint, **values))

    return start_run


def test_a_success_has_the_log_and_the_id(start, ray):
    run = start("""python -c "import os; print('run', os.environ['CHRONOS_EXECUTION_ID'])" """)
    result = run.result()
    assert (result["status"], ray.states(run.id)) == ("success", ["SUCCEEDED"]), result["error"]
    assert f"run {run.id}" in run.lines()
    assert ray.get(f"/api/jobs/{run.outputs()['remote_id']}")["status"] == "SUCCEEDED"


def test_a_job_with_a_period_gets_its_date(start, nodes):
    node, values = nodes.leader(), {"entrypoint": "echo day $CHRONOS_DATE"}
    run = start(**values)
    job = f"/api/v1/jobs/{run.result()['job_id']}"
    today = date.fromisoformat(run.result()["scheduled_time"][:10])
    assert f"day {today}" in run.lines()
    name = node.request("PATCH", job, json={"covers": "previous-month", "schedule": "@monthly"})[
        "name"
    ]
    run = RemoteRun(nodes, name)
    assert run.result()["status"] == "success"
    (day,) = (line.removeprefix("day ") for line in run.lines() if line.startswith("day "))
    assert date.fromisoformat(day) < today.replace(day=1)


def test_a_failure_has_the_exit_code_and_the_exception(start, ray):
    run = start("""python -c "print({}['amount'])" """)
    result = run.result()
    assert (result["status"], ray.states(run.id)) == ("failed", ["FAILED"])
    assert "FAILED: Job entrypoint command failed with exit code 1" in result["error"]
    assert "KeyError: 'amount'" in result["cause_line"]


def test_a_missing_token_fails_the_run_and_starts_nothing(start, ray):
    run = start("true", token="")
    result = run.result()
    assert (result["status"], ray.states(run.id)) == ("failed", [])
    assert "HTTP 401" in result["error"]


def test_a_timeout_stops_the_job(start, ray):
    run = start("sleep 600", timeout="4s")
    assert (run.last_attempt()["outcome"], ray.states(run.id)) == ("timeout", ["STOPPED"])


def test_a_cancellation_stops_the_job(start, ray, nodes, tmp_path):
    run = start(waiting_command(tmp_path / "never"))
    run.wait_for_line("begun")
    wait_for(lambda: "begun" in run.lines(nodes.followers()[0]), what="the log on a follower")
    run.cancel()
    assert (run.result()["status"], ray.states(run.id)) == ("cancelled", ["STOPPED"])


def test_a_new_leader_follows_and_stops_the_same_jobs(start, ray, nodes, tmp_path):
    finished, cancelled = (start(waiting_command(tmp_path / name)) for name in ("finish", "never"))
    for run in (finished, cancelled):
        run.wait_for_line("begun")
    nodes.leader().kill()
    wait_for(lambda: any("following the remote job" in line for line in finished.lines()))
    (tmp_path / "finish").touch()
    cancelled.cancel()
    result = finished.result()
    assert (result["status"], result["attempts"]) == ("success", 1)
    assert ray.states(finished.id) == ["SUCCEEDED"]
    assert [line for line in finished.lines() if line in ("begun", "finished")] == [
        "begun",
        "finished",
    ]
    assert (cancelled.result()["status"], ray.states(cancelled.id)) == ("cancelled", ["STOPPED"])
