"""Tests that a form does not replace what another user saved while it was being filled in."""

from __future__ import annotations

import re
from datetime import date
from pathlib import Path
from typing import NamedTuple

import pytest
from streamlit.testing.v1 import AppTest

from app.features.plugins.compiler import compile_into
from app.features.plugins.upload import upload_module
from pages.imports.missing_connections import MissingConnection
from tests.kit.console_forms import EDIT, RULE, assert_dropped, create, read
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.modules import constant_plugin
from tests.kit.page_node import URL, field, press, unescaped_texts
from tests.kit.served import ServedNode

pytestmark = pytest.mark.slow


class Form(NamedTuple):
    """A form for a new resource named `x`: its text by label, and the button that saves it."""

    plural: str
    page: str
    params: dict[str, str]
    typed: dict[str, str]
    button: str = "Create"


NAME = {"Name ∗": "x"}
FORMS = [
    Form("backups", "backups.backups", {"new": "backup"}, NAME),
    Form("calendars", "calendars.calendars", {}, {"Name": "x"}, "Save"),
    Form("connections", "targets.connections", {"new": "connection"}, NAME | {"URL ∗": URL}),
    Form(
        "holds", "audit.audit", {}, {"Name": "x", "Reason": "mine", "Jobs": "default/load"}, "Save"
    ),
    Form("keys", "access.people", {"people_view": "Keys"}, {"Name": "x"}, "Create key"),
    Form(
        "repositories",
        "gitops.repositories",
        {"new": "repository"},
        NAME | {"Repository URL ∗": "http://127.0.0.1:9/x.git"},
        "Save and sync",
    ),
    Form("rules", "notifications.rules", {"new": "rule"}, NAME, "Save"),
    Form("secrets", "secrets.secrets", {"new": "secret"}, NAME | {"Value ∗": "mine"}),
    Form(
        "triggers",
        "triggers.triggers",
        {"new": "trigger", "namespace": "default", "job": "load"},
        NAME,
    ),
]


@pytest.fixture(scope="module", autouse=True)
def referenced_resources(module_node: ServedNode) -> None:
    with pages_of(module_node.url) as pages:
        pages.client.jobs.create({"name": "load", "schedule": "@daily", "webhook": {"url": URL}})
        create(pages, "policies", "names")
        create(pages, "connections", "forge")


