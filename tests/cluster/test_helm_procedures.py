"""The manual's Kubernetes procedures, with the chart's pods as local processes."""

import shutil
import subprocess
import sys
from contextlib import closing

import pytest

from engine.core.ids import new_request_id
from engine.raft.membership import read_membership
from tests.kit.cluster import HTTP, PATIENCE_S, ROOT, job, target, wait_for
from tests.kit.forked_programs import forked_program
from tests.kit.local_pods import PATH, LocalRelease
from tests.kit.releases import PREVIOUS_RELEASE, check_out

pytestmark = [pytest.mark.external, pytest.mark.slow]

KEY = "an-administrators-api-key"


@pytest.fixture(scope="module")
def forked_path(tmp_path_factory):
    """A `PATH` on which `chronos` starts without importing its modules again."""
    folder = tmp_path_factory.mktemp("programs")
    with forked_program("chronos", folder):
        yield f"{folder}:{PATH}"


@pytest.fixture
def release(tmp_path, forked_path):
    config = {
        "auth": {"type": "api_key", "keys": [{"name": "ops", "key": KEY}]},
        "cluster": {"backup_folders": [str(tmp_path / "backups")]},
        "analytics": {"enabled": False},
    }
    with closing(LocalRelease(tmp_path, config=config)) as local:
        local.path = forked_path
        yield local


def call(node, path, document=None, method="GET"):
    """Return the data of a response, and repeat the request while the node is unavailable."""
    method, url = method if document is None else "POST", f"{node.url}/api/v1/{path}"
    headers = {"Authorization": f"Bearer {KEY}", "Idempotency-Key": new_request_id()}
    repeated = (409, 503) if method == "DELETE" else (503,)  # a member may be slow to respond

    def attempt():
        response = HTTP.request(method, url, json=document, headers=headers, timeout=PATIENCE_S)
        return response.status_code not in repeated and response

    return wait_for(attempt, what=path).raise_for_status().json()["data"]


def upgrade(release, nodes, **values):
    """Apply values, wait until exactly these nodes are ready voters, and return the cluster ID."""
    release.upgrade(nodes=nodes, **values)

    def cluster_id():
        assert not release.failures()
        if not all(node.healthy() for node in release.nodes[:nodes]):
            return None
        members = read_membership(release.nodes[0].data_dir / "raft").membership
        wanted = {node.raft for node in release.nodes[:nodes]}
        return members.voters == wanted >= set(members.known_peers) and members.cluster_id

    return wait_for(cluster_id, what=f"{nodes} nodes")


def wait_for_run(sink, path):
    seen = len(sink.arrivals)
    wait_for(lambda: path in {arrival.path for arrival in sink.arrivals[seen:]}, what=path)


def delete_volumes(nodes):
    for node in nodes:
        shutil.rmtree(node.data_dir.parent)


def test_scaling_needs_no_restart_and_reuses_old_volumes(release):
    with target() as sink:
        identity = upgrade(release, 1)
        call(release.nodes[0], "jobs", job("tick", f"{sink.url}/tick"))
        for nodes in (3, 5, 3, 1, 3):
            if nodes == 1:
                for name in ("chronos-2", "chronos-1"):
                    call(release.nodes[0], f"cluster/members/{name}", method="DELETE")
            assert upgrade(release, nodes) == identity
            assert call(release.nodes[nodes - 1], "jobs/default/tick")
            wait_for_run(sink, "/tick")


def test_the_chart_runs_a_pinned_image_of_the_last_release_until_it_is_upgraded(release, tmp_path):
    source = check_out(PREVIOUS_RELEASE, tmp_path / "image")
    program = source / "chronos"
    program.write_text(f'#!/bin/sh\ncd {source} && exec {sys.executable} -m app.cli.serve "$@"\n')
    program.chmod(0o755)
    with target() as sink:
        current_path, release.path = release.path, f"{source}:{PATH}"
        release.upgrade(nodes=3, image={"tag": PREVIOUS_RELEASE})
        wait_for(lambda: release.failures() or all(node.healthy() for node in release.nodes[:3]))
        assert not release.failures()
        call(release.nodes[0], "jobs", job("tick", f"{sink.url}/tick"))
        wait_for_run(sink, "/tick")

        release.path = current_path
        for node in release.nodes[:3]:
            release.kill(node.name)
            release.upgrade(image={"tag": ""})
            wait_for(node.healthy)
        assert upgrade(release, 3)
        wait_for_run(sink, "/tick")


def test_a_worker_runs_commands_with_a_workers_key(release, tmp_path):
    release.path = PATH  # the health check reads the command line of the installed program
    upgrade(release, 1)
    node, done = release.nodes[0], tmp_path / "done"
    key = call(node, "keys", {"name": "workers", "roles": ["worker"]})["secret"]
    release.secrets["worker"] = {"key": key}
    release.upgrade(workers={"enabled": True, "keySecret": "worker"})
    command = {"run": f"touch {done}", "labels": {"pool": "default"}}
    document = {"name": "touch", "schedule": "@every 1s", "enabled": True}
    call(node, "jobs", document | {"dispatch": {"type": "command", "command": command}})
    wait_for(done.exists, what="the command has run")

    check = [sys.executable, ROOT / "data/deploy/container/healthy"]
    for name, folder in (("worker", tmp_path), (node.name, node.data_dir)):
        variables = {"CHRONOS_CLUSTER__DATA_DIR": str(folder)}
        subprocess.run([*check, str(release.pid(name))], env=variables, check=True)


def test_a_backup_and_then_a_snapshot_are_each_restored_once(release, tmp_path):
    first, location = release.nodes[0], str(tmp_path / "backups/chronos")
    with target() as sink:
        original = upgrade(release, 1)
        call(first, "secrets", {"name": "path", "value": "decrypted"})
        call(first, "jobs", job("tick", sink.url + "/${secret:path}"))
        call(first, "backups", {"name": "night", "place": location})
        wait_for(lambda: call(first, "backups/night/-/status")["state"] == "kept", what="a backup")
        release.secrets["key"] = {"secrets.key": (first.data_dir / "secrets.key").read_text()}
        release.close()

        release.upgrade(restore={"backup": location, "keySecret": "key"})
        assert "data from before the restore" in wait_for(release.failures)
        release.close()
        delete_volumes([first])
        restored = upgrade(release, 3)
        wait_for_run(sink, "/decrypted")
        call(first, "jobs", job("later", f"{sink.url}/later"))
        release.kill(first.name)
        assert upgrade(release, 3) == restored != original

        release.close()  # the volume of a killed pod is what a snapshot contains
        delete_volumes(release.nodes[1:3])
        recovered = upgrade(release, 3, restore={"snapshot": "chronos-x7k2p"})
        release.kill(first.name)
        assert upgrade(release, 3) == recovered != restored
        wait_for_run(sink, "/later")
