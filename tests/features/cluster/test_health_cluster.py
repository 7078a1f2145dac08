"""Tests the messages that a channel receives when real nodes die, restart, join and leave."""

import json

import pytest

from tests.cluster.job_load import remove_member
from tests.kit.cluster import Node, cluster, free_ports, wait_for
from tests.kit.loop import Loop
from tests.kit.machines import open_site
from tests.kit.receiver import receiver
from tests.kit.relay import Relay

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

DELAY = "CHRONOS_CLUSTER__ABSENCE_ALARM"


def alarms(node):
    return [(alarm["code"], alarm["subject"]) for alarm in node.status()["alarm_details"]]


def events(received):
    messages = (json.loads(body) for _, _, body in received)
    return list(dict.fromkeys((message["event"], message["title"]) for message in messages))


def add_channel(node, host):
    node.request("POST", "/api/v1/channels", json={"name": "ops", "address": f"http://{host}"})


def test_a_dead_node_has_one_incident_until_it_is_removed(tmp_path, monkeypatch):
    monkeypatch.setitem(Node.environment, DELAY, "5s")
    with receiver() as (host, received), cluster(tmp_path, 3) as nodes:
        dead = nodes.leader()
        wait_for(lambda: dead.status()["cluster_id"] and not alarms(dead))
        add_channel(dead, host)
        dead.kill()
        title = f"the node {dead.name} is unreachable"
        wait_for(lambda: b"the next failure stops all jobs" in b"".join(r[2] for r in received))

        monkeypatch.setitem(Node.environment, DELAY, "1h")  # so only the incident remembers it
        survivors = nodes.up()
        nodes.stop()
        for node in survivors:
            node.start()
        for node in survivors:
            wait_for(node.healthy)
            assert alarms(node) == [("node_unreachable", dead.name)]
        leader = nodes.leader()
        wait_for(lambda: sum(n["failing_tasks"] == [] for n in leader.status()["nodes"]) == 2)
        assert alarms(leader) == [("node_unreachable", dead.name)]
        assert events(received) == [("incident.opened", title)]

        remove_member(leader, dead.name)
        wait_for(lambda: ("incident.resolved", title) in events(received))


def test_a_followers_alarm_is_sent_but_not_a_removal_or_a_restart(tmp_path):
    with receiver() as (host, received), cluster(tmp_path, 4) as nodes:
        leader = nodes.leader()
        wait_for(lambda: leader.status()["cluster_id"])
        add_channel(leader, host)
        leaving, damaged, _ = nodes.followers()
        remove_member(leader, leaving.name)
        wait_for(lambda: "was removed from the cluster" in leaving.log())
        leaving.stop()
        damaged.stop()
        next(damaged.data_dir.rglob("*.duckdb")).write_bytes(b"damaged" * 10_000)
        wait_for(damaged.start().healthy)
        wait_for(lambda: received)
        for node in nodes.up():
            wait_for(lambda node=node: alarms(node))
            assert {code for code, _ in alarms(node)} == {"file_quarantined"}
        ((_, title),) = events(received)
        assert f"quarantined on {damaged.name}" in title


def test_a_node_stays_a_learner_while_its_api_is_unreachable(tmp_path, monkeypatch, request):
    monkeypatch.setitem(Node.environment, DELAY, "3s")
    with open_site(tmp_path) as site:
        first, (port,) = site.machine("n1").init(), free_ports(1)
        monkeypatch.setitem(Node.environment, "CHRONOS_SERVER__HTTP__LISTEN", f"127.0.0.1:{port}")
        second = site.machine("n2").join(first.printed_token())
        wait_for(lambda: f"at its API address {second.http}" in str(first.status()["alarms"]))
        assert first.voters() == {"n1"}

        loop = Loop()
        request.addfinalizer(loop.close)
        relay = Relay(loop, port, port=int(second.http.partition(":")[2]))
        request.addfinalizer(relay.cut)
        wait_for(lambda: first.voters() == {"n1", "n2"} and not alarms(first))
