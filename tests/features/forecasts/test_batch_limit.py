"""Tests for the limit on the size of a batch forecast."""

from __future__ import annotations


async def test_upstream_jobs_have_their_own_limit(client, monkeypatch):
    for name, dependencies in (("a", []), ("b", ["a"])):
        job = {"name": name, "schedule": "@daily", "webhook": {"url": "http://example.com"}}
        await client.post(
            "/api/v1/jobs", json=job | {"dependencies": dependencies, "enabled": True}
        )
    path = "/api/v1/forecasts/batch"
    monkeypatch.setattr("app.features.forecasts.batch_api.JOBS_MAX", 1)
    assert (await client.get(f"{path}?job=default/b")).status_code == 200
    assert "too many" in (await client.get(path)).text
    monkeypatch.setattr("app.features.forecasts.batch_api.UPSTREAM_MAX", 0)
    assert "too many" in (await client.get(f"{path}?job=default/b")).text
