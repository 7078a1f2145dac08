"""Tests for secrets over REST: write-only values, references and allowed hosts."""

from __future__ import annotations

from typing import Any

import httpx

from app.writes.resources import open_secret
from engine.guard.need import target_needs
from engine.model.credentials.references import resolve_webhook_secrets
from tests.kit.api_node import ApiNode
from tests.kit.jobs import spec

SECRETS = "/api/v1/secrets"
SLACK = {"name": "slack", "value": "xoxb-s3cret", "description": "the chat"}
JOB = {
    "name": "a",
    "schedule": "@daily",
    "webhook": {
        "url": "http://127.0.0.1:9/",
        "auth": {"type": "bearer", "token": "${secret:slack}"},
    },
}


def value(api_node: ApiNode, name: str = "default/slack") -> str:
    return open_secret(api_node.store.view, api_node.keyring, name).value


async def test_a_secret_is_stored_encrypted_and_redacted(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    created = await client.post(SECRETS, json=SLACK)
    assert created.status_code == 201, created.text
    assert created.headers["location"] == f"{SECRETS}/default/slack"
    secret = created.json()["data"]
    assert (secret["value"], secret["description"], secret["version"]) == ("***", "the chat", 1)
    listed = (await client.get(SECRETS)).json()["data"]
    assert listed == {"secrets": [secret], "total": 1}
    assert value(api_node) == "xoxb-s3cret"
    assert "s3cret" not in api_node.replica.state_bytes().decode()
    assert (await client.post(SECRETS, json=SLACK)).status_code == 409


async def test_writing_back_a_redacted_value_keeps_the_secret(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    secret = (await client.post(SECRETS, json=SLACK)).json()["data"]
    path = f"{SECRETS}/slack"
    edited = await client.put(path, json=secret | {"description": "else"})
    assert edited.json()["data"]["version"] == 2, edited.text
    assert value(api_node) == "xoxb-s3cret"
    await client.patch(path, json={"value": "new"})
    assert value(api_node) == "new"
    again = await client.patch(path, json={"value": "new"})
    assert again.json()["data"]["version"] == 3
    stale = await client.put(path, json=secret, headers={"If-Match": '"1"'})
    assert stale.status_code == 409
    hidden = await client.post(SECRETS, json={"name": "b", "value": "***"})
    assert hidden.json()["error"]["details"][0]["reason"] == (
        "is redacted, and nothing is stored for it"
    )


async def test_each_validation_error_names_its_field(client: httpx.AsyncClient) -> None:
    response = await client.post(SECRETS, json={"name": "a b", "valeu": "x", "kind": "query"})
    errors = {detail["field"]: detail["reason"] for detail in response.json()["error"]["details"]}
    assert errors == {
        "kind": "'query' is not secret",
        "name": "'a b' is not a name",
        "value": "is missing",
        "valeu": "is not a known field",
    }
    empty = await client.post(SECRETS, json={"name": "a", "value": ""})
    assert empty.json()["error"]["details"][0] == {
        "field": "value",
        "reason": "is empty",
        "hint": "",
    }


async def test_inline_secrets_are_extracted_from_jobs(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    webhook = {
        "url": "http://127.0.0.1:9/?token=t%2B1&day=1",
        "headers": {"X-Api-Key": "k1"},
        "body": '{"login": {"password": "p1"}}',
        "auth": {"type": "bearer", "token": "k1"},
    }
    await client.post("/api/v1/jobs", json=JOB | {"webhook": webhook})
    before = api_node.store.view.job("default/a")
    path = f"{SECRETS}/-/move"
    would = (await client.post(path, json={}, params={"dry_run": True})).json()["data"]
    assert api_node.store.view.job("default/a") == before
    moved = await client.post(path, json={"jobs": ["default/a"]})
    assert moved.json()["data"] == would, moved.text
    assert [item["secret"] for item in would["moved"]] == [
        *("a-token", "a-token-2", "a-token", "a-password"),
    ]
    job = api_node.store.view.job("default/a")
    assert before is not None
    assert job is not None
    values = {name: value(api_node, name) for name in job.spec.secrets}
    sent = resolve_webhook_secrets(job.spec.webhook, "default", values)
    assert sent == before.spec.webhook
    assert (await client.post(path, json={})).json()["data"] == {
        "moved": [],
        "more": False,
        "in_commands": [],
    }


async def test_a_referenced_secret_cannot_be_deleted(client: httpx.AsyncClient) -> None:
    refused = await client.post("/api/v1/jobs", json=JOB)
    assert (refused.status_code, refused.json()["error"]["message"]) == (
        409,
        "there is no secret default/slack",
    )
    await client.post(SECRETS, json=SLACK)
    job = await client.post("/api/v1/jobs", json=JOB)
    assert job.json()["data"]["webhook"]["auth"]["token"] == "${secret:slack}"
    secret = (await client.get(f"{SECRETS}/default/slack")).json()["data"]
    assert secret["used_by"] == ["default/a"]
    assert (await client.delete(f"{SECRETS}/slack")).status_code == 409
    await client.delete("/api/v1/jobs/default/a")
    assert (await client.delete(f"{SECRETS}/slack")).status_code == 200
    assert (await client.get(f"{SECRETS}/slack")).status_code == 404


async def test_a_secret_is_sent_only_to_its_allowed_hosts(client: httpx.AsyncClient) -> None:
    wrong = await client.post(SECRETS, json=SLACK | {"hosts": ["https://a.example/x"]})
    assert wrong.json()["error"]["details"][0]["field"] == "hosts"
    created = await client.post(SECRETS, json=SLACK | {"hosts": ["*.slack.com", "127.0.0.1:9"]})
    assert created.json()["data"]["hosts"] == ["*.slack.com", "127.0.0.1:9"]
    assert (await client.post("/api/v1/jobs", json=JOB)).status_code == 201

    async def refused(method: str, path: str, body: dict[str, Any]) -> str:
        response = await client.request(method, f"/api/v1/jobs/{path}", json=body)
        assert response.status_code == 409, response.text
        return str(response.json()["error"]["details"][0]["reason"])

    home = "home.test:443 is not among the hosts of the secret default/slack"
    for url, reason in (
        ("https://home.test/", home),
        ("https://api.slack.com@home.test/", home),
        ("http://127.0.0.1:99/", home.replace("home.test:443", "127.0.0.1:99")),
    ):
        assert await refused("PATCH", "default/a", {"webhook": {"url": url}}) == reason
    assert await refused("PATCH", "default/a?dry_run=true", {"webhook": {"url": url}}) == reason
    moved = {"status_url": "https://home.test/{execution_id}"}
    assert await refused("PATCH", "default/a", {"webhook": moved}) == home
    at_run = {"url": "https://${secret:slack}@home.test/"}
    response = await client.patch("/api/v1/jobs/default/a", json={"webhook": at_run})
    assert response.status_code == 200, "which host that is shows when it is sent"


async def test_a_replay_cannot_send_a_secret_to_another_host(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post(SECRETS, json=SLACK | {"hosts": ["127.0.0.1"]})
    await client.post("/api/v1/jobs", json=JOB)
    run = (await client.post("/api/v1/jobs/default/a/trigger")).json()["data"]["id"]
    api_node.begin(run)
    api_node.finish(run)
    path = f"/api/v1/jobs/default/a/executions/{run}/replay"
    changed = await client.post(path, json={"change": {"url": "http://home.test/"}})
    assert changed.status_code == 409, changed.text
    assert "default/slack" in changed.json()["error"]["message"]
    assert (await client.post(path, json={})).status_code == 200


def test_moving_a_job_requires_secret_permission_in_the_new_namespace() -> None:
    webhook = JOB["webhook"]
    original, moved = (
        spec("a", webhook=webhook, namespace=namespace) for namespace in ("here", "there")
    )
    assert [*target_needs(original, original)] == []
    assert [(need.permission, need.namespace) for need in target_needs(moved, original)] == [
        ("secret:use", "there")
    ]
