"""Tests for jobs with non-HTTP protocols and their connections, over REST."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import httpx
import pytest

from engine.model.targets import PROTOCOLS
from tests.kit.api_node import ApiNode
from tests.kit.cluster import free_ports
from tests.kit.servers import Server
from tests.kit.servers.nats import nats_server
from tests.kit.sizes import sampled

PASSWORD = "s3cr3t-of-the-broker"
BODY = '{"day": 1, "token": "t0p"}'


@pytest.fixture(scope="module")
def broker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    folder = tmp_path_factory.mktemp("nats")
    server = nats_server(folder, "--user", "ann", "--pass", PASSWORD).start()
    yield server
    server.stop()


async def connect(client: httpx.AsyncClient, url: str, **more: Any) -> None:
    document = {"name": "broker", "url": url, "username": "ann", "password": PASSWORD, **more}
    response = await client.post("/api/v1/connections", json=document)
    assert response.status_code == 201, response.text


async def create(client: httpx.AsyncClient, **options: Any) -> httpx.Response:
    options = {"connection": "broker", "subject": "orders.new", "body": BODY, **options}
    job = {"name": "orders", "schedule": "@daily", "dispatch": {"type": "nats", "nats": options}}
    return await client.post("/api/v1/jobs", json=job)


async def data(answer: httpx.Response) -> Any:
    assert answer.is_success, answer.text
    return answer.json()["data"]


async def test_each_protocol_has_a_title_description_and_schema(client: httpx.AsyncClient) -> None:
    protocols = (await data(await client.get("/api/v1/protocols")))["protocols"]
    assert {protocol["name"] for protocol in protocols} == set(PROTOCOLS)
    nats = next(protocol for protocol in protocols if protocol["name"] == "nats")
    assert (nats["title"], nats["schemes"]) == ("NATS", ["nats", "tls"])
    assert "subject" in nats["schema"]["required"]
    for protocol in protocols:
        assert protocol["title"] != protocol["name"], (
            f"{protocol['name']}: its module begins with `Title: what.`"
        )
        assert protocol["about"]


@pytest.mark.external
async def test_a_connection_is_tested_from_the_node_that_gets_the_request(
    client: httpx.AsyncClient, broker: Server
) -> None:
    await connect(client, f"nats://127.0.0.1:{broker.port}")
    path = "/api/v1/connections/broker"
    tried = await data(await client.post(f"{path}/-/test"))
    assert (tried["connection"], tried["node"]) == ("default/broker", "chronos-1")
    for change, message in (
        ({"password": f"{PASSWORD}-old"}, "Authorization Violation"),
        ({"url": f"nats://127.0.0.1:{free_ports(1)[0]}"}, "could not connect"),
        ({"url": f"http://127.0.0.1:{free_ports(1)[0]}"}, "refused"),
        ({"url": "gopher://127.0.0.1"}, "no protocol for URLs that start with gopher://"),
    ):
        await data(await client.patch(path, json=change))
        refused = await client.post(f"{path}/-/test")
        assert refused.status_code == 409
        assert message.lower() in refused.json()["error"]["message"].lower()
        assert PASSWORD not in refused.text
    assert (await client.post("/api/v1/connections/none/-/test")).status_code == 404


async def test_a_connection_in_use_lists_its_jobs_and_cannot_be_deleted(
    client: httpx.AsyncClient,
) -> None:
    await connect(client, "nats://127.0.0.1:4222")
    await data(await create(client))
    assert (await data(await client.get("/api/v1/connections/broker")))["used_by"] == [
        "default/orders"
    ]
    assert (await client.delete("/api/v1/connections/broker")).status_code == 409


async def test_a_message_is_shown_redacted_and_replayed_with_changes(
    client: httpx.AsyncClient, api_node: ApiNode
) -> None:
    await connect(client, "nats://127.0.0.1:4222")
    job = await data(await create(client))
    run = await data(await client.post(f"/api/v1/jobs/{job['id']}/trigger"))
    sent = {
        "url": "nats:broker/orders.new",
        "method": "PUBLISH",
        "headers": {},
        "body": '{"day": 1, "token": "***"}',
        "options": {"subject": "orders.new"},
    }
    assert run["request"] == sent
    api_node.begin(run["id"])
    api_node.finish(run["id"])
    assert api_node.history.wait_for(api_node.store.view.applied_index, 60)
    path = f"/api/v1/executions/{run['id']}"
    assert (await data(await client.get(path)))["request"] == sent

    options = {"subject": "orders.test"}
    change = {"body": '{"day": 2, "token": "***"}', "timeout": "7s", "options": options}
    planned = await client.post(f"{path}/replay?dry_run=true", json={"change": change})
    assert [difference["field"] for difference in (await data(planned))["differences"]] == [
        "subject",
        "body",
        "timeout",
    ]
    replayed = await data(await client.post(f"{path}/replay", json={"change": change}))
    replay = api_node.store.view.execution(replayed["replay_execution_id"])
    assert replay is not None
    assert replay.change is not None
    assert replay.change.options == {
        "body": '{"day": 2, "token": "t0p"}',
        "subject": "orders.test",
    }
    api_node.begin(replay.id)
    api_node.finish(replay.id)
    assert api_node.history.wait_for(api_node.store.view.applied_index, 60)
    execution = await data(await client.get(f"/api/v1/executions/{replay.id}"))
    assert execution["request"]["url"] == "nats:broker/orders.test"
    assert execution["request"]["options"] == options
    assert execution["change"] == change
    assert len(execution["differences"]) == 3


@pytest.mark.parametrize(
    ("change", "field"),
    sampled(
        [
            ({"options": {"connection": "other"}}, "change.options.connection"),
            ({"url": "nats://127.0.0.1"}, "change.url"),
            ({"method": "GET"}, "change.method"),
            ({"options": {"subject": "a b"}}, "change.options.subject"),
            ({"options": {"subjet": "a"}}, "change.options.subjet"),
            ({"options": []}, "change.options"),
            ({"timeout": "soon"}, "change.timeout"),
            ({}, "change"),
            ({"body": None}, "change.body"),
            ({"body": '{"password": "***"}'}, "change.body"),
        ],
        quick=2,
    ),
)
async def test_an_invalid_change_names_its_field(
    client: httpx.AsyncClient, change: dict[str, Any], field: str
) -> None:
    await connect(client, "nats://127.0.0.1:4222")
    job = await data(await create(client))
    run = await data(await client.post(f"/api/v1/jobs/{job['id']}/trigger"))
    path = f"/api/v1/executions/{run['id']}/replay?dry_run=true"
    refused = await client.post(path, json={"change": change})
    assert refused.status_code == 400
    assert [detail["field"] for detail in refused.json()["error"]["details"]] == [field]


async def test_an_inline_secret_is_extracted_from_a_message(client: httpx.AsyncClient) -> None:
    await connect(client, "nats://127.0.0.1:4222")
    await data(await create(client))
    moved = await data(await client.post("/api/v1/secrets/-/move", json={}))
    assert [item["field"] for item in moved["moved"]] == ["token"]
    job = await data(await client.get("/api/v1/jobs/default/orders"))
    assert job["dispatch"]["nats"]["body"] == '{"day": 1, "token": "${secret:orders-token}"}'


async def test_a_policy_can_check_protocol_options(client: httpx.AsyncClient) -> None:
    await connect(client, "nats://127.0.0.1:4222")
    condition = {"field": "dispatch.nats.subject", "operator": "starts_with", "value": "orders."}
    policy = {"id": "subjects", "type": "job", "rules": [{"condition": condition}]}
    await data(await client.post("/api/v1/policies", json=policy))
    refused = await create(client, subject="secrets.new")
    assert refused.json()["error"]["code"] == "POLICY_VIOLATION"
    (violation,) = refused.json()["error"]["violations"]
    assert violation["field"] == "dispatch.nats.subject"
    assert (await create(client)).status_code == 201


async def test_a_template_can_create_non_http_jobs(client: httpx.AsyncClient) -> None:
    await connect(client, "nats://127.0.0.1:4222")
    options = {
        "connection": "broker",
        "subject": "orders.{{region}}",
        "headers": {"Tries": "{{tries}}"},
        "body": {"region": "{{region}}", "tries": "{{tries}}"},
    }
    template = {
        "category": "notification",
        "name": "orders",
        "version": "1.0.0",
        "title": "Orders",
        "variables": {
            "region": {"type": "string", "required": True, "example": "eu"},
            "tries": {"type": "integer", "default": 3},
        },
        "job": {"schedule": "@daily", "dispatch": {"type": "nats", "nats": options}},
    }
    await data(await client.post("/api/v1/templates", json=template))
    path = "/api/v1/templates/notification/orders/install"
    job = await data(await client.post(path, json={"values": {"region": 'e"u'}}))
    nats = job["dispatch"]["nats"]
    assert nats["headers"] == {"Tries": "3"}
    assert nats["body"] == '{"region": "e\\"u", "tries": 3}'
