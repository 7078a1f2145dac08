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
    ],
)
async def test_a_bad_setting_is_refused(door, client, key, value, reason):
    response = await client.patch(PATH, json={"settings": {key: value}})
    assert response.status_code in (400, 409)
    assert reason in response.text
    assert not door.context.view.resources("cluster.settings")


async def test_every_setting_can_be_unset_and_values_are_stored_in_one_form(client):
    settings = dict.fromkeys(cluster_wide_keys()) | {"history.logs.size_max": "2MiB"}
    listed = (await client.patch(PATH, json={"settings": settings})).json()["data"]["settings"]
    assert [setting["value"] for setting in listed if setting["value"]] == [2 << 20]


@pytest.mark.parametrize("query", ["", "?name=local-request-absent", "?name=secrets.key"])
async def test_a_local_request_needs_its_file(client, query):
    assert (await client.post(f"/internal/local{query}")).status_code in (400, 403)
