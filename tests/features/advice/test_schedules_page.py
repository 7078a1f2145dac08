"""Tests of the plan on the Schedules page, and of the node's cache of plans."""

import pytest

from app.console.warm_up import send_first_requests
from app.features.advice import plan_api
from app.features.advice.plan_calls import request_plan
from tests.kit.page_node import assert_rendered, buttons, press
from tests.kit.panels import panel_links, panel_texts, press_in_panel

pytestmark = pytest.mark.slow
NAMES = ("a", "b", "c")


def create_crowd(pages, *, enabled=True):
    for name in NAMES:
        job = {"name": name, "schedule": "0 2 * * *", "window": "1h", "window_start": "fixed"}
        pages.client.jobs.create(job | {"url": "http://127.0.0.1:9/", "enabled": enabled})


def schedules(pages):
    return [pages.client.jobs.read(name)["schedule"] for name in NAMES]


def test_the_page_opens_on_a_plan_that_is_applied_and_undone(pages, served):
    create_crowd(pages)
    app = pages.open("advice.schedules")
    assert_rendered(app)
    assert panel_texts(app, "answer")[0].startswith("Moving 2 jobs lowers the peak from 3 to 1.")
    assert panel_texts(app, "load") == ["At most 3 at once", "At most 1 at once"]

    press(app, "Apply the plan")
    assert len({*schedules(pages)}) == 3
    assert "Apply the plan" not in buttons(app)
    press_in_panel(app, "Undo the plan")
    assert schedules(pages) == ["0 2 * * *"] * 3


def test_a_click_on_a_job_keeps_its_time(pages):
    create_crowd(pages, enabled=False)
    app = pages.open("advice.schedules")
    assert "All jobs are disabled" in " ".join(panel_texts(app))
    name, _, params = next(link for link in panel_links(app) if "plan_keep" in link[2])
    app = pages.open("advice.schedules", **params)
    assert (f"{name} keeps its time", "", {"plan_keep": ""}) in panel_links(app)
    press(app, "Apply the plan")
    assert pages.client.jobs.read(name)["schedule"] == "0 2 * * *"
    assert len({*schedules(pages)}) == 3


@pytest.mark.parametrize(
    ("param", "field"),
    [("plan_finish_by", "finish_by"), ("plan_peak", "peak"), ("plan_measure", "measure")],
)
def test_an_invalid_option_is_explained_and_can_be_reset(pages, param, field):
    create_crowd(pages)
    app = pages.open("advice.schedules", **{param: "soon"})
    assert not app.exception
    assert field in app.error[0].value.replace("\\", "")
    assert "Reset the plan's options" in buttons(app)


def test_a_warmed_plan_is_reused_until_a_job_changes(pages, monkeypatch):
    create_crowd(pages)
    made, make = [], plan_api._make_plan
    monkeypatch.setattr(plan_api, "_make_plan", lambda *given: made.append(1) or make(*given))
    send_first_requests(pages.client, "", "UTC")
    assert len(made) == 1
    assert_rendered(pages.open("advice.schedules"))
    assert len(made) == 1
    request_plan(pages.client)
    assert len(made) == 2
    pages.client.jobs.delete("c")
    assert len(request_plan(pages.client, allow_cached=True)["moves"]) == 1
