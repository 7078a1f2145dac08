"""Tests of the Explore page on a node with imported runs."""

import pytest

from tests.kit.charts import use_chart
from tests.kit.page_node import PageNode, assert_rendered, unescaped_texts
from tests.kit.panels import panel_links, panel_texts
from tests.kit.tables import table_of

pytestmark = pytest.mark.slow

NOVEMBER = {"since": "2025-11-01T00:00:00Z", "until": "2025-12-01T00:00:00Z"}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A node whose job takes one minute each night, but five on Sundays."""
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        job = node.create_job("load")
        runs = [
            {
                "job_id": job["id"],
                "status": "success",
                "started_at": f"2025-11-{day:02}T02:00:00Z",
                "completed_at": f"2025-11-{day:02}T02:0{5 if day % 7 == 2 else 1}:00Z",
            }
            for day in range(1, 31)
        ]
        node.client.import_history({"label": "old", "executions": runs})
        node.wait_for_history()
        node.api_node.export()
        yield node


def explore(node, **params):
    return node.pages.open("explore.explore", **NOVEMBER | {"view_kind": "series"} | params)


def select(app, **selection):
    assert_rendered(use_chart(app, **selection))
    return app


def in_url(app):
    return {name: "".join(value) for name, value in app.query_params.items()}


def test_dragging_changes_the_period_in_the_charts_zone(node):
    box = {"x": ["2025-11-12", "2025-11-10 09:00:00.1234"], "y": [0, 1]}
    app = select(explore(node, view_zone="Asia/Tokyo"), box=box)
    assert (in_url(app)["since"][:19], in_url(app)["until"]) == (
        "2025-11-10T00:00:00",
        "2025-11-11T15:00:00Z",
    )
    assert "2 runs · times in Asia/Tokyo" in unescaped_texts(app)


def test_a_link_has_the_view_and_the_selection(node):
    app = explore(node, view_kind="distribution")
    app.session_state["explore_job_menu"] = True
    app.run().multiselect[0].select("default/load").run()
    shared = explore(node, **in_url(select(app, box={"x": [3, 99], "y": [0, 1]})))
    assert in_url(shared)["view_jobs"] == "default/load"
    assert len(table_of(shared, "selected_runs").ids) == 5
    assert "weekday is Sunday" in shared.get("progress")[0].proto.text


def test_an_ordinary_week_does_not_stand_out(node):
    app = explore(node, selected='{"time": ["2025-11-03", "2025-11-10"]}')
    assert "Nothing stands out" in unescaped_texts(app)


def test_a_dot_opens_its_run(node):
    select(explore(node), point={"customdata": ["dots", 0, 1]})
    page, params = node.pages.went[-1]
    run = node.client.executions.read(params["id"])
    assert (page, run["completed_at"]) == ("execution", "2025-11-02T02:05:00Z")


@pytest.mark.parametrize(
    ("params", "message"),
    [
        ({"view_jobs": "laod"}, "did you mean default/load"),
        ({"view_measure": "speed"}, "must be one of duration"),
        ({"view_interval": "minute"}, "choose a longer interval"),
        ({"view_top": "many"}, "top"),
        ({"view_kind": "pie"}, "distribution"),
        ({"selected": '{"time": ["now", "then"]}'}, "local times"),
    ],
)
def test_an_invalid_link_is_explained(node, params, message):
    (error,) = explore(node, **params).error
    assert message in error.value.replace("\\", "")


def test_the_first_view_has_a_small_chart_that_opens_the_full_one(node):
    app = node.pages.open("explore.explore", **NOVEMBER)
    assert [tile[:12] for tile in panel_texts(app, "tile")] == ["load 1.0 min"]
    ((_, page, params),) = panel_links(app)
    assert page == "explore"
    assert "Duration of each run" in unescaped_texts(node.pages.open("explore.explore", **params))
    app.selectbox("explore_measure").set_value("runs").run()
    assert panel_texts(app, "answer") == ["Runs of load."]


def test_an_interval_summarizes_the_runs(node):
    assert "Duration (median) per week" in unescaped_texts(explore(node, view_interval="week"))
