"""Tests for request bin captures over REST: redaction, diagnosis, diff and conversion."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import httpx
import pytest

from engine.core.clock import SystemClock
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import scratch_api_node
from tests.kit.features.advice import PUBLISHED

BINS = "/api/v1/bins/hooks/-/captures"


@pytest.fixture
async def pair(tmp_path):
    """A node on the system clock, with which generated tests sign their requests."""
    async with scratch_api_node(tmp_path, clock=SystemClock()) as (api_node, client):
        yield api_node, client


async def create_bin(client: httpx.AsyncClient, **more: Any) -> str:
    response = await client.post("/api/v1/bins", json={"name": "hooks"} | more)
    assert response.status_code == 201, response.text
    return str(response.json()["data"]["capture_path"])


async def data(client: httpx.AsyncClient, path: str, **asked: Any) -> Any:
    response = await client.get(path, params=asked)
    assert response.status_code == 200, response.text
    return response.json()["data"]


async def test_credentials_are_redacted_unless_revealed(client: httpx.AsyncClient) -> None:
    path = await create_bin(client)
    headers = {"Authorization": "Bearer canary", "X-Hub-Signature-256": "sha256=00"}
    body = {"user": "ann", "password": "canary"}
    await client.post(f"{path}/a?token=canary", json=body, headers=headers)
    for url in (f"{BINS}/latest", BINS, f"{BINS}/latest/as/job", f"{BINS}/latest/as/pytest"):
        response = await client.get(url)
        assert "Bearer canary" not in response.text, url
    capture = await data(client, f"{BINS}/latest")
    assert "canary" not in str(capture)
    assert ["x-hub-signature-256", "sha256=00"] in capture["headers"]
    assert str(await data(client, f"{BINS}/latest", revealed=True)).count("canary") == 3


async def test_signature_diagnosis_uses_the_secret_of_the_bin_or_a_trigger(
    client: httpx.AsyncClient,
) -> None:
    secret, _, headers, body = PUBLISHED["github"]
    path = await create_bin(client, webhook="github", secret=secret)
    await client.post(path, content=body, headers=headers)
    (capture,) = (await data(client, BINS))["captures"]
    assert capture["signed"] is True
    diagnosis = (await client.post(f"{BINS}/latest/diagnosis")).json()["data"]
    assert (diagnosis["signed"], diagnosis["title"], diagnosis["expected"]) == (
        True,
        "GitHub",
        None,
    )
    job = {"name": "j", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}
    await client.post("/api/v1/jobs", json=job)
    trigger = {"name": "t", "job": "j", "webhook": "github", "secret": "another"}
    assert (await client.post("/api/v1/triggers", json=trigger)).status_code == 201
    options = {"trigger": "t", "computed": "00"}
    diagnosis = (await client.post(f"{BINS}/latest/diagnosis", json=options)).json()["data"]
    assert not diagnosis["signed"]
    assert [reason["cause"] for reason in diagnosis["reasons"]] == ["secret", "program"]
    with_secret = (await client.post(f"{BINS}/latest/diagnosis", json={"secret": secret})).json()[
        "data"
    ]
    assert with_secret["expected"] == headers["x-hub-signature-256"]


async def test_a_capture_is_converted_to_a_job_a_trigger_and_a_test(
    client: httpx.AsyncClient,
) -> None:
    path = await create_bin(client)
    event = {"type": "charge.succeeded", "id": "evt_1"}
    headers = {"Stripe-Signature": "t=1,v1=00", "X-Api-Key": "k"}
    await client.post(f"{path}/pay", json=event, headers=headers)
    url = f"{BINS}/latest/as"
    job = await data(client, f"{url}/job", name="pay", url="https://shop.example.com/pay")
    assert job["left_out"] == ["x-api-key"]
    assert (await client.post("/api/v1/jobs", json=job["document"])).status_code == 201
    trigger = (await data(client, f"{url}/trigger", name="paid", job="pay"))["document"]
    assert trigger["event_types"] == ["charge.succeeded"]
    trigger["secret"] = "whsec_a"
    assert (await client.post("/api/v1/triggers", json=trigger)).status_code == 201
    for form, expected in (("curl", "https://a/b"), ("pytest", "def test_it")):
        text = (await data(client, f"{url}/{form}", name="it", url="https://a/b"))["text"]
        assert expected in text


@pytest.mark.parametrize("sender", ["github", "stripe", "slack", "standard"])
async def test_the_generated_test_signs_like_the_original_sender(
    client: httpx.AsyncClient, sender: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    secret, _, headers, body = PUBLISHED[sender]
    path = await create_bin(client, webhook=sender, secret=secret)
    await client.post(path, content=body, headers=headers)
    text = (await data(client, f"{BINS}/latest/as/pytest", url="http://test/"))["text"]
    sent: dict[str, Any] = {}

    def request(method: str, url: str, **how: Any) -> httpx.Response:
        sent.update(how)
        return httpx.Response(200)

    monkeypatch.setenv("WEBHOOK_SECRET", secret)
    monkeypatch.setattr(httpx, "request", request)
    space: dict[str, Any] = {}
    exec(text, space)  # code that we generated from a published example
    space["test_hooks"]()
    await client.post(path, content=sent["content"], headers=sent["headers"])
    assert (await data(client, BINS))["captures"][0]["signed"] is True


async def test_two_captures_are_compared_by_content(client: httpx.AsyncClient) -> None:
    path = await create_bin(client)
    await client.post(path, json={"a": {"b": [1, 2]}, "c": 1})
    (first,) = (await data(client, BINS))["captures"]
    await client.post(f"{path}/x", json={"a": {"b": [1, 3]}, "c": 1}, headers={"X-A": "1"})
    url = f"{BINS}/{first['id']}/differences"
    differences = {
        difference["field"]: difference
        for difference in (await data(client, url, other="latest"))["differences"]
    }
    assert differences["body.a.b.1"]["right"] == 3
    assert differences.keys() == {"path", "headers.x-a", "body.a.b.1"}
    await client.post(path, content=b'{"a": {"b": [1, 2]}, "c": 1}')
    differences = (await data(client, url, other="latest"))["differences"]
    assert "equivalent content" in next(
        difference["left"] for difference in differences if difference["field"] == "body"
    )


async def test_the_request_of_a_job_can_be_captured_in_a_bin(client: httpx.AsyncClient) -> None:
    await create_bin(client)
    headers = {"Authorization": "Bearer ${secret:api}", "X-A": "b"}
    webhook = {"url": "https://a.example.com/run?x=1", "method": "POST", "body": "hi"}
    await client.post("/api/v1/secrets", json={"name": "api", "value": "canary"})
    job = {"name": "j", "schedule": "@daily", "webhook": webhook | {"headers": headers}}
    assert (await client.post("/api/v1/jobs", json=job)).status_code == 201
    response = await client.post(BINS, json={"job": "default/j"})
    assert response.status_code == 201, response.text
    raw = (await client.get(f"{BINS}/latest/raw")).content
    assert raw.startswith(b"POST /in/default/hooks/")
    assert b"/run?x=1 HTTP/1.1\r\n" in raw
    assert raw.endswith(b"\r\n\r\nhi")
    assert b"Authorization: Bearer ${secret:api}\r\n" in raw
    assert b"X-Chronos-Job: " in raw


async def test_a_bin_can_be_cleared_and_given_a_new_url(client: httpx.AsyncClient) -> None:
    path = await create_bin(client)
    await client.post(path)
    assert (await client.delete(BINS)).status_code == 200
    assert (await data(client, BINS))["captures"] == []
    response = await client.post("/api/v1/bins/hooks/-/renew")
    new_path = response.json()["data"]["capture_path"]
    assert (await client.post(path)).status_code == 404
    assert (await client.post(new_path)).status_code == 200
    assert len((await data(client, BINS))["captures"]) == 1


async def test_size_and_rate_limits_are_enforced(client: httpx.AsyncClient) -> None:
    path = await create_bin(client, rate="2/h")
    assert (await client.post(path, content=bytes(26 << 20))).status_code == 413
    assert [(await client.post(path)).status_code for _ in range(2)] == [200, 429]
    assert len((await data(client, BINS))["captures"]) == 1


@pytest.mark.parametrize(
    ("document", "said"),
    [
        ({"answers": [{"headers": {"Set-Cookie": "a=b"}}]}, "Set-Cookie"),
        ({"answers": [{"headers": {"A": "b\r\nC: d"}}]}, "cannot carry"),
        ({"answers": [{"delay": "1h"}]}, "longer than 5m"),
        ({"webhook": "github"}, "must be set together"),
        ({"keep_for": "1000d"}, "up to 90d"),
        ({"rate": "often"}, "not a rate"),
    ],
)
async def test_an_invalid_bin_is_rejected_with_a_reason(
    client: httpx.AsyncClient, document: dict[str, Any], said: str
) -> None:
    response = await client.post("/api/v1/bins", json={"name": "x"} | document)
    assert response.status_code == 400
    assert said in response.text


async def test_anyone_may_send_to_a_bin_but_reading_needs_permission(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        admin = await issue_key(client, "own", ["developer"], "default")
        response = await client.post("/api/v1/bins", json={"name": "hooks"}, headers=admin)
        path = response.json()["data"]["capture_path"]
        stranger = {"Authorization": "Bearer canary"}
        assert (await client.post(path, headers=stranger)).status_code == 200
        assert (await client.post(f"{path}x", headers=stranger)).status_code == 404
        assert (await client.get(BINS, headers=stranger)).status_code == 401
        assert (await client.get(BINS, headers=admin)).status_code == 200
        other = await issue_key(client, "other", ["developer"], "elsewhere")
        assert (await client.get(BINS, headers=other)).status_code == 404
        role = {"name": "reader", "permissions": ["bin:read", "capture:read"]}
        assert (await client.post("/api/v1/roles", json=role, headers=bearer(ADMIN))).is_success
        reader = await issue_key(client, "reader", ["reader"], "default")
        latest = f"{BINS}/latest"
        assert "canary" not in (await client.get(latest, headers=reader)).text
        for path in (f"{latest}?revealed=true", f"{latest}/raw"):
            assert (await client.get(path, headers=reader)).status_code == 403
            assert "canary" in (await client.get(path, headers=admin)).text, path
        body = {"url": "http://127.0.0.1:9/"}
        response = await client.post(f"{latest}/send", json=body, headers=reader)
        assert response.status_code == 403


async def test_resending_can_sign_only_with_a_signature_scheme(client: httpx.AsyncClient) -> None:
    await client.post(await create_bin(client), content=b"a")
    for sender in ("gitlab", "token", "nobody"):  # the first two send the secret itself
        body = {"url": "http://127.0.0.1:9/", "sign": sender, "secret": "s"}
        response = await client.post(f"{BINS}/latest/send", json=body)
        assert response.status_code == 400
        assert response.json()["error"]["details"][0]["field"] == "sign"
