"""A year of maintenance on real nodes, judged by what the targets of slow jobs receive."""

import os
import shutil
import signal
import subprocess
import sys
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path
from secrets import token_hex

import pytest

from engine.state.node_leases import TAKEOVER_US
from tests.contract.targets import SECRET, target_of
from tests.kit.cluster import PATIENCE_S, cluster, job, target, wait_for
from tests.kit.cluster_runs import cancel, create, final_status, trigger
from tests.kit.machines import open_site
from tests.kit.workers import WorkerProcess

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


@pytest.fixture
def nodes(tmp_path, monkeypatch):
    monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
    with cluster(tmp_path, 3) as started:
        wait_for(lambda: all(row["http_address"] for row in started.leader().status()["nodes"]))
        yield started


def transfer(nodes):
    former = nodes.leader()

    def has_moved():
        former.request("POST", "/api/v1/cluster/transfer", json={"to": None})
        return nodes.leader() is not former

    wait_for(has_moved)


def start_request(node, sink, **fields):
    document = job(
        f"j{token_hex(4)}", sink.url, schedule="@every 24h", **{"timeout": "5m"} | fields
    )
    return trigger(node, node.request("POST", "/api/v1/jobs", json=document)["id"])


@contextmanager
def slow_work(node, folder, sql, ssh, *, has_command=True):
    """Keep work of each kind in flight during the block, and check that each happened once."""
    name = f"w{token_hex(4)}"
    starts, end = folder / name, folder / f"{name}.end"
    starts.touch()
    script = f"echo >> {starts}; until [ -e {end} ]; do sleep 0.2; done"
    sql.ask(f"CREATE SEQUENCE {name}")  # it also counts statements that are rolled back
    statement = (
        f"DO $$ BEGIN PERFORM nextval('{name}'); "
        f"WHILE NOT EXISTS (SELECT 1 FROM runs r WHERE r::text LIKE '%{name}%') "
        "LOOP PERFORM pg_sleep(0.2); END LOOP; END $$"
    )
    documents = [
        sql.job(statement),
        {"dispatch": {"type": "ssh", "ssh": {"url": ssh.url(), "run": script}}},
    ] * 2
    documents += [{"dispatch": {"type": "command", "command": {"run": script}}}] * has_command
    with target() as sink:

        def received_once():
            statements = sql.ask(f"SELECT last_value FROM {name}")[0]
            return (len(sink.arrivals), statements, len(starts.read_text())) == (
                2,
                2,
                2 + has_command,
            )

        sink.may_respond.clear()
        runs = [trigger(node, create(node, document, timeout="5m")) for document in documents]
        runs += [start_request(node, sink), start_request(node, sink, guarantee="at_most_once")]
        try:
            wait_for(received_once)
            yield
            assert [cancel(node, run) for run in runs[:2]] == ["cancelled"] * 2
        finally:
            sink.may_respond.set()
            end.touch()
            sql.ask(f"INSERT INTO runs VALUES ('{name}')")
        assert {final_status(node, run) for run in runs[2:]} == {"success"}
        assert received_once()


@pytest.mark.external
def test_targets_get_slow_work_once_through_every_planned_handover(nodes, tmp_path_factory):
    folder = tmp_path_factory.mktemp
    nodes.leader().request("POST", "/api/v1/secrets", json={"name": "a", "value": SECRET})
    with target_of("sql", folder("sql")) as sql, target_of("ssh", folder("ssh")) as ssh:
        with slow_work(nodes.leader(), folder("work"), sql, ssh):
            for _ in range(3):
                transfer(nodes)

        for command in (False, True, True):  # a rolling restart, always of the leader
            former = nodes.leader()
            with slow_work(nodes.followers()[0], folder("work"), sql, ssh, has_command=command):
                former.process.terminate()
                wait_for(lambda former=former: nodes.leader() is not former)
            assert former.process.wait(PATIENCE_S) == 0
            wait_for(former.start().healthy)

        former, other = nodes.leader(), nodes.followers()[0]
        command = [sys.executable, "-m", "app.cli.main", "--url", other.url, "cluster", "leave"]
        with ExitStack() as stack, slow_work(other, folder("work"), sql, ssh, has_command=False):
            leave = stack.enter_context(
                subprocess.Popen([*command, former.name], stderr=subprocess.PIPE)
            )
            for _ in range(4):  # longer than a lease lasts without renewal
                assert b"is still finishing 6 runs" in leave.stderr.readline()
            stack.callback(leave.communicate)
        assert leave.returncode == 0


