"""Tests that a button of a settings page acts only on the data that was shown with it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from datetime import date, timedelta
from typing import Any, NamedTuple

import pytest

from app.client.errors import ApiError
from app.console.widgets.button_keys import DROPPED
from tests.kit.console_forms import DOCUMENTS
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import URL, field, press
from tests.kit.served import ServedNode
from tests.kit.tables import table_of

pytestmark = pytest.mark.slow

NEW_DESCRIPTION = {"description": "edited meanwhile"}


class Case(NamedTuple):
    """A button for the resource `x`, and the edit that is made after it was drawn."""

    plural: str
    page: str
    button: str
    params: dict[str, str]
    edit: dict[str, Any] = NEW_DESCRIPTION


KEY, NAMED = {"people_view": "Keys", "key": "x"}, {"id": "default/x"}
CASES = [
    Case("bins", "webhook_studio.webhooks", "Clear now", {}),
    Case("bins", "webhook_studio.webhooks", "Replace URL now", {}),
    Case("channels", "notifications.channels", "Delete now", {}),
    Case("connections", "targets.connections", "Delete now", NAMED),
    Case("exceptions", "policies.policies", "Approve", {}, {"about": ["*"]}),
    Case("experiments", "chaos.experiments", "Start experiment now", {}, {"jobs": ["*"]}),
    Case("holds", "audit.audit", "Lift now", {}, {"reason": "another case"}),
    Case("keys", "access.people", "Rotate", KEY),
    Case("keys", "access.people", "Delete now", KEY),
    Case("namespaces", "quotas.namespaces", "Save", {"ns": "x"}, {"weight": 2}),
    Case("namespaces", "quotas.namespaces", "Delete now", {"ns": "x"}, {"weight": 2}),
    Case("policies", "policies.policies", "Save", {"policy": "x"}, {"action": "audit"}),
    Case("policies", "policies.policies", "Delete now", {"policy": "x"}, {"action": "audit"}),
    Case("rules", "resources.resources", "Delete now", {"id": "rule/default/x"}, {"after": 3}),
    Case("secrets", "secrets.secrets", "Save", NAMED),
    Case("secrets", "secrets.secrets", "Delete now", NAMED),
    Case("semaphores", "quotas.namespaces", "Delete now", {}),
    Case("teams", "access.people", "Revoke access", {"id": "ann"}, {"members": {"ann": "admin"}}),
    Case("triggers", "triggers.triggers", "Replace secret now", {}),
    Case("triggers", "triggers.triggers", "Send test", {}),
    Case("users", "access.people", "Lock", {"id": "x"}, {"enabled": False}),
    Case("users", "access.people", "Revoke access", {"id": "x"}, {"roles": ["admin"]}),
    Case("users", "access.people", "Delete now", {"id": "x"}, {"roles": ["admin"]}),
]


@pytest.fixture(scope="module", autouse=True)
def referenced_resources(module_node: ServedNode) -> None:
    with pages_of(module_node.url) as pages:
        pages.client.jobs.create({"name": "load", "schedule": "@yearly", "webhook": {"url": URL}})
        create(pages, "policies", "names")
        create(pages, "connections", "forge")


@pytest.fixture
def created(module_pages: Pages) -> Iterator[list[str]]:
    """The paths of the resources to delete after the test."""
    paths: list[str] = []
    yield paths
    for path in paths:
        with suppress(ApiError):
            module_pages.client.request("DELETE", path)


def create(pages: Pages, plural: str, name: str) -> str:
    """Create a resource, and return its path."""
    document = DOCUMENTS[plural] | {"id" if plural == "policies" else "name": name}
    pages.client.request("POST", f"/api/v1/{plural}", document=document)
    return f"/api/v1/{plural}/{name}"


@pytest.mark.parametrize("case", CASES, ids=lambda case: f"{case.plural}: {case.button}")
def test_a_click_is_dropped_if_its_resource_was_edited(
    module_pages: Pages, created: list[str], case: Case
) -> None:
    client = module_pages.client
    created.append(path := create(module_pages, case.plural, "x"))
    at = module_pages.open(case.page, **case.params)
    client.request("PATCH", path, document=case.edit)
    edited = client.request("GET", path)
    press(at, case.button)
    assert not at.exception
    assert client.request("GET", path) == edited
    assert [toast.value for toast in at.toast] == [DROPPED]


def test_a_resource_that_was_created_again_is_not_deleted(
    module_pages: Pages, created: list[str]
) -> None:
    created.append(path := create(module_pages, "secrets", "x"))
    at = module_pages.open("secrets.secrets", **NAMED)
    module_pages.client.request("DELETE", path)
    create(module_pages, "secrets", "x")
    press(at, "Delete now")
    assert module_pages.client.secrets.list()
    press(at, "Delete now")
    assert not module_pages.client.secrets.list()


@pytest.mark.parametrize("button", ["Save", "Delete now"])
def test_a_calendar_that_was_edited_is_left_alone(
    module_pages: Pages, created: list[str], button: str
) -> None:
    created.append(create(module_pages, "calendars", "x"))
    at = module_pages.open("calendars.calendars")
    edited = module_pages.client.calendars.update("x", {"name": "x", **NEW_DESCRIPTION}, if_match=1)
    assert [toast.value for toast in press(at, button).toast] == [DROPPED]
    assert module_pages.client.calendars.read("x")["version"] == edited["version"]


def test_the_chosen_experiment_stays_when_others_come_and_go(
    module_pages: Pages, created: list[str]
) -> None:
    experiments = module_pages.client.experiments
    created.append(create(module_pages, "experiments", "m"))
    at = module_pages.open("chaos.experiments")
    created.append(create(module_pages, "experiments", "a"))
    assert table_of(at.run(), "experiment_table").data["current"] == "default/m"
    experiments.delete("m")
    press(at, "Start experiment now")
    assert experiments.status("a")["state"] == "new"


@pytest.mark.parametrize(
    ("plural", "page", "button"),
    [
        ("repositories", "gitops.repositories", "Sync now"),
        ("subscriptions", "subscriptions.subscriptions", "Resend events now"),
    ],
)
def test_a_click_does_not_pass_to_the_next_row(
    module_pages: Pages,
    module_node: ServedNode,
    created: list[str],
    plural: str,
    page: str,
    button: str,
) -> None:
    created += [create(module_pages, plural, name) for name in "ab"]
    at = module_pages.open(page)
    for since in at.text_input:
        since.set_value("1h ago").run()
    module_pages.client.request("DELETE", created[0])
    index = module_node.api_node.store.index
    assert [toast.value for toast in press(at, button).toast] == [DROPPED]
    assert module_node.api_node.store.index == index


def test_the_deletions_of_a_newer_commit_are_not_approved(
    module_pages: Pages, created: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    created.append(create(module_pages, "repositories", "x"))
    repositories, approved = module_pages.client.repositories, []
    status = repositories.status("x") | {"tried": "c0ffee", "removing": ["job/default/old"]}
    monkeypatch.setattr(type(repositories), "status", lambda *_: status)
    monkeypatch.setattr(type(repositories), "sync", lambda *sent, **_: approved.append(sent[2]))
    at = module_pages.open("gitops.repositories")
    status["tried"] = "decade"
    press(at, "Approve deletion now")
    assert approved == []
    press(at, "Approve deletion now")
    assert approved == [{"agreed": "decade"}]


def test_only_the_listed_credentials_are_moved(module_pages: Pages, created: list[str]) -> None:
    def create_job(name: str) -> None:
        webhook = {"url": URL, "headers": {"Authorization": "Bearer s3cret-token"}}
        job = module_pages.client.jobs.create(
            {"name": name, "schedule": "@yearly", "webhook": webhook}
        )
        created.append(f"/api/v1/jobs/{job['id']}")

    create_job("listed")
    at = module_pages.open("secrets.secrets")
    create_job("added")
    press(at, "Move to secrets now")
    assert not module_pages.client.secrets.list()


@pytest.mark.parametrize(
    ("page", "name"),
    [("targets.connections", "default/x"), ("resources.resources", "connection/default/x")],
)
def test_saving_does_not_overwrite_an_edit(
    module_pages: Pages, created: list[str], page: str, name: str
) -> None:
    created.append(create(module_pages, "connections", "x"))
    at = module_pages.open(page, id=name)
    (url,) = (widget for widget in at.text_input if widget.value == URL)
    url.set_value(f"{URL}/mine").run()
    edited = module_pages.client.connections.patch("x", NEW_DESCRIPTION)
    press(at, "Save")
    assert module_pages.client.connections.read("x")["version"] == edited["version"]


def test_an_exception_is_requested_from_the_policy_that_was_chosen(
    module_pages: Pages, created: list[str]
) -> None:
    created += ["/api/v1/exceptions/x", create(module_pages, "policies", "x")]
    at = module_pages.open("policies.policies")
    at.selectbox(key="exception_policy").set_value("x")
    for label in ("Exception name", "Jobs or resources to exempt", "Owner", "Reason"):
        field(at, label).set_value("x")
    at.date_input[0].set_value(date.today() + timedelta(days=30))  # noqa: DTZ011
    created.append(create(module_pages, "policies", "a"))
    press(at, "Request exception")
    assert module_pages.client.exceptions.read("x")["policy"] == "x"


def test_the_backfill_that_was_shown_is_cancelled(module_pages: Pages) -> None:
    client = module_pages.client
    client.jobs.start_backfill("default/load", {"from": "2020-01-01T00:00:00Z", "which": "all"})
    shown = table_of(module_pages.open("work.work"), "repairs")
    job = client.jobs.create({"name": "later", "schedule": "@yearly", "webhook": {"url": URL}})
    client.jobs.start_backfill(job["id"], {"from": "2020-01-01T00:00:00Z", "which": "all"})
    press(shown.act("Cancel"), "Cancel 1 repair")
    states = {row["job_name"]: row["state"] for row in client.backfills.list()["backfills"]}
    assert states == {"default/load": "cancelled", "default/later": "running"}


@pytest.mark.parametrize("button", ["Block", "Allow"])
def test_another_endpoint_is_not_switched(
    module_pages: Pages, module_node: ServedNode, monkeypatch: pytest.MonkeyPatch, button: str
) -> None:
    targets = module_pages.client.targets
    targets.switch("open", {"target": "127.0.0.1:9", "for": "1h"})
    usage = targets.usage()
    monkeypatch.setattr(type(targets), "usage", lambda *_, **__: usage)
    at = module_pages.open("targets.targets")
    usage["targets"] = [usage["targets"][0] | {"target": "127.0.0.1:10"}]
    press(at, button)
    assert [circuit.target for circuit in module_node.api_node.store.view.circuits()] == [
        "127.0.0.1:9"
    ]
