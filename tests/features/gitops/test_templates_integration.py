"""Git sync publishes templates, and any repository can be a catalogue."""

import asyncio
import socket

import pytest
import yaml

from app.features.gitops.rewriting import rewrite_document
from engine.model.jobs.defaults import Defaults
from tests.kit.cluster import wait_for
from tests.kit.features.gitops import synced_repository
from tests.kit.repositories import job

pytestmark = pytest.mark.external


def template(name="ping", version="1.0.0", **fields):
    webhook = {"url": f"http://127.0.0.1:9/{version}/{{{{page}}}}"}
    about = {"kind": "template", "category": "monitoring", "name": name, "version": version}
    body = {
        "variables": {"page": {"default": "a"}},
        "job": {"schedule": "@daily", "webhook": webhook},
    }
    document = about | {"title": name} | body | fields
    return yaml.safe_dump({key: value for key, value in document.items() if value is not None})


def user(version="1.0.0"):
    return f'kind: job\nname: user\ntemplate: monitoring/ping\nversion: "{version}"  # pinned\n'


def published(node):
    stored = (each for versions in node.api_node.store.view.templates() for each in versions)
    return {f"{each.namespace}/{each.name} {each.version}" for each in stored}


def url_of(node):
    return node.api_node.store.view.job("default/user").spec.webhook.url


async def plan_of(node):
    response = await node.client.get("/api/v1/repositories/ops/-/plan")
    plan = response.json()["data"]
    assert plan["errors"] == []
    return {change["resource"]: change for change in plan["changes"]}


async def test_a_commit_publishes_a_template_and_another_upgrades_its_job(tmp_path):
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"all.yaml": f"{user()}---\n{template()}", "other.yaml": template("other")})
        assert "template/default/monitoring/ping 1.0.0" in await plan_of(node)
        assert (await node.look())["state"] == "synced"
        forge.commit({"a.yaml": job("a")})
        await node.now()
        assert published(node) == {"default/ping 1.0.0", "default/other 1.0.0"}

        forge.commit({"all.yaml": f"{user()}---\n{template(version='1.1.0')}", "other.yaml": None})
        await node.now()
        assert published(node) == {"default/ping 1.0.0", "default/ping 1.1.0"}
        assert url_of(node).endswith("/1.0.0/a")

        forge.commit({"all.yaml": f"{user('1.1.0')}---\n{template(version='1.1.0')}"})
        assert "version (1.0.0 to 1.1.0)" in (await plan_of(node))["job/default/user"]["fields"]
        await node.now()
        assert url_of(node).endswith("/1.1.0/a")

        forge.commit({"all.yaml": user("1.1.0")})
        assert "stays while jobs use it" in (await node.now())["warnings"][0]
        assert published(node) == {"default/ping 1.1.0"}


async def test_a_changed_version_is_refused_and_stops_nothing_else(tmp_path):
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"t.yaml": template()})
        await node.look()
        forge.commit({"t.yaml": template(title="Changed"), "a.yaml": job("a")})
        assert "t.yaml: ping.version" in (await node.now())["error"]
        assert node.jobs() == {"a"}


async def test_versions_are_added_below_the_newest_and_withdrawn_by_a_revert(tmp_path):
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"t.yaml": template(version="1.1.0")})
        await node.look()
        many = "---\n".join(template(version=f"1.{minor}.0") for minor in range(12))
        forge.commit({"t.yaml": many, "user.yaml": user()})
        assert (await node.now())["error"] == ""
        assert len(published(node)) == 12
        forge.commit({"t.yaml": template(version="1.1.0")})
        await node.now()
        assert published(node) == {"default/ping 1.0.0", "default/ping 1.1.0"}


async def test_an_earlier_version_that_shares_changed_code_is_reported(tmp_path):
    def with_code(version):
        command = {"schedule": "@daily", "command": "sh r.sh"}
        return template(version=version, code=".", variables={}, job=command)

    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"p/t.yaml": with_code("1.0.0"), "p/r.sh": "echo 1"})
        assert (await node.look())["error"] == ""
        both = f"{with_code('2.0.0')}---\n{with_code('1.0.0')}"
        forge.commit({"p/t.yaml": both, "p/r.sh": "echo 2"})
        assert "a folder of its own" in (await node.now())["error"]


async def test_a_catalogue_brings_only_its_valid_templates(tmp_path):
    async with synced_repository(tmp_path, catalogue=True) as (forge, node):
        files = {
            "good.yaml": template(namespace="theirs"),
            "exported.yml": template("exported", kind=None),
            "invalid.yaml": template("invalid", version="one"),
            "broken.yaml": "kind: template\nname: [",
            "lost.yaml": template("lost", code="missing"),
            "job.yaml": job("a"),
            "foreign.yaml": "kind: forest\nname: [",
        }
        forge.commit(files)
        status = await node.look()
        assert published(node) == {"default/ping 1.0.0", "default/exported 1.0.0"}
        assert not node.jobs()
        named = {name for name in files if name in status["error"]}
        assert named == {"invalid.yaml", "broken.yaml", "lost.yaml"}

        forge.commit({"good.yaml": "kind: template\nname: ["})
        await node.now()
        assert "default/ping 1.0.0" in published(node)


async def test_a_catalogue_cannot_add_a_version_to_a_teams_template(tmp_path):
    async with synced_repository(tmp_path, catalogue=True) as (forge, node):
        await node.post("templates", yaml.safe_load(template()))
        forge.commit({"t.yaml": template(version="2.0.0")})
        assert "was published by" in (await node.look())["error"]
        assert published(node) == {"default/ping 1.0.0"}


async def test_a_catalogue_that_does_not_respond_delays_no_other_repository(tmp_path):
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"a.yaml": job("a")})
        with socket.create_server(("127.0.0.1", 0)) as silent:
            url = f"http://127.0.0.1:{silent.getsockname()[1]}/templates.git"
            await node.post("repositories", {"name": "a-first", "url": url, "catalogue": True})
            syncing = asyncio.create_task(node.syncing.run())
            await asyncio.to_thread(wait_for, node.jobs)
            assert not node.api_node.store.view.sync_state("a-first").fault
        await asyncio.to_thread(
            wait_for, lambda: node.api_node.store.view.sync_state("a-first").fault
        )
        syncing.cancel()


async def test_an_edit_in_the_cluster_is_written_back_as_an_override(tmp_path):
    async with synced_repository(tmp_path, drift="report") as (forge, node):
        forge.commit({"t.yaml": template(), "user.yaml": user()})
        await node.look()
        await node.client.patch("/api/v1/jobs/default/user", json={"schedule": "@hourly"})
        live, form = node.api_node.store.view.job("default/user"), node.api_node.hooks.template_form
        text = rewrite_document(user(), yaml.safe_load(user()), live, Defaults(), form)
        assert yaml.safe_load(text) == yaml.safe_load(user()) | {
            "schedule": "@hourly",
            "timezone": "UTC",
        }
        assert "# pinned" in text


async def test_a_fingerprint_alone_is_explained(tmp_path):
    async with synced_repository(tmp_path) as (_, node):
        server = {"url": "ssh://127.0.0.1:9", "username": "git", "password": "unused"}
        await node.post("connections", {"name": "ssh", **server, "host_keys": "SHA256:" + "a" * 43})
        await node.client.patch("/api/v1/repositories/ops", json={"connection": "ssh"})
        assert "ssh-keyscan" in (await node.look())["error"]