def test_a_former_leader_follows_the_redirect_of_its_request(nodes):
    node = nodes.leader()
    with target() as sink:
        sink.may_respond.clear()
        webhook = {"url": f"{sink.url}/see-other", "method": "POST", "follow_redirects": True}
        run = start_request(node, sink, webhook=webhook)
        wait_for(lambda: sink.arrivals)
        transfer(nodes)
        with target() as other:  # the new leader sends only after it has leased the first request
            assert final_status(node, start_request(node, other)) == "success"
        sink.may_respond.set()
        assert final_status(node, run) == "success"
        assert [arrival.path for arrival in sink.arrivals] == ["/see-other", "/result"]


def test_a_short_pause_of_the_leader_repeats_no_request(nodes):
    former, other = nodes.leader(), nodes.followers()[0]
    with target() as sink:
        sink.may_respond.clear()
        run = start_request(other, sink)
        wait_for(lambda: sink.arrivals)
        epoch = other.status()["epoch"]
        os.kill(former.pid, signal.SIGSTOP)
        try:
            wait_for(lambda: other.status()["epoch"] > epoch)
            with target() as second:  # the new leader sends only after it has leased the request
                assert final_status(other, start_request(other, second)) == "success"
        finally:
            os.kill(former.pid, signal.SIGCONT)
        sink.may_respond.set()
        assert final_status(other, run) == "success"
        assert len(sink.arrivals) == 1


def test_a_paused_leader_keeps_its_request_when_it_catches_up_from_a_snapshot(tmp_path):
    with cluster(tmp_path, 3, snapshot_threshold=5) as nodes, target() as sink:
        wait_for(lambda: all(row["http_address"] for row in nodes.leader().status()["nodes"]))
        former, other = nodes.leader(), nodes.followers()[0]
        sink.may_respond.clear()
        run = start_request(other, sink)
        wait_for(lambda: sink.arrivals)
        epoch = other.status()["epoch"]
        os.kill(former.pid, signal.SIGSTOP)
        try:
            wait_for(lambda: other.status()["epoch"] > epoch)
            with target() as second:
                for _ in range(6):
                    assert final_status(other, start_request(other, second)) == "success"
        finally:
            os.kill(former.pid, signal.SIGCONT)
        time.sleep(TAKEOVER_US / 1e6 + 3)  # only a renewed lease lasts this long
        sink.may_respond.set()
        assert final_status(other, run) == "success"
        assert len(sink.arrivals) == 1


def is_stopped(pid):
    statuses = Path(f"/proc/{pid}/task").glob("*/status")
    return all("State:\tT" in status.read_text() for status in statuses)


def test_a_response_that_arrived_during_a_pause_is_no_timeout(tmp_path):
    with cluster(tmp_path, 1) as nodes, target() as sink:
        node = nodes.leader()
        sink.may_respond.clear()
        run = start_request(node, sink, timeout="3s")
        wait_for(lambda: sink.arrivals)
        os.kill(node.pid, signal.SIGSTOP)
        try:
            wait_for(lambda: is_stopped(node.pid), what="the signal has reached every thread")
            sink.may_respond.set()
            time.sleep(4)  # past the timeout
        finally:
            os.kill(node.pid, signal.SIGCONT)
        assert final_status(node, run) == "success"
        assert len(sink.arrivals) == 1


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP])
def test_the_request_of_a_failed_leader_is_repeated(nodes, fault):
    former, other = nodes.leader(), nodes.followers()[0]
    with target() as sink:
        sink.may_respond.clear()
        run = start_request(other, sink)
        wait_for(lambda: sink.arrivals)
        os.kill(former.pid, fault)
        wait_for(lambda: len(sink.arrivals) == 2)
        sink.may_respond.set()
        former.process.kill()
        assert final_status(other, run) == "success"


