"""Runs the manual's procedures for inspecting a backup and rolling back an upgrade."""

import re
import shlex
import subprocess
from collections import Counter
from types import SimpleNamespace

import pytest

from engine.core.clock import SystemClock, rfc3339
from engine.core.version import LEVEL
from tests.kit.cluster import ROOT, job, target, wait_for
from tests.kit.features.backups import back_up, job_names, wait_until_verified
from tests.kit.machines import open_site
from tests.kit.releases import PREVIOUS_RELEASE, check_out
from tests.kit.servers.rclone import KEY, SECRET, RcloneS3

pytestmark = [pytest.mark.cluster, pytest.mark.external]


def follow(page, title, machine, values):
    """Run the commands of a section on a machine. A node that they start keeps running."""
    section = (ROOT / f"docs/operations/{page}.md").read_text().split(f"\n## {title}\n")[1]
    for line in re.search(r"```bash\n(.*?)```", section, re.DOTALL)[1].splitlines():
        program, *arguments = shlex.split(
            re.sub("|".join(values), lambda m: str(values[m[0]]), line)
        )
        if program != "chronos":
            subprocess.run([program, *arguments], check=True)
            continue
        machine.arguments = tuple(arguments)
        if arguments[0] == "serve":
            machine.start().wait_until_healthy()
        else:
            assert machine.start().wait() == 0, machine.log()


def start_payments(node, sink):
    document = job("pay", sink.url, missed_run_policy="execute_all", concurrency="allow")
    node.request("POST", "/api/v1/jobs", json=document)


def wait_for_payments(sink):
    count = len(sink.arrivals)
    wait_for(lambda: len(sink.arrivals) >= count + 3, what="more runs")


@pytest.fixture
def s3_url(tmp_path, monkeypatch):
    server = RcloneS3(tmp_path / "s3", "company-backups").start()
    url = f"http://127.0.0.1:{server.port}"
    variables = {"ENDPOINT_URL": url, "ACCESS_KEY_ID": KEY, "SECRET_ACCESS_KEY": SECRET}
    for name, value in (
        variables | {"REGION": "us-east-1", "EC2_METADATA_DISABLED": "true"}
    ).items():
        monkeypatch.setenv(f"AWS_{name}", value)
    yield url
    server.stop()


def test_inspect_a_backup_in_rclone_and_release_it(tmp_path, s3_url, monkeypatch):
    with open_site(tmp_path) as site, target() as sink:
        live, copy = site.machine("live").init(), site.machine("copy")
        server = {"url": s3_url, "auth": "aws", "username": KEY, "password": SECRET}
        live.request(
            "POST", "/api/v1/connections", json={"name": "s3", "scope": "us-east-1/s3", **server}
        )
        backup = {"name": "night", "place": "company-backups/chronos", "connection": "s3"}
        live.request("POST", "/api/v1/backups", json=backup)
        key = live.request("POST", "/api/v1/backups/night/-/recovery-key")["recovery_key"]
        monkeypatch.setenv("CHRONOS_RECOVERY_KEY", key)
        start_payments(live, sink)
        wait_until_verified(live, "night")
        at = rfc3339(SystemClock().now_us())
        wait_for_payments(sink)
        live.request("DELETE", "/api/v1/jobs/default%2Fpay")
        back_up(SimpleNamespace(leader=lambda: live), "night")

        values = {"yesterday 17:55": at, "/tmp/look": copy.data_dir}
        values |= {"127.0.0.1:8090": copy.http, "127.0.0.1:7090": copy.raft}
        follow("backup-and-restore", "Inspect a backup", copy, values)
        assert not job_names(live)
        copy.log_in((live.data_dir / "admin-password").read_text().strip())
        assert job_names(copy) == {"pay"}
        assert live.stop() == 0
        copy.request("POST", "/api/v1/cluster/release", json={})
        wait_for_payments(sink)
        assert max(Counter(arrival.key for arrival in sink.arrivals).values()) == 1


def test_roll_back_an_upgrade(tmp_path):
    with open_site(tmp_path) as site, target() as sink:
        node, second = site.machine("first"), site.machine("second")
        node.source = second.source = check_out(PREVIOUS_RELEASE, tmp_path / "release")
        node.init()
        start_payments(node, sink)
        assert node.stop() == 0
        values = {"node.tar.gz": tmp_path / "node.tar.gz", "/var/lib/chronos": node.data_dir}
        follow("backup-and-restore", "Back up a stopped node", node, values)
        node.source = ROOT
        node.run("serve").wait_until_healthy()
        wait_for(lambda: node.status()["cluster_level"] == LEVEL)
        node.request("POST", "/api/v1/jobs", json=job("later", sink.url, enabled=False))
        wait_for_payments(sink)
        assert node.stop() == 0

        node.source = second.source
        follow("upgrades", "Roll back an upgrade", node, values)
        node.request("POST", "/api/v1/cluster/release", json={"from_now": True})
        wait_for_payments(sink)
        assert max(Counter(arrival.key for arrival in sink.arrivals).values()) == 1
        second.join(node.create_token())
        wait_for(lambda: job_names(second.wait_until_healthy()) == {"pay"})
        assert second.status()["level"] < LEVEL
