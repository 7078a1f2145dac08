"""Tests of the Workers page."""

from __future__ import annotations

from pathlib import Path

import pytest
from starlette.responses import JSONResponse

from app.api.problems import answer
from tests.kit.page_node import PageNode, assert_rendered, buttons, texts
from tests.kit.tables import table_of


@pytest.mark.slow
def test_the_page_explains_how_to_start_a_worker_and_then_lists_it(tmp_path: Path) -> None:
    with PageNode().serve(tmp_path) as node:
        app = node.pages.open("workers.workers")
        assert f"chronos worker --node {node.client.url}" in texts(app)
        assert "No workers yet" in texts(app)

        worker = {"session": "s", "labels": {"host": "db1"}, "places": 16}
        node.client.request("PUT", "/api/v1/workers/db1", document=worker)
        node.client.scalers.create({"name": "pool", "namespace": "etl"})
        # A run only counts as unserved after it has waited for a while.
        missing = [{"labels": "host=web", "runs": 3, "since": "2026-12-01T00:00:00Z"}]
        workers = node.client.list_workers() | {"missing": missing}
        with node.overriding("GET", "workers", answer(workers)):
            assert_rendered(app.run())
        assert "host=web" in app.warning[0].value
        assert table_of(app, "workers").ids == ["db1"]
        assert table_of(app, "scaler_table").ids == ["etl/pool"]
        assert "Show capacity plan" not in buttons(node.pages.open("workers.workers", ns="web"))
        no_route = JSONResponse({"error": {"code": "NOT_FOUND", "message": "no route"}}, 404)
        with node.overriding("GET", "scalers/-/status", no_route):
            without_autoscaling = node.pages.open("workers.workers")
        assert not without_autoscaling.error
        assert "Show capacity plan" not in buttons(without_autoscaling)

        own, _ = (
            node.client.jobs.create(
                {"name": host, "schedule": "@daily", "command": "true", "host": host}
            )
            for host in ("db1", "db10")
        )
        page = node.pages.open("workers.workers", host="db1")
        assert table_of(page, "host_jobs").ids == [own["id"]]
