"""`chronosctl cluster restart` on real nodes, and the alarm when no restart follows a change."""

import pytest

from tests.kit.cluster import job, target, wait_for
from tests.kit.features.setup import control, restart

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


def starts(node):
    return node.log().count("node started")


def restart_alarms(node):
    alarms = node.status()["alarm_details"]
    return [alarm["message"] for alarm in alarms if alarm["code"] == "restart_needed"]


def test_a_change_restarts_each_node_once_and_the_leader_last(nodes, tmp_path):
    first = nodes[0]
    assert first.status()["leader"] == "n1"
    with target() as server:
        first.request("POST", "/api/v1/jobs", json=job("tick", server.url))
        wait_for(lambda: server.arrivals)
        output = control(first, f"settings set cluster.backup_folders={tmp_path}/b --restart")
        count = len(server.arrivals)
        wait_for(lambda: len(server.arrivals) > count)
        times = [arrival.scheduled for arrival in server.arrivals]
    assert output.index("n2 is back") < output.index("restarting n3")
    assert output.index("n3 is back") < output.index("restarting n1") < output.index("n1 is back")
    assert [starts(node) for node in nodes] == [2, 2, 2]
    assert len(times) == len(set(times))
    assert first.request("GET", "/api/v1/executions?status=skipped")["executions"] == []
    for node in nodes:
        assert node.request("GET", "/api/v1/backups/-/folders")["folders"] == [f"{tmp_path}/b"]


def test_a_restart_stops_at_a_node_that_is_down_or_would_not_start(nodes):
    first, second, third = nodes
    third.stop()
    assert "n3 does not respond" in control(first, "restart --timeout 1s")
    third.start().wait_until_healthy()
    restart(second, {})
    (second.home / "node.yaml").write_text("schedular: {}")
    assert "n2 would not start" in control(first, "restart")
    assert [starts(node) for node in nodes] == [1, 1, 1]

    (second.home / "node.yaml").write_text("server: {http: {listen: '127.0.0.1:0'}}")
    output = control(first, "restart --timeout 10s")
    assert "n2 has not come back within 10s" in output
    assert "not restarted: n1, n3" in output
    assert (starts(first), starts(third)) == (1, 1)


def test_one_alarm_follows_if_no_node_restarts(nodes):
    first, second, _ = nodes
    control(first, "settings set cluster.absence_alarm=1s --restart")
    wait_for(lambda: not restart_alarms(second))  # that restart may outlast the new delay
    assert "chronosctl cluster restart" in control(first, "settings set cluster.memory_limit=2GiB")
    assert not restart_alarms(second)
    (message,) = wait_for(lambda: restart_alarms(second))
    assert "n1, n2, n3" in message
    assert "cluster.memory_limit" in message
