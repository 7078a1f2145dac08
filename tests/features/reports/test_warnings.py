"""A namespace that is probably misspelt is accepted, because it may be created later."""

import pytest

JOB = {"name": "a", "schedule": "@daily"}


def report_job(scope):
    return "jobs", JOB | {"dispatch": {"type": "report", "report": {"kind": "weekly", **scope}}}


def retention(scope):
    return "retention_policies", {"name": "default", "rules": [{"keep": "7d", **scope}]}


@pytest.mark.parametrize("request_for", [report_job, retention])
@pytest.mark.parametrize(
    ("scope", "is_unknown"),
    [({"namespace": "shpo"}, True), ({"job": "shpo/a"}, True), ({"namespace": "shop"}, False)],
)
async def test_an_unknown_namespace_causes_a_warning(client, request_for, scope, is_unknown):
    job = JOB | {"namespace": "shop", "webhook": {"url": "http://127.0.0.1:9/"}}
    await client.post("/api/v1/jobs", json=job)
    path, document = request_for(scope)
    response = await client.post(f"/api/v1/{path}", json=document)
    assert response.status_code == 201
    warnings = response.headers.get("X-Chronos-Warnings", "")
    assert "the namespace shpo has no jobs" in warnings if is_unknown else not warnings