@pytest.fixture(autouse=True)
def backup_folder(module_node: ServedNode, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setitem(
        vars(module_node.api_node.context.config.cluster), "backup_folders", (tmp_path,)
    )


def fill(at: AppTest, typed: dict[str, str]) -> AppTest:
    for label, text in typed.items():
        field(at, label).set_value(text)
    return at


def assert_refused(at: AppTest) -> None:
    assert not at.exception
    assert re.search(r"there is an? \w+ \S+ already", unescaped_texts(at))


@pytest.mark.parametrize("form", FORMS, ids=lambda form: form.plural)
def test_a_name_that_was_taken_meanwhile_is_refused(module_pages: Pages, form: Form) -> None:
    at = fill(module_pages.open(form.page, **form.params), form.typed)
    theirs = create(module_pages, form.plural)
    assert_refused(press(at, form.button))
    assert read(module_pages, form.plural) == theirs


def test_a_channel_is_not_replaced(module_pages: Pages) -> None:
    at = module_pages.open("notifications.channels", new="channel")
    fill(at.button_group[0].set_value("Other").run(), NAME | {"Address ∗": URL})
    theirs = create(module_pages, "channels")
    assert_refused(press(at, "Save"))
    assert read(module_pages, "channels") == theirs


def test_a_policy_exception_is_not_replaced(module_pages: Pages) -> None:
    labels = ("Exception name", "Jobs or resources to exempt", "Owner", "Reason")
    at = fill(module_pages.open("policies.policies"), dict.fromkeys(labels, "x"))
    at.date_input[0].set_value(date(date.today().year + 2, 1, 1))  # noqa: DTZ011
    theirs = create(module_pages, "exceptions")
    assert_refused(press(at, "Request exception"))
    assert read(module_pages, "exceptions") == theirs


def test_a_new_policy_does_not_replace_one_but_can_be_saved_twice(module_pages: Pages) -> None:
    at = module_pages.open("policies.policies")
    theirs = create(module_pages, "policies")
    at.text_area[0].set_value(str({"id": "x", "action": "audit", "rules": [RULE]}))
    assert_refused(press(at, "Save"))
    assert read(module_pages, "policies") == theirs
    for action in ("audit", "warn"):
        at.text_area[0].set_value(str({"id": "mine", "action": action, "rules": [RULE]}))
        press(at, "Save")
        assert read(module_pages, "policies", "mine")["action"] == action


def test_a_policy_that_was_edited_after_it_was_loaded_is_not_replaced(module_pages: Pages) -> None:
    at = module_pages.open("policies.policies", policy="names")
    theirs = module_pages.client.policies.patch("names", EDIT)
    assert press(at.run(), "Save").error
    assert read(module_pages, "policies", "names")["version"] == theirs["version"]


def test_a_semaphore_is_replaced_only_after_it_was_listed(module_pages: Pages) -> None:
    typed = {"Name": "x", "Description": "mine"}
    at = fill(module_pages.open("quotas.namespaces"), typed)
    theirs = create(module_pages, "semaphores")
    assert_dropped(press(at, "Save semaphore"))
    assert read(module_pages, "semaphores") == theirs
    press(fill(at, typed), "Save semaphore")
    assert read(module_pages, "semaphores")["description"] == "mine"


def test_evidence_is_not_replaced(module_pages: Pages) -> None:
    mine, theirs = (module_pages.open("compliance.compliance") for _ in range(2))
    for at, evidence in ((theirs, "theirs"), (mine, "mine")):
        at.text_area[0].set_value(evidence)
        press(at, "Record evidence")
    assert_refused(mine)
    assert [row["evidence"] for row in module_pages.client.attestations.list()] == ["theirs"]


def test_a_user_who_was_created_meanwhile_gets_no_role(module_pages: Pages) -> None:
    at = fill(module_pages.open("access.people", new="user"), {"User name ∗": "x"})
    at.multiselect[0].set_value(["default"]).run()
    theirs = create(module_pages, "users")
    assert_dropped(press(at, "Save access"))
    assert (read(module_pages, "users"), module_pages.client.teams.list()) == (theirs, [])


def test_a_plugin_is_not_replaced_or_switched_back(
    module_pages: Pages, module_node: ServedNode
) -> None:
    plugins, files = module_pages.client.plugins, module_node.api_node.plugins.files
    mine, other = (constant_plugin(output, "request") for output in ("{}", "{ }"))
    for module in (mine, other):
        files.store(module)
        compile_into(files, module)
    at = fill(module_pages.open("plugins.plugins"), {"Name": "x"})
    at.file_uploader[0].set_value(("x.wasm", mine, "application/wasm")).run()
    theirs = upload_module(module_pages.client, other)["module"]
    plugins.create({"name": "x", "module": theirs})
    assert_refused(press(at, "Add"))

    at.file_uploader(key="module_x").set_value(("x.wasm", mine, "application/wasm")).run()
    plugins.patch("x", EDIT)
    assert_dropped([button for button in at.button if button.label == "Add"][-1].click().run())
    assert plugins.read("x")["module"] == theirs

    plugins.patch("x", {"enabled": False})
    at.toggle[0].set_value(False).run()
    assert not plugins.read("x")["enabled"]


def test_a_url_is_not_saved_as_the_next_missing_connection(module_pages: Pages) -> None:
    missing = [MissingConnection(f"default/{name}", "", {"url": {}}) for name in "abc"]
    at = module_pages.open_part("imports.missing_connections", "add_button", missing)
    fill(press(at, "Add connection"), {"URL ∗": "ssh://host-of-a"}).run()
    del missing[0]
    next(button for button in at.button if button.label == "Save").click()
    # The click arrives with a run of the whole page. Alone, it would run only the dialog.
    assert_dropped(at._run(at._tree.get_widget_states(), timeout=90))
    assert "b" not in [connection["name"] for connection in module_pages.client.connections.list()]


def test_a_pause_does_not_end_another(module_pages: Pages) -> None:
    pauses = module_pages.client.pauses
    at = (
        module_pages.open("jobs.jobs", jobs_state="paused")
        .selectbox(key="pause_kind")
        .set_value("all")
        .run()
    )
    theirs = pauses.create({"scope": "all", "note": "theirs"})
    assert not press(at, "Pause for 1 hour").exception
    assert theirs in pauses.list()["pauses"]
