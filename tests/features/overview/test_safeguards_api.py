"""The node says when nothing is backed up, or nobody would be notified."""

from engine.model.demo import TAGS

JOB = {"name": "a", "namespace": "shop", "schedule": "@daily", "url": "http://127.0.0.1/"}
CHANNEL = {"name": "ops", "address": "https://example.org/hook"}


async def missing(client):
    response = await client.get("/api/v1/safeguards")
    return [each["kind"] for each in response.json()["data"]["missing"]]


async def create(client, plural, document):
    response = await client.post(f"/api/v1/{plural}", json=document)
    assert response.is_success, response.text


async def test_nothing_is_missing_until_a_job_of_the_user_is_enabled(client):
    await create(client, "jobs", JOB | {"name": "off", "enabled": False})
    await create(client, "jobs", JOB | {"name": "demo", "enabled": True, "tags": TAGS})
    assert await missing(client) == []
    await create(client, "jobs", JOB | {"enabled": True})
    assert await missing(client) == ["backup", "notification"]


async def test_only_what_works_for_the_jobs_counts(client, tmp_path):
    await create(client, "jobs", JOB | {"enabled": True})
    await create(client, "channels", CHANNEL | {"namespace": "other-team"})
    await create(client, "backups", {"name": "off", "place": str(tmp_path / "a"), "enabled": False})
    assert await missing(client) == ["backup", "notification"]
    await create(client, "channels", CHANNEL)
    await create(client, "backups", {"name": "on", "place": str(tmp_path / "b")})
    assert await missing(client) == []
