"""Tests that Git sync is never `synced` after a skip, duplicate or failed removal."""

from __future__ import annotations

import gc

import pytest
import yaml

from app.features.notifications import notifier
from app.formats.document import write_yaml
from engine.model.repository_sync import SyncedResource
from engine.state.messages.repositories import NoteSync
from tests.kit.cluster import free_ports
from tests.kit.features.gitops import synced_repository
from tests.kit.git_server import git_server
from tests.kit.repositories import job
from tests.kit.running_node import create, running_node, until, webhook  # noqa: F401

pytestmark = pytest.mark.external


def workflow(name, runs):
    nodes = {"a": {"type": "job", "config": {"job": runs}}}
    return yaml.safe_dump({"kind": "workflow", "name": name, "nodes": nodes})


def is_enabled(keeper, name):
    return keeper.api_node.store.view.job(f"default/{name}").enabled


async def test_resources_are_removed_before_what_they_refer_to(tmp_path):
    documents = [
        "kind: semaphore\nname: db\n",
        job("src", semaphores="[db]"),
        job("dst", dependencies="[src]"),
        workflow("flow", "dst"),
        job("cycle", dependencies="[loop]"),
        workflow("loop", "cycle"),
        "kind: trigger\nname: t\njob: flow\n",
    ]
    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit({"all.yaml": "---\n".join(documents), "b.yaml": job("b")})
        assert (await keeper.look())["resources"] == 8
        commit = forge.commit({"all.yaml": None, "b.yaml": None})
        await keeper.post("triggers", {"name": "manual", "job": "b"})
        await keeper.now()
        await keeper.post("repositories/ops/-/sync", {"agreed": commit})
        error = (await keeper.look())["error"]
        assert error.startswith("job/default/b: cannot be removed: the trigger default/manual")
        assert (keeper.jobs(), keeper.api_node.store.view.resources("semaphore")) == ({"b"}, [])
        await keeper.client.delete("/api/v1/triggers/manual")
        assert ((await keeper.now())["state"], keeper.jobs()) == ("synced", set())


async def test_a_hold_must_match_something_in_the_cluster_or_the_commit(tmp_path):
    hold = "kind: hold\nname: case\njobs: [a]\n"
    async with synced_repository(tmp_path, namespaces=["*"]) as (forge, keeper):
        forge.commit({"hold.yaml": hold})
        assert "hold.yaml: case.jobs: nothing matches" in (await keeper.look())["error"]
        forge.commit({"a.yaml": job("a")})
        assert (await keeper.now())["state"] == "synced"


async def test_a_mistyped_or_linked_file_fails_the_sync_and_deletes_nothing(tmp_path):
    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit({"a.yaml": job("a"), "b.yaml": job("b"), "c.yaml": job("c")})
        await keeper.look()
        (forge.tree / "b.yaml").rename(forge.tree / "b.txt")
        (forge.tree / "b.yaml").symlink_to("b.txt")
        forge.commit({"a.yaml": job("a").replace("kind", "Kind"), "c.yaml": job("c", apiVersion=1)})
        status = await keeper.now()
        assert (status["state"], keeper.jobs()) == ("failing", {"a", "b", "c"})
        assert all(f"{name}.yaml: " in status["error"] for name in "abc")


async def test_links_and_jobs_without_a_kind_are_skipped_unless_they_hide_a_deletion(tmp_path):
    def without_kind(name):
        document = yaml.safe_load(job(name))
        del document["kind"]
        return yaml.safe_dump(document)

    async with synced_repository(tmp_path) as (forge, keeper):
        (forge.tree / "link.yaml").symlink_to("a.yaml")
        sample = without_kind("sample") + "---\n"
        forge.commit({"a.yaml": job("a"), "b.yaml": job("b"), "c.yaml": sample + job("c")})
        status = await keeper.look()
        assert (status["state"], keeper.jobs()) == ("synced", {"a", "b", "c"})
        assert [line.partition(":")[0] for line in status["ignored"]] == ["c.yaml", "link.yaml"]
        forge.commit({"b.yaml": None})
        assert ((await keeper.now())["state"], keeper.jobs()) == ("failing", {"a", "b", "c"})
        forge.commit({"link.yaml": None})
        assert ((await keeper.now())["state"], keeper.jobs()) == ("synced", {"a", "c"})
        forge.commit({"c.yaml": sample + without_kind("c")})
        assert ((await keeper.now())["state"], keeper.jobs()) == ("failing", {"a", "c"})


