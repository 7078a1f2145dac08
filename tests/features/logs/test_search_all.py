"""Tests of the search through the logs of all jobs, in the API and on the Runs page."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from engine.model.runs.execution import AttemptOutcome
from tests.kit.cluster import Cluster
from tests.kit.page_node import PageNode, press, unescaped_texts


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        for namespace, response in (("a", "ok\nWARN: stale"), ("b", "WARN: slow"), ("c", "ok")):
            job = node.create_job("load", namespace=namespace)
            node.finished_run(job, AttemptOutcome.SUCCESS, response=response)
        node.wait_for_history()
        yield node


def test_one_search_covers_the_successful_runs_of_all_jobs(node: PageNode) -> None:
    page = node.client.search_all_logs(pattern="^WARN").first()
    assert [(line["job"], line["text"]) for line in page["matches"]] == [
        ("b/load", "WARN: slow"),
        ("a/load", "WARN: stale"),
    ]
    assert (page["runs_searched"], page["notices"], page["next_cursor"]) == (3, [], None)
    in_namespace = node.client.search_all_logs(pattern="WARN", namespace="a")
    assert [line["job"] for line in in_namespace] == ["a/load"]
    assert not [*node.client.search_all_logs(pattern="WARN", until="2000-01-01T00:00:00Z")]


def test_logs_that_were_left_out_for_lack_of_time_are_named(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("app.features.logs.api.PAGE_SEARCH_S", -1.0)
    page = node.client.search_all_logs(pattern="WARN").first()
    assert (page["matches"], page["runs_searched"], len(page["notices"])) == ([], 1, 2)
    assert "the time ran out" in page["notices"][0]


@pytest.mark.slow
def test_the_runs_page_says_when_it_stopped_early_and_continues(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("app.features.logs.api.SEARCHED_RUNS_OF_ALL_JOBS", 1)
    monkeypatch.setattr("pages.executions.log_search.MATCHES_MAX", 1)
    monkeypatch.setattr("pages.executions.log_search.SEARCH_S", 60.0)
    app = node.pages.open("executions.executions", executions_q="warn")
    assert "Older runs have not been searched yet" in unescaped_texts(app)
    press(app, "Search older runs")
    assert "2 lines in the logs of 3 runs" in unescaped_texts(app)
    (links,) = (part.proto for part in app.get("bidi_component") if "log_matches" in part.proto.id)
    assert [line["label"][:6] for line in json.loads(links.json)["lines"]] == ["b/load", "a/load"]


@pytest.mark.slow
def test_a_line_that_only_the_full_log_has_is_found(tmp_path: Path) -> None:
    command = {"run": "seq 50000; echo warning: stale cache; seq 50000"}
    document = {"name": "loud", "schedule": "@manually", "enabled": True}
    config = tmp_path / "chronos.yaml"
    config.write_text(json.dumps({"dispatcher": {"commands": {"modes": ["host"]}}}))
    nodes = Cluster(tmp_path, 1)
    (node,) = nodes.nodes
    node.flags = ("--config", str(config))
    try:
        nodes.start()
        dispatch = {"type": "command", "command": command}
        node.request("POST", "/api/v1/jobs", json=document | {"dispatch": dispatch})
        node.request("POST", "/api/v1/jobs/default/loud/trigger?wait=60s")
        node.request("GET", "/api/v1/jobs/default/loud/executions")  # waits for the history
        found = node.request("GET", "/api/v1/logs?pattern=stale")["matches"]
    finally:
        nodes.stop()
    assert [line["text"] for line in found] == ["warning: stale cache"]
