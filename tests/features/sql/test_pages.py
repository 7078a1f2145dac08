"""Tests for the SQL page's sample queries and tabs."""

from __future__ import annotations

import pytest

from app.features.sql.saved_queries import built_in_names
from pages.sql.library import SAMPLES
from pages.sql.sql import REQUEST
from tests.kit.charts import charts_of
from tests.kit.cluster import wait_for
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import buttons, press, texts
from tests.kit.panels import panel_params, panel_texts, press_in_panel
from tests.kit.tables import table_of, tables_of


def test_a_sample_query_runs_with_one_click(module_pages: Pages) -> None:
    assert set(SAMPLES) <= set(built_in_names())
    at = module_pages.open("sql.sql")
    assert "Write a query first" in texts(press(at, "Run"))
    at.query_params.update(*panel_params(at, "Runs by day"))
    wait_for(lambda: "Cancel" not in buttons(at.run()), what="the query has ended")
    assert "7 rows" in texts(at)
    assert at.query_params["query"] == "runs-by-day"


def test_a_link_runs_a_saved_query_but_not_its_own_sql(module_pages: Pages) -> None:
    assert REQUEST in module_pages.open("sql.sql", query="runs-by-day").session_state
    for saved in ({}, {"query": "runs-by-day"}):
        at = module_pages.open("sql.sql", sql="SELECT 1", **saved)
        assert at.session_state["sql_text"] == "SELECT 1"
        assert REQUEST not in at.session_state


@pytest.mark.slow
def test_saved_queries_follow_the_namespace_and_open_in_the_editor(module_pages: Pages) -> None:
    for namespace in ("ops", "shop"):
        sql = f"SELECT '{namespace}'"
        module_pages.client.queries.create({"name": namespace, "namespace": namespace, "sql": sql})
    at = module_pages.open("sql.sql", sql_tab="Saved queries", ns="ops")
    assert not panel_params(at, "Shop")
    at = module_pages.open("sql.sql", **panel_params(at, "Ops")[0])
    assert "Run" in buttons(at)
    assert at.session_state["sql_text"] == "SELECT 'ops'"
    wait_for(lambda: tables_of(at.run()), what="the query has ended")


def result_of(pages: Pages, sql: str):
    at = press(pages.open("sql.sql", sql=sql), "Run")
    wait_for(lambda: "Cancel" not in buttons(at.run()), what="the query has ended")
    assert not at.exception
    return at


def choose(at, values):
    for label, value in values.items():
        next(box for box in at.selectbox if box.label == label).set_value(value).run()
    assert not at.exception
    return at


def figures(at):
    return [chart.traces for chart in charts_of(at)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "panels"),
    [
        ({"Chart type": "line", "Color by": "", "Split by": "job"}, 3),
        ({"Chart type": "grouped_bar", "Aggregate": "p95"}, 1),
        ({"Chart type": "histogram"}, 1),
        ({"Chart type": "none"}, 0),
    ],
)
def test_the_saved_chart_is_the_one_on_the_screen(module_pages: Pages, settings, panels) -> None:
    sql = """SELECT DATE '2026-01-01' + range::INT // 400 AS day, 'j' || range % 3 AS job,
        range AS ms FROM range(12000)"""
    at, name = choose(result_of(module_pages, sql), settings), settings["Chart type"]
    shown = figures(at)
    assert len(shown) == panels
    press(at, "Save")
    next(box for box in at.text_input if box.label == "Name").set_value(name)
    for button in at.button:
        if button.label == "Save":
            button.click()
    at.run()
    at = module_pages.open("sql.sql", query=name)
    wait_for(lambda: tables_of(at.run()), what="the query has ended")
    assert figures(at) == shown
    report = module_pages.client.send("GET", f"/api/v1/reports/default/{name}").json()["data"]
    assert report["sections"][0]["charts"] == at.session_state[REQUEST].get("panels", [])

    press(at, "New query")
    assert (at.session_state["sql_text"], len(tables_of(at))) == ("", 0)
    assert "query" not in at.query_params


