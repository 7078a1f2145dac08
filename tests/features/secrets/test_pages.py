"""Tests for the secrets page, where values can be written but never read."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from app.writes.resources import open_secret
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import field, press, texts, unescaped_texts
from tests.kit.served import ServedNode
from tests.kit.servers.clouds import Clouds
from tests.kit.tables import table_of


@pytest.fixture
def clouds() -> Iterator[Clouds]:
    clouds = Clouds()
    yield clouds
    clouds.stop()


def test_a_new_value_is_saved_and_an_empty_field_keeps_the_old_one(
    module_node: ServedNode, module_pages: Pages
) -> None:
    api_node, client = module_node.api_node, module_pages.client
    client.secrets.create(
        {"name": "slack", "value": "old", "description": "chat", "hosts": ["chat.test"]}
    )
    at = module_pages.open("secrets.secrets", id="default/slack")
    assert "${secret:slack}" in texts(at)
    assert not press(at, "Save").error
    saved = client.secrets.read("slack")
    assert (saved["description"], saved["hosts"]) == ("chat", ["chat.test"])
    assert open_secret(api_node.store.view, api_node.keyring, "default/slack").value == "old"
    field(at, "New value").set_value("new")
    press(at, "Save")
    assert open_secret(api_node.store.view, api_node.keyring, "default/slack").value == "new"


@pytest.mark.slow
def test_a_new_secret_is_created_in_the_chosen_namespace(module_pages: Pages) -> None:
    at = module_pages.open("secrets.secrets", ns="ops")
    assert "No secret yet" in texts(at)
    field(press(at, "New secret"), "Name ∗").set_value("not a name").run()
    (value,) = (widget for widget in (*at.text_input, *at.text_area) if widget.label == "Value ∗")
    value.set_value("hunter2").run()
    assert "is not a name" in texts(press(at, "Create"))
    field(at, "Name ∗").set_value("pager").run()
    assert "${secret:pager}" in texts(press(at, "Create"))
    assert module_pages.client.secrets.read("ops/pager")


def test_the_page_offers_to_extract_inline_secrets(module_pages: Pages) -> None:
    client = module_pages.client
    webhook = {"url": client.url, "auth": {"type": "bearer", "token": "t0p-s3cret"}}
    client.jobs.create({"name": "nightly", "schedule": "@daily", "webhook": webhook})
    at = module_pages.open("secrets.secrets")
    assert "1 secret of default/nightly" in unescaped_texts(at)
    press(at, "Move to secrets now")
    assert ["default/nightly"] in [secret["used_by"] for secret in client.secrets.list()]


@pytest.mark.slow
def test_a_vault_is_tested_in_the_list_and_in_the_editor(
    module_pages: Pages, clouds: Clouds
) -> None:
    listing = module_pages.open("secrets.secrets")

    def result() -> str:
        return table_of(listing.run(), "vaults_table")["Reachable"][0]

    assert "None yet: HashiCorp Vault" in texts(listing)
    vault = {"name": "k8s", "provider": "kubernetes", "url": clouds.url, "password": clouds.token()}
    module_pages.client.vaults.create(vault)
    assert result() == "yes"
    editor = press(module_pages.open("resources.resources", id="vault//k8s"), "Test")
    assert "works from chronos" in editor.toast[0].value
    clouds.expire()
    assert result().startswith("no: ")
    assert "Unauthorized" in press(editor, "Test").error[0].value
