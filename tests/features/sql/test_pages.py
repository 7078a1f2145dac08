"""Tests for the SQL page's sample queries and tabs."""

from __future__ import annotations

import orjson
import pytest

from app.features.sql.saved_queries import built_in_names
from pages.sql.library import SAMPLES
from pages.sql.sql import REQUEST
from tests.kit.cluster import wait_for
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import buttons, press, texts


def test_a_sample_query_runs_with_one_click(module_pages: Pages) -> None:
    assert set(SAMPLES) <= set(built_in_names())
    at = module_pages.open("sql.sql")
    assert "Write a query first" in texts(press(at, "Run"))
    at.button(key="open_runs-per-day").click().run()
    wait_for(lambda: "Cancel" not in buttons(at.run()), what="the query has ended")
    assert "No rows match" in texts(at)
    assert at.query_params["query"] == "runs-per-day"


def test_a_link_runs_a_saved_query_but_not_its_own_sql(module_pages: Pages) -> None:
    assert REQUEST in module_pages.open("sql.sql", query="runs-per-day").session_state
    for saved in ({}, {"query": "runs-per-day"}):
        at = module_pages.open("sql.sql", sql="SELECT 1", **saved)
        assert at.session_state["sql_text"] == "SELECT 1"
        assert REQUEST not in at.session_state


@pytest.mark.slow
def test_saved_queries_follow_the_namespace_and_open_in_the_editor(module_pages: Pages) -> None:
    for namespace in ("ops", "shop"):
        sql = f"SELECT '{namespace}'"
        module_pages.client.queries.create({"name": namespace, "namespace": namespace, "sql": sql})
    at = module_pages.open("sql.sql", sql_tab="Saved queries", ns="ops")
    assert not {"Run", "**Shop**"} & set(buttons(at))
    press(at, "**Ops**")
    assert "Run" in buttons(at)
    assert at.session_state["sql_text"] == "SELECT 'ops'"
    wait_for(lambda: at.run().dataframe, what="the query has ended")


def result_of(pages: Pages, sql: str):
    at = press(pages.open("sql.sql", sql=sql), "Run")
    wait_for(lambda: "Cancel" not in buttons(at.run()), what="the query has ended")
    assert not at.exception
    return at


def test_a_result_with_repeated_column_names_shows_all_columns(module_pages: Pages) -> None:
    at = result_of(module_pages, "SELECT 'exe_1' AS id, 2 AS id, 3 AS id")
    assert at.dataframe[0].value.to_dict("records") == [{"id": "exe_1", "id_1": 2, "id_2": 3}]
    assert "Chart type" in [box.label for box in at.selectbox]
    assert "Chart type" not in [box.label for box in at.toggle[0].set_value(False).run().selectbox]


def test_run_ids_in_a_result_are_links(module_pages: Pages) -> None:
    run = "exe_" + "a" * 20
    at = result_of(module_pages, f"SELECT '{run}' AS id")
    assert at.dataframe[0].value["id"].tolist() == [f"execution?id={run}"]


def test_a_chart_has_a_panel_per_value_and_shows_text_as_text(module_pages: Pages) -> None:
    sql = "SELECT '<b>Log in</b>' AS error, 1 AS runs, 'x' AS job, range AS node FROM range(2)"
    at = result_of(module_pages, sql)
    next(box for box in at.selectbox if box.label == "Split by").set_value("node").run()
    charts = [orjson.loads(chart.proto.spec) for chart in at.get("plotly_chart")]
    assert [chart["data"][0]["x"] for chart in charts] == [["&lt;b&gt;Log in&lt;/b&gt;"]] * 2


@pytest.mark.parametrize("value", ["'infinity'::DATE", "NULL::DATE"])
def test_a_value_that_cannot_be_drawn_leaves_the_rows(module_pages: Pages, value: str) -> None:
    assert result_of(module_pages, f"SELECT {value} AS day, 1 AS runs").dataframe


def test_explain_shows_a_drawing_of_the_plan(module_pages: Pages) -> None:
    assert "Range" in result_of(module_pages, "EXPLAIN FROM range(3)").code[0].value
