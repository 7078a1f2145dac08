"""Tests for the warnings about SQL statements and inputs."""

import pytest


@pytest.mark.parametrize(
    ("statement", "warns"),
    [("BEGIN; DELETE FROM t; COMMIT;", True), ("DO $$ BEGIN DELETE FROM t; END $$;", False)],
)
async def test_several_sql_statements_get_a_warning(client, statement, warns):
    sql = {"url": "postgresql://127.0.0.1:9/shop", "statement": statement}
    job = {"name": "a", "schedule": "@daily", "dispatch": {"type": "sql", "sql": sql}}
    flow = {"name": "b", "nodes": {"load": {"type": "sql", "config": sql}}}
    for kind, document in (("jobs", job), ("workflows", flow)):
        saved = (await client.post(f"/api/v1/{kind}", json=document)).raise_for_status()
        assert ("several SQL" in saved.headers.get("X-Chronos-Warnings", "")) == warns


async def test_an_input_that_would_be_rounded_is_refused(client):
    webhook = {"url": "http://127.0.0.1:9/${{inputs.v}}"}
    await client.post("/api/v1/jobs", json={"name": "a", "schedule": "@daily", "webhook": webhook})
    body = {"inputs": {"v": [89490200001234567890]}}
    started = await client.post("/api/v1/jobs/default/a/trigger", json=body)
    assert (started.status_code, "send it as a string" in started.text) == (400, True)
    exact = {"inputs": {"v": [2**64 - 1, 10**20, "[89490200001234567890]"]}}
    assert (await client.post("/api/v1/jobs/default/a/trigger", json=exact)).is_success
