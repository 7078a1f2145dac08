"""Backing up a cluster during failover, and restoring it with the manual's commands."""

from __future__ import annotations

import json
import re
import shlex
import shutil
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest
from typer.testing import CliRunner

from app.cli.serve import app as chronos
from app.features.backups.messages import StorageLocation
from app.features.backups.restore import restore
from app.features.backups.storage import Storage
from app.node.datadir import KEYS
from engine.core.clock import SystemClock, rfc3339
from tests.cluster.job_load import start_jobs, stop_jobs, wait_until_caught_up
from tests.kit.certificates import Authority
from tests.kit.cluster import HTTP, ROOT, Cluster, Node, Target, cluster, job, target, wait_for
from tests.kit.features.backups import back_up, history_hash, job_names, wait_until_verified
from tests.kit.servers.ministack import KEY, REGION, SECRET, Ministack

pytestmark = [pytest.mark.cluster, pytest.mark.external]
MANUAL = ROOT / "docs" / "operations" / "backup-and-restore.md"
BUCKET, FOLDER = "company-backups", "chronos"
JOBS = 3
API_KEY = "a-key-of-the-restored-cluster"
LOGIN = {"user": "ann", "password": "a password from before"}


@dataclass
class LostCluster:
    """The remains of a lost cluster: backups, the key file and a crashed node's volume."""

    nodes: list[Node]
    survivor: Node
    killed: Node
    folder: Path
    bucket: StorageLocation
    before_mistake_us: int
    sink: Target

    @property
    def key_file(self):
        return self.survivor.data_dir / KEYS


def populate(node, sink):
    node.request("POST", "/api/v1/users", json={"name": "ann", "roles": ["admin"]})
    node.request("PUT", "/api/v1/users/ann/-/password", json={"password": LOGIN["password"]})
    node.request("POST", "/api/v1/secrets", json={"name": "hook", "value": "opened"})
    private = job("private", f"{sink.url}/${{secret:hook}}", enabled=False)
    node.request("POST", "/api/v1/jobs", json=private)


@pytest.fixture(scope="module")
def lost(tmp_path_factory):
    root = tmp_path_factory.mktemp("lost")
    with ExitStack() as stack:
        s3 = Ministack(root, Authority(root / "tls").issue("aws")).start()
        stack.callback(s3.stop)
        url, region = f"http://127.0.0.1:{s3.port}", {"LocationConstraint": REGION}
        s3.client("s3").create_bucket(Bucket=BUCKET, CreateBucketConfiguration=region)
        bucket = StorageLocation(
            path=f"{BUCKET}/{FOLDER}", endpoint=url, region=REGION, key=KEY, secret=SECRET
        )
        sink = stack.enter_context(target())
        environment = stack.enter_context(pytest.MonkeyPatch.context())
        environment.setenv("AWS_EC2_METADATA_DISABLED", "true")
        environment.setenv("CHRONOS_CLUSTER__BACKUP_FOLDERS", f'["{root}"]')
        with cluster(root, 3) as nodes:
            leader = nodes.leader()
            populate(leader, sink)
            server = {"url": url, "auth": "aws", "username": KEY, "password": SECRET}
            connection = {"name": "s3", "scope": f"{REGION}/s3", **server}
            leader.request("POST", "/api/v1/connections", json=connection)
            backup = {"name": "night", "place": bucket.path, "connection": "s3"}
            leader.request("POST", "/api/v1/backups", json=backup)
            start_jobs(nodes, sink.url, JOBS)
            since = back_up(nodes, "night")["since"]
            killed = nodes.leader()
            killed.kill()
            assert back_up(nodes, "night")["since"] == since
            stop_jobs(nodes, JOBS)

            leader = nodes.leader()
            before_mistake_us = SystemClock().now_us()
            leader.request("POST", "/api/v1/jobs", json=job("mistake", sink.url, enabled=False))
            back_up(nodes, "night")
            leader.request("DELETE", "/api/v1/backups/night")
            shared = {"name": "shared", "place": str(root / "shared")}
            leader.request("POST", "/api/v1/backups", json=shared)
            wait_until_verified(leader, "shared")
            wait_for(nodes.settled, what="the others at the same index")
        # The restored nodes must not write new backups into that folder.
        environment.delenv("CHRONOS_CLUSTER__BACKUP_FOLDERS")
        yield LostCluster(
            nodes.nodes, leader, killed, root / "shared", bucket, before_mistake_us, sink
        )


def run_from_manual(start, replacements, *options):
    """Run the manual's command that begins with `start`, substituting the test's paths."""
    (line,) = re.findall(rf"^{re.escape(start)} .*", MANUAL.read_text(), re.MULTILINE)
    arguments = [
        str(replacements.get(argument, argument)) for argument in shlex.split(line, comments=True)
    ]
    assert set(map(str, replacements.values())) <= set(arguments)
    result = CliRunner().invoke(chronos, [*arguments[1:], *options])
    assert result.exit_code == 0, result.output
    return result.output


@pytest.fixture
def restored(tmp_path, monkeypatch):
    """The new cluster, to which a test adds its nodes. It requires authentication."""
    monkeypatch.setenv("CHRONOS_AUTH__TYPE", "api_key")
    monkeypatch.setenv("CHRONOS_AUTH__KEYS", json.dumps([{"name": "ops", "key": API_KEY}]))
    monkeypatch.setitem(HTTP.headers, "Authorization", f"Bearer {API_KEY}")
    nodes = Cluster(tmp_path, 0)
    yield nodes
    nodes.stop()


