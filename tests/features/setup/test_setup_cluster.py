"""`chronos init` and `chronos join` on real processes."""

import json
import os
import re
import shlex
import shutil
import time
from datetime import UTC, datetime, timedelta

import pytest

from app.config.certificates import renew_certificate
from app.config.load import load_config
from app.console.embedded import EmbeddedNode, is_healthy_node
from app.features.setup.protocol import Token
from tests.kit.certificates import Authority
from tests.kit.cluster import ROOT, target, wait_for
from tests.kit.features.backups import recovery_key_in
from tests.kit.features.setup import shell
from tests.kit.programs import require_program

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


def run_on_worker(node, file):
    command = {"run": f"touch {file}", "labels": {"pool": "batch"}}
    job = {
        "name": file.name,
        "schedule": "@yearly",
        "dispatch": {"type": "command", "command": command},
    }
    job_id = node.request("POST", "/api/v1/jobs", json=job)["id"]
    node.request("POST", f"/api/v1/jobs/{job_id}/trigger")
    wait_for(file.exists, what="the worker runs the command")


@pytest.mark.external
def test_the_manual_reaches_three_nodes_and_a_worker_in_five_commands(site, tmp_path):
    require_program("curl")
    page = (ROOT / "docs/getting-started/high-availability.md").read_text()
    section = page.partition("## Set up a cluster")[2].partition("\n#")[0]
    lines = "".join(re.findall(r"```bash\n(.*?) *```", section, re.DOTALL)).splitlines()
    assert len(lines) == 5
    first, second, third, worker = map(site.machine, ("n1", "n2", "n3", "worker"))
    for machine, line in zip(site.machines, lines, strict=False):
        filled = re.sub(r"(\w+)_TOKEN", lambda match: first.printed_token(match[1].lower()), line)
        _, *arguments = shlex.split(filled.replace("10.0.0.1", "127.0.0.1"), comments=True)
        # On one host, the nodes need their own names and ports.
        machine.run(*arguments, *(() if machine is worker else machine.identity()))
        first.wait_for_output("To add workers")
    login = lines[4].replace("10.0.0.1:8080", first.http)
    assert "is logged in" in shell(
        first, login.replace("~/.local/share/chronos/chronos-1", str(first.data_dir))
    )
    first.log_in((first.data_dir / "admin-password").read_text().strip())
    second.wait_until_healthy()
    third.wait_until_healthy()
    wait_for(lambda: first.voters() == {"n1", "n2", "n3"})
    run_on_worker(first, tmp_path / "before")
    assert not (worker.data_dir / "setup/ca.key").exists()

    lines = shell(first, "chronosctl job heartbeat backup --schedule @daily").splitlines()
    for line in (lines[1], lines[3]):
        output = shell(first, line.replace("@daily", "").replace("COMMAND", "true"))
        assert "certificate" not in output
    assert first.request("GET", "/api/v1/jobs/default/backup")["last_run"]

    laptop = site.machine("laptop")
    (trust,) = re.findall(r"chronosctl cluster trust .*", first.log())
    assert "another fingerprint" in shell(laptop, trust + "0")
    assert "not logged in" in shell(laptop, f"{trust} && chronosctl --url {first.url} job list")

    # The others restart without a valid token, and carry on without the first machine.
    name = Token.parse(first.printed_token()).name
    assert name in shell(first, "chronosctl cluster token list")
    assert "revoked" in shell(first, f"chronosctl cluster token revoke {name}")
    known_urls = worker.data_dir / "nodes.txt"
    wait_for(lambda: known_urls.exists() and third.url in known_urls.read_text())
    for machine in (worker, third, second, first):
        assert machine.stop() == 0
    second.start()
    third.run("serve").wait_until_healthy()
    worker.run("worker")
    run_on_worker(third, tmp_path / "after")

    successor = site.machine("n1").join(third.create_token(), "--replace").wait_until_healthy()
    assert successor.request("GET", "/api/v1/jobs/default/before")
    assert first.join(third.create_token()).wait() == 1
    assert "removed" in first.log()
    first.join(third.create_token(), "--replace", "--node-id", "n4").wait_until_healthy()
    assert list(first.data_dir.glob("previous/*/raft"))


