"""Saving an alert rule that attaches files."""

import pytest

from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import open_api_node

RULE = {"name": "plots", "on": ["succeeded"], "attach": ["*.png"], "channels": ["ops"]}
MAIL = "smtp://127.0.0.1:9?to=ann@example.com"


@pytest.mark.parametrize(
    ("address", "fields", "reason"),
    [
        ("http://127.0.0.1:9/", {}, "the channel default/ops cannot carry files"),
        pytest.param(
            "gotify://127.0.0.1:9/token", {}, "cannot carry files", marks=pytest.mark.slow
        ),
        (MAIL, {"channels": []}, "attach needs channels"),
    ],
)
async def test_a_rule_cannot_attach_files_where_they_would_not_arrive(
    client, address, fields, reason
):
    await client.post("/api/v1/channels", json={"name": "ops", "address": address})
    response = await client.post("/api/v1/rules", json=RULE | fields)
    assert (response.status_code, reason in response.text) == (400, True), response.text


async def test_a_rule_attaches_only_the_files_of_runs_that_its_author_may_read(tmp_path):
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        client.headers.update(bearer(ADMIN))
        channel = {"name": "ops", "namespace": "shop", "address": MAIL}
        assert (await client.post("/api/v1/channels", json=channel)).is_success
        key = await issue_key(client, "team", ["admin"], "shop")
        for namespace, status in (("billing", 403), ("shop", 201)):
            rule = RULE | {"namespace": "shop", "namespaces": [namespace]}
            response = await client.post("/api/v1/rules", json=rule, headers=key)
            assert response.status_code == status, response.text
