"""Tests a sync without Git. `test_sync_integration.py` reads real repositories."""

import pytest

from app.features.gitops.fetcher import Fetcher
from app.features.gitops.messages import RepositoryEntry
from tests.kit.repositories import GitOpsNode


def job_file(name, schedule="@daily"):
    document = {"kind": "job", "name": name, "schedule": schedule, "url": "http://127.0.0.1:9/"}
    return RepositoryEntry(path=f"{name}.yaml", digest=f"{name}{schedule}.0", document=document)


@pytest.mark.main_path
async def test_commits_create_change_and_remove_jobs(door, client, tmp_path, monkeypatch):
    commits = [("1" * 40, [job_file("a"), job_file("b"), job_file("c")])]

    async def read_latest(_fetcher, _checkout):
        return commits[-1]

    monkeypatch.setattr(Fetcher, "read", read_latest)
    node = GitOpsNode(door, client, tmp_path / "fetched")
    await node.post("repositories", {"name": "ops", "url": "http://127.0.0.1:9/jobs.git"})
    assert (await node.look())["commit"] == "1" * 40
    assert node.jobs() == {"a", "b", "c"}

    commits.append(("2" * 40, [job_file("a", "@hourly"), job_file("b")]))
    assert (await node.now())["commit"] == "2" * 40
    assert node.jobs() == {"a", "b"}
    assert (await client.get("/api/v1/jobs/default/a")).json()["data"]["schedule"] == "@hourly"
