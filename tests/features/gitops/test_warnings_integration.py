"""Tests for the probable mistakes that Git sync accepts with a warning."""

from __future__ import annotations

import pytest

from tests.kit.features.gitops import synced_repository
from tests.kit.repositories import job

pytestmark = pytest.mark.external


async def test_warnings_stay_until_their_files_are_corrected(tmp_path):
    workflow = "kind: workflow\nname: w\ninputs: {dry: no}\nnodes: {a: {type: join}}\n"
    async with synced_repository(tmp_path) as (forge, node):
        (forge.tree / "link.yaml").symlink_to("w.yaml")
        forge.commit({"w.yaml": workflow, "other.yaml": "inputs: {a: 007}"})
        plan = (await node.client.get("/api/v1/repositories/ops/-/plan")).json()["data"]
        await node.look()
        forge.commit({"a.yaml": job("a")})
        status = await node.now()
        (link,) = status["warnings"]
        assert "commit the file itself" in link
        assert (status["state"], len(status["ignored"])) == ("synced", 2)
        assert plan["warnings"] == [link]
        forge.commit({"link.yaml": None})
        assert (await node.now())["warnings"] == []


@pytest.mark.parametrize("removed", ["a.yaml", "copy.yaml"])
@pytest.mark.parametrize("others", ["", "---\nkind: semaphore\nname: db\n"])
async def test_a_job_stays_while_one_of_its_identical_definitions_does(tmp_path, removed, others):
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"a.yaml": job("a")})
        await node.look()
        forge.commit({"copy.yaml": job("a") + others})
        (warning,) = (await node.now())["warnings"]
        assert "job/default/a is already defined in a.yaml" in warning
        forge.commit({removed: None})
        status = await node.now()
        assert (status["state"], status["warnings"], node.jobs()) == ("synced", [], {"a"})


async def test_a_job_is_not_deleted_while_a_skipped_document_has_its_name(tmp_path):
    async with synced_repository(tmp_path) as (forge, node):
        moved = job("a").replace("kind:", "Kind:")
        forge.commit({"a.yaml": job("a"), "b.yaml": job("b") + "---\n" + moved})
        assert (await node.look())["state"] == "synced"
        forge.commit({"a.yaml": None})
        assert ((await node.now())["state"], node.jobs()) == ("failing", {"a", "b"})


async def test_a_rename_warns_about_the_selectors_in_a_repository(tmp_path):
    rule = "kind: rule\nname: r\njobs: [default/a, 'other-*']\n"
    async with synced_repository(tmp_path) as (forge, node):
        forge.commit({"a.yaml": job("a"), "b.yaml": job("b"), "r.yaml": rule})
        status = await node.look()
        assert (status["error"], status["warnings"]) == ("", [])
        renamed = await node.client.patch("/api/v1/jobs/default/a?dry_run=true", json={"name": "c"})
        assert "the rule default/r is managed by Git" in renamed.headers["X-Chronos-Warnings"]
        forge.commit({"a.yaml": job("c")})
        (warning,) = (await node.now())["warnings"]
        assert "default/a in the jobs of rule/default/r matches no job" in warning
