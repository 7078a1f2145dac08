"""Tests for the Access page: granting access, and showing secrets only once."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from streamlit.testing.v1 import AppTest

from app.console.session import Console
from tests.kit.access import ADMIN, config_with_auth
from tests.kit.fixtures.cli import server
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import field, press, texts, unescaped_texts
from tests.kit.served import ServedNode
from tests.kit.tables import table_of

PASSWORD = "four plain words here"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServedNode]:
    folder = tmp_path_factory.mktemp("node")
    with server(folder, config_with_auth(str(folder))) as served:
        with pages_of(served.url, ADMIN) as pages:
            for namespace in ("web", "etl"):
                job = {"name": "load", "namespace": namespace, "schedule": "@daily"}
                pages.client.jobs.create(job | {"webhook": {"url": served.url}})
            pages.client.users.create({"name": "root", "roles": ["admin"]})
            pages.client.teams.create({"name": "site", "namespaces": ["web"]})
        yield served


@pytest.fixture
def admin(node: ServedNode, monkeypatch: pytest.MonkeyPatch) -> Iterator[Pages]:
    monkeypatch.setattr(Console, "person", "root")  # set by the login, which page tests skip
    with pages_of(node.url, ADMIN) as pages:
        yield pages


def filled_form(pages: Pages, name: str, *namespaces: str, role: str = "viewer") -> AppTest:
    at = press(pages.open("access.people"), "Give access")
    field(at, "User name ∗").set_value(name).run()
    at.multiselect[0].set_value([*namespaces]).run()
    return at.radio[0].set_value(role).run()


def give_access(pages: Pages, name: str, *namespaces: str, role: str = "developer") -> AppTest:
    return press(filled_form(pages, name, *namespaces, role=role), "Save access")


def session_of_new_user(pages: Pages, name: str, role: str) -> str:
    pages.client.users.create({"name": name, "roles": [role]})
    pages.client.users.set_password(name, {"password": PASSWORD})
    return pages.client.auth.log_in({"user": name, "password": PASSWORD})["token"]


@pytest.mark.main_path
def test_a_new_colleague_gets_a_password_and_a_role_in_one_namespace(admin: Pages) -> None:
    at = give_access(admin, "bob", "web")
    assert admin.client.teams.read("site")["members"]["bob"] == "developer"
    password = at.code[0].value
    assert admin.client.auth.log_in({"user": "bob", "password": password})["token"]
    assert password not in texts(press(at, "Hide password"))


@pytest.mark.slow
def test_no_password_is_created_while_logins_are_off(pages: Pages) -> None:
    """With one, the node would create no administrator when logins are turned on."""
    job = {"name": "load", "namespace": "web", "schedule": "@daily"}
    pages.client.jobs.create(job | {"webhook": {"url": pages.client.url}})
    give_access(pages, "bob", "web")
    assert not pages.client.users.read("bob")["has_password"]


@pytest.mark.slow
def test_a_namespace_without_a_team_gets_one(admin: Pages) -> None:
    admin.client.users.create({"name": "ann"})
    give_access(admin, "ann", "etl")
    team = admin.client.teams.read("etl")
    assert (team["namespaces"], team["members"]) == (["etl"], {"ann": "developer"})
    assert not admin.client.users.read("ann")["has_password"]


@pytest.mark.slow
def test_a_team_that_is_named_like_the_namespace_is_left_unchanged(admin: Pages) -> None:
    job = {"name": "load", "namespace": "data", "schedule": "@daily"}
    admin.client.jobs.create(job | {"webhook": {"url": admin.client.url}})
    team = {"name": "data", "namespaces": ["data", "web"], "members": {"gus": "operator"}}
    before = admin.client.teams.create(team)
    give_access(admin, "hana", "data", "web")
    assert admin.client.teams.read("data") == before
    created = admin.client.teams.read("data-2")
    assert (created["namespaces"], created["members"]) == (["data"], {"hana": "developer"})
    assert admin.client.teams.read("site")["members"]["hana"] == "developer"


@pytest.mark.slow
def test_the_form_previews_the_role_and_keeps_its_input_after_an_error(admin: Pages) -> None:
    at = filled_form(admin, "not a name", "web")
    assert "See jobs, see runs and their logs." in texts(at)
    assert "does not let them create jobs" in texts(at)
    assert "is not a name" in unescaped_texts(press(at, "Save access"))
    field(at, "User name ∗").set_value("ida").run()
    press(at, "Save access")
    assert admin.client.teams.read("site")["members"]["ida"] == "viewer"


@pytest.mark.slow
def test_a_role_in_all_namespaces_does_not_widen_other_roles(admin: Pages) -> None:
    admin.client.users.create({"name": "jo", "roles": ["admin"], "namespaces": ["web"]})
    assert "First revoke" in texts(give_access(admin, "jo", "All namespaces", role="viewer"))
    assert "jo" not in table_of(admin.open("access.people", ns="etl"), "people_table").ids
    press(admin.open("access.people", id="jo"), "Revoke access")
    give_access(admin, "jo", "All namespaces", role="viewer")
    user = admin.client.users.read("jo")
    assert (user["roles"], user["namespaces"]) == (["viewer"], [])


@pytest.mark.slow
def test_user_can_be_locked_and_leaves_all_teams_when_deleted(admin: Pages) -> None:
    admin.client.users.create({"name": "carl"})
    admin.client.teams.patch("site", {"members": {"carl": "viewer"}})
    at = press(admin.open("access.people", person="carl"), "Lock")
    assert not admin.client.users.read("carl")["enabled"]
    press(at, "Delete now")
    assert "carl" not in admin.client.teams.read("site")["members"]
    assert "carl" not in [user["name"] for user in admin.client.users.list()]


def test_key_is_created_and_shown_once(node: ServedNode, admin: Pages) -> None:
    with pages_of(node.url, session_of_new_user(admin, "dora", "developer")) as pages:
        at = pages.open("access.people")
        at.text_input(key="key_name").set_value("mine")
        assert press(at, "Create key").code[0].value.startswith("chr_")
        assert "chr_" not in texts(press(at, "Hide secret"))
    key = admin.client.keys.read("mine")
    assert (key["owner"], key["roles"], key["namespaces"]) == ("dora", [], [])
    assert key["expires_at"]


@pytest.mark.slow
def test_the_resources_of_a_user_are_mentioned_and_can_be_transferred(
    node: ServedNode, admin: Pages
) -> None:
    with pages_of(node.url, session_of_new_user(admin, "emma", "operator")) as pages:
        pages.client.triggers.create({"name": "push", "namespace": "web", "job": "etl/load"})
    admin.client.users.create({"name": "finn", "roles": ["operator"]})
    assert "emma owns 1 resource" in admin.open("access.people", person="emma").info[0].value
    at = admin.open("access.people", people_view="Owners")
    at.multiselect(key="owners_selected").select("trigger/web/push")
    at.text_input(key="owners_to").set_value("finn").run()
    press(at, "Transfer resources")
    (owned,) = admin.client.owners.list_owned_resources()["resources"]
    assert (owned["resource"], owned["owner"]) == ("trigger/web/push", "finn")


def test_no_password_is_the_default_with_single_sign_on(
    admin: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("pages.access.access_form.identity_provider", lambda _: {"title": "Okta"})
    give_access(admin, "sam", "web")
    assert not admin.client.users.read("sam")["has_password"]
