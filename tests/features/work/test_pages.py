"""The Work page and a run's page start what they have shown, and repeat nothing unasked."""

import pytest

from tests.kit.fixtures.pages import links
from tests.kit.page_node import PageNode, buttons, field, press, unescaped_texts
from tests.kit.tables import table_of


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        yield node


def listed(node, **params):
    return table_of(node.pages.open("work.work", **{"work_view": "List", **params}), "outstanding")


def latest_items(node):
    return [*node.api_node.store.view.repairs()[-1].items]


def test_a_stale_preview_starts_nothing_and_is_replaced(node):
    job = node.create_job("stale")
    done, lost = node.finished_run(job), node.finished_run(job)
    app = listed(node, work_q="stale").act("Repair")
    assert table_of(app, "planned").ids == [done, lost]
    node.client.executions.mark_done(done, {"note": "by a colleague"})
    node.finished_run(job)
    assert "Nothing was started" in unescaped_texts(press(app, "Start repair"))
    assert table_of(app, "planned").ids == [lost]
    press(app, "Start repair")
    assert latest_items(node) == [lost]
    repair = node.client.repairs.list()["repairs"][0]["id"]
    press(table_of(app, "repairs").act("Cancel", repair), "Cancel 1 repair")
    assert node.client.repairs.read(repair)["state"] == "cancelled"


def test_marking_as_done_needs_a_note(node):
    run = node.finished_run(node.create_job("marked"))
    app = press(listed(node, work_q="marked").act("Mark as done"), "Mark as done")
    assert "Say why" in unescaped_texts(app)
    field(app, "Why does it count as done?").set_value("loaded by hand")
    press(app, "Mark as done")
    assert latest_items(node) == [run]


def test_the_list_is_filtered_by_target(node):
    run = node.finished_run(node.create_job("api", webhook={"url": "https://api.test/"}))
    node.finished_run(node.create_job("other"))
    assert listed(node, work_view="List", work_target="api.test:443").ids == [run]


def test_work_that_was_repaired_meanwhile_is_only_repeated_on_request(node):
    job = node.create_job("repaired")
    run = node.finished_run(job)
    form = node.pages.open("executions.again", id=run)
    record = node.client.executions.mark_done(run, {"note": "by a colleague"})
    page = node.pages.open("executions.execution", id=run)
    assert links(page, "Open that run") == [{"id": record["id"]}]
    assert not {"Mark as done", "Show suggested fixes"} & {*buttons(page)}
    press(form, "Run again")
    assert not node.api_node.store.view.is_busy(job["id"])
    press(form, "Run anyway")
    assert node.api_node.store.view.is_busy(job["id"])


def test_the_job_form_keeps_dependency_options(node):
    job = node.create_job("ordered", dependencies={"wait_for_previous": True})
    app = node.pages.open("jobs.editor", id=job["id"])
    field(app, "Maximum wait").set_value("2h").run()
    press(app, "Save")
    saved = node.client.jobs.read(job["id"])
    assert (saved["version"], saved["dependencies"]["wait_for_previous"]) == (2, True)
