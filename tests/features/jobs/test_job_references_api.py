"""A job cannot be deleted or renamed while a workflow step or a trigger refers to it."""

from __future__ import annotations

import pytest

from app.cli import apply
from app.cli.documents import FileDocument
from engine.state.origin import Region
from engine.state.replicas import ReplicationUpdate
from engine.state.snapshot import decode_state, encode_state
from tests.kit.api_node import scratch_api_node
from tests.kit.features.quotas import job, post_ok
from tests.kit.flows import Flows

WARNINGS = "X-Chronos-Warnings"


@pytest.fixture
async def node(tmp_path):
    async with scratch_api_node(tmp_path) as opened:
        yield opened


def steps(*names):
    return {f"s{n}": {"type": "job", "config": {"job": name}} for n, name in enumerate(names)}


def workflow(name, *jobs):
    return {"kind": "workflow", "name": name, "nodes": steps(*jobs)}


@pytest.mark.parametrize(
    ("plural", "referrer"),
    [("workflows", {"nodes": steps("load")}), ("triggers", {"job": "load"})],
)
async def test_a_referenced_job_can_be_neither_deleted_nor_moved(node, plural, referrer):
    _, client = node
    path = f"/api/v1/jobs/{(await post_ok(client, 'jobs', job('load')))['id']}"
    await post_ok(client, plural, {"name": "user", **referrer})
    moved = job("load") | {"namespace": "other"}
    for response in (await client.delete(path), await client.put(path, json=moved)):
        assert response.status_code == 409
        assert f"the {plural[:-1]} default/user starts load" in response.text
    assert (await client.delete(f"/api/v1/{plural}/default/user")).is_success
    assert (await client.delete(path)).is_success


async def test_a_step_whose_job_does_not_exist_is_saved_with_a_warning(node):
    _, client = node
    path, warning = "/api/v1/workflows/default/w", "a step runs default/typo, which does not exist"
    created = await client.post("/api/v1/workflows", json=workflow("w", "typo"))
    assert (created.status_code, warning in created.headers[WARNINGS]) == (201, True)
    assert WARNINGS not in (await client.put(path, json=workflow("w", "w"))).headers
    edited = await client.put(path, json=workflow("w", "typo"))
    assert (edited.status_code, warning in edited.headers[WARNINGS]) == (200, True)


async def test_documents_are_applied_and_deleted_in_any_order(node):
    api_node, client = node
    trigger = {"kind": "trigger", "name": "t", "job": "outer"}
    documents = [trigger, workflow("outer", "inner"), workflow("inner", "load"), job("load")]
    await post_ok(client, "apply", {"documents": documents})
    await client.delete("/api/v1/triggers/t")
    names = ["default/load", "default/inner", "default/outer"]
    await post_ok(client, "bulk", {"do": "delete", "jobs": names})
    assert not api_node.store.view.jobs()


def test_referenced_jobs_are_sent_in_earlier_batches(monkeypatch):
    monkeypatch.setattr(apply, "BATCH", 1)
    documents = [workflow("w", "b"), job("b", dependencies=["a"]), job("a")]
    entries = [FileDocument(document, "") for document in documents]
    assert [*apply._batches(entries, "checked")] == [[2], [1], [0]]


async def test_changes_from_another_region_are_accepted_in_any_order(node):
    api_node, client = node
    region = Region.from_name("west", ReplicationUpdate())
    await post_ok(client, "jobs", job("load"))
    await post_ok(client, "workflows", workflow("w", "load"))
    await api_node.gate.jobs.delete("default/load", actor=region, request_id="req_1")
    edited = workflow("w", "load") | {"description": "a broken reference does not block edits"}
    assert (await client.put("/api/v1/workflows/default/w", json=edited)).is_success


def test_the_index_of_steps_is_rebuilt_from_a_snapshot():
    flows = Flows()
    flows.job(name="load", webhook={"url": "http://h/load"})
    flows.workflow(steps("load"))
    restored = decode_state(encode_state(flows.state))
    assert restored.run_by == flows.state.run_by == {"default/load": {"job_nightly"}}
