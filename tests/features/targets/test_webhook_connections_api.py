"""Tests for webhooks that use a connection, and for namespace host restrictions."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from tests.kit.api_node import ApiNode

JOB = {"name": "a", "schedule": "@daily", "webhook": {"connection": "billing", "url": "/run"}}
BILLING = {"name": "billing", "url": "https://billing.test/api", "auth": "bearer", "password": "x"}


async def create(client: httpx.AsyncClient, path: str, body: dict[str, Any]) -> dict[str, Any]:
    response = await client.post(f"/api/v1/{path}", json=body)
    assert response.status_code == 201, response.text
    return dict(response.json()["data"])


async def field_errors(
    client: httpx.AsyncClient, path: str, body: dict[str, Any]
) -> dict[str, str]:
    response = await client.post(f"/api/v1/{path}", json=body)
    assert response.status_code in (400, 409), response.text
    return {detail["field"]: detail["reason"] for detail in response.json()["error"]["details"]}


async def test_a_connection_must_exist_and_cannot_be_deleted_while_in_use(
    client: httpx.AsyncClient,
) -> None:
    assert "there is no connection" in str((await client.post("/api/v1/jobs", json=JOB)).text)
    await create(client, "connections", BILLING)
    job = await create(client, "jobs", JOB)
    assert (job["webhook"]["connection"], job["webhook"]["url"]) == ("billing", "/run")
    assert (await client.delete("/api/v1/connections/billing")).status_code == 409
    same = await client.put(f"/api/v1/jobs/{job['id']}", json=job)
    assert same.json()["data"]["version"] == 1, "what is read can be written back"


@pytest.mark.parametrize(
    ("webhook", "field"),
    [
        ({"url": "https://other.test/"}, "webhook.url"),
        ({"url": "/../admin"}, "webhook.url"),
        ({"url": "/a/%2E%2e/admin"}, "webhook.url"),
        ({"status_url": "https://other.test/{execution_id}"}, "webhook.status_url"),
        ({"connection": "a/b/c"}, "webhook.connection"),
        ({"signing_keys": ["whsec_abc"]}, "webhook.signing_keys"),
        ({"retry_codes": [999]}, "webhook.retry_codes"),
        ({"follow_redirects": "perhaps"}, "webhook.follow_redirects"),
    ],
)
async def test_urls_outside_the_connection_and_invalid_fields_are_rejected(
    client: httpx.AsyncClient, webhook: dict[str, Any], field: str
) -> None:
    body = JOB | {"webhook": JOB["webhook"] | webhook}  # type: ignore[operator]  # both are objects
    assert field in await field_errors(client, "jobs", body)


async def test_redacted_credentials_cannot_be_moved_to_another_connection(
    client: httpx.AsyncClient,
) -> None:
    await create(client, "connections", BILLING)
    await create(client, "connections", BILLING | {"name": "mine", "url": "https://mine.test"})
    inline_auth = {"auth": {"type": "bearer", "token": "t0k3n"}}
    job = await create(client, "jobs", JOB | {"webhook": JOB["webhook"] | inline_auth})  # type: ignore[operator]
    moved = job["webhook"] | {"connection": "mine"}
    response = await client.patch(f"/api/v1/jobs/{job['id']}", json={"webhook": moved})
    assert response.status_code == 400, response.text
    assert "belongs to default/billing" in response.text


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ({"auth": "oauth2", "username": "me"}, "auth oauth2 needs token_url"),
        ({"auth": "aws"}, "auth aws needs username"),
        ({"url": "grpcs://billing.test"}, "auth bearer is for HTTP"),
        ({"url": "https://a.test/?day=1"}, "has a query"),
        ({"token_url": "ftp://a.test"}, "has the wrong format"),
    ],
)
async def test_invalid_connection_auth_settings_are_rejected(
    client: httpx.AsyncClient, body: dict[str, Any], reason: str
) -> None:
    errors = await field_errors(client, "connections", BILLING | body)
    assert reason in " ".join(errors.values())


async def test_a_namespace_restricts_the_hosts_its_jobs_may_call(client: httpx.AsyncClient) -> None:
    await create(client, "connections", BILLING)
    rules = {"name": "default", "allowed_hosts": ["*.example.com"], "denied_hosts": ["10.0.0.0/8"]}
    await create(client, "namespaces", rules)
    assert "webhook.connection" in await field_errors(client, "jobs", JOB)
    url = {"webhook": {"url": "https://other.test/"}}
    reason = (await field_errors(client, "jobs", JOB | url))["webhook.url"]
    assert reason == "other.test:443 is not among the hosts that the namespace default may call"
    dispatch = {"type": "nats", "nats": {"url": "nats://10.1.2.3", "subject": "a"}}
    elsewhere = {"webhook": None, "dispatch": dispatch}
    assert "dispatch.nats.url" in await field_errors(client, "jobs", JOB | elsewhere)
    await create(client, "jobs", JOB | {"webhook": {"url": "https://api.example.com/"}})
    await create(client, "jobs", JOB | url | {"namespace": "free"})
    assert "hosts" in str(
        await field_errors(client, "namespaces", rules | {"denied_hosts": ["a b"]})
    )


async def test_the_state_view_exposes_the_host_restrictions(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    assert api_node.store.view.reach("etl") is None
    await create(client, "namespaces", {"name": "etl", "denied_hosts": ["10.0.0.0/8"]})
    reach = api_node.store.view.reach("etl")
    assert reach is not None
    assert reach.refusal("a.test", 80, "10.0.0.1")
