"""Policies see a job's real address, and check a workflow's requests in its steps."""

import pytest


def url(operator, value):
    return {"field": "webhook.url", "operator": operator, "value": value}


HTTPS = url("starts_with", "https://")
OWNED = {"field": "tags.owner", "operator": "exists"}
MANUAL = {"field": "schedule", "operator": "equals", "value": "@manually"}
DAILY = MANUAL | {"value": "@daily"}


async def status_under(client, condition, **fields):
    policy = {"id": "p", "type": "job", "rules": [{"name": "r", "condition": condition}]}
    assert (await client.post("/api/v1/policies", json=policy)).status_code == 201
    job = {"name": "a", "schedule": "@daily", **fields}
    return (await client.post("/api/v1/jobs", json=job)).status_code


@pytest.mark.parametrize(
    ("condition", "scheme", "status"),
    [
        (HTTPS, "https", 201),
        (HTTPS, "http", 403),
        (url("not_contains", "//127.0.0.1"), "https", 403),
        (url("starts_with", "/"), "http", 201),
        ({"not": url("matches", "^/admin")}, "https", 403),
        (url("not_contains", "/v1"), "https", 403),
        (url("matches", "^(https://|/)"), "http", 201),
        (url("not_in", ["/other", "https://127.0.0.1:9/v1/admin"]), "https", 403),
        ({"not": url("ends_with", "/v1/admin")}, "https", 403),
        (url("not_in", ["/admin"]), "https", 403),
    ],
)
async def test_a_job_with_a_connection(client, condition, scheme, status):
    await client.post(
        "/api/v1/connections", json={"name": "c", "url": f"{scheme}://127.0.0.1:9/v1"}
    )
    webhook = {"connection": "c", "url": "/admin"}
    assert await status_under(client, condition, webhook=webhook) == status


@pytest.mark.parametrize(
    ("condition", "scheme", "status"),
    [
        (HTTPS, "https", 201),
        (HTTPS, "http", 403),
        ({"not": url("starts_with", "http://")}, "https", 201),
        ({"any": [HTTPS, OWNED]}, "https", 201),
        ({"any": [HTTPS, MANUAL]}, "http", 403),
        ({"any": [HTTPS, DAILY]}, "http", 201),
        ({"all": [HTTPS, DAILY]}, "https", 201),
        ({"all": [HTTPS, MANUAL]}, "https", 403),
        ({"field": "dispatch.type", "operator": "not_equals", "value": "workflow"}, "https", 403),
    ],
)
async def test_a_workflow(client, condition, scheme, status):
    nodes = {"call": {"type": "http", "config": {"url": f"{scheme}://127.0.0.1:9/"}}}
    dispatch = {"type": "workflow", "workflow": {"nodes": nodes}}
    assert await status_under(client, condition, dispatch=dispatch) == status
    test = {"document": {"schedule": "@daily", "dispatch": dispatch}, "denied": status == 403}
    (await client.patch("/api/v1/policies/p", json={"tests": [test]})).raise_for_status()
