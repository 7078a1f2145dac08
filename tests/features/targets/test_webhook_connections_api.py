"""Webhooks by a connection, and namespaces that may not call everything, as people write them."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

from tests.kit.door import Door

JOB = {"name": "a", "schedule": "@daily", "webhook": {"connection": "billing", "url": "/run"}}
BILLING = {"name": "billing", "url": "https://billing.test/api", "auth": "bearer", "password": "x"}


async def made(client: httpx.AsyncClient, path: str, body: dict[str, Any]) -> dict[str, Any]:
    answer = await client.post(f"/api/v1/{path}", json=body)
    assert answer.status_code == 201, answer.text
    return dict(answer.json()["data"])


async def faults(client: httpx.AsyncClient, path: str, body: dict[str, Any]) -> dict[str, str]:
    answer = await client.post(f"/api/v1/{path}", json=body)
    assert answer.status_code in (400, 409), answer.text
    return {one["field"]: one["reason"] for one in answer.json()["error"]["details"]}


async def test_a_job_names_a_connection_which_stays_while_it_does(
    client: httpx.AsyncClient,
) -> None:
    assert "there is no connection" in str((await client.post("/api/v1/jobs", json=JOB)).text)
    await made(client, "connections", BILLING)
    job = await made(client, "jobs", JOB)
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
async def test_what_leads_elsewhere_or_means_nothing_is_refused(
    client: httpx.AsyncClient, webhook: dict[str, Any], field: str
) -> None:
    body = JOB | {"webhook": JOB["webhook"] | webhook}  # type: ignore[operator]  # both are objects
    assert field in await faults(client, "jobs", body)


async def test_hidden_credentials_do_not_move_to_another_server(client: httpx.AsyncClient) -> None:
    await made(client, "connections", BILLING)
    await made(client, "connections", BILLING | {"name": "mine", "url": "https://mine.test"})
    own = {"auth": {"type": "bearer", "token": "t0k3n"}}
    job = await made(client, "jobs", JOB | {"webhook": JOB["webhook"] | own})  # type: ignore[operator]
    moved = job["webhook"] | {"connection": "mine"}
    answer = await client.patch(f"/api/v1/jobs/{job['id']}", json={"webhook": moved})
    assert answer.status_code == 400, answer.text
    assert "belongs to default/billing" in answer.text


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ({"auth": "oauth2", "username": "me"}, "auth oauth2 needs token_url"),
        ({"auth": "aws"}, "auth aws needs username"),
        ({"url": "grpcs://billing.test"}, "auth bearer is for HTTP"),
        ({"url": "https://a.test/?day=1"}, "has a query"),
        ({"token_url": "ftp://a.test"}, "pattern"),
    ],
)
async def test_a_connection_that_cannot_log_in_is_refused(
    client: httpx.AsyncClient, body: dict[str, Any], reason: str
) -> None:
    found = await faults(client, "connections", BILLING | body)
    assert reason in " ".join(found.values())


async def test_a_namespace_says_what_its_jobs_may_call(client: httpx.AsyncClient) -> None:
    await made(client, "connections", BILLING)
    rules = {"name": "default", "allowed_hosts": ["*.example.com"], "denied_hosts": ["10.0.0.0/8"]}
    await made(client, "namespaces", rules)
    assert "webhook.connection" in await faults(client, "jobs", JOB)
    url = {"webhook": {"url": "https://other.test/"}}
    reason = (await faults(client, "jobs", JOB | url))["webhook.url"]
    assert reason == ("other.test:443 is not among the hosts that the namespace default may call")
    dispatch = {"type": "nats", "nats": {"url": "nats://10.1.2.3", "subject": "a"}}
    elsewhere = {"webhook": None, "dispatch": dispatch}
    assert "dispatch.nats.url" in await faults(client, "jobs", JOB | elsewhere)
    await made(client, "jobs", JOB | {"webhook": {"url": "https://api.example.com/"}})
    await made(client, "jobs", JOB | url | {"namespace": "free"})
    assert "hosts" in str(await faults(client, "namespaces", rules | {"denied_hosts": ["a b"]}))


async def test_the_view_of_the_node_knows_the_rules(door: Door, client: httpx.AsyncClient) -> None:
    assert door.store.view.reach("etl") is None
    await made(client, "namespaces", {"name": "etl", "denied_hosts": ["10.0.0.0/8"]})
    reach = door.store.view.reach("etl")
    assert reach is not None
    assert reach.refusal("a.test", 80, "10.0.0.1")
