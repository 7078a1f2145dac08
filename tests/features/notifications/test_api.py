"""Tests for channels, alert rules and incidents over REST."""

from __future__ import annotations

from pathlib import Path

import httpx
import pytest
from msgspec import structs

from app.features.notifications.acknowledgement_links import acknowledgement_path
from engine.model.incident import AffectedJob, NotificationReason
from engine.state.messages.incidents import RecordIncidents
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.incidents import incident

ADDRESS = "https://hooks.slack.com/services/T0/B0/s3cret"


async def test_a_channel_shows_its_host_and_redacts_its_address(
    client: httpx.AsyncClient,
) -> None:
    created = await client.post("/api/v1/channels", json={"name": "ops", "address": ADDRESS})
    assert created.status_code == 201, created.text
    channel = created.json()["data"]
    assert (channel["address"], channel["where"]) == ("***", "https://hooks.slack.com")
    updated = await client.put("/api/v1/channels/ops", json=channel | {"description": "chat"})
    assert updated.json()["data"]["where"] == "https://hooks.slack.com"
    bad = await client.post("/api/v1/channels", json={"name": "b", "address": "ops@example.com"})
    assert "is not a valid address" in bad.json()["error"]["message"]


async def test_an_alert_rule_is_validated_and_needs_existing_channels(
    client: httpx.AsyncClient,
) -> None:
    rule = {"name": "r", "channels": ["ops"], "done_by": "3:00", "jobs": ["backup"]}
    missing = await client.post("/api/v1/rules", json=rule)
    assert missing.status_code == 409
    await client.post("/api/v1/channels", json={"name": "ops", "address": ADDRESS})
    created = await client.post("/api/v1/rules", json=rule)
    assert created.status_code == 201, created.text
    channel = (await client.get("/api/v1/channels/ops")).json()["data"]
    assert channel["used_by"] == ["rule/default/r"]
    assert (await client.delete("/api/v1/channels/ops")).status_code == 409
    for wrong in (
        {"done_by": "25:00"},
        {"quiet": "22:00"},
        {"longer_than": "soon"},
        {"timezone": "Mars"},
        {"escalate_after": "5m"},
        {"on": ["rain"]},
        {"remind_every": "0s"},
        {"runbook": "wiki/backups"},
        {"runbook": "https://ann:secret@wiki.test/"},
        {"on": ["forecast"]},
    ):
        response = await client.post("/api/v1/rules", json={"name": "w"} | wrong)
        assert response.status_code == 400, wrong