def start_alone(nodes, former, data_dir, *flags):
    node = Node(former.name, data_dir, former.http, former.raft, flags=flags)
    nodes.nodes.append(node.start())
    wait_for(node.healthy, what=f"the restored node: {data_dir}")
    return node


def log_in(node):
    return HTTP.post(f"{node.url}/api/v1/auth/login", json=LOGIN, timeout=60)


def check_usable(node, sink):
    """Check that old passwords and secrets work, and that new secrets can be stored."""
    wait_for(lambda: log_in(node).status_code != 503, what=f"{node.name} has the key")
    assert log_in(node).status_code == 200
    node.request("POST", "/api/v1/secrets", json={"name": f"new-{node.name}", "value": "v"})
    node.request("GET", "/api/v1/plugins")
    run = node.request("POST", "/api/v1/jobs/default%2Fprivate/trigger?wait=60s")
    assert [arrival.path for arrival in sink.arrivals if arrival.key == run["id"]] == ["/opened"]


def test_the_restored_history_equals_that_of_the_nodes_that_kept_running(lost, tmp_path):
    entry = restore(Storage(lost.bucket, tmp_path), tmp_path / "restored").entry
    copy = shutil.copytree(lost.survivor.data_dir, tmp_path / "survivor")
    assert history_hash(tmp_path / "restored", entry) == history_hash(copy, entry)


def test_a_node_restored_from_a_folder_raises_an_alarm_until_it_has_the_key(
    lost, restored, tmp_path
):
    data_dir = tmp_path / "data"
    paths = {"/mnt/backups/chronos": lost.folder, "/var/lib/chronos": data_dir}
    run_from_manual("chronos restore /mnt/backups/chronos", paths, "--without-secrets")
    node = start_alone(restored, lost.nodes[0], data_dir)

    def key_alarms():
        public = HTTP.get(f"{node.url}/health").json()["data"]["alarms"]
        return [alarm for alarm in (*public, *node.status()["alarms"]) if KEYS in alarm]

    wait_for(lambda: len(key_alarms()) == 2, what="the alarm, in the status and without a login")
    assert KEYS in log_in(node).json()["error"]["message"]

    shutil.copy(lost.key_file, data_dir)
    wait_for(lambda: not key_alarms(), what="the node loads the key")
    check_usable(node, lost.sink)
    assert "mistake" in job_names(node)


def test_a_node_restored_from_s3_to_a_point_in_time_grows_to_three(
    lost, restored, tmp_path, monkeypatch
):
    monkeypatch.setenv("AWS_ENDPOINT_URL", lost.bucket.endpoint)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", KEY)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)
    monkeypatch.setenv("AWS_REGION", REGION)
    data_dir = tmp_path / "data"
    data_dir.mkdir()
    shutil.copy(lost.key_file, data_dir)
    values = {"2026-12-24T06:00Z": rfc3339(lost.before_mistake_us), "/var/lib/chronos": data_dir}
    output = run_from_manual(f"chronos restore s3://{BUCKET}/{FOLDER} --data-dir", values)
    assert "warning" not in output

    first = start_alone(restored, lost.nodes[0], data_dir, "--standby")
    assert log_in(first).status_code == 200
    assert {"private", "mistake"} & job_names(first) == {"private"}
    first.request("DELETE", "/api/v1/backups/night")  # the other tests read that bucket
    first.request("POST", "/api/v1/cluster/release", json={"from_now": True})
    first.flags = ()
    past = first.executions()

    for former in lost.nodes[1:]:
        new = Node(former.name, tmp_path / former.name, former.http, former.raft)
        new.peers = [node.raft for node in restored.nodes]
        leader = restored.leader()
        leader_last = [*restored.followers(), leader]
        restored.nodes.append(new.start())
        for node in leader_last:
            assert node.stop() == 0
            node.peers.append(new.raft)
            node.start()
        for node in restored.nodes:
            wait_until_caught_up(restored, node)
    wait_for(restored.settled, what="the new nodes have the history")
    assert past
    assert new.executions() == past

    def has_keys(node):
        path, key_ids = node.data_dir / KEYS, json.loads(lost.key_file.read_text())
        return path.exists() and all(key_id in path.read_text() for key_id in key_ids)

    wait_for(lambda: all(map(has_keys, restored.nodes)), what="the new nodes fetch the key")
    wait_for(
        lambda: [member["voter"] for member in new.status()["nodes"]] == [True] * 3,
        what="the new nodes vote",
    )
    first.kill()
    wait_for(restored.settled, what="the two remaining nodes agree")
    check_usable(restored.leader(), lost.sink)


def test_a_volume_snapshot_of_one_node_starts_as_a_cluster_of_one(lost, restored, tmp_path):
    """This is the Helm chart's backup: a crash-consistent volume, including the key file."""
    data_dir = shutil.copytree(lost.killed.data_dir, tmp_path / "volume")
    result = CliRunner().invoke(chronos, ["recover", "--data-dir", str(data_dir), "--force"])
    assert result.exit_code == 0, result.output
    node = start_alone(restored, lost.killed, data_dir, "--standby")
    node.request("DELETE", "/api/v1/backups/night")
    node.request("POST", "/api/v1/cluster/release", json={"from_now": True})
    check_usable(node, lost.sink)
