"""Tests for `chronosctl status`."""

import json
from datetime import datetime

import pytest

from app.cli.times import local_time
from engine.model.runs.execution import AttemptOutcome
from tests.kit.clocks import SetClock
from tests.kit.fixtures.cli import server
from tests.kit.pipeline import Pipeline


@pytest.fixture
def served(tmp_path):
    with server(tmp_path / "node", clock=SetClock()) as node:
        yield node


def test_failing_jobs_are_counted_and_listed_first_with_their_cause(run, served_api_node):
    for name in ("archive", "build", "copy"):
        document = {
            "name": name,
            "schedule": "@yearly",
            "url": "http://127.0.0.1:9/",
            "retry_policy": {"max_attempts": 1},
        }
        assert run("apply", "-f", "-", stdin=json.dumps(document)).exit_code == 0
    failed = json.loads(run("job", "run", "build", "-o", "json").stdout)["id"]
    served_api_node.begin(failed)
    served_api_node.finish(failed, AttemptOutcome.FAILED, error="the disk is full")
    assert served_api_node.history.wait_for(served_api_node.store.view.applied_index, 60)

    _header, first, *others, _blank, summary, backup, alerts = run("status").stdout.splitlines()
    assert backup.startswith("Nothing is backed up; ")
    assert alerts.startswith("Nobody is notified when a job fails; ")
    assert f"{backup}\n{alerts}" in run("cluster", "status").stdout
    assert summary == "3 jobs, 1 failing or missed"
    assert first.startswith("default/build")
    assert "the disk is full" in first
    assert sorted(line.split()[0] for line in others) == ["default/archive", "default/copy"]


def test_blocked_jobs_are_under_their_blocker_and_times_are_local(run, served_api_node):
    def add(name, **fields):
        document = {
            "name": name,
            "schedule": "0 2 * * *",
            "timezone": "Asia/Tokyo",
            "url": "http://127.0.0.1:9/",
            "retry_policy": {"max_attempts": 1},
        }
        assert run("apply", "-f", "-", stdin=json.dumps(document | fields)).exit_code == 0

    add("extract")
    add("load", dependencies={"depends_on": ["extract"]})
    add("balance", dependencies={"depends_on": ["load"]})
    add("fetch")
    pipeline = Pipeline(served_api_node, None)
    pipeline.failing = {"http://127.0.0.1:9/"}
    served_api_node.clock.pass_(
        min(pipeline.view.next_fires().values()) - served_api_node.clock.now_us()
    )
    pipeline.settle()

    table = run("status").stdout.partition("\n\n")[0].splitlines()[1:]
    assert [line.partition("default/")[0] + line.split("/")[1].split()[0] for line in table] == [
        "extract",
        "> load",
        ">> balance",
        "fetch",
    ]
    local = local_time("2027-01-05T02:00:00+09:00").partition(" ")[2]
    assert all(line.count(local) == 2 for line in table)
    assert table[2].endswith("blocked by default/load")
    assert f"{local} failed" in run("status", "load").stdout.splitlines()[-1]

    jobs = json.loads(run("status", "-o", "json").stdout)["jobs"]
    assert (jobs[0]["job"], jobs[0]["blocked_by"]) == ("default/balance", "default/load")
    assert jobs[0]["cause"].startswith("dependencies: ")
    assert datetime.fromisoformat(jobs[0]["last_run"]).tzinfo
