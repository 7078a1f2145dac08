"""Tests of the routes that list deleted jobs and restore them."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from app.client.errors import ApiError
from tests.kit.page_node import PageNode


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def deleted_names(node: PageNode, namespace: str) -> list[str]:
    return [job["name"] for job in node.client.list_deleted_jobs(namespace=namespace)["jobs"]]


def test_a_restored_job_keeps_its_id_runs_and_versions(node: PageNode) -> None:
    jobs, job = node.client.jobs, node.create_job("kept", namespace="kept", enabled=True)
    run = node.finished_run(job)
    jobs.patch(job["id"], {"description": "edited"})
    jobs.delete(job["id"])
    assert deleted_names(node, "kept") == ["kept"]

    restored = jobs.restore("kept/kept", idempotency_key="restore-kept")
    assert (restored["id"], restored["version"]) == (job["id"], 3)
    assert (restored["description"], restored["enabled"]) == ("edited", True)
    assert restored["next_run"]
    assert [row["version"] for row in jobs.list_versions(job["id"])["versions"]] == [3, 2, 1]
    assert [row["id"] for row in node.client.executions.list(job_id="kept/kept")] == [run]
    assert deleted_names(node, "kept") == []
    assert jobs.restore("kept/kept", idempotency_key="restore-kept")["version"] == 3
    with pytest.raises(ApiError, match="nothing to restore"):
        jobs.restore(job["id"])


def test_a_job_that_was_disabled_returns_disabled(node: PageNode) -> None:
    job = node.create_job("off", enabled=True)
    node.client.jobs.disable(job["id"])
    node.client.jobs.delete(job["id"])
    assert not node.client.jobs.restore(job["id"])["enabled"]


def test_a_job_whose_name_is_taken_stays_deleted(node: PageNode) -> None:
    job = node.create_job("taken", namespace="taken")
    node.client.jobs.delete(job["id"])
    node.create_job("taken", namespace="taken")
    with pytest.raises(ApiError) as refusal:
        node.client.jobs.restore(job["id"])
    assert (refusal.value.code, deleted_names(node, "taken")) == ("CONFLICT", ["taken"])


@pytest.mark.parametrize(
    "webhook",
    [
        {"url": "http://a/b", "headers": {"Authorization": "Bearer hunter2"}},
        {"url": "http://ann:hunter2@a/b"},
    ],
)
def test_a_job_is_restored_with_its_credentials(node: PageNode, webhook: dict[str, object]) -> None:
    job = node.create_job(f"login-{len(webhook)}", webhook=webhook)
    view = node.api_node.store.view
    before = view.job(job["id"]).spec.webhook
    node.client.jobs.delete(job["id"])
    assert "hunter2" not in str(node.client.jobs.restore(job["id"]))
    assert view.job(job["id"]).spec.webhook == before
    assert view.deleted_spec(job["id"]) is None
