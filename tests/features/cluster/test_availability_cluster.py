"""Tests what real nodes serve and report while they catch up, and when a certificate expires."""

from __future__ import annotations

import json
import shutil
from datetime import timedelta
from pathlib import Path

import httpx
import pytest
from typer.testing import CliRunner
from websockets.exceptions import InvalidStatus
from websockets.sync.client import connect

from app.cli import main, serve
from app.sdk.chronos_client.course import UNPROCESSED_HEADER
from engine.core.certificates import pinned_client_context
from tests.kit.certificates import Authority
from tests.kit.cluster import HTTP, PATIENCE_S, Cluster, Node, wait_for
from tests.kit.cluster_runs import BATCH, import_batch
from tests.kit.workers import WorkerProcess

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

KEY = "a-key-from-the-configuration-file-0123456789"
ADMIN = {"Authorization": f"Bearer {KEY}"}
STATUS = "/api/v1/cluster/status"


def configure(node: Node, **sections: object) -> None:
    file = node.data_dir.with_suffix(".json")
    file.write_text(json.dumps(sections))
    node.flags = ("--config", str(file))


def is_alive(node: Node) -> bool:
    try:
        return HTTP.get(f"{node.url}/live").is_success
    except httpx.HTTPError:
        return False


def test_an_empty_node_refuses_requests_until_it_has_everything(
    tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    nodes = Cluster(tmp_path, 3)
    request.addfinalizer(nodes.stop)
    empty, *others = nodes.nodes
    auth = {"type": "api_key", "keys": [{"name": "admin", "key": KEY}]}
    for node in nodes.nodes:
        configure(node, auth=auth, cluster={"raft": {"secret": KEY}})
        node.start()
    wait_for(lambda: all(node.healthy() for node in nodes.nodes))
    headers = ADMIN | {"Idempotency-Key": "import"}
    empty.request("POST", "/api/v1/history/import", json=import_batch(0), headers=headers)
    key = empty.request(
        "POST", "/api/v1/keys", json={"name": "w", "roles": ["worker"]}, headers=ADMIN
    )
    stored = {"Authorization": f"Bearer {key['secret']}"}
    worker = WorkerProcess(tmp_path, "w", empty)
    worker.start("--discover-nodes", CHRONOS_API_KEY=key["secret"])
    request.addfinalizer(worker.kill)
    output, members = tmp_path / "output", tmp_path / "w" / "nodes.txt"
    script = f"exec >> {output}; echo start; until [ -e {output}.go ]; do sleep 0.1; done; echo end"
    command = {"type": "command", "command": {"run": script, "labels": {"pool": "test"}}}
    job = {
        "name": "once",
        "schedule": "@yearly",
        "enabled": False,
        "timeout": "1h",
        "guarantee": "at_most_once",
        "dispatch": command,
    }
    empty.request("POST", "/api/v1/jobs", json=job, headers=ADMIN | {"Idempotency-Key": "job"})
    empty.request(
        "POST", "/api/v1/jobs/default/once/trigger", headers=ADMIN | {"Idempotency-Key": "run"}
    )
    wait_for(lambda: output.exists() and members.exists(), what="the command runs")
    wait_for(lambda: set(members.read_text().split()) == {node.url for node in nodes.nodes})
    for node in nodes.nodes:
        node.kill()
    shutil.rmtree(empty.data_dir)
    empty.start()

    wait_for(lambda: is_alive(empty))
    status = empty.request("GET", STATUS, headers=ADMIN)
    assert status["nodes"][0]["progress"].startswith("waiting for a leader")
    for path in (STATUS, "/api/v1/jobs"):
        response = HTTP.get(empty.url + path, headers=stored, timeout=PATIENCE_S)
        assert (response.status_code, response.headers[UNPROCESSED_HEADER]) == (503, "true")
    with pytest.raises(InvalidStatus, match="503"):
        connect(f"ws://{empty.http}/api/v1/rooms/any", proxy=None, open_timeout=PATIENCE_S)
    assert "chronos_ready 0" in HTTP.get(f"{empty.url}/metrics", headers=ADMIN).text

    wait_for(
        lambda: "cannot serve requests" in worker.log(), what="the worker tries the empty node"
    )
    output.with_suffix(".go").touch()
    wait_for(lambda: output.read_text() == "start\nend\n", what="the command ends by itself")

    for node in others:
        node.start()
    query = {"sql": "SELECT count(*) FROM executions WHERE job_name LIKE 'old-%'"}
    assert empty.request("POST", "/api/v1/sql", json=query, headers=ADMIN)["rows"] == [[BATCH]]

    wait_for(lambda: all(node.healthy() for node in others))

    def shows_no_lag(node: Node) -> bool:
        members = node.request("GET", STATUS, headers=ADMIN)["nodes"]
        return [(member["lag"], member["progress"]) for member in members] == [(0, None)] * 3

    wait_for(lambda: all(map(shows_no_lag, nodes.nodes)), what="every node shows every lag")
    for node in others:
        node.kill()
    wait_for(lambda: not empty.healthy())
    assert HTTP.get(f"{empty.url}/api/v1/jobs", headers=ADMIN).is_success


def test_an_expired_certificate_is_reported_until_it_is_renewed(
    tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    authority, nodes = Authority(tmp_path / "tls"), Cluster(tmp_path, 2)
    request.addfinalizer(nodes.stop)
    plain, secured = nodes.nodes
    cert, key = authority.issue("node", remaining=timedelta(hours=-1))
    configure(secured, server={"http": {"tls": {"cert_file": str(cert), "key_file": str(key)}}})
    plain.start()
    secured.start()
    wait_for(plain.healthy)
    alarm, url = f"a TLS certificate of {secured.name} expired at", f"https://{secured.http}"
    wait_for(lambda: alarm in str(plain.status()["alarms"]), what="the alarm on the other node")
    pinned = pinned_client_context(cert.read_text())
    metrics = httpx.get(f"{url}/metrics", verify=pinned, trust_env=False, timeout=PATIENCE_S)
    assert "chronos_certificate_expiring 1" in metrics.text
    runner = CliRunner(env={"CHRONOS_CA_FILE": str(authority.file)})
    checked = runner.invoke(serve.app, ["check-config", "--node-id", secured.name, *secured.flags])
    assert (checked.exit_code, alarm in checked.stderr) == (0, True)
    assert "renew the node's" in runner.invoke(main.app, ["--url", url, "job", "list"]).stderr
    assert runner.invoke(main.app, ["--url", f"{url},{plain.url}", "job", "list"]).exit_code == 0
    authority.issue("node")  # valid for one more day, which is half of its lifetime
    wait_for(lambda: "TLS" not in str(plain.status()["alarms"]), what="the end of the alarm")
