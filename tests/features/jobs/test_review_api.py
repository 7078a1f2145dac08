"""Tests of who may approve a job's version, and of permissions for the effects of edits."""

from __future__ import annotations

import pytest

from engine.guard.access import Access, Grant
from engine.guard.caller import Caller
from engine.guard.namespace_set import namespace_set_of
from engine.guard.visibility import visibility_of
from engine.history.readable import VisibleHistory
from engine.model.ownership import REPOSITORY_PREFIX
from engine.state.messages.jobs import UpdateJob
from tests.kit.access import bearer, config_with_auth
from tests.kit.api_node import scratch_api_node
from tests.kit.features.jobs import AUTHOR
from tests.kit.features.legal_holds import JOB, Cluster

pytestmark = pytest.mark.slow
EDIT = {"webhook": {"url": "http://127.0.0.1:9/new"}, "enabled": False}
PATH = "jobs/default/a"


@pytest.fixture
async def cluster(tmp_path):
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        cluster = Cluster(api_node, client)
        await cluster.call("POST", "roles", AUTHOR)
        await cluster.call("POST", "jobs", JOB | {"name": "a", "enabled": True})
        yield cluster


async def key_of(cluster, name, role="author"):
    return (await cluster.call("POST", "keys", {"name": name, "roles": [role]}))["secret"]


async def test_no_author_can_approve_and_no_later_edit_ends_the_review(cluster):
    first, second, third = [await key_of(cluster, name) for name in "abc"]
    await cluster.call("PATCH", PATH, EDIT, key=first)
    await cluster.call("PATCH", PATH, {"description": "trivial"}, key=second)
    job = await cluster.call("PATCH", PATH, {"description": "by an administrator"})
    for key in (first, second):
        assert "own changes" in await cluster.call("POST", f"{PATH}/approve", key=key, status=403)
        await cluster.call("POST", f"{PATH}/enable", key=key, status=403)
        await cluster.call("PATCH", PATH, {"enabled": True}, key=key, status=403)
    await cluster.call("POST", f"{PATH}/canary", {"changes": {"timeout": "9s"}}, status=409)
    writes = cluster.api_node.services.gate.jobs
    for actor in ("node", Caller(REPOSITORY_PREFIX + "main")):
        await writes.update(job["id"], job | {"enabled": True}, actor=actor, request_id=str(actor))
        assert (await cluster.call("POST", f"{PATH}/disable"))["authored_by"] == ["key:a", "key:b"]

    outdated = bearer(third) | {"If-Match": "2"}
    response = await cluster.client.post(f"/api/v1/{PATH}/approve", headers=outdated)
    assert response.status_code == 409
    job = await cluster.call("POST", f"{PATH}/approve", key=third)
    assert (job["approved_by"], job["enabled"]) == ("key:c", False)
    assert await cluster.call("PUT", PATH, job, key=first) == job, "nothing changed"


@pytest.mark.parametrize("call", [("POST", f"{PATH}/enable"), ("PATCH", PATH, {"enabled": True})])
async def test_enabling_approves(cluster, call):
    assert (await cluster.call("PATCH", PATH, EDIT, key=await key_of(cluster, "a")))["needs_review"]
    job = await cluster.call(*call, key=await key_of(cluster, "b"))
    assert (job["approved_by"], job.get("needs_review")) == ("key:b", None)


async def test_an_author_cannot_rerun_with_changes(cluster):
    key, run = await key_of(cluster, "a"), await cluster.call("POST", f"{PATH}/trigger")
    cluster.leader.finish()
    replay = f"executions/{run['id']}/replay"
    await cluster.call("POST", replay, {"change": EDIT["webhook"]}, key=key, status=403)
    await cluster.call("POST", replay, key=key)


async def test_compliance_lists_a_version_from_before_reviews_were_recorded(cluster):
    await key_of(cluster, "a")
    job = cluster.api_node.store.view.job("default/a")
    edit = UpdateJob(id=job.id, spec=job.spec, enabled=False, next_us=None)
    cluster.api_node.store.apply(edit, "key:a")
    assert "without a recorded approval" in str(await cluster.call("GET", "compliance/soc2"))
    await cluster.call("POST", f"{PATH}/approve")
    assert "without a recorded approval" not in str(await cluster.call("GET", "compliance/soc2"))


async def test_an_edit_that_deletes_or_enables_a_job_later_needs_that_permission(cluster):
    key, deletes = await key_of(cluster, "dev", "developer"), {"after_last_run": "delete"}
    deletes["schedule"] = "@at 2099-01-01T00:00:00Z"
    assert "job:delete" in await cluster.call("PATCH", PATH, deletes, key=key, status=403)
    await cluster.call("POST", "jobs", JOB | deletes | {"name": "new", "enabled": True}, key=key)
    await cluster.call("POST", "heartbeats/default/beat/ping?create=true", key=key)
    await cluster.call("POST", "jobs/default/beat/disable")
    resumes = {"dispatch": {"heartbeat": {"resume_on_ping": True}}}
    await cluster.call("PATCH", "jobs/default/beat", resumes, key=key, status=403)


async def test_changes_of_a_rerun_are_visible_only_in_the_namespace_of_that_run(cluster):
    run = await cluster.call("POST", f"{PATH}/trigger")
    cluster.leader.finish()
    await cluster.call("PATCH", PATH, {"namespace": "prod"})
    change = {"change": EDIT["webhook"]}
    await cluster.call("POST", f"executions/{run['id']}/replay", change)
    cluster.leader.finish()
    assert len(cluster.column("SELECT id FROM executions")) == 2
    for namespace in ("default", "prod"):
        visibility = visibility_of(Access([Grant(("*",), namespace_set_of((namespace,)))]))
        with VisibleHistory(cluster.api_node.history, visibility).cursor() as db:
            assert bool(db.execute("FROM replay_changes").fetchall()) == (namespace == "prod")


@pytest.mark.parametrize(
    ("role", "reason"),
    [
        ({"permissions": ["job:*", "execution:*"]}, "command:run"),
        ({"permissions": ["job:read", "job:create", "command:run"]}, "job:trigger"),
        (AUTHOR | {"permissions": ["job:*", "execution:*", "command:run"]}, "approv"),
    ],
)
async def test_a_template_check_needs_what_creating_and_running_need(cluster, role, reason):
    job = {"schedule": "@daily", "dispatch": {"type": "command", "command": {"run": "true"}}}
    about = {"category": "backup", "name": "x", "version": "1.0.0", "title": "X"}
    await cluster.call("POST", "templates", about | {"check": "true", "job": job})
    await cluster.call("POST", "roles", role | {"name": "checker"})
    headers = bearer(await key_of(cluster, "a", "checker"))
    response = await cluster.client.post(
        "/api/v1/templates/backup/x/check", json={}, headers=headers
    )
    assert response.is_client_error
    assert reason in response.text
    assert [job.name for job in cluster.api_node.store.view.jobs()] == ["a"]