async def test_a_namespace_has_the_incidents_of_its_jobs_and_of_the_cluster(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = {"name": "a", "namespace": "ops", "schedule": "@daily", "webhook": {"url": "http://h"}}
    identity = (await client.post("/api/v1/jobs", json=job)).json()["data"]["id"]
    records = (
        structs.replace(incident(), id="inc_job", jobs=(identity,)),
        structs.replace(incident(), id="inc_alarm", jobs=()),
    )
    api_node.store.apply(RecordIncidents(epoch=api_node.store.view.epoch, incidents=records))
    for namespace, expected in (("ops", {"inc_job", "inc_alarm"}), ("web", {"inc_alarm"})):
        listed = (await client.get(f"/api/v1/incidents?namespace={namespace}")).json()["data"]
        assert {item["id"] for item in listed["incidents"]} == expected


async def test_an_incident_is_listed_acknowledged_and_resolved(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    key = "channel/default/ops"
    record = incident()
    message = record.message(key, NotificationReason.OPENED, 2_000_000)
    record = structs.replace(record, messages=(message,))
    api_node.store.apply(RecordIncidents(epoch=api_node.store.view.epoch, incidents=(record,)))
    listed = (await client.get("/api/v1/incidents?state=open")).json()["data"]
    assert [item["title"] for item in listed["incidents"]] == ["a failed"]
    assert listed["incidents"][0]["messages"][0]["state"] == "waiting"
    acknowledged = await client.post("/api/v1/incidents/inc_1/acknowledge?note=on+it")
    assert acknowledged.json()["data"]["state"] == "acknowledged"
    assert acknowledged.json()["data"]["note"] == "on it"
    over = await client.post("/api/v1/incidents/inc_1/resolve")
    assert over.json()["data"]["state"] == "resolved"
    assert (await client.get("/api/v1/incidents/none")).status_code == 404


async def test_a_failed_channel_test_is_reported(client: httpx.AsyncClient) -> None:
    assert (await client.post("/api/v1/channels/ops/-/test")).status_code == 404
    address = "http://127.0.0.1:9/hook"
    await client.post("/api/v1/channels", json={"name": "ops", "address": address})
    refused = await client.post("/api/v1/channels/ops/-/test")
    assert refused.status_code == 409
    assert "could not be delivered" in refused.json()["error"]["message"]


async def test_an_incident_can_be_acknowledged_by_its_link(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/channels", json={"name": "ops", "address": ADDRESS})
    record = incident(title="<a> failed")
    api_node.store.apply(RecordIncidents(epoch=api_node.store.view.epoch, incidents=(record,)))
    path = acknowledgement_path(api_node.keyring, record, "channel/default/ops")
    page = await client.get(path)
    assert "&lt;a&gt; failed" in page.text
    assert "<button>Acknowledge</button>" in page.text
    state = (await client.get("/api/v1/incidents/inc_1")).json()["data"]["state"]
    assert state == "open", "a mail program that looks at links answers nothing"
    assert "Nobody else will be paged" in (await client.post(path)).text
    acknowledged = (await client.get("/api/v1/incidents/inc_1")).json()["data"]
    assert (acknowledged["state"], acknowledged["by"]) == ("acknowledged", "default/ops")
    assert "default/ops, since" in (await client.post(path)).text
    assert (await client.get(path[:-4] + "AAAA")).status_code == 404


async def test_an_on_call_schedule_is_validated_and_usable_in_a_rule(
    client: httpx.AsyncClient,
) -> None:
    rota = {"name": "week", "channels": ["ops"], "since": "2026-12-21 09:00"}
    assert (await client.post("/api/v1/rotas", json=rota)).status_code == 409
    await client.post("/api/v1/channels", json={"name": "ops", "address": ADDRESS})
    assert (await client.post("/api/v1/rotas", json=rota)).status_code == 201
    created = await client.post("/api/v1/rules", json={"name": "r", "channels": ["@week"]})
    assert created.status_code == 201, created.text
    assert (await client.delete("/api/v1/rotas/week")).status_code == 409
    for wrong in ({"since": "soon"}, {"turn": "1m"}, {"instead": {"x": "ops"}}, {"channels": []}):
        response = await client.post("/api/v1/rotas", json=rota | {"name": "w"} | wrong)
        assert response.status_code == 400, wrong


async def test_a_team_keeps_its_incident_when_its_jobs_are_deleted_or_moved(tmp_path):
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        job = {"name": "a", "namespace": "red", "schedule": "@daily"}
        job["webhook"] = {"url": "http://127.0.0.1:9/"}
        created = await client.post("/api/v1/jobs", json=job, headers=bearer(ADMIN))
        job["namespace"] = "blue"
        moved = await client.post("/api/v1/jobs", json=job, headers=bearer(ADMIN))
        affected = {
            moved.json()["data"]["id"]: AffectedJob(fire_us=1, joined_us=1, name="red/b"),
            created.json()["data"]["id"]: AffectedJob(fire_us=1, joined_us=1),
            "job_deleted": AffectedJob(fire_us=1, joined_us=1, recovered_us=2),
        }
        shared = incident(jobs=tuple(affected), jobs_total=3, affected=affected, namespace="red")
        api_node.store.apply(RecordIncidents(epoch=api_node.store.view.epoch, incidents=(shared,)))
        red, blue = [await issue_key(client, team, ["operator"], team) for team in ("red", "blue")]
        assert (await client.get("/api/v1/incidents/inc_1", headers=blue)).status_code == 404
        for key, roles, team, message in (
            ("reader", ["viewer"], "red", "incident:update in the namespace red"),
            ("stranger", ["viewer"], "blue", "needs incident:update"),
            ("neighbor", ["operator"], "blue", "there is no such incident"),
        ):
            headers = await issue_key(client, key, roles, team)
            refused = await client.post("/api/v1/incidents/inc_1/snooze", headers=headers)
            assert message in refused.text
        acknowledged = await client.post("/api/v1/incidents/inc_1/acknowledge", headers=red)
        assert acknowledged.json()["data"]["recovered"] == ["job_deleted"]
        assert "blue" not in acknowledged.text


async def test_an_open_incident_can_be_snoozed_and_woken(api_node, client):
    record = RecordIncidents(epoch=api_node.store.view.epoch, incidents=(incident(),))
    api_node.store.apply(record)
    path = "/api/v1/incidents/inc_1"
    until = (await client.post(f"{path}/snooze?duration=2h")).json()["data"]["snoozed_until"]
    api_node.store.apply(record)  # the leader has not seen the snooze yet
    assert until
    assert (await client.get(path)).json()["data"]["snoozed_until"] == until
    assert not (await client.post(f"{path}/snooze?duration=0s")).json()["data"]["snoozed_until"]
    for wrong in ("soon", "31d", "-1h", ""):
        assert (await client.post(f"{path}/snooze?duration={wrong}")).status_code == 400
    await client.post(f"{path}/resolve")
    assert (await client.post(f"{path}/snooze")).status_code == 409


async def test_an_unsaved_channel_needs_the_permissions_to_save_and_to_test(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (_, client):
        sent: list[str] = []
        backend = "app.features.notifications.unsaved_channel.backend_for"
        monkeypatch.setattr(backend, lambda _: lambda address, _: sent.append(address))
        channel = {"name": "new", "namespace": "ops", "address": ADDRESS}
        for name, denied, namespace, status in (
            ("no-create", ["channel:create"], "ops", 403),
            ("no-update", ["channel:update"], "ops", 403),
            ("elsewhere", [], "shop", 403),
            ("allowed", [], "ops", 200),
        ):
            role = {"name": name, "permissions": ["*"], "denied": denied}
            await client.post("/api/v1/roles", json=role, headers=bearer(ADMIN))
            headers = await issue_key(client, name, [name], namespace)
            response = await client.post(
                "/api/v1/channels/-/test", json={"channel": channel}, headers=headers
            )
            assert response.status_code == status, (name, response.text)
        assert sent == [ADDRESS]