def test_a_single_node_keeps_its_data_through_init_restarts_and_a_restore(site, monkeypatch):
    first, new = site.machine("first"), site.machine("new")
    with target() as sink:
        first.scheme = "http"
        first.run("serve", *first.identity()).wait_until_healthy()
        job = {"name": "tick", "schedule": "@every 1s", "webhook": {"url": sink.url}}
        first.request("POST", "/api/v1/jobs", json=job | {"enabled": True})
        old_run = wait_for(first.executions)[0]["id"]
        assert first.stop() == 0
        first.scheme = "https"
        token = first.init().printed_token()
        sink.arrivals.clear()
        wait_for(lambda: len(sink.arrivals) > 1, what="the job still runs")
        assert first.stop() == 0

        assert "chronos join" not in first.init().log()
        assert Token.parse(token).name in str(first.request("GET", "/api/v1/cluster/tokens"))
        assert first.stop() == 0

        # The console's node starts on it, here after the certificate has expired.
        with monkeypatch.context() as patch:
            patch.setenv("XDG_CONFIG_HOME", str(first.home / "config"))
            patch.setenv("CHRONOS_CLUSTER__DATA_DIR", str(first.data_dir))
            patch.setenv("CHRONOS_URL", "")
            renew_certificate(
                load_config(), datetime.fromtimestamp(time.time(), UTC) - timedelta(days=400)
            )
            embedded = EmbeddedNode(first.home)
            embedded.start()
            try:
                wait_for(lambda: is_healthy_node(first.url), what="a valid certificate")
                assert os.environ["CHRONOS_URL"] == first.url
            finally:
                embedded.stop()

        archive = str(first.home / "backup.tar.gz")
        assert first.run("backup", archive).wait() == 0, first.log()
        key = recovery_key_in(first.log())
        assert new.run("restore", archive, "--recovery-key", key).wait() == 0, new.log()
        new.http = first.http
        new.init().log_in((first.data_dir / "admin-password").read_text().strip())
        assert new.request("GET", f"/api/v1/executions/{old_run}")
        late = site.machine("late")
        assert late.join(token).wait() == 1
        assert "older than a restore" in late.log()


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_machines_join_a_cluster_that_was_configured_by_hand(site, tmp_path, scheme):
    first, second, worker = map(site.machine, ("first", "second", "worker"))
    first.scheme = second.scheme = scheme
    authority = Authority(tmp_path / "pki")

    def config(name, **settings):
        if scheme == "https":
            files = zip(("cert_file", "key_file"), map(str, authority.issue(name)), strict=True)
            settings["server"] = {"http": {"tls": dict(files)}}
        (tmp_path / name).write_text(json.dumps(settings))
        return "--config", str(tmp_path / name)

    site.headers["X-API-Key"] = "k" * 20
    auth = {"type": "api_key", "keys": [{"name": "ops", "key": "k" * 20}]}
    cluster = {"raft": {"secret": "s" * 20}, "backup_folders": [str(tmp_path / "backups")]}
    first.run("serve", *first.identity(), *config("first", auth=auth, cluster=cluster))
    token = first.wait_until_healthy().create_token()
    if scheme == "https":
        assert second.join(token).wait() == 1
        assert "needs one too" in second.log()
    assert second.join(token, "--no-start", *config("second")).wait() == 0, second.log()
    assert re.search(r"warning: .*: cluster\.backup_folders\n", second.log())
    for unwritten in (second.data_dir / "setup", second.data_dir):  # as if it was interrupted
        shutil.rmtree(unwritten)
        assert second.start().wait() == 0, second.log()
    second.run("serve").wait_until_healthy()
    if scheme == "https":
        assert worker.join(second.create_token("worker")).wait() == 1
        assert "set CHRONOS_CA_FILE" in worker.log()
        worker.environment = {"CHRONOS_CA_FILE": str(authority.file)}
        assert worker.join(second.create_token("worker"), "--no-start").wait() == 0
    worker.join(second.create_token("worker"), "--labels", "pool=batch")
    run_on_worker(second, tmp_path / "done")
    namesake = site.machine("worker")
    namesake.environment = worker.environment
    assert namesake.join(second.create_token("worker")).wait() == 1
    assert "already a worker" in namesake.log()
    assert namesake.join(second.create_token("worker"), "--replace", "--no-start").wait() == 0
    assert worker.wait() == 2, "the key of the replaced worker is deleted"
