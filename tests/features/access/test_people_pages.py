"""Tests for the People page: granting access, and showing secrets only once."""

from __future__ import annotations

from typing import Any

import pytest

from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.pages import RecordingClient


@pytest.fixture(autouse=True)
def places(recorder: RecordingClient) -> None:
    namespaces = [{"name": "web", "jobs": 3}, {"name": "etl", "jobs": 1}]
    recorder.answers["groups"] = {"namespaces": namespaces, "tags": []}


def test_a_new_colleague_gets_a_password_and_a_role_in_one_namespace(
    pages: Any, recorder: RecordingClient
) -> None:
    at = pages.open("access.people")
    at.text_input(key="new_name").set_value("bob")
    at.selectbox(key="new_place").select("web")
    press(at, "Give access")
    assert recorder.called("save_resource")[0][0] == ("users", {"name": "bob"})
    assert recorder.called("join_team")[0][0] == ("web", "bob", "developer")
    ((_, password), _) = recorder.called("set_password")[0]
    assert password in texts(at)
    press(at, "I have passed it on")
    assert password not in texts(at)


def test_a_namespace_without_a_team_gets_one(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("access.people")
    at.text_input(key="new_name").set_value("ann")
    at.selectbox(key="new_place").select("etl")
    press(at, "Give access")
    assert recorder.called("save_resource")[0][0] == (
        "teams",
        {"name": "etl", "namespaces": ["etl"], "members": {"ann": "developer"}},
    )
    assert not recorder.called("set_password")


def test_user_can_be_locked_and_leaves_all_teams_when_deleted(
    pages: Any, recorder: RecordingClient
) -> None:
    at = pages.open("access.people", person="ann")
    press(at, "Lock")
    assert recorder.called("change_resource")[0][0] == ("users", "ann", {"enabled": False})
    press(at, "Delete now")
    assert recorder.called("join_team")[0][0] == ("web", "ann", None)
    assert recorder.called("delete_resource")[0][0] == ("users", "ann")


def test_key_is_created_and_shown_once(pages: Any, recorder: RecordingClient) -> None:
    recorder.answers["can_i"] = {"allowed": False, "ask": ["boss"]}
    at = pages.open("access.people")
    at.text_input(key="key_name").set_value("mine")
    press(at, "Make it")
    ((document,), _) = recorder.called("create_key")[0]
    assert set(document) == {"name", "expires_at"}
    assert "chr_shown-once" in texts(at)
    press(at, "I have kept it")
    assert "chr_shown-once" not in texts(at)


def test_the_resources_of_a_user_are_mentioned_and_can_be_transferred(pages, recorder):
    assert "ann owns 1 resource" in pages.open("access.people", person="ann").info[0].value
    at = pages.open("access.people", people_view="Owners")
    at.multiselect(key="owners_selected").select("trigger/web/push")
    at.text_input(key="owners_to").set_value("bob").run()
    press(at, "Transfer resources")
    ((owner,), options) = recorder.called("transfer_ownership")[0]
    assert (owner, options["resources"]) == ("bob", ["trigger/web/push"])
