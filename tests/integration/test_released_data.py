"""Tests that the data directory and backup of each release open with nothing lost.

The node's clock is ten years ahead, so the tests behave the same as the recordings age. The node
starts in standby, and its targets are changed to a test server before it may run anything.
"""

import hashlib
import json
from contextlib import contextmanager

import pytest
from typer.testing import CliRunner

from app.cli.serve import app as chronos
from app.node.datadir import unpack
from tests.kit.cluster import HTTP, Node, free_ports, target, wait_for
from tests.kit.releases import FOLDER, recorded

RELEASES = sorted(path.parent.name for path in FOLDER.glob("*/data"))
ARCHIVES = sorted(FOLDER.glob("*/data/*.tar.gz"))
"""Each release's data directory, its archive from `chronos backup`, and its continuous backup."""
WITHOUT_RESULTS = {("0.2.0", "node"), ("0.2.0", "backup")}
"""That release left results out of both kinds of backups."""
VOLATILE = {"total", "next_run", "last_used_at", "through", "last_at", "messages"}
"""Fields that change with the clock or while a node runs."""
REMOVED = {"repeatable"}
"""Fields that the changelog lists as deleted."""


class RestoredNode:
    def __init__(self, node, expected, *, has_results):
        self.node, self.expected, self.has_results = node, expected, has_results

    def call(self, method, path, body=None):
        """Every call also checks that the recorded API key is still valid."""
        headers = {"Authorization": f"Bearer {self.expected['key']}"}
        return self.node.request(method, f"/api/v1/{path}", json=body, headers=headers)

    def checksum(self, path):
        """Return the SHA-256 of a download."""
        headers = {"Authorization": f"Bearer {self.expected['key']}"}
        response = HTTP.get(f"{self.node.url}/api/v1/{path}", headers=headers)
        return hashlib.sha256(response.raise_for_status().content).hexdigest()


def release_and_form(archive):
    return archive.parents[1].name, archive.name.removesuffix(".tar.gz")


def restore(archive, data_dir):
    _, form = release_and_form(archive)
    if form == "directory":
        unpack(archive, data_dir)
        return
    source = archive
    if form == "backup":  # a continuous backup is a folder
        source = data_dir.with_name("backup")
        unpack(archive, source)
    result = CliRunner().invoke(chronos, ["restore", str(source), "--data-dir", str(data_dir)])
    assert result.exit_code == 0, result.output


@contextmanager
def restored_node(folder, archive):
    release, form = release_and_form(archive)
    expected = recorded(release, "data/expected")
    data_dir = folder / "n1"
    data_dir.mkdir(parents=True)
    (data_dir / "secrets.key").write_text(expected["secrets.key"])
    (data_dir / "secrets.key").chmod(0o600)
    restore(archive, data_dir)
    config = folder / "settings.yaml"
    config.write_text(
        "{auth: {type: api_key}, analytics: {enabled: false},"
        " dispatcher: {commands: {modes: [host]}}}"
    )
    http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
    flags = ("--standby", "--config", str(config))
    node = Node("n1", data_dir, http, raft, program=("tests.kit.future_node",), flags=flags)
    try:
        wait_for(node.start().healthy, what="the node is healthy")
        has_results = "results" in expected and (release, form) not in WITHOUT_RESULTS
        restored = RestoredNode(node, expected, has_results=has_results)
        wait_for(lambda: restored.call("GET", "cluster/status")["is_leader"])
        wait_for(lambda: restored.call("GET", "cluster/status")["history"]["lag_entries"] == 0)
        yield restored
    finally:
        node.stop()


@pytest.fixture(scope="module", params=ARCHIVES, ids=lambda path: "-".join(release_and_form(path)))
def restored(request, tmp_path_factory):
    with restored_node(tmp_path_factory.mktemp("released"), request.param) as node:
        yield node


def losses(old, new, path):
    """Yield the recorded values that the current response lacks. Additions are allowed."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key in old.keys() - VOLATILE - REMOVED:
            yield from losses(old[key], new.get(key, "(absent)"), f"{path} > {key}")
    elif isinstance(old, list) and isinstance(new, list):
        for item in old:
            if isinstance(item, dict) and item.get("built_in"):  # comes with the code, not the data
                continue
            candidates = (list(losses(item, new_item, path)) for new_item in new)
            yield from min(candidates, key=len, default=[f"{path} lacks {item!r}"])
    elif old != new:
        yield f"{path} was {old!r} and is {new!r}"


@pytest.mark.parametrize("release", RELEASES)
def test_the_data_uses_every_resource_kind_of_its_release(release):
    responses = recorded(release, "data/expected")["responses"]
    assert [path for path, response in responses.items() if response.get(path) == []] == []


def test_a_lost_item_or_a_changed_field_is_noticed():
    old = {"jobs": [{"name": "a", "version": 2}], "runs": [{"id": 1}]}
    new = {"jobs": [{"name": "b", "version": 1}, {"name": "a", "version": 1}], "runs": []}
    assert sorted(losses(old, new, "x")) == [
        "x > jobs > version was 2 and is 1",
        "x > runs lacks {'id': 1}",
    ]


@pytest.mark.slow
def test_everything_that_the_release_returned_is_still_returned(restored):
    lost = [
        loss
        for path, response in restored.expected["responses"].items()
        for loss in losses(response, restored.call("GET", path), path)
    ]
    assert lost == []


@pytest.mark.slow
def test_code_and_results_are_unchanged(restored):
    checksums = restored.expected.get("code", {})
    if restored.has_results:
        checksums = checksums | restored.expected["results"]
    assert {path: restored.checksum(path) for path in checksums} == checksums


@pytest.mark.slow
def test_a_user_can_still_log_in(restored):
    login = {"user": "operator", "password": restored.expected["password"]}
    assert restored.node.request("POST", "/api/v1/auth/login", json=login)["user"] == "operator"


@pytest.mark.slow
def test_the_node_runs_jobs_with_their_stored_secrets_and_code(restored):
    expected = restored.expected
    with target() as server:
        documents = [
            json.loads(text.replace(expected["target"], server.url))
            for text in map(json.dumps, expected["documents"])
            if expected["target"] in text
        ]
        restored.call("POST", "apply", {"documents": documents})
        restored.call("POST", "cluster/release", {"from_now": True})
        restored.call("POST", "jobs/default%2Freport/trigger")
        path = "/report?token=recorded-secret"
        wait_for(lambda: any(arrival.path == path for arrival in server.arrivals), what=path)
        if "code" in expected:
            check_pipeline_runs(restored)
        restored.node.stop()  # before its targets disappear


def check_pipeline_runs(restored):
    path = f"executions/{restored.call('POST', 'jobs/default%2Fsales/trigger')['id']}"
    wait_for(lambda: restored.call("GET", path).get("completed_at"), what="the pipeline ends")
    assert restored.call("GET", path)["status"] == "success"
