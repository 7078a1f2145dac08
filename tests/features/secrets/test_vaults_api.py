"""Tests for vaults over REST: allowed namespaces, allowed hosts and connection checks."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import httpx
import pytest

from app.writes.resources import open_vault
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.api_node import ApiNode
from tests.kit.servers.clouds import Clouds

VAULTS, JOBS = "/api/v1/vaults", "/api/v1/jobs"


@pytest.fixture
def clouds() -> Iterator[Clouds]:
    clouds = Clouds()
    yield clouds
    clouds.stop()


def job(name: str = "a", token: str = "${secret:k8s/default/db#password}", **more: Any) -> Any:
    auth = {"type": "bearer", "token": token}
    webhook = {"url": "http://127.0.0.1:9/", "auth": auth}
    return {"name": name, "schedule": "@daily", "webhook": webhook, **more}


async def reason(client: httpx.AsyncClient, document: Any, path: str = JOBS) -> str:
    response = await client.post(path, json=document)
    assert response.status_code in (400, 409), response.text
    return str(response.json()["error"]["details"][0]["reason"])


async def test_jobs_reference_vault_secrets_within_allowed_namespaces_and_hosts(
    api_node: ApiNode, client: httpx.AsyncClient, clouds: Clouds
) -> None:
    assert await reason(client, job()) == "there is no vault k8s"
    vault = {"name": "k8s", "provider": "kubernetes", "url": clouds.url}
    vault |= {"password": "canary-token", "namespaces": ["etl"], "hosts": ["127.0.0.1:9"]}
    created = await client.post(VAULTS, json=vault)
    assert created.status_code == 201, created.text
    assert created.json()["data"]["password"] == "***"
    assert "canary" not in api_node.replica.state_bytes().decode()
    opened = open_vault(api_node.store.view, api_node.keyring, "k8s")
    assert (opened.access.password, opened.namespaces) == ("canary-token", ("etl",))

    assert await reason(client, job()) == "the vault k8s is not for jobs of the namespace default"
    written = await client.post(JOBS, json=job(namespace="etl"))
    assert written.status_code == 201, written.text
    assert written.json()["data"]["webhook"]["auth"]["token"] == "${secret:k8s/default/db#password}"
    elsewhere = job("b", namespace="etl")
    elsewhere["webhook"]["url"] = "http://127.0.0.1:10/"
    assert "127.0.0.1:10 is not among the hosts" in await reason(client, elsewhere)

    stored = (await client.get(f"{VAULTS}/k8s")).json()["data"]
    assert stored["used_by"] == ["etl/a"]
    assert (await client.delete(f"{VAULTS}/k8s")).status_code == 409


async def test_a_secret_reference_in_a_url_is_not_redacted(client: httpx.AsyncClient) -> None:
    aws = {"provider": "aws", "region": "eu-west-1", "username": "AKIA", "password": "k"}
    assert (await client.post(VAULTS, json={"name": "aws"} | aws)).status_code == 201
    url = "http://127.0.0.1:9/?key=${secret:aws/prod/db#key}&token=t0p#x"
    webhook = {"url": url}
    created = await client.post(JOBS, json=job(webhook=webhook))
    redacted = created.json()["data"]["webhook"]
    assert redacted["url"] == url.replace("t0p", "***")
    again = await client.patch(f"{JOBS}/default/a", json={"webhook": redacted, "description": "x"})
    assert again.json()["data"]["webhook"]["url"] == redacted["url"], again.text


async def test_the_connection_check_reports_each_vaults_error(
    client: httpx.AsyncClient, clouds: Clouds
) -> None:
    vault = {"provider": "kubernetes", "url": clouds.url, "password": clouds.token()}
    await client.post(VAULTS, json=vault | {"name": "good"})
    await client.post(VAULTS, json=vault | {"name": "strange", "password": "canary-wrong"})
    await client.post(VAULTS, json=vault | {"name": "unset", "password": "${env:NO_TOKEN}"})
    checks = (await client.get(f"{VAULTS}/-/answers")).json()["data"]["vaults"]
    errors = {check["vault"]: check["error"] for check in checks}
    assert errors["good"] == ""
    assert errors["strange"] == "the login is refused: Unauthorized"
    assert "dispatcher.secrets.env of this node does not list NO_TOKEN" in errors["unset"]
    single = await client.get(f"{VAULTS}/-/answers", params={"name": "good"})
    assert [check["vault"] for check in single.json()["data"]["vaults"]] == ["good"]
    assert (await client.get(f"{VAULTS}/-/answers?name=none")).status_code == 404


@pytest.mark.parametrize(
    ("fields", "fault"),
    [
        ({"provider": "vault", "password": "t"}, "vault needs url"),
        ({"provider": "vault", "url": "https://v", "auth": "approle", "password": "t"}, "username"),
        ({"provider": "aws", "username": "a", "password": "b"}, "aws needs region"),
        ({"provider": "azure", "url": "ftp://v"}, "is not a valid address"),
        ({"provider": "azure", "url": "https://a:b@v"}, "has more than an address"),
        ({"provider": "google", "project": "p", "refresh": "1ms"}, "must be at least 10 seconds"),
        ({"provider": "google", "project": "p", "hosts": ["https://x/"]}, "is not a valid host"),
    ],
)
async def test_an_invalid_vault_is_rejected_with_a_reason(
    client: httpx.AsyncClient, fields: dict[str, Any], fault: str
) -> None:
    assert fault in await reason(client, {"name": "v", **fields}, VAULTS)


async def test_a_connection_takes_its_password_from_a_vault(
    client: httpx.AsyncClient, clouds: Clouds
) -> None:
    target = Clouds()
    clouds.secrets["default/mq"] = {"password": "canary"}
    vault = {"provider": "kubernetes", "url": clouds.url, "password": clouds.token()}
    try:
        await client.post(VAULTS, json=vault | {"name": "k8s"})
        server = {"url": target.url, "password": "${secret:k8s/default/mq#password}"}
        await client.post("/api/v1/connections", json=server | {"name": "mq"})
        tried = await client.post("/api/v1/connections/mq/-/test")
        assert tried.status_code == 200, tried.text
        assert "/api/v1/namespaces/default/secrets/mq" in clouds.asked
        for change, message in (
            ({"hosts": ["other.test"]}, "is not among the hosts of the secret k8s/default/mq"),
            ({"namespaces": ["etl"]}, "may not be used by connections in the namespace default"),
        ):
            await client.patch(f"{VAULTS}/k8s", json=change | {"description": message})
            tried = await client.post("/api/v1/connections/mq/-/test")
            assert tried.status_code == 409
            assert message in tried.text
    finally:
        target.stop()


VAULT = {"name": "k8s", "provider": "kubernetes", "password": "x"}


async def test_a_vault_serves_other_namespaces_only_if_it_says_so(api_node, client):
    assert (await client.post(VAULTS, json=VAULT)).status_code == 201
    assert (await client.post(JOBS, json=job())).status_code == 201
    assert "is not for jobs of the namespace etl" in await reason(client, job(namespace="etl"))
    assert '"*"' in await reason(client, VAULT | {"name": "empty", "namespaces": []}, VAULTS)

    assert (await client.patch(f"{VAULTS}/k8s", json={"namespaces": ["*"]})).is_success
    assert (await client.post(JOBS, json=job(namespace="etl"))).status_code == 201
    assert open_vault(api_node.store.view, api_node.keyring, "k8s").namespaces == ()
    assert (await client.put(f"{VAULTS}/k8s", json=VAULT)).is_success
    assert open_vault(api_node.store.view, api_node.keyring, "k8s").namespaces == ("default",)


async def test_a_vault_of_an_earlier_release_keeps_serving_all_namespaces(api_node, client):
    stored = Draft(kind="vault", namespace="", name="k8s", body={"provider": "kubernetes"})
    api_node.store.apply(ApplyResources(save=(stored,)))
    saved = await client.put(f"{VAULTS}/k8s", json=VAULT)
    assert saved.json()["data"]["namespaces"] == ["*"]
    assert (await client.post(JOBS, json=job(namespace="etl"))).status_code == 201
    assert open_vault(api_node.store.view, api_node.keyring, "k8s").namespaces == ()

    assert (await client.patch(f"{VAULTS}/k8s", json={"namespaces": ["default"]})).is_success
    assert "is not for jobs" in await reason(client, job("b", namespace="etl"))
