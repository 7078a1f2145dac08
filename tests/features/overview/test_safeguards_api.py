"""The node says when nothing is backed up, or nobody would be notified."""

from msgspec import structs

from engine.model.backup_progress import BackupProgress
from engine.model.demo import TAGS

JOB = {"name": "a", "namespace": "shop", "schedule": "@daily", "url": "http://127.0.0.1/"}
CHANNEL = {"name": "ops", "address": "https://example.org/hook"}


async def missing(client):
    response = await client.get("/api/v1/safeguards")
    return [each["kind"] for each in response.json()["data"]["missing"]]


async def create(client, plural, document):
    response = await client.post(f"/api/v1/{plural}", json=document)
    assert response.is_success, response.text


def note_backup(api_node, name, **progress):
    api_node.store.view._state.backups[name] = BackupProgress(**progress)


async def test_nothing_is_missing_until_a_job_of_the_user_is_enabled(client):
    await create(client, "jobs", JOB | {"name": "off", "enabled": False})
    await create(client, "jobs", JOB | {"name": "demo", "enabled": True, "tags": TAGS})
    assert await missing(client) == []
    await create(client, "jobs", JOB | {"enabled": True})
    assert await missing(client) == ["backup", "notification"]


async def test_only_what_works_for_the_jobs_counts(api_node, client, tmp_path):
    await create(client, "jobs", JOB | {"enabled": True})
    await create(client, "channels", CHANNEL | {"namespace": "other-team"})
    await create(client, "backups", {"name": "off", "place": str(tmp_path / "a"), "enabled": False})
    assert await missing(client) == ["backup", "notification"]
    await create(client, "channels", CHANNEL)
    await create(client, "backups", {"name": "on", "place": str(tmp_path / "b")})
    assert await missing(client) == ["backup"]
    note_backup(api_node, "on", fault="the folder is not writable")
    assert await missing(client) == ["backup"]
    note_backup(api_node, "on", point=1)
    assert await missing(client) == []


async def test_a_backup_counts_only_in_a_location_of_its_own_cluster(api_node, client, tmp_path):
    await create(client, "jobs", JOB | {"enabled": True})
    await create(client, "channels", CHANNEL)
    await create(client, "backups", {"name": "on", "place": str(tmp_path / "b")})
    note_backup(api_node, "on", point=1, fault="another cluster's", is_location_wrong=True)
    assert await missing(client) == ["backup"]
    raft = api_node.context.replication.raft
    raft.membership = structs.replace(raft.membership, restored_us=200)
    note_backup(api_node, "on", point=1, through_us=100)
    assert await missing(client) == ["backup"]
    note_backup(api_node, "on", point=2, through_us=300)
    assert await missing(client) == []