async def test_a_list_of_jobs_is_read_and_ignored_files_are_listed(tmp_path):
    async with synced_repository(tmp_path) as (forge, keeper):
        await keeper.post(
            "jobs", {"name": "a", "schedule": "@daily", "webhook": {"url": "http://h"}}
        )
        listed = (await keeper.client.get("/api/v1/jobs")).json()["data"]["jobs"]
        await keeper.client.delete("/api/v1/jobs/default/a")
        mixed = job("b") + "---\nreplicas: 2\n"
        commit = forge.commit(
            {"jobs.yaml": write_yaml(listed), "mixed.yaml": mixed, "x/c.yaml": job("c")}
        )
        await keeper.look()
        assert keeper.jobs() == {"a", "b", "c"}
        forge.git("rm", "-r", "x")
        forge.git("update-index", "--add", "--cacheinfo", f"160000,{commit},x")
        forge.git("commit", "--message=move a folder into a submodule")
        ignored = ["mixed.yaml: it has a document without a kind", "x: submodules are not read"]
        plan = (await keeper.client.get("/api/v1/repositories/ops/-/plan")).json()["data"]
        assert (plan["ignored"], "2 files ignored" in plan["summary"]) == (ignored, True)
        status = await keeper.now()
        assert (status["state"], status["removing"]) == ("asking", ["job/default/c"])
        await keeper.post("repositories/ops/-/sync", {"agreed": status["tried"]})
        assert (await keeper.look())["ignored"] == ignored


async def test_a_job_cannot_be_defined_in_two_files_or_repositories(tmp_path):
    async with synced_repository(tmp_path, path="first") as (forge, keeper):
        view = keeper.api_node.store.view
        forge.commit({"first/a.yaml": job("a")})
        await keeper.look()
        forge.commit({"first/b.yaml": job("a", "@hourly")})
        assert (
            "first/b.yaml: job/default/a is already defined in first/a.yaml"
            in (await keeper.now())["error"]
        )
        forge.commit({"first/b.yaml": None, "second/a.yaml": job("a", "@hourly")})
        second = {"name": "two", "url": "/jobs.git", "connection": "forge", "path": "second"}
        await keeper.post("repositories", second)
        await keeper.syncing.sync_repository(view.resource("repository//two"), is_forced=True)
        assert "already defined in the repository ops" in view.sync_state("two").fault
        assert view.job("default/a").spec.schedule == "@daily"


async def test_a_file_that_was_applied_in_part_is_applied_again(tmp_path):
    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit({"a.yaml": "kind: semaphore\nname: db\n---\n" + job("a", semaphores="[x]")})
        await keeper.look()
        assert (await keeper.now())["state"] == "failing"
        await keeper.post("semaphores", {"name": "x"})
        assert ((await keeper.now())["state"], keeper.jobs()) == ("synced", {"a"})


async def test_an_invalid_job_holds_back_only_the_jobs_that_use_it(tmp_path):
    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit({f"{name}.yaml": job(name) for name in ("a", "b", "old")})
        await keeper.look()
        files = {"a.yaml": job("a", "@hourly"), "b.yaml": job("b", "x"), "c.yaml": job("c")}
        files |= {"d.yaml": job("d", dependencies="[b]"), "e.yaml": job("e", dependencies="[d]")}
        forge.commit(files)
        assert "b.yaml: b.schedule" in (await keeper.now())["error"]
        assert keeper.jobs() == {"a", "b", "c", "old"}
        assert keeper.api_node.store.view.job("default/a").spec.schedule == "@hourly"
        forge.commit({"old.yaml": None, "f.yaml": job("f")})  # both would do the same work
        await keeper.now()
        assert keeper.jobs() == {"a", "b", "c", "old"}
        forge.commit({"b.yaml": job("b")})
        assert ((await keeper.now())["state"], keeper.jobs()) == ("synced", {*"abcdef"})


async def test_a_finished_one_time_job_is_restored_but_a_late_one_is_refused(tmp_path):
    passed = "@at 2020-01-01T00:00:00Z"
    async with synced_repository(tmp_path) as (forge, keeper):
        view = keeper.api_node.store.view
        forge.commit({"a.yaml": job("a"), "once.yaml": job("once", passed, enabled="true")})
        assert ((await keeper.look())["state"], keeper.jobs()) == ("synced", {"a", "once"})
        assert view.next_us(view.job("default/once").id) is None
        forge.commit({"late.yaml": job("late", passed, enabled="true")})
        assert "would never run" in (await keeper.now())["error"]
        forge.commit({"late.yaml": None, "once.yaml": job("once", "@at 2099-01-01T00:00:00Z")})
        assert (await keeper.now())["state"] == "synced"
        assert view.next_us(view.job("default/once").id)


async def test_a_dependency_is_reversed_in_one_commit(tmp_path, monkeypatch):
    monkeypatch.setattr("app.writes.job_plan.CONCURRENT_UPDATES_MAX", 1)
    monkeypatch.setattr("app.writes.job_plan.CREATE_BATCH_SIZE", 1)
    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit({"a.yaml": job("a", dependencies="[b]") + "---\n" + job("b")})
        assert (await keeper.look())["state"] == "synced"
        forge.commit({"a.yaml": job("b", dependencies="[a]") + "---\n" + job("a")})
        assert (await keeper.now())["state"] == "synced"


