"""Tests for templates over REST: search, preview, install, publish and upgrade."""

from __future__ import annotations

import json
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
import yaml

from app.features.templates.redaction import _reject_secrets_in_commands, parse_template_job
from engine.core.errors import InvalidDocument
from engine.model.jobs.defaults import Defaults
from tests.kit.api_node import ApiNode
from tests.kit.features.templates import HOOK, NEWER, custom_template, data, publish

pytestmark = pytest.mark.slow

SLACK = "/api/v1/templates/notification/slack-message"


async def refused(answer: httpx.Response, status: int) -> dict[str, str]:
    assert answer.status_code == status, answer.text
    return {detail["field"]: detail["reason"] for detail in answer.json()["error"]["details"]}


async def installed(client: httpx.AsyncClient, **fields: Any) -> Any:
    """Publish the first version of the custom template, install it and return the job."""
    await data(await publish(client, custom_template()), 201)
    body = {"values": {"team": "emea", "token": "s3cret-token"}, **fields}
    return await data(
        await client.post("/api/v1/templates/reporting/sales-digest/install", json=body), 201
    )


async def upgrade(client: httpx.AsyncClient, job: Any, **body: Any) -> httpx.Response:
    return await client.post(f"/api/v1/jobs/{job['id']}/template/upgrade", json=body)


async def edit(client: httpx.AsyncClient, job: Any, **fields: Any) -> Any:
    now = await data(await client.get(f"/api/v1/jobs/{job['id']}"))
    return await data(await client.put(f"/api/v1/jobs/{job['id']}", json={**now, **fields}))


async def test_a_search_puts_the_best_match_first(client: httpx.AsyncClient) -> None:
    listing = await data(await client.get("/api/v1/templates", params={"q": "github workflow"}))
    assert listing["templates"][0]["name"] == "github-workflow-dispatch"
    assert listing["categories"]["integration"] >= 1


async def test_a_category_and_a_tag_narrow_the_list(client: httpx.AsyncClient) -> None:
    params = {"category": "monitoring", "tag": "dead-man"}
    listing = await data(await client.get("/api/v1/templates", params=params))
    assert {template["category"] for template in listing["templates"]} == {"monitoring"}
    assert all("dead-man" in template["tags"] for template in listing["templates"])
    response = await client.get("/api/v1/templates", params={"category": "monitring"})
    assert "category" in await refused(response, 400)


async def test_a_template_lists_its_variables_and_versions(client: httpx.AsyncClient) -> None:
    template = await data(await client.get(SLACK))
    assert template["variables"]["webhook_url"]["type"] == "secret"
    named = await data(await client.get(SLACK, params={"version": template["version"]}))
    assert [version["version"] for version in named["versions"]] == [template["version"]]
    assert (await client.get(SLACK, params={"version": "9.9.9"})).status_code == 404


