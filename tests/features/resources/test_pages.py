"""Tests for the resource editor: the form and YAML stay in sync and hide secrets."""

from __future__ import annotations

from itertools import count

import pytest

from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.console_forms import field
from tests.kit.fixtures.pages import Pages, pages_of, write, written
from tests.kit.page_node import press, texts, unescaped_texts
from tests.kit.served import ServedNode
from tests.kit.tables import table_of

SINCE = "2026-12-21 09:00"
NUMBERS = count()


@pytest.fixture(scope="module", autouse=True)
def channel_and_job(module_node: ServedNode) -> None:
    channel = {"kind": "channel", "name": "ops", "address": module_node.url}
    job = {"name": "nightly-backup", "schedule": "@daily", "webhook": {"url": module_node.url}}
    with pages_of(module_node.url) as pages:
        pages.client.apply_documents({"documents": [channel, job]})


@pytest.fixture
def rota(module_pages: Pages) -> str:
    """The name of a new on-call schedule."""
    name = f"week{next(NUMBERS)}"
    module_pages.client.rotas.create({"name": name, "channels": ["ops"], "since": SINCE})
    return name


def test_the_form_and_the_yaml_stay_in_sync(module_pages: Pages, rota: str) -> None:
    at = module_pages.open("resources.resources", id=f"rota/default/{rota}")
    text = f"kind: rota\nname: {rota}  # the first\nchannels: [ops]\nsince: 2026-12-22 10:00\n"
    write(at, text)
    assert field(at, "text_input", "Since").value == "2026-12-22 10:00"
    field(at, "text_input", "Turn").set_value("1d").run(timeout=30)
    assert written(at) == text + "turn: 1d\n"
    assert "Not saved yet" in texts(at)
    press(at, "Save")
    stored = module_pages.client.rotas.read(rota)
    assert (stored["turn"], stored["version"]) == ("1d", 2)
    assert module_pages.went == [("resources", {"id": f"rota/default/{rota}"})]


def test_invalid_yaml_is_preserved_and_shows_an_error(module_pages: Pages, rota: str) -> None:
    at = module_pages.open("resources.resources", id=f"rota/default/{rota}")
    write(at, "kind: [rota")
    assert field(at, "text_input", "Turn").disabled
    press(at, "Save")
    assert module_pages.client.rotas.read(rota)["version"] == 1
    assert written(at) == "kind: [rota"
    assert "is not YAML" in texts(at)
    press(at, "Discard")
    assert "since" in written(at)


def test_a_secret_is_saved_and_never_in_the_text(
    module_pages: Pages, module_node: ServedNode
) -> None:
    at = module_pages.open("resources.resources", new="secret")
    field(at, "text_input", "Name").set_value("slack").run(timeout=30)
    field(at, "text_input", "Value").set_value("s3cret").run(timeout=30)
    assert "value: '***'" in field(at, "text_area", "YAML").value
    press(at, "Save")
    assert module_node.api_node.opener.secret("default/slack").value == "s3cret"


def test_optional_fields_are_collapsed_and_enumerations_are_lists(module_pages: Pages) -> None:
    at = module_pages.open("resources.resources", new="trigger")
    assert field(at, "selectbox", "Webhook").options[:2] == ["None", "github"]
    (more,) = at.expander
    assert not more.proto.expanded
    assert field(more, "text_input", "Debounce")


@pytest.mark.slow
def test_errors_are_shown_at_their_fields_and_input_is_preserved(
    module_pages: Pages, rota: str
) -> None:
    at = module_pages.open("resources.resources", id=f"rota/default/{rota}")
    field(at, "text_input", "Turn").set_value("1m")
    press(at, "Save")
    assert "must be at least an hour" in texts(at)
    assert field(at, "text_input", "Turn").value == "1m"
    module_pages.client.rotas.patch(rota, {"turn": "2d"})
    field(at, "text_input", "Turn").set_value("3d")
    press(at, "Save")
    assert "version 2" in at.error[0].value
    assert "version 2 was saved since" in texts(at)
    assert field(at, "text_input", "Turn").value == "3d"
    assert module_pages.client.rotas.read(rota)["turn"] == "2d"


def test_policy_warnings_are_shown_after_saving(module_pages: Pages, rota: str) -> None:
    condition = {"field": "turn", "operator": "not_equals", "value": "5d"}
    rule = {"name": "turns", "condition": condition, "message": "A turn should be a week"}
    module_pages.client.policies.create(
        {"id": "turns", "type": "rota", "action": "warn", "rules": [rule]}
    )
    at = module_pages.open("resources.resources", id=f"rota/default/{rota}")
    field(at, "text_input", "Turn").set_value("5d")
    press(at, "Save")
    (toast,) = module_pages.come_back(at).toast
    assert "Saved as version 2" in toast.value
    assert "A turn should be a week" in toast.value


def test_an_earlier_version_is_compared_and_restored(module_pages: Pages, rota: str) -> None:
    module_pages.client.rotas.patch(rota, {"turn": "2d"})
    at = module_pages.open("resources.resources", id=f"rota/default/{rota}")
    assert "+turn: 2d" in texts(at)
    press(at, "Roll back to version 1")
    stored = module_pages.client.rotas.read(rota)
    assert (stored["turn"], stored["version"]) == ("7d", 3)


def test_the_list_is_filtered_and_links_to_dedicated_pages(
    module_pages: Pages, module_node: ServedNode, rota: str
) -> None:
    robot = Draft(kind="robot", namespace="default", name="r2", body={})
    module_node.api_node.store.apply(ApplyResources(save=(robot,)))
    at = module_pages.open("resources.resources", kind="Rotas")
    assert f"default/{rota}" in table_of(at, "resources_table")["Name"]
    assert "robot (1)" in unescaped_texts(at)
    at.text_input(key="resources_filter").set_value("nothing").run(timeout=30)
    assert not table_of(at, "resources_table").ids
    press(at, "Open the On-call page")
    assert module_pages.went == [("channels", {"tab": "on_call"})]


@pytest.mark.slow
def test_a_job_links_to_its_triggers_and_to_a_new_trigger(module_pages: Pages) -> None:
    module_pages.client.triggers.create(
        {"name": "paid", "job": "nightly-backup", "event_types": ["order.*"]}
    )
    at = module_pages.open("jobs.job", id="default/nightly-backup")
    assert "Started by" in texts(at)
    press(at, "default/paid")
    assert module_pages.went == [("triggers", {"trigger": "default/paid"})]
    press(press(module_pages.come_back(at), "New trigger"), "Create")
    assert module_pages.client.triggers.read("default/nightly-backup-webhook")
    assert len(module_pages.went) == 1


def test_a_trigger_whose_files_are_not_watched_shows_a_warning(module_pages: Pages) -> None:
    module_pages.client.triggers.create(
        {"name": "files", "job": "nightly-backup", "files": "/data/in/*.csv"}
    )
    for at in (
        module_pages.open("triggers.triggers", trigger="default/files"),
        module_pages.open("resources.resources", id="trigger/default/files"),
    ):
        assert "do not let it watch /data/in" in "".join(warning.value for warning in at.warning)