async def test_reported_drift_stays_until_the_document_changes(tmp_path):
    async with synced_repository(tmp_path, drift="report") as (forge, keeper):
        forge.commit({"a.yaml": job("a", enabled="true")})
        await keeper.look()
        await keeper.post("jobs/default/a/disable", None)
        forge.commit({"a.yaml": f"# note\n{job('b')}---\n{job('a', enabled='true')}"})
        (drift,) = (await keeper.now())["drifted"]
        assert drift["fields"] == [
            {"field": "enabled", "git": True, "here": False, "by": "anonymous"}
        ]
        assert (drift["by"], is_enabled(keeper, "a")) == ("anonymous", False)
        forge.commit({"a.yaml": f"{job('b')}---\n{job('a', '@hourly', enabled='true')}"})
        assert ((await keeper.now())["drifted"], is_enabled(keeper, "a")) == ([], True)


async def test_enabled_is_healed_only_if_the_document_sets_it(tmp_path):
    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit({"a.yaml": job("a", enabled="true"), "b.yaml": job("b")})
        await keeper.look()
        await keeper.post("jobs/default/a/disable", None)
        await keeper.post("jobs/default/b/enable", None)
        assert not (await keeper.look())["drifted"]
        assert (is_enabled(keeper, "a"), is_enabled(keeper, "b")) == (True, True)


async def test_an_upgrade_does_not_enable_a_job_that_was_disabled_before(tmp_path):
    async with synced_repository(tmp_path) as (forge, keeper):
        store = keeper.api_node.store
        commit = forge.commit({f"{name}.yaml": job(name, enabled="true") for name in "ab"})
        await keeper.look()
        short = {
            key: SyncedResource(synced.version, ".".join(synced.digest.split(".")[:2]))
            for key, synced in store.view.sync_state("ops").things.items()
        }
        store.apply(NoteSync(epoch=store.view.epoch, repository="ops", commit=commit, kept=short))
        await keeper.post("jobs/default/a/disable", None)
        await keeper.now()
        await keeper.post("jobs/default/b/disable", None)
        await keeper.look()
        assert (is_enabled(keeper, "a"), is_enabled(keeper, "b")) == (False, True)


async def test_a_failing_sync_opens_an_incident(tmp_path, monkeypatch, webhook, request):  # noqa: F811  # the fixture
    monkeypatch.setattr(notifier, "EVALUATION_INTERVAL_US", 0)
    request.addfinalizer(gc.unfreeze)
    with git_server(tmp_path / "forge") as forge:
        async with running_node(tmp_path, "n1", *free_ports(1)) as (_, client):
            await create(client, "channels", name="ops", address=webhook.url)
            await create(client, "repositories", name="jobs", url=f"{forge.url}/jobs.git")
            title = "Git sync of the repository jobs fails"
            await until(lambda: title in webhook.titles("opened"), "the incident is opened")
            await client.patch("/api/v1/repositories/jobs", json={"enabled": False})
            status = await client.get("/api/v1/cluster/status")
            assert title not in status.text


async def test_switching_a_job_of_a_machine_only_warns_if_git_would_revert_it(tmp_path):
    short = "kind: job\nname: {}\nschedule: '@daily'\ncommand: date\n"
    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit(
            {"a.yaml": short.format("a") + "enabled: false\n", "b.yaml": short.format("b")}
        )
        await keeper.look()
        assert is_enabled(keeper, "b")
        await keeper.post("jobs/default/b/disable", None)
        response = await keeper.client.post("/api/v1/jobs/default/a/enable")
        assert "repository ops would revert" in response.headers["X-Chronos-Warnings"]
        assert is_enabled(keeper, "a")
        await keeper.now()
        assert (is_enabled(keeper, "a"), is_enabled(keeper, "b")) == (False, False)


async def test_a_job_and_its_follower_are_created_edited_and_renamed_together(tmp_path):
    def chain(upstream, schedule, note, more=""):
        return (
            f"kind: job\nname: b\nurl: http://127.0.0.1:9/\ndepends_on: [{upstream}]\n"
            f"description: {note}\n---\n{job(upstream, schedule)}{more}"
        )

    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit({"a.yaml": chain("a", "@daily", "first")})
        assert (await keeper.look())["error"] == ""
        forge.commit({"a.yaml": chain("a", "@hourly", "second")})
        assert (await keeper.now())["error"] == ""
        forge.commit({"a.yaml": chain("c", "@weekly", "third", "renamed_from: a\n")})
        status = await keeper.now()
        assert (status["error"], status["drifted"], keeper.jobs()) == ("", [], {"b", "c"})
        follower = keeper.api_node.store.view.job("default/b").spec
        assert (follower.schedule, follower.description) == ("@weekly", "third")
