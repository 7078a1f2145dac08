"""Tests of the list of runs: search, order, and actions while the list changes."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from app.api.problems import answer
from engine.core.clock import SECOND_US
from engine.model.runs.execution import AttemptOutcome
from tests.kit.page_node import PageNode, press, texts
from tests.kit.tables import Table, table_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def runs(node: PageNode, **params: str) -> Table:
    return table_of(node.pages.open("executions.executions", **params), "runs")


def test_search_finds_the_error_line_that_is_shown(node: PageNode) -> None:
    job = node.create_job("dump", namespace="search")
    failed, response = node.start_run(job), '{"message": "No space left on device"}'
    node.api_node.finish(failed, AttemptOutcome.FAILED, response, error="HTTP 500")
    colored = node.finished_run(job, response="\x1b[31mERROR\x1b[0m: Größe")
    assert runs(node, executions_q="ERROR: Größe").ids == [colored]
    node.finished_run(job, AttemptOutcome.SUCCESS, response="no space left, but never mind")
    found = runs(node, executions_q="No space left")
    assert found.ids == [failed]
    assert found.texts("Reason")[0][1] == "No space left on device"


def test_all_runs_are_sorted_by_duration_across_pages(node: PageNode) -> None:
    job, ids = node.create_job("timed", namespace="sorted"), {}
    for seconds in (9, 100, 20):
        ids[seconds] = node.start_run(job)
        node.api_node.finish(ids[seconds], took_us=seconds * SECOND_US)
    running = node.start_run(job)
    node.wait_for_history()
    expected = [running, ids[100], ids[20], ids[9]]
    assert runs(node, ns="sorted", sort="-duration").ids == expected
    for limit in (1, 2, 3):
        pages = node.client.executions.list(namespace="sorted", sort="-duration", limit=limit)
        assert [run["id"] for run in pages] == expected


def test_the_selected_runs_are_rerun_while_others_fail(node: PageNode) -> None:
    jobs = [node.create_job(name, namespace="rerun") for name in "abc"]
    first, _ = (node.finished_run(job) for job in jobs[:2])
    drawn = runs(node, ns="rerun")
    node.finished_run(jobs[2])
    app = drawn.act("Run again", first)
    node.finished_run(jobs[2])
    press(app, "Run 1 again")
    assert redriven(node) == [first]


def redriven(node: PageNode) -> list[str]:
    return [run for run, _ in node.api_node.store.view.redrives()[-1].runs]


def test_work_that_a_colleague_has_rerun_is_not_repeated(node: PageNode) -> None:
    job, other = (node.create_job(name, namespace="twice") for name in "ab")
    repaired, *failed = (node.finished_run(job) for _ in range(3))
    node.finished_run(other, AttemptOutcome.SUCCESS)
    app = runs(node, ns="twice").act("Run again")
    rerun = node.client.executions.replay(repaired)["replay_execution_id"]
    node.api_node.begin(rerun)
    node.api_node.finish(rerun)
    assert "on the Work page" in app.warning[0].value
    shown = texts(press(app, "Run 3 again"))
    assert "Running 2 again" in shown
    assert "already run again" in shown
    assert sorted(redriven(node)) == sorted(failed)
    assert not node.api_node.store.view.open_executions(other["id"])


def test_a_run_that_ends_before_it_is_cancelled_is_reported(node: PageNode) -> None:
    jobs = [node.create_job(name, namespace="cancel") for name in "abc"]
    ends, cancelled = (node.start_run(job) for job in jobs[:2])
    app = runs(node, ns="cancel").act("Cancel")
    node.api_node.finish(ends, AttemptOutcome.SUCCESS)
    later = node.start_run(jobs[2])
    shown = texts(press(app, "Cancel 2 runs"))
    assert "1 run cancelled" in shown
    assert "has already finished" in shown
    statuses = [node.client.executions.read(run)["status"] for run in (ends, cancelled, later)]
    assert statuses == ["success", "cancelled", "running"]


def test_only_the_selected_pauses_end(node: PageNode) -> None:
    for name in "ab":
        node.client.pauses.create({"scope": f"tag:{name}=x"})
    drawn = table_of(node.pages.open("jobs.jobs", jobs_state="paused"), "pauses")
    node.client.pauses.create({"scope": "tag:c=x"})
    press(drawn.act("Resume"), "End 2 pauses")
    pauses = node.client.pauses.list(past=True)["pauses"]
    assert [pause["scope"] for pause in pauses if not pause["until"]] == ["tag:c=x"]


def test_an_open_scheduled_run_has_no_lateness_yet(node: PageNode) -> None:
    node.start_run(node.create_job("open", namespace="open"))
    page = node.client.executions.list(namespace="open").first()
    page["executions"][0]["trigger"] = "schedule"
    with node.overriding("GET", "executions", answer(page)):
        assert runs(node)["Late by"] == ["–"]