def test_a_result_with_repeated_column_names_shows_all_columns(module_pages: Pages) -> None:
    at = result_of(module_pages, "SELECT 'exe_1' AS id, 2 AS id, 3 AS id")
    table = table_of(at, "sql_table")
    assert [table[name] for name in ("id", "id_1", "id_2")] == [["exe_1"], ["2"], ["3"]]


def test_only_a_result_of_several_rows_starts_with_a_chart(module_pages: Pages) -> None:
    assert not figures(result_of(module_pages, "SELECT 'a' AS id, 2 AS id"))
    at = result_of(module_pages, "SELECT 'a' || range AS id, 2 AS id FROM range(2)")
    assert figures(at)
    assert not figures(choose(at, {"Chart type": "none"}))


def test_run_ids_in_a_result_are_links(module_pages: Pages) -> None:
    run = "exe_" + "a" * 20
    at = result_of(module_pages, f"SELECT '{run}' AS id")
    assert table_of(at, "sql_table").links("id") == [("execution", {"id": run})]


def test_a_chart_has_a_panel_per_value_and_shows_text_as_text(module_pages: Pages) -> None:
    sql = "SELECT '<b>Log in</b>' AS error, 1 AS runs, 'x' AS job, range AS node FROM range(2)"
    at = result_of(module_pages, sql)
    charts = figures(choose(at, {"Split by": "node"}))
    assert [chart[0]["x"] for chart in charts] == [["&lt;b&gt;Log in&lt;/b&gt;"]] * 2


@pytest.mark.parametrize("value", ["'infinity'::DATE", "NULL::DATE"])
def test_a_value_that_cannot_be_drawn_leaves_the_rows(module_pages: Pages, value: str) -> None:
    assert tables_of(result_of(module_pages, f"SELECT {value} AS day, 1 AS runs"))


def test_a_result_is_formatted_and_sorts_by_its_values(module_pages: Pages) -> None:
    sql = "SELECT TIMESTAMP '2025-11-25 14:30' AS moment, unnest([120000, NULL, 9]) AS n"
    table = table_of(result_of(module_pages, sql), "sql_table")
    assert table["moment"][0] == "Tue 25 Nov 2025, 14:30"
    assert table.send(sort="column_1")["n"] == ["9", "120,000", ""]


def test_saved_queries_are_not_fetched_again_by_a_click(module_pages: Pages, monkeypatch) -> None:
    at = module_pages.open("sql.sql")
    monkeypatch.delattr(type(module_pages.client.queries), "list")
    assert not press(at, "Run").exception


def test_everyday_tables_come_first_and_show_their_size_on_request(module_pages: Pages) -> None:
    at = module_pages.open("sql.sql")
    assert panel_texts(at, "fold")[0].startswith("runs ")
    assert "0 rows" in panel_texts(press_in_panel(at, "Show size and examples"), "fold")[0]


def test_explain_shows_a_drawing_of_the_plan(module_pages: Pages) -> None:
    assert "Range" in result_of(module_pages, "EXPLAIN FROM range(3)").code[0].value


@pytest.mark.slow
def test_other_sql_replaces_the_open_query_only_on_request(module_pages: Pages) -> None:
    queries = module_pages.client.queries
    queries.create({"name": "first", "sql": "SELECT 1"})
    at = press(module_pages.open("sql.sql", query="first", sql="SELECT 2"), "Save")

    def save() -> str:
        for button in at.button:
            if button.label == "Save":
                button.click()
        assert not at.run().exception
        return next(query["sql"] for query in queries.list()["queries"] if query["name"] == "first")

    name = next(box for box in at.text_input if box.label == "Name")
    assert name.value == ""
    name.set_value("first")
    assert save() == "SELECT 1"
    at.checkbox[0].check()
    assert save() == "SELECT 2"
