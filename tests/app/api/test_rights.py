"""Tests against privilege escalation and information leaks across features."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path

import httpx
import pytest

from engine.core.clock import HOUR_US, rfc3339
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, open_api_node

ROOT = bearer(ADMIN)
HOOK = {"url": "http://127.0.0.1:9/"}
JOB = {"name": "backup", "schedule": "@daily", "webhook": HOOK, "enabled": False}
EXCEPTION = {
    "name": "old",
    "policy": "p",
    "about": ["*"],
    "reason": "r",
    "owner": "x",
    "until": "2200-01-01T00:00:00Z",
}


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as opened:
        yield opened


async def create_resource(
    client: httpx.AsyncClient, plural: str, **body: object
) -> dict[str, object]:
    response = await client.post(f"/api/v1/{plural}", json=body, headers=ROOT)
    assert response.is_success, response.text
    data: dict[str, object] = response.json()["data"]
    return data


async def create_user_with_keys(
    client: httpx.AsyncClient, name: str, **teams: str
) -> list[dict[str, str]]:
    """Create a user with a role in each given namespace, and return two keys of theirs."""
    await create_resource(client, "users", name=name)
    for namespace, role in teams.items():
        await create_resource(
            client,
            "teams",
            name=f"{name}-{namespace}",
            namespaces=[namespace],
            members={name: role},
        )
    keys = [
        await create_resource(client, "keys", name=f"{name}-{suffix}", owner=name)
        for suffix in "ab"
    ]
    return [bearer(str(key["secret"])) for key in keys]


async def test_exception_approval_needs_permission_and_a_different_user(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    await create_resource(client, "policies", id="p", rules=[{}], action="warn")
    permissions = ["exception:create", "exception:read", "exception:update", "job:read"]
    await create_resource(client, "roles", name="asks", permissions=permissions)
    await create_resource(client, "roles", name="approves", permissions=["exception:*", "job:read"])
    ann, ann_second_key = await create_user_with_keys(client, "ann", red="approves", blue="asks")
    bob, _ = await create_user_with_keys(client, "bob", red="approves", blue="approves")
    for namespace in ("red", "blue"):
        document = EXCEPTION | {"namespace": namespace}
        assert (await client.post("/api/v1/exceptions", json=document, headers=ann)).is_success

    async def approve(namespace: str, headers: dict[str, str]) -> httpx.Response:
        return await client.post(f"/api/v1/exceptions/{namespace}/old/-/approve", headers=headers)

    assert "requested" in (await approve("red", ann_second_key)).text, "by another key of hers"
    assert (await approve("red", bob)).json()["data"]["approved_by"] == "key:bob-a"
    bobs_exception = EXCEPTION | {"namespace": "blue", "name": "theirs"}
    assert (await client.post("/api/v1/exceptions", json=bobs_exception, headers=bob)).is_success
    refused = await client.post("/api/v1/exceptions/blue/theirs/-/approve", headers=ann)
    assert "exception:approve in the namespace blue" in refused.text
    await client.delete("/api/v1/keys/ann-a", headers=ROOT)
    assert "its owner is unknown" in (await approve("blue", bob)).text


async def test_own_keys_do_not_bypass_separation_of_duties(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    four = {"permissions": ["job:*"], "not_own": ["job:enable"]}
    await create_resource(client, "roles", name="four-eyes", **four)
    ann, ann_second_key = await create_user_with_keys(client, "ann", default="four-eyes")
    bob, _ = await create_user_with_keys(client, "bob", default="four-eyes")
    job = (await client.post("/api/v1/jobs", json=JOB, headers=ann)).json()["data"]["id"]
    enable = f"/api/v1/jobs/{job}/enable"
    assert (await client.post(enable, headers=ann_second_key)).status_code == 403
    on = {"enabled": True}
    response = await client.patch(f"/api/v1/jobs/{job}", json=on, headers=ann_second_key)
    assert response.status_code == 403, "an edit is no way around it"
    response = await client.post("/api/v1/jobs", json=JOB | on | {"name": "new"}, headers=ann)
    assert "may not enable their own changes" in response.text
    await client.delete("/api/v1/keys/ann-a", headers=ROOT)
    assert (await client.post(enable, headers=ann_second_key)).status_code == 403
    assert (await client.post(enable, headers=ROOT)).status_code == 200
    await client.post(f"/api/v1/jobs/{job}/disable", headers=ann_second_key)
    assert (await client.post(enable, headers=bob)).status_code == 403, "whose was the key?"
    await client.patch(f"/api/v1/jobs/{job}", json={"description": "x"}, headers=ann_second_key)
    assert (await client.post(enable, headers=bob)).status_code == 200


async def test_compliance_report_lists_users_who_can_enable_their_own_changes(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    await create_resource(
        client, "roles", name="four-eyes", permissions=["job:*"], not_own=["job:enable"]
    )
    changes = ["job:create", "job:update", "job:enable"]
    await create_resource(client, "roles", name="two-eyes", permissions=changes, tags=["team:data"])
    await create_user_with_keys(client, "bob", blue="four-eyes")

    async def evidence() -> str:
        report = (await client.get("/api/v1/compliance/soc2", headers=ROOT)).json()["data"]
        return next(
            control["evidence"]
            for control in report["controls"]
            if control["control_id"] == "CC8.1"
        )

    assert "bob" not in await evidence()
    await create_user_with_keys(client, "ann", blue="four-eyes", red="two-eyes")
    assert "own changes: ann, root (settings file)." in await evidence()


async def test_tag_scoped_role_is_limited_to_its_tags(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    permissions = ["job:create", "job:update"]
    await create_resource(client, "roles", name="data", permissions=permissions, tags=["team:data"])
    headers = await issue_key(client, "a", ["data", "viewer"], "default")
    tagged = JOB | {"tags": {"team": "data"}}
    job = (await client.post("/api/v1/jobs", json=tagged, headers=headers)).json()["data"]["id"]
    for change, status in (
        ({"tags": {"team": "data", "tier": "1"}}, 200),
        ({"tags": {"team": "web"}}, 403),
        ({"enabled": True}, 403),
    ):
        response = await client.patch(f"/api/v1/jobs/{job}", json=change, headers=headers)
        assert response.status_code == status, response.text


async def test_ordinary_user_cannot_bind_a_key_to_a_certificate(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    ann, _ = await create_user_with_keys(client, "ann", red="viewer")
    key = {"name": "mine", "owner": "ann", "certificate": "root.example.com"}
    assert (await client.post("/api/v1/keys", json=key, headers=ann)).status_code == 403


async def test_errors_do_not_reveal_other_tenants_resources(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    red = await issue_key(client, "red", ["operator"], "red")
    await create_resource(
        client, "channels", name="ops", namespace="blue", address="https://blue.test/"
    )
    job = await create_resource(client, "jobs", **JOB | {"namespace": "blue"})
    rule = {"kind": "rule", "name": "r", "namespace": "red", "jobs": ["red/*"]}
    responses = []
    for name in ("ops", "other"):
        body = {"documents": [rule | {"channels": [f"blue/{name}"]}]}
        responses.append(await client.post("/api/v1/apply", json=body, headers=red))
        pause = {"scope": f"job:blue/{'backup' if name == 'ops' else name}", "for": "1h"}
        responses.append(await client.post("/api/v1/pauses", json=pause, headers=red))
    assert [reply.status_code for reply in responses] == [403, 404, 403, 404]
    assert responses[0].text == responses[2].text
    assert responses[1].text == responses[3].text.replace("other", "backup")
    assert str(job["id"]) not in responses[1].text
    run = {"job_name": "backup", "namespace": "blue", "status": "success"}
    run |= {"scheduled_time": "2026-01-01T00:00:00Z", "completed_at": "2026-01-01T00:00:01Z"}
    brought = {"label": "l", "executions": [run], "dry_run": True}
    response = await client.post("/api/v1/history/import", json=brought, headers=red)
    assert "execution:create" in response.text, response.text
    await create_resource(client, "secrets", name="s", namespace="red", value="v")
    hook = HOOK | {"body": "${secret:red/s}"}
    await create_resource(
        client, "jobs", **JOB | {"namespace": "blue", "name": "names-it", "webhook": hook}
    )
    await create_resource(client, "roles", name="keeper", permissions=["secret:*"])
    keeper = await issue_key(client, "keeper", ["keeper"], "red")
    response = await client.delete("/api/v1/secrets/red/s", headers=keeper)
    assert response.status_code == 409
    assert "blue" not in response.text
    assert "blue/names-it" in (await client.delete("/api/v1/secrets/red/s", headers=ROOT)).text
    viewer = await issue_key(client, "viewer", ["viewer"], "red")
    texts = [
        (await client.get("/api/v1/events/recent", headers=headers)).text
        for headers in (viewer, keeper)
    ]
    assert ["secret s saved" in text for text in texts] == [False, True]


async def test_compliance_needs_cluster_access_and_checks_need_job_access(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    red = await issue_key(client, "red", ["admin"], "red")
    assert (await client.get("/api/v1/compliance", headers=red)).status_code == 403
    assert (await client.get("/api/v1/compliance", headers=ROOT)).status_code == 200
    answer = await client.post("/api/v3/checks", json={"name": "nightly"}, headers=ROOT)
    check = f"/api/v3/checks/{answer.json()['uuid']}"
    assert (await client.get(check, headers=ROOT)).status_code == 200
    assert (await client.get(check, headers=red)).status_code == 404


async def test_role_from_a_later_release_grants_its_known_permissions(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    body = {"permissions": ["widget:read", "job:read"], "since": "2.0"}
    later = Draft(kind="role", namespace="", name="later", body=body)
    api_node.store.apply(ApplyResources(save=(later,)))
    headers = await issue_key(client, "a", ["later"], "red")
    assert (await client.get("/api/v1/jobs", headers=headers)).status_code == 200
    assert (await client.get("/api/v1/executions", headers=headers)).status_code == 403


async def test_visible_jobs_are_updated_after_each_edit(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    _, client = pair
    red, same = [await issue_key(client, name, ["viewer"], "red") for name in ("a", "b")]
    for number, headers in enumerate((red, same, red), 1):
        await create_resource(client, "jobs", **JOB | {"namespace": "blue", "name": f"j{number}"})
        await create_resource(client, "jobs", **JOB | {"namespace": "red", "name": f"j{number}"})
        data = (await client.get("/api/v1/jobs", headers=headers)).json()["data"]
        assert [job["name"] for job in data["jobs"]] == [f"j{n}" for n in range(1, number + 1)]
        assert {job["namespace"] for job in data["jobs"]} == {"red"}


async def test_a_report_covers_only_the_runs_that_its_caller_may_see(pair) -> None:
    api_node, client = pair
    await create_resource(client, "namespaces", name="shop")
    viewer, _ = await create_user_with_keys(client, "ann", shop="viewer")
    run = {
        "job_name": "a",
        "status": "failed",
        "completed_at": rfc3339(api_node.clock.now_us() - HOUR_US),
    }
    history = {"label": "old", "executions": [run | {"namespace": name} for name in ("shop", "x")]}
    assert (await client.post("/api/v1/history/import", json=history, headers=ROOT)).is_success
    for headers, failures in ((ROOT, 2), (viewer, 1)):
        report = (await client.get("/api/v1/reports/failures", headers=headers)).json()["data"]
        assert report["figures"][0]["value"] == failures
