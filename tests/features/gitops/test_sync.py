"""Tests a sync without Git. `test_sync_integration.py` reads real repositories."""

import pytest

from app.features.gitops.fetcher import Fetcher
from app.features.gitops.messages import RepositoryEntry
from app.features.gitops.plan import drifted
from tests.kit.repositories import GitOpsNode


def job_file(name, schedule="@daily", **fields):
    document = {"kind": "job", "name": name, "schedule": schedule, "url": "http://127.0.0.1:9/"}
    digest = f"{name}{schedule}{fields}.0"
    return RepositoryEntry(path=f"{name}.yaml", digest=digest, document=document | fields)


@pytest.fixture
def commits(monkeypatch):
    async def read_latest(_fetcher, _checkout):
        return listed[-1]

    listed = []
    monkeypatch.setattr(Fetcher, "read", read_latest)
    return listed


@pytest.mark.main_path
async def test_commits_create_change_and_remove_jobs(api_node, client, tmp_path, commits):
    commits.append(("1" * 40, [job_file("a"), job_file("b"), job_file("c")]))
    node = GitOpsNode(api_node, client, tmp_path / "fetched")
    await node.post("repositories", {"name": "ops", "url": "http://127.0.0.1:9/jobs.git"})
    assert (await node.look())["commit"] == "1" * 40
    assert node.jobs() == {"a", "b", "c"}

    commits.append(("2" * 40, [job_file("a", "@hourly"), job_file("b")]))
    assert (await node.now())["commit"] == "2" * 40
    assert node.jobs() == {"a", "b"}
    assert (await client.get("/api/v1/jobs/default/a")).json()["data"]["schedule"] == "@hourly"


async def test_commits_move_and_rename_the_first_job_of_a_chain(
    api_node, client, tmp_path, commits
):
    view, follower = api_node.store.view, job_file("load", None, dependencies=["extract"])
    commits.append(("1" * 40, [follower, job_file("extract")]))
    node = GitOpsNode(api_node, client, tmp_path / "fetched")
    await node.post("repositories", {"name": "ops", "url": "http://127.0.0.1:9/jobs.git"})
    await node.look()
    first = view.job("default/extract")

    commits.append(("2" * 40, [follower, job_file("extract", "@hourly")]))
    await node.now()
    assert view.job("default/load").spec.schedule == "@hourly"
    assert drifted(view, view.sync_state("ops").things) == []

    renamed = job_file("fetch", "@hourly", renamed_from="extract")
    commits.append(("3" * 40, [job_file("load", None, dependencies=["fetch"]), renamed]))
    assert (await node.now())["commit"] == "3" * 40
    assert node.jobs() == {"fetch", "load"}
    assert view.job("default/fetch").id == first.id
