"""The checks on cluster-wide settings, and on requests from a node's own machine."""

import pytest

from app.config.inheritance import cluster_wide_keys

PATH = "/api/v1/cluster/settings"


@pytest.mark.parametrize(
    ("key", "value", "reason"),
    [
        ("scheduler.execution_timeot", "1m", "did you mean scheduler.execution_timeout"),
        ("dispatcher.commands.modes", "host", "not a cluster-wide setting"),
        ("cluster.raft.secret", "s" * 20, "not a cluster-wide setting"),
        ("scheduler.execution_timeout", "soon", "scheduler.execution_timeout"),
        ("cluster.raft.heartbeat_timeout", "1m", "would not start"),
        ("auth.keys", [{"name": "ops", "key_file": "key"}], "names a file"),
        ("cluster.memory_limit", "1MiB", "cluster.memory_limit"),
        ("cluster.backup_folders", "backups", "is not an absolute path"),
        ("cluster.backup_folders", "/", "overlaps the data directory"),
        ("dispatcher.secrets.files", "/etc", "not a cluster-wide setting"),
    ],
)
async def test_a_bad_setting_is_refused(api_node, client, key, value, reason):
    response = await client.patch(PATH, json={"settings": {key: value}})
    assert response.status_code in (400, 409)
    assert reason in response.text
    assert not api_node.context.view.resources("cluster.settings")


async def test_every_setting_can_be_unset_and_values_are_stored_in_one_form(client):
    settings = dict.fromkeys(cluster_wide_keys()) | {"history.logs.size_max": "2MiB"}
    listed = (await client.patch(PATH, json={"settings": settings})).json()["data"]["settings"]
    assert [setting["value"] for setting in listed if setting["value"]] == [2 << 20]


async def test_the_backup_folders_and_the_memory_limit_can_be_set(client):
    settings = {"cluster.memory_limit": "2GiB", "cluster.backup_folders": "/mnt/a,/mnt/b"}
    listed = (await client.patch(PATH, json={"settings": settings})).json()["data"]["settings"]
    values = {setting["key"]: setting["value"] for setting in listed}
    assert [values[key] for key in settings] == [2 << 30, ["/mnt/a", "/mnt/b"]]


async def test_a_link_into_the_data_directory_is_no_backup_folder(api_node, client, tmp_path):
    (tmp_path / "link").symlink_to(api_node.context.data_dir.absolute() / "raft")
    settings = {"cluster.backup_folders": [str(tmp_path / "link")]}
    response = await client.patch(PATH, json={"settings": settings})
    assert "overlaps the data directory" in response.text


async def test_a_repeated_request_does_not_restart_the_next_instance(api_node, client):
    restart = {"node_id": api_node.context.id, "instance": "an earlier one"}
    assert (await client.post("/api/v1/cluster/restart", json=restart)).status_code == 202
    assert not api_node.context.replication.settings.restart_requested.is_set()


@pytest.mark.parametrize("query", ["", "?name=local-request-absent", "?name=secrets.key"])
async def test_a_local_request_needs_its_file(client, query):
    assert (await client.post(f"/internal/local{query}")).status_code in (400, 403)
