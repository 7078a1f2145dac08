"""Tests that compliance controls pass only on what Chronos has observed."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack
from inspect import isawaitable
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.features.compliance.checks import CHECKS
from app.features.compliance.frameworks import frameworks
from engine.model.targets import PROTOCOLS
from engine.model.targets.server import Server
from tests.kit.access import issue_key
from tests.kit.api_node import ApiNode
from tests.kit.compliance import (
    AUTH,
    IRREVERSIBLE_VIOLATIONS,
    PLAIN,
    RETENTION,
    SECURE,
    SSO,
    VIOLATIONS,
    Cluster,
    Violation,
    empty_cluster,
    make_compliant,
    node,
)
from tests.kit.mailbox import mailbox
from tests.kit.sizes import sampled

CONTROLS = {
    (name, control.id): [check.name for check, _ in control.calls()]
    for name, framework in frameworks().items()
    for control in framework.controls
}
ALWAYS_MANUAL = {"encrypted_disks"}
CASES = {
    violation.name: violation for violations in VIOLATIONS.values() for violation in violations
}


@pytest.fixture(scope="module")
def api_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ApiNode]:
    with node(tmp_path_factory.mktemp("node")) as api_node:
        yield api_node


@pytest.fixture
async def client(api_node: ApiNode) -> AsyncIterator[httpx.AsyncClient]:
    async with empty_cluster(api_node) as cluster:
        yield cluster.client


@pytest.fixture
async def cluster(api_node: ApiNode) -> AsyncIterator[Cluster]:
    async with empty_cluster(api_node) as cluster:
        await make_compliant(cluster)
        yield cluster


async def control(client: httpx.AsyncClient, framework: str, identity: str) -> dict[str, Any]:
    response = await client.get(f"/api/v1/compliance/{framework}")
    (match,) = [
        entry for entry in response.json()["data"]["controls"] if entry["control_id"] == identity
    ]
    return match


def test_every_control_and_every_check_has_a_violation() -> None:
    assert len(CONTROLS) == sum(len(framework.controls) for framework in frameworks().values())
    assert [key for key, checks in CONTROLS.items() if VIOLATIONS.keys().isdisjoint(checks)] == []
    used = {check for checks in CONTROLS.values() for check in checks}
    assert used == CHECKS.keys() == VIOLATIONS.keys() | ALWAYS_MANUAL


@pytest.mark.parametrize("violation", sampled(CASES.values(), quick=3), ids=CASES)
async def test_a_violation_fails_every_control_that_covers_it(
    api_node: ApiNode, tmp_path: Path, violation: Violation
) -> None:
    violated = {check for check, violations in VIOLATIONS.items() if violation in violations}
    expected = [key for key, checks in CONTROLS.items() if violated.intersection(checks)]
    async with AsyncExitStack() as stack:
        if violation.name in IRREVERSIBLE_VIOLATIONS:
            api_node = stack.enter_context(node(tmp_path))
        cluster = await stack.enter_async_context(empty_cluster(api_node, **violation.settings))
        await make_compliant(cluster)
        if isawaitable(changed := violation.change(cluster)):
            await changed
        results = {name: await cluster.controls(name) for name in dict(expected)}
    for framework, identity in expected:
        result = results[framework][identity]
        assert result["status"] == "failed", result
        assert violation.evidence in result["evidence"], result
        assert result["remediation"]
    assert "hunter2" not in str(results)


async def test_a_compliant_cluster_passes_all_that_can_be_observed(cluster: Cluster) -> None:
    cluster.back_up(checked_us=cluster.api_node.clock.now_us())
    await cluster.step(method="POST", body='{"token": "${{ run.id }}"}', **SECURE)
    await cluster.sign_audit()
    results = {name: await cluster.controls(name) for name in frameworks()}
    for (framework, identity), checks in CONTROLS.items():
        result = results[framework][identity]
        is_manual = not {"attested", "encrypted_api", *ALWAYS_MANUAL}.isdisjoint(checks)
        expected = ("unknown", True) if is_manual else ("passed", False)
        assert (result["status"], result["needs_manual_evidence"]) == expected, result
    assert "ticket 7" in results["soc2"]["CC3.2"]["evidence"]


async def test_nothing_to_check_is_not_a_pass(api_node: ApiNode) -> None:
    async with empty_cluster(api_node) as cluster:
        cluster.nodes[1]["clock_agrees"] = None
        results = await cluster.controls("pci_dss")
    for identity in ("4.2.1", "6.5.1", "8.6.2", "10.6.1"):
        result = results[identity]
        assert (result["status"], result["needs_manual_evidence"]) == ("unknown", False), result


async def test_what_chronos_cannot_observe_needs_manual_evidence(
    api_node: ApiNode, tmp_path: Path
) -> None:
    settings = {
        "auth": AUTH | {"oidc": SSO | {"roles": {"admin": ["owners"]}}},
        "history": {"retention": RETENTION | {"keep": "7d", "archive": str(tmp_path / "old")}},
    }
    async with empty_cluster(api_node, **settings) as cluster:
        await make_compliant(cluster)
        await cluster.create("keys", name="ci", roles=["viewer"])
        await cluster.job(dispatch={"type": "container", "container": {"image": "alpine"}})
        del cluster.nodes[1:]
        results = await cluster.controls("pci_dss")
    for identity in ("2.2.7", "4.2.1", "7.2.2", "8.2.2", "8.6.2", "10.5.1", "10.6.1"):
        result = results[identity]
        assert (result["status"], result["needs_manual_evidence"]) == ("unknown", True), result


async def test_alerts_that_may_not_arrive_need_manual_evidence(cluster: Cluster) -> None:
    cluster.save("rule", "default", "default", after=100)
    result = await control(cluster.client, "soc2", "CC7.2")
    assert (result["needs_manual_evidence"], "threshold" in result["evidence"]) == (True, True)
    await cluster.create("channels", name="new", address="https://127.0.0.1:9/")
    cluster.save("rule", "default", "default", channels=["new"])
    result = await control(cluster.client, "soc2", "CC7.2")
    assert (result["needs_manual_evidence"], "default/new" in result["evidence"]) == (True, True)


async def test_channel_tests_and_egress_rules_decide_whether_alerts_arrive(
    cluster: Cluster,
) -> None:
    async def status() -> str:
        return (await control(cluster.client, "soc2", "CC7.2"))["status"]

    async def press_test() -> tuple[int, str]:
        response = await cluster.client.post("/api/v1/channels/mail/-/test")
        return response.status_code, await status()

    cluster.delete("channel/default/ops")
    with mailbox() as box:
        address = f"smtp://127.0.0.1:{box.port}?to=ops@example.com"
        await cluster.create("channels", name="mail", address=address)
        assert await status() == "unknown"
        assert await press_test() == (200, "passed")
        cluster.save("namespace", "default", allowed_hosts=["server.test"])
        assert await status() == "unknown"
        assert await press_test() == (409, "failed")
        cluster.save("namespace", "default", allowed_hosts=["server.test", "127.0.0.1"])
        assert await status() == "failed"
        assert await press_test() == (200, "passed")
    assert len(box.mails) == 2
    assert (await cluster.client.get("/api/v1/channels/mail")).json()["data"]["version"] == 1


async def test_an_error_makes_only_its_own_check_unknown(cluster: Cluster) -> None:
    cluster.save("attestation", "newer", deed="from a later release")
    cluster.save("subscription", "damaged", "default", url=7, event_types=["order"])
    results = await cluster.controls("pci_dss")
    for identity in ("7.2.4", "4.2.1"):
        result = results[identity]
        assert (result["status"], result["needs_manual_evidence"]) == ("unknown", False)
        assert "Not checked because of" in result["evidence"]
    assert results["8.6.2"]["status"] == "passed"
    await cluster.create(
        "vaults", name="later", namespaces=["default"], provider="vault", password="x", **PLAIN
    )
    assert (await control(cluster.client, "pci_dss", "4.2.1"))["status"] == "failed"


async def test_an_auditor_who_cannot_read_jobs_gets_the_same_result(cluster: Cluster) -> None:
    await cluster.job(webhook=PLAIN)
    await cluster.create("roles", name="auditor", permissions=["admin:audit"])
    cluster.client.headers.update(await issue_key(cluster.client, "auditor", ["auditor"]))
    assert (await control(cluster.client, "pci_dss", "4.2.1"))["status"] == "failed"


@pytest.mark.parametrize(
    "roles", [["developer"], ["operator"], ["developer", "reviewed"], ["developer", "tagged"]]
)
async def test_the_review_control_agrees_with_the_api(cluster: Cluster, roles: list[str]) -> None:
    cluster.save("role", "tagged", permissions=["job:enable"], not_own=["job:enable"], tags=["a"])
    key = await issue_key(cluster.client, "ci", roles)
    job = {"name": "alone", "schedule": "@daily", "webhook": SECURE, "enabled": True}
    created = await cluster.client.post("/api/v1/jobs", json=job, headers=key)
    status = (await control(cluster.client, "soc2", "CC8.1"))["status"]
    assert (created.status_code, status) in {(201, "failed"), (403, "passed")}


async def test_a_history_quota_can_remove_runs_early(cluster: Cluster) -> None:
    await cluster.create("namespaces", name="etl", quotas={"max_history_bytes": 1_000_000})
    result = await control(cluster.client, "pci_dss", "10.5.1")
    assert result["status"] == "unknown"
    assert result["evidence"].endswith("namespaces: etl.")


PROTOCOL_OPTIONS = {
    "redis": {"key": "k"},
    "rabbitmq": {"routing_key": "q"},
    "nats": {"subject": "a.b"},
    "kafka": {"topic": "t"},
    "mqtt": {"topic": "t"},
    "grpc": {"method": "a.B/C"},
    "sql": {"statement": "SELECT 1"},
}


@pytest.mark.parametrize(
    ("protocol", "open_url", "sealed_url"),
    sampled(
        [
            ("http", "http://server.test/", "https://server.test/"),
            ("redis", "redis://server.test", "rediss://server.test"),
            ("rabbitmq", "amqp://server.test", "amqps://server.test"),
            ("nats", "nats://127.0.0.1:4222,server.test", "tls://server.test"),
            ("kafka", "kafka://server.test", "kafka+ssl://server.test"),
            ("mqtt", "mqtt://server.test", "mqtts://server.test"),
            ("grpc", "grpc://server.test", "grpcs://server.test"),
            ("sql", "postgresql://server.test/a", "postgresql://server.test/a?sslmode=require"),
            (
                "sql",
                "mysql://server.test?ssl-mode=preferred",
                "mysql://server.test?ssl-mode=REQUIRED",
            ),
        ],
        quick=2,
    ),
)
async def test_each_protocol_decides_whether_it_is_encrypted(
    client: httpx.AsyncClient, protocol: str, open_url: str, sealed_url: str
) -> None:
    async def made(name: str, url: str, **server: str) -> None:
        if protocol == "http":
            target = {"webhook": server | {"url": "/run" if server else url}}
        else:
            options = PROTOCOL_OPTIONS[protocol] | (server or {"url": url})
            target = {"dispatch": {"type": protocol, protocol: options}}
        job = {"name": name, "schedule": "@daily", "enabled": True} | target
        response = await client.post("/api/v1/jobs", json=job)
        assert response.status_code == 201, response.text

    loopback_url = open_url.replace("server.test", "127.0.0.1")
    for name, url in {"open": open_url, "sealed": sealed_url, "here": loopback_url}.items():
        server = {"name": name, "url": url}
        assert (await client.post("/api/v1/connections", json=server)).status_code == 201
        await made(f"by-url-{name}", url)
        await made(f"by-connection-{name}", url, connection=name)
    result = await control(client, "pci_dss", "4.2.1")
    assert "encryption: default/by-connection-open, default/by-url-open." in result["evidence"]


async def test_an_unencrypted_token_url_fails(client: httpx.AsyncClient) -> None:
    login = {"auth": "oauth2", "username": "me", "token_url": "http://login.test/token"}
    server = {"name": "api", "url": "https://server.test", "password": "x"}
    assert (await client.post("/api/v1/connections", json=server | login)).status_code == 201
    job = {"name": "a", "schedule": "@daily", "enabled": True}
    job["webhook"] = {"connection": "api", "url": "/run"}
    assert (await client.post("/api/v1/jobs", json=job)).status_code == 201
    assert "encryption: default/a." in (await control(client, "pci_dss", "4.2.1"))["evidence"]


def test_every_server_protocol_declares_when_it_is_encrypted() -> None:
    for name, options in PROTOCOLS.items():
        if issubclass(options, Server):
            assert options.SECURED in options.PORTS or "is_encrypted" in vars(options), name
