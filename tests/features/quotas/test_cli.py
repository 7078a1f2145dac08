"""Tests for `chronosctl access quota` and `chronosctl config semaphore`."""

from __future__ import annotations

from tests.kit.api_node import ApiNode
from tests.kit.fixtures.cli import Run

JOB = "{name: a, schedule: '@daily', webhook: {url: 'http://h/'}, semaphores: [db]}"


def test_quotas_are_set_listed_and_removed(run: Run) -> None:
    assert (
        run("access", "quota", "set", "etl", "max_jobs=5", "max_concurrent_jobs=2").exit_code == 0
    )
    output = run("access", "quota", "set", "etl", "max_jobs=").output
    assert output == "etl: max_concurrent_jobs 2\n"
    assert "0 of 2" in run("access", "quota", "list").output
    assert run("access", "quota", "set", "etl", "jobs=5").exit_code == 2


def test_semaphore_who_lists_the_holders(run: Run, served_api_node: ApiNode) -> None:
    assert (
        run("config", "semaphore", "set", "db", "--permits", "2").output
        == "default/db has 2 permits\n"
    )
    assert run("job", "create", "-f", "-", stdin=JOB).exit_code == 0
    assert run("job", "run", "default/a").exit_code == 0
    (execution,) = served_api_node.store.view.open_executions()
    served_api_node.begin(execution.id)
    assert execution.id in run("config", "semaphore", "who").output