async def test_a_preview_shows_the_job_and_fire_times_but_no_secret(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    values = {"webhook_url": HOOK, "message": 'say "hi"', "schedule": "@every 10m"}
    response = await client.post(f"{SLACK}/preview", json={"values": values, "name": "hi"})
    preview = await data(response)
    assert json.loads(preview["job"]["webhook"]["body"])["text"] == 'say "hi"'
    assert preview["words"].startswith("Every 10 minutes")
    assert len(preview["next"]) == 5
    assert "verysecretpath" not in response.text
    assert not api_node.store.view.jobs()


async def test_value_errors_name_each_field_without_leaking_secrets(
    client: httpx.AsyncClient,
) -> None:
    values = {"webhook_url": "verysecretpath", "mesage": "x", "schedule": "99 * * * *"}
    response = await client.post(f"{SLACK}/preview", json={"values": values})
    errors = await refused(response, 400)
    assert set(errors) == {
        "values.webhook_url",
        "values.message",
        "values.mesage",
        "values.schedule",
    }
    assert "did you mean message?" in response.text
    assert "verysecretpath" not in response.text


async def test_errors_in_the_rendered_job_do_not_leak_secrets(
    client: httpx.AsyncClient,
) -> None:
    values = {"webhook_url": "https://:99999/verysecretpath", "message": "x", "timezone": "Mars/X"}
    response = await client.post(f"{SLACK}/install", json={"values": values})
    assert set(await refused(response, 400)) >= {"job.timezone"}
    assert "verysecretpath" not in response.text


async def test_an_installed_job_records_its_template_but_no_secret(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await installed(client, name="digest", enabled=True)
    assert job["enabled"]
    assert job["next_run"]
    assert job["tags"] == {
        "chronos-template": "reporting/sales-digest",
        "chronos-template-version": "1.0.0",
        "chronos-template-values": "team=emea",
    }
    assert job["webhook"]["auth"]["token"] == "***"
    stored = api_node.store.view.job(job["id"])
    assert stored is not None
    assert stored.spec.webhook.auth is not None
    assert stored.spec.webhook.auth.token == "s3cret-token"


async def test_a_repeated_idempotency_key_installs_once(client: httpx.AsyncClient) -> None:
    body = {"values": {"webhook_url": HOOK, "message": "x"}}
    headers = {"Idempotency-Key": "k"}
    first = await data(await client.post(f"{SLACK}/install", json=body, headers=headers), 201)
    again = await data(await client.post(f"{SLACK}/install", json=body, headers=headers), 201)
    assert first["id"] == again["id"]
    assert (await client.post(f"{SLACK}/install", json=body)).status_code == 409


async def test_an_upgrade_applies_the_new_version_and_keeps_local_edits(
    client: httpx.AsyncClient,
) -> None:
    job = await installed(client)
    await edit(client, job, concurrency="allow")
    await data(await publish(client, NEWER), 201)
    listed = await data(await client.get("/api/v1/templates/instances"))
    assert (listed["upgradable"], listed["instances"][0]["state"]) == (1, "upgradable")

    plan = await data(await upgrade(client, job, dry_run=True))
    kinds = {change["field"]: change["kind"] for change in plan["changes"]}
    assert kinds == {
        "description": "updated",
        "webhook.body": "updated",
        "timeout": "updated",
        "concurrency": "kept",
    }
    assert plan["news"] == [{"version": "1.1.0", "changes": "a region"}]
    assert plan["job"]["timeout"] == "2m"
    now = await data(await client.get(f"/api/v1/jobs/{job['id']}"))
    assert now["timeout"] == "1m"

    done = (await data(await upgrade(client, job)))["job"]
    assert (done["timeout"], done["concurrency"]) == ("2m", "allow")
    assert json.loads(done["webhook"]["body"]) == {"limit": 20, "region": "eu"}
    assert done["tags"]["chronos-template-version"] == "1.1.0"


async def test_an_upgrade_keeps_the_stored_secret(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    job = await installed(client)
    await data(await publish(client, NEWER), 201)
    response = await upgrade(client, job)
    await data(response)
    stored = api_node.store.view.job(job["id"])
    assert stored is not None
    assert stored.spec.webhook.auth is not None
    assert stored.spec.webhook.auth.token == "s3cret-token"
    assert "s3cret-token" not in response.text


async def test_a_field_changed_on_both_sides_is_a_conflict_until_resolved(
    client: httpx.AsyncClient,
) -> None:
    job = await installed(client)
    await edit(client, job, timeout="3m", description="mine")
    await data(await publish(client, NEWER), 201)
    assert set(await refused(await upgrade(client, job), 409)) == {"timeout", "description"}
    decided = {"timeout": "theirs", "*": "mine"}
    done = (await data(await upgrade(client, job, resolve=decided)))["job"]
    assert (done["timeout"], done["description"]) == ("2m", "mine")


async def test_an_invalid_conflict_resolution_is_rejected(client: httpx.AsyncClient) -> None:
    job = await installed(client)
    await data(await publish(client, NEWER), 201)
    response = await upgrade(client, job, resolve={"schedule": "mine", "*": "both"})
    assert set(await refused(response, 400)) == {"resolve.schedule", "resolve.*"}


async def test_a_repeated_upgrade_creates_no_new_version(client: httpx.AsyncClient) -> None:
    job = await installed(client)
    await data(await publish(client, NEWER), 201)
    first = (await data(await upgrade(client, job)))["job"]
    again = (await data(await upgrade(client, job)))["job"]
    assert first["version"] == again["version"] == 2


async def test_values_can_be_changed_without_a_new_template_version(
    client: httpx.AsyncClient,
) -> None:
    job = await installed(client)
    done = (await data(await upgrade(client, job, values={"team": "apac"})))["job"]
    assert done["webhook"]["url"].endswith("/digest/apac")
    assert done["tags"]["chronos-template-values"] == "team=apac"


async def test_an_unrecoverable_value_is_requested_again(client: httpx.AsyncClient) -> None:
    job = await installed(client)
    await edit(client, job, webhook={"url": "http://127.0.0.1:9/elsewhere", "method": "POST"})
    await data(await publish(client, NEWER), 201)
    plan = await data(await upgrade(client, job, dry_run=True))
    assert [need["name"] for need in plan["needs"]] == ["token"]
    assert plan["changes"] == []
    assert set(await refused(await upgrade(client, job), 400)) == {"values.token"}
    plan = await data(await upgrade(client, job, dry_run=True, values={"token": "again-secret"}))
    assert {change["field"]: change["kind"] for change in plan["changes"]}["webhook.url"] == "kept"


async def test_a_secret_variable_reaches_a_command_only_as_a_reference(
    client: httpx.AsyncClient,
) -> None:
    command = {
        "run": "./digest",
        "env": {"LICENSE": "{{ token }}", "TEAM": "{{ team }}", "MOST": "{{ limit }}"},
    }
    template = yaml.safe_load(custom_template()) | {
        "job": {"schedule": "@daily", "command": command}
    }
    await data(await publish(client, yaml.safe_dump(template)), 201)
    path, values = "/api/v1/templates/reporting/sales-digest/preview", {"team": "emea"}

    literal = await client.post(path, json={"values": values | {"token": "s3cret-token"}})
    assert "plain text" in (await refused(literal, 400))["job.command"]
    assert "s3cret-token" not in literal.text
    await data(await client.post(path, json={"values": values | {"token": "${secret:license}"}}))


def test_a_job_that_already_has_a_secret_in_its_command_can_be_upgraded():
    document = {"name": "a", "schedule": "@daily", "command": "./digest s3cret-token"}
    stored = SimpleNamespace(spec=parse_template_job(document, (), Defaults())[0])
    _reject_secrets_in_commands(stored.spec, ["s3cret-token"], stored)
    with pytest.raises(InvalidDocument, match="plain text"):
        _reject_secrets_in_commands(stored.spec, ["s3cret-token"], None)


async def test_a_new_required_variable_is_requested(client: httpx.AsyncClient) -> None:
    job = await installed(client)
    asks = NEWER.replace("default: eu", "required: true")
    await data(await publish(client, asks), 201)
    plan = await data(await upgrade(client, job, dry_run=True))
    assert [(need["name"], need["reason"]) for need in plan["needs"]] == [
        ("region", "is new in version 1.1.0")
    ]
    done = (await data(await upgrade(client, job, values={"region": "us"})))["job"]
    assert json.loads(done["webhook"]["body"])["region"] == "us"


async def test_a_job_without_a_template_cannot_be_upgraded(client: httpx.AsyncClient) -> None:
    document = {"name": "a", "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/x"}}
    job = await data(await client.post("/api/v1/jobs", json=document), 201)
    assert (await upgrade(client, job)).status_code == 409


async def test_a_published_template_is_scoped_to_its_namespace(client: httpx.AsyncClient) -> None:
    await data(await publish(client, custom_template(), namespace="payments"), 201)
    path = "/api/v1/templates/reporting/sales-digest"
    assert (await client.get(path)).status_code == 404
    template = await data(await client.get(path, params={"namespace": "payments"}))
    assert (template["namespace"], template["built_in"]) == ("payments", False)
    listed = await data(await client.get("/api/v1/templates", params={"namespace": "other"}))
    assert "sales-digest" not in [entry["name"] for entry in listed["templates"]]
    values = {"team": "x", "token": "s3cret-token"}
    body = {"values": values, "namespace": "payments"}
    job = await data(await client.post(f"{path}/install", json=body), 201)
    assert job["namespace"] == "payments"
    elsewhere = {"values": values, "namespace": "other"}
    response = await client.post(
        f"{path}/install", json=elsewhere, params={"namespace": "payments"}
    )
    assert "namespace" in await refused(response, 400)


async def test_an_export_matches_the_published_text_and_can_be_republished(
    client: httpx.AsyncClient,
) -> None:
    text = custom_template() + "# a comment that people rely on\n"
    await data(await publish(client, text), 201)
    path = "/api/v1/templates/reporting/sales-digest/export"
    exported = await client.get(path)
    assert exported.text == text
    await data(await publish(client, exported.text, namespace="copies"), 201)


async def test_an_exported_built_in_template_can_be_published(
    client: httpx.AsyncClient,
) -> None:
    exported = (await client.get(f"{SLACK}/export")).text
    renamed = exported.replace("name: slack-message", "name: our-slack")
    await data(await publish(client, renamed), 201)


async def test_a_template_can_be_published_as_json(client: httpx.AsyncClient) -> None:
    document = await data(await client.get(SLACK))
    fields = {key: document[key] for key in ("category", "version", "title", "variables", "job")}
    await data(await client.post("/api/v1/templates", json={**fields, "name": "our-slack"}), 201)


@pytest.mark.parametrize(
    ("text", "field"),
    [
        (custom_template().replace("version:", "verson:"), "verson"),
        (custom_template().replace("title: Team,", "titel: Team,"), "variables.team.titel"),
        (custom_template().replace("{{limit}}", "{{limits}}"), "job.webhook.body.limit"),
        (custom_template().replace("integer", "number"), "variables.limit.type"),
        (custom_template().replace("0 8 * * 1", "0 8 * *"), "job.schedule"),
        (custom_template().replace("schedule:", "shedule:"), "job.shedule"),
        (custom_template().replace("category: reporting", "category: reports"), "category"),
        (custom_template("1.0"), "version"),
        (custom_template().replace("default: 10", "default: 0"), "variables.limit.default"),
        ("a: b: c", "template:1"),
        ("- 1\n---\n- 2", "template"),
        ("a: &x 1\nb: *x", "template:2"),
        ("url: {{url}}", "template:1"),
    ],
)
async def test_each_template_error_names_its_field(
    client: httpx.AsyncClient, text: str, field: str
) -> None:
    assert field in await refused(await publish(client, text), 400)


async def test_a_version_is_published_only_once(client: httpx.AsyncClient) -> None:
    for text in (NEWER, custom_template()):
        await data(await publish(client, text), 201)
        assert "version" in await refused(await publish(client, text), 409)
    newest = await data(await client.get("/api/v1/templates/reporting/sales-digest"))
    assert newest["version"] == "1.1.0"


async def test_a_value_that_had_its_default_can_be_changed(client: httpx.AsyncClient) -> None:
    result = await data(await upgrade(client, await installed(client), values={"limit": 5}))
    assert json.loads(result["job"]["webhook"]["body"]) == {"limit": 5}


async def test_a_built_in_template_cannot_be_replaced_or_withdrawn(
    client: httpx.AsyncClient,
) -> None:
    exported = (await client.get(f"{SLACK}/export")).text
    assert (await publish(client, exported)).status_code == 409
    assert (await client.delete(SLACK)).status_code == 409


async def test_a_dry_run_checks_and_publishes_nothing(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await data(await publish(client, custom_template(), dry_run="true"))
    assert api_node.store.view.templates() == []


async def test_withdrawing_a_template_keeps_its_jobs(client: httpx.AsyncClient) -> None:
    job = await installed(client)
    await data(await publish(client, custom_template("1.0.1")), 201)
    await data(await publish(client, NEWER), 201)
    path = "/api/v1/templates/reporting/sales-digest"
    await data(await client.delete(path, params={"version": "1.0.0"}))
    listed = await data(await client.get("/api/v1/templates/instances"))
    assert listed["instances"][0]["state"] == "upgradable"
    refused = await upgrade(client, job)
    assert (refused.status_code, "1.0.0 is no longer stored" in refused.text) == (409, True)
    done = await data(await upgrade(client, job, resolve={"*": "theirs"}))
    assert done["job"]["tags"]["chronos-template-version"] == "1.1.0"
    await data(await client.delete(path, params={"version": "1.1.0"}))
    listed = await data(await client.get("/api/v1/templates/instances"))
    assert listed["instances"][0]["state"] == "version_unknown"
    await data(await client.delete(path))
    listed = await data(await client.get("/api/v1/templates/instances"))
    assert listed["instances"][0]["state"] == "gone"
    assert (await upgrade(client, job)).status_code == 404
    assert (await client.delete(path)).status_code == 404
    await data(await client.get(f"/api/v1/jobs/{job['id']}"))


async def test_publishing_is_recorded_in_the_audit_log(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await data(await publish(client, custom_template()), 201)
    api_node.history.wait_for(api_node.store.view.applied_index, 120)
    sql = "SELECT action, target, actor FROM audit WHERE action = 'publish_template'"
    with api_node.history.cursor() as cursor:
        assert cursor.execute(sql).fetchall() == [
            ("publish_template", "default/reporting/sales-digest", "anonymous")
        ]
