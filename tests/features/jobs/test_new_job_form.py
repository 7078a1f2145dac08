"""Tests that the form for a new job is short, reads words, and retains what was typed."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
from starlette.responses import JSONResponse
from streamlit.testing.v1 import AppTest
from streamlit.testing.v1.element_tree import Button, Expander, Widget

from app.console.session import Console
from tests.kit.fixtures.pages import write
from tests.kit.page_node import URL, PageNode, press, unescaped_texts

pytestmark = pytest.mark.slow

WORKER = {"state": "ready", "labels": {"host": "db1"}}
WORKERS = JSONResponse({"success": True, "data": {"workers": [WORKER]}})
KIND = "Target type"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    with PageNode().serve(tmp_path_factory.mktemp("node")) as node:
        node.client.channels.create({"name": "ops", "address": URL})
        yield node


def control(app: AppTest, label: str) -> Any:
    return next(item for item in app.main if isinstance(item, Widget) and item.label == label)


def enter(app: AppTest, values: dict[str, Any]) -> AppTest:
    for label, value in values.items():
        assert not control(app, label).set_value(value).run().exception
    return app


def visible_controls(block: Any) -> list[str]:
    """Return the labels of the inputs outside collapsed sections, except the Form/YAML switch."""
    if isinstance(block, Widget):
        return [] if isinstance(block, Button) or block.key == "view" else [block.label]
    if isinstance(block, Expander) and not block.proto.expanded:
        return []
    children = getattr(block, "children", {})
    return [label for index in sorted(children) for label in visible_controls(children[index])]


def command_form(node: PageNode, name: str, schedule: str = "@daily") -> AppTest:
    values = {"Name": name, KIND: "Command", "Run ∗": "date", "Schedule": schedule}
    return enter(node.pages.open("jobs.editor"), values)


def saved(node: PageNode, app: AppTest) -> Any:
    name = control(app, "Name").value
    press(app, "Save")
    return node.client.jobs.read(f"default/{name}")


def test_a_command_takes_five_controls_and_gets_the_usual_defaults(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("app.console.session.viewer_zone", lambda: "Asia/Tokyo")
    app = command_form(node, "first", "every weekday at 7:30")
    assert visible_controls(app.main) == ["Name", KIND, "Run ∗", "Schedule", "Channels to notify"]
    assert "Understood as" in unescaped_texts(app)
    job = saved(node, app)
    assert (job["schedule"], job["timezone"], job["enabled"]) == ("30 7 * * 1-5", "UTC", True)
    assert (job["timeout"], job["retry_policy"]["max_attempts"]) == ("24h", 1)
    rules = job["guarantee"], job["missed_run_policy"], job["concurrency"]
    assert rules == ("at_least_once", "execute_one", "forbid")


def test_where_sets_the_host_and_keeps_other_labels(node: PageNode) -> None:
    with node.overriding("GET", "workers", WORKERS):
        app = enter(command_form(node, "placed"), {"Labels": "disk: ssd", "Where": "db1"})
        job = saved(node, app)
        assert job["dispatch"]["command"]["labels"] == {"disk": "ssd", "host": "db1"}
        app = enter(node.pages.open("jobs.editor", id=job["id"]), {"Schedule": "every hour"})
        assert saved(node, app)["dispatch"] == job["dispatch"]


def test_a_zone_in_the_words_applies_only_while_it_is_there(node: PageNode) -> None:
    words = "daily at 9am Berlin time"
    assert saved(node, command_form(node, "berlin", words))["timezone"] == "Europe/Berlin"
    app = enter(command_form(node, "local", words), {"Schedule": "daily at 9am"})
    assert saved(node, app)["timezone"] == "UTC"


def test_words_in_the_yaml_are_saved_as_the_form_shows_them(node: PageNode) -> None:
    app = node.pages.open("jobs.editor", view="YAML")
    write(app, f"name: pasted\nschedule: daily at 9am\nwebhook: {{url: '{URL}'}}")
    assert saved(node, enter(app, {"View": "Form"}))["schedule"] == "0 9 * * *"


def test_a_sentence_keeps_the_name_and_sets_the_defaults_of_its_target(node: PageNode) -> None:
    values = {"Name": "mine", "Schedule": "run /bin/date daily at 9am, retry twice"}
    job = saved(node, press(enter(node.pages.open("jobs.editor"), values), "Use these values"))
    assert (job["name"], job["concurrency"], job["retry_policy"]["max_attempts"]) == (
        "mine",
        "forbid",
        3,
    )


def test_input_survives_a_question_another_kind_and_a_reload(
    node: PageNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    typed = {"Name": "kept", "URL": URL, "Authentication": "bearer", "Token": "hunter2"}
    typed |= {"Timeout": "7m", "Channels to notify": ["default/ops"]}
    app = enter(node.pages.open("jobs.editor"), typed | {"Schedule": "9am every second Tuesday"})
    press(app, "the 2nd Tuesday of the month")
    params = dict(enter(app, {KIND: "Command", "Run ∗": "date"}).query_params)
    assert params.keys() == {"draft"}
    with monkeypatch.context() as patch:
        patch.setattr(Console, "person", "another-user")
        assert control(node.pages.open("jobs.editor", **params), "Name").value == ""

    app = node.pages.open("jobs.editor", **params)
    assert control(app, "Run ∗").value == "date"
    enter(app, {KIND: "HTTP request"})
    assert {label: control(app, label).value for label in typed} == typed
    params = dict(app.query_params)
    job = saved(node, app)
    assert (job["schedule"], job["concurrency"]) == ("0 9 * * TUE#2", "forbid")
    assert control(node.pages.open("jobs.editor", **params), "Name").value == ""
