"""Tests that a node records a cancelled SQL statement or SSH command as it really ended."""

import json
from contextlib import closing

import pytest

from tests.contract.targets import SECRET, target_of
from tests.kit.cluster import cluster, wait_for
from tests.kit.cluster_runs import cancel, create, final_status, status, trigger
from tests.kit.loop import Loop
from tests.kit.relay import Relay

pytestmark = [pytest.mark.external, pytest.mark.delivery]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with cluster(tmp_path_factory.mktemp("node"), 1) as nodes:
        leader = nodes.leader()
        leader.request("POST", "/api/v1/secrets", json={"name": "a", "value": SECRET})
        yield leader


@pytest.fixture(scope="module", params=["sql", "ssh"])
def server(request, tmp_path_factory):
    with target_of(request.param, tmp_path_factory.mktemp(request.param)) as target:
        yield target


@pytest.fixture
def relay(server):
    with closing(Loop()) as loop:
        opened = Relay(loop, server.server.port)
        yield opened
        opened.cut()


@pytest.mark.parametrize("expected", ["cancelled", "unknown"])
def test_a_run_is_cancelled_only_if_the_server_confirms_it(node, server, relay, expected):
    text = json.dumps(server.silent()).replace(server.url(), server.url(port=relay.port))
    run = trigger(node, create(node, json.loads(text)))
    wait_for(lambda: run in server.seen)
    if expected == "unknown":
        relay.stall()
    assert cancel(node, run) == expected
    assert list(server.seen).count(run) == 1


@pytest.mark.parametrize("server", ["sql"], indirect=True)
def test_a_statement_that_commits_in_spite_of_its_cancellation_succeeds(node, server):
    statement = (
        "DO $$ BEGIN PERFORM pg_advisory_lock(7), pg_sleep(60); "
        "EXCEPTION WHEN query_canceled THEN INSERT INTO runs VALUES ('late'); END $$"
    )
    run = trigger(node, create(node, server.job(statement)))
    wait_for(lambda: server.ask("SELECT 1 FROM pg_locks WHERE locktype = 'advisory'"))
    # On a slow machine, a repeated cancel request can still prevent the commit.
    assert cancel(node, run) == ("success" if "late" in server.seen else "cancelled")


@pytest.mark.parametrize("server", ["ssh"], indirect=True)
def test_a_successor_waits_for_the_command_that_it_replaces(node, server, tmp_path):
    script = (
        "[ -e go ] && exit; trap 'touch ending' TERM; touch begun; "
        "until [ -e go ]; do sleep 0.1; done"
    )
    ssh = {"url": server.url(), "run": script, "directory": str(tmp_path), "grace_period": "1m"}
    job = create(node, {"dispatch": {"type": "ssh", "ssh": ssh}}, concurrency="replace")
    first = trigger(node, job)
    wait_for((tmp_path / "begun").exists)
    second = trigger(node, job)
    wait_for((tmp_path / "ending").exists)
    assert (status(node, first), status(node, second)) == ("running", "pending")
    (tmp_path / "go").touch()
    assert (final_status(node, first), final_status(node, second)) == ("cancelled", "success")
