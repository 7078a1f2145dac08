"""Tests for the warnings about outputs that a saved job or workflow would not get."""

import pytest

JOIN = {"a": {"type": "join"}}


@pytest.mark.parametrize(
    ("outputs", "words"), [({}, "no outputs"), ({"m": 1}, "no output n"), ({"n": 1}, "")]
)
async def test_reading_an_undeclared_output_of_a_sub_workflow_warns(client, outputs, words):
    child = {"name": "child", "nodes": JOIN, "outputs": outputs}
    (await client.post("/api/v1/workflows", json=child)).raise_for_status()
    nodes = {
        "sub": {"type": "sub_workflow", "config": {"workflow": "child"}},
        "use": {"type": "transform", "config": {"output": "${{ steps.sub.output.n }}"}},
    }
    parent = {"name": "parent", "nodes": nodes, "edges": ["sub -> use"]}
    saved = (await client.post("/api/v1/workflows", json=parent)).raise_for_status()
    said = saved.text + str(saved.headers)
    assert f"declares {words}" in said if words else "declares" not in said


async def test_a_plain_job_that_reads_steps_warns(client):
    webhook = {"url": 'http://127.0.0.1:9/?n=${{steps["check"].output.n}}'}
    job = {"name": "a", "schedule": "@daily", "webhook": webhook}
    saved = (await client.post("/api/v1/jobs", json=job)).raise_for_status()
    assert "only workflows pass outputs" in saved.text + str(saved.headers)


@pytest.mark.parametrize("outputs", [{"n": "${{ 1 + }}"}, {"n": "steps.a.output"}, {"a b": 1}])
async def test_an_invalid_output_is_refused(client, outputs):
    workflow = {"name": "w", "nodes": JOIN, "outputs": outputs}
    refused = await client.post("/api/v1/workflows", json=workflow)
    assert (refused.status_code, "outputs." in refused.text) == (400, True)
