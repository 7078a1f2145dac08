"""The warnings about a backup's location, and the error of a node with another UID."""

import os
import socket
import tempfile
from pathlib import Path

import pytest

from app.features.backups import location_check
from app.features.backups.messages import StorageLocation
from app.features.backups.storage import Storage, StorageAccessError
from engine.core.version import LEVEL
from tests.kit.cluster import HTTP, cluster, wait_for
from tests.kit.programs import require_root
from tests.kit.servers.rclone import KEY, SECRET, RcloneS3


@pytest.mark.parametrize(
    ("place", "warning"),
    [
        ("allowed/new", ""),
        ("elsewhere", "cluster.backup_folders"),
        ("allowed/file/new", "is not a directory"),
    ],
)
async def test_a_backup_is_saved_with_a_warning_about_an_unusable_directory(
    api_node, client, tmp_path, monkeypatch, place, warning
):
    allowed = tmp_path / "allowed"
    allowed.mkdir()
    (allowed / "file").touch()
    monkeypatch.setitem(vars(api_node.context.config.cluster), "backup_folders", (allowed,))
    backup = {"name": "night", "place": str(tmp_path / place)}
    response = await client.post("/api/v1/backups", json=backup)
    warnings = response.headers.get("X-Chronos-Warnings", "")
    assert (response.status_code, bool(warnings)) == (201, bool(warning))
    assert warning in warnings
    assert not (allowed / "new").exists()


@pytest.fixture(autouse=True)
def no_instance_metadata(monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@pytest.fixture
def s3_server(tmp_path):
    server = RcloneS3(tmp_path / "s3", "backups").start()
    yield server
    server.stop()


def connection(port, password=SECRET):
    server = {"url": f"http://127.0.0.1:{port}", "username": KEY, "password": password}
    return {"name": "s3", "auth": "aws", "scope": "us-east-1/s3", **server}


async def save_in_bucket(client, server, place):
    """Save a connection and a backup, and return the warnings."""
    assert (await client.post("/api/v1/connections", json=server)).is_success
    backup = {"name": "night", "place": place, "connection": "s3"}
    response = await client.post("/api/v1/backups", json=backup)
    assert response.status_code == 201
    return response.headers.get("X-Chronos-Warnings", "")


@pytest.mark.external
@pytest.mark.parametrize(
    ("place", "password", "warning"),
    [
        ("backups", SECRET, ""),
        ("backups/new", SECRET, ""),
        ("misspelt/new", SECRET, "the bucket misspelt does not exist"),
        ("backups/new", "wrong", "cannot use backups/new: "),
    ],
)
async def test_a_backup_is_saved_with_a_warning_about_an_unusable_bucket(
    client, s3_server, tmp_path, monkeypatch, place, password, warning
):
    monkeypatch.setattr(location_check, "BUCKET_TIMEOUT_S", 120)  # the machine may be busy
    warnings = await save_in_bucket(client, connection(s3_server.port, password), place)
    assert bool(warnings) == bool(warning)
    assert warning in warnings
    assert not any((tmp_path / "s3/buckets/backups").iterdir())


async def test_a_backup_is_saved_although_its_server_does_not_respond(client, monkeypatch):
    monkeypatch.setattr(location_check, "BUCKET_TIMEOUT_S", 0.5)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        server = connection(silent.getsockname()[1])
        assert "does not respond" in await save_in_bucket(client, server, "backups")


async def test_a_connection_that_is_applied_with_its_backup_is_not_reported_as_missing(client):
    documents = [
        {"kind": "connection", **connection(port=9)},
        {"kind": "backup", "name": "night", "place": "backups", "connection": "s3"},
    ]
    response = await client.post("/api/v1/apply", json={"documents": documents})
    assert (response.status_code, response.headers.get("X-Chronos-Warnings")) == (200, None)


@pytest.mark.cluster
@pytest.mark.external
def test_every_node_checks_a_bucket(s3_server, tmp_path):
    with cluster(tmp_path, 2) as nodes:
        (node,) = nodes.followers()
        wait_for(lambda: node.status()["cluster_level"] == LEVEL)
        node.request("POST", "/api/v1/connections", json=connection(s3_server.port))
        backup = {"kind": "backup", "name": "night", "place": "misspelt", "connection": "s3"}
        url = f"{node.url}/api/v1/apply?dry_run=true"
        response = HTTP.post(url, json={"documents": [backup]}, timeout=60)
        for each in nodes.nodes:
            assert f"{each.name} cannot use misspelt" in response.headers["X-Chronos-Warnings"]


@pytest.mark.external
def test_a_permission_failure_names_both_uids():
    require_root()
    # Other users cannot enter pytest's temporary directories.
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        os.chown(folder, 998, -1)
        storage = Storage(StorageLocation(path=folder), Path(folder))
        os.seteuid(997)
        try:
            with pytest.raises(StorageAccessError, match=r"belongs to UID 998, .* runs as UID 997"):
                storage.claim()
        finally:
            os.seteuid(0)
