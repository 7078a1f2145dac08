"""The console finds, marks, runs and repairs work by its date."""

from datetime import timedelta

import pytest

from app.console.widgets.format import short_day
from engine.core.clock import SystemClock, to_datetime
from tests.kit.dated_runs import finish_repairs, run_date
from tests.kit.page_node import PageNode, buttons, field, press, unescaped_texts
from tests.kit.tables import table_of

DAY = to_datetime(SystemClock().now_us()).date() - timedelta(days=5)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def in_grid(node, job, action, through=DAY, others=()):
    """Select a job's days in the grid, and press one of its buttons."""
    app = node.pages.open("work.work", work_q=job["name"])
    app.session_state["_work_grid_event"] = {
        "action": action,
        "selection": [
            {"job": each["id"], "at": str(DAY), "through": str(through)} for each in (job, *others)
        ],
        "outstanding": 0,
        "job": job["id"],
        "name": job["name"],
        "day": str(DAY),
    }
    return app.run()


def test_a_period_is_marked_as_wrong_and_repaired_by_its_date(node):
    job = node.create_job("wrong", covers="previous-day")
    run = run_date(node, job, DAY)
    in_grid(node, job, "runs")
    assert node.pages.went[-1] == ("execution", {"id": run})
    app = press(in_grid(node, job, "wrong"), "Mark as wrong")
    assert "Say why" in unescaped_texts(app)
    assert table_of(app, "planned")["Action"] == ["mark as wrong"]
    field(app, "What is wrong?").set_value("no rows")
    press(app, "Mark as wrong")
    finish_repairs(node)
    days = {"since": str(DAY), "until": str(DAY + timedelta(days=1))}
    outstanding = table_of(node.pages.open("work.work", work_view="List", **days), "outstanding")
    assert (outstanding["Date"], outstanding["Outcome"]) == ([short_day(DAY)], ["out of date"])
    runs = table_of(node.pages.open("jobs.job", id=job["id"], job_tab="Runs"), "runs")
    assert sorted(runs["Status"]) == ["marked as wrong", "success"]
    page = node.pages.open("executions.execution", id=run, run_tab="Details")
    assert "no rows" in page.warning[0].value
    assert "Start repair" in buttons(press(page, "Repair"))


def test_a_repair_can_be_reordered_and_leave_out_a_job_that_ignores_its_date(node):
    job = node.create_job("undated")
    mailer = node.create_job("mailer", schedule=None, dependencies=["undated"])
    following = DAY + timedelta(days=1)
    app = in_grid(node, job, "repair", through=following, others=[mailer])
    assert "mailer" in app.warning[0].value
    next(box for box in app.checkbox if box.label == "Newest first").check()
    app.multiselect[0].select("default/mailer").run()
    assert "mailer" not in app.warning[0].value
    later, earlier = table_of(app, "planned")["Due"]
    assert later.startswith(short_day(following))
    assert earlier.startswith(short_day(DAY))
    press(app, "Start repair")
    assert len(finish_repairs(node)) == 2


def run_form(node, job, day):
    app = press(node.pages.open("jobs.job", id=job["id"]), "Run now")
    field(app, "For date").set_value(str(day))
    return press(app, "Run now")  # a test has no fragments, so the dialog must be opened again


def test_a_job_runs_for_a_date_which_its_list_of_runs_shows(node):
    job = node.create_job("sales", covers="previous-day")
    assert "is not due yet" in unescaped_texts(run_form(node, job, "2399-01-01"))
    assert table_of(run_form(node, job, DAY), "planned")["Date"] == [short_day(DAY)]
    run_date(node, job, DAY)
    assert "Run anyway" in buttons(run_form(node, job, DAY))
    app = node.pages.open("jobs.job", id=job["id"], job_tab="Runs")
    assert table_of(app, "runs")["For date"] == [str(DAY)]


def test_a_follower_is_described_by_its_upstream(node):
    node.create_job("extract", covers="previous-day")
    job = node.create_job("load", schedule=None, dependencies=["extract"])
    shown = unescaped_texts(node.pages.open("jobs.job", id=job["id"]))
    assert "after extract" in shown
    assert "for the previous day" in shown