def test_a_request_that_never_ends_does_not_keep_nodes_from_stopping(nodes, monkeypatch):
    with target() as sink:
        sink.may_respond.clear()
        start_request(former := nodes.leader(), sink)
        wait_for(lambda: sink.arrivals)
        former.process.terminate()
        wait_for(lambda: "waiting for running commands and requests" in former.log())
        others = [node for node in nodes.nodes if node is not former]
        assert [node.stop() for node in others] == [0, 0]
        assert former.process.wait(PATIENCE_S) == 0  # no cluster is waiting for its result

        monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__DRAIN_TIMEOUT", "1s")
        nodes.start()
        wait_for(lambda: len(sink.arrivals) == 2)
        assert nodes.leader().stop() == 0
        wait_for(lambda: len(sink.arrivals) == 3)
        sink.may_respond.set()


def test_a_stop_that_ends_in_sigkill_loses_no_run(nodes):
    former, other = nodes.leader(), nodes.followers()[0]
    with target() as sink:
        sink.may_respond.clear()
        run = start_request(other, sink)
        wait_for(lambda: sink.arrivals)
        former.process.terminate()
        wait_for(lambda: "waiting for running commands and requests" in former.log())
        former.kill()
        wait_for(former.start().healthy)
        wait_for(lambda: len(sink.arrivals) == 2)
        sink.may_respond.set()
        assert final_status(former, run) == "success"


def test_a_newly_installed_worker_replaces_a_connected_one(nodes, tmp_path):
    with ExitStack() as stack:
        old = WorkerProcess(tmp_path / "old", "w", nodes.leader()).start()
        stack.callback(old.stop)
        wait_for(lambda: "worker registered" in old.log())
        new = WorkerProcess(tmp_path / "new", "w", nodes.leader()).start()
        stack.callback(new.stop)
        wait_for(lambda: "worker registered" in new.log() and "name is taken" in old.log())


def test_a_worker_keeps_its_name_from_a_clone_and_leaves_a_frozen_node(nodes, tmp_path):
    first, second = nodes.followers()
    original = WorkerProcess(tmp_path / "original", "w", first).start()
    wait_for(lambda: "worker registered" in original.log() and nodes.settled())
    shutil.copytree(tmp_path / "original", tmp_path / "clone", ignore=lambda *_: ["worker.log"])
    clone = WorkerProcess(tmp_path / "clone", "w", second, first).start()
    try:
        wait_for(lambda: "another process is connected as the worker w" in clone.log())
        assert "name is taken" not in original.log()
        original.kill()
        wait_for(lambda: "worker registered" in clone.log())
        clone.kill()
        clone.start()
        wait_for(lambda: clone.log().count("worker registered") == 2)
        os.kill(second.pid, signal.SIGSTOP)
        command = {"run": "true", "labels": {"pool": "test"}}
        run = trigger(first, create(first, {"dispatch": {"type": "command", "command": command}}))
        assert final_status(first, run) == "success"
        assert "the node does not respond" in clone.log()
    finally:
        os.kill(second.pid, signal.SIGCONT)
        clone.stop()


def test_a_node_with_the_leaders_name_leaves_its_registration_alone(nodes):
    leader, (mistaken, other) = nodes.leader(), nodes.followers()
    for name in (leader.name, mistaken.name):
        mistaken.name = name
        mistaken.stop()
        wait_for(mistaken.start().healthy)
        wait_for(nodes.settled)
    assert leader.http in [row["http_address"] for row in other.status()["nodes"]]


def test_a_transfer_to_a_node_that_never_started_is_refused(tmp_path):
    with open_site(tmp_path) as site:
        leader = site.machine("n1").init()
        assert site.machine("n2").join(leader.printed_token(), "--no-start").wait() == 0
        with pytest.raises(AssertionError, match="cannot become leader"):
            leader.request("POST", "/api/v1/cluster/transfer", json={"to": "n2"})
        assert leader.status()["is_leader"]
