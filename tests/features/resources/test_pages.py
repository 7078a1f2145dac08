"""Tests for the resource editor: the form and YAML stay in sync and hide secrets."""

from __future__ import annotations

from typing import Any

from app.client.errors import ApiError
from app.client.hearing import hear
from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.pages import RecordingClient, write, written
from tests.kit.fixtures.responses.jobs import JOB
from tests.kit.fixtures.responses.operation import TRIGGER
from tests.kit.fixtures.responses.resources import ROTA, SECRET

ROTA_TEXT = "kind: rota\nname: week  # the first\nnamespace: default\nchannels: [ops]\nsince: now\n"


def field(at: Any, kind: str, label: str) -> Any:
    (match,) = (element for element in at.get(kind) if element.label.removesuffix(" ∗") == label)
    return match


def test_the_form_and_the_yaml_stay_in_sync(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("resources.resources", id="rota/default/week")
    write(at, ROTA_TEXT)
    assert field(at, "text_input", "Since").value == "now"
    field(at, "text_input", "Turn").set_value("1d").run(timeout=30)
    assert written(at) == ROTA_TEXT + "turn: 1d\n"
    assert "Not saved yet" in texts(at)
    press(at, "Save")
    ((args, options),) = recorder.called("replace_resource")
    assert args[:2] == ("rotas", "default/week")
    assert (args[2]["turn"], options["version"]) == ("1d", 1)
    assert pages.went == [("resources", {"id": "rota/default/week"})]


def test_invalid_yaml_is_preserved_and_shows_an_error(
    pages: Any, recorder: RecordingClient
) -> None:
    at = pages.open("resources.resources", id="rota/default/week")
    write(at, "kind: [rota")
    assert field(at, "text_input", "Turn").disabled
    press(at, "Save")
    assert recorder.called("replace_resource") == []
    assert written(at) == "kind: [rota"
    assert "is not YAML" in texts(at)
    press(at, "Discard")
    assert "since" in written(at)


def test_a_secret_is_saved_and_never_in_the_text(pages: Any, recorder: RecordingClient) -> None:
    recorder.answers["create_resource"] = SECRET
    at = pages.open("resources.resources", new="secret")
    field(at, "text_input", "Name").set_value("slack").run(timeout=30)
    field(at, "text_input", "Value").set_value("s3cret").run(timeout=30)
    assert "value: '***'" in field(at, "text_area", "YAML").value
    press(at, "Save")
    ((args, _),) = recorder.called("create_resource")
    assert args[1] == {"kind": "secret", "name": "slack", "namespace": "default", "value": "s3cret"}


def test_errors_are_shown_at_their_fields_and_input_is_preserved(
    pages: Any, recorder: RecordingClient
) -> None:
    details = [
        {"field": "turn", "reason": "must be at least an hour", "hint": "such as 7d"},
        {"field": "version", "reason": "is at version 3", "hint": ""},
    ]
    recorder.refuse("replace_resource", ApiError("CONFLICT", "no", details, 409))
    at = pages.open("resources.resources", id="rota/default/week")
    field(at, "text_input", "Turn").set_value("1m").run(timeout=30)
    press(at, "Save")
    assert "must be at least an hour" in texts(at)
    assert "version is at version 3" in texts(at).replace("\\", "")
    recorder.answers["resource"] = lambda *_: ROTA | {"version": 3}
    at.run(timeout=30)
    assert "version 3 was saved since" in texts(at)
    assert field(at, "text_input", "Turn").value == "1m"


def test_policy_warnings_are_shown_after_saving(pages: Any, recorder: RecordingClient) -> None:
    def replace(*_: Any, **__: Any) -> dict[str, Any]:
        hear('[{"policy": "turns", "message": "A turn should be a week"}]')
        return ROTA | {"version": 2}

    recorder.answers["replace_resource"] = replace
    at = pages.open("resources.resources", id="rota/default/week")
    press(at, "Save")
    (toast,) = pages.come_back(at).toast
    assert "Saved as version 2" in toast.value
    assert "A turn should be a week" in toast.value


def test_an_earlier_version_is_compared_and_restored(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("resources.resources", id="rota/default/week")
    assert "-turn: 1d\n+turn: 2d" in texts(at)
    press(at, "Roll back to version 1")
    ((args, _),) = recorder.called("roll_back_resource")
    assert args == ("rotas", "default/week", 1)


def test_the_list_is_filtered_and_links_to_dedicated_pages(pages: Any) -> None:
    at = pages.open("resources.resources", kind="Rotas")
    assert list(at.dataframe[0].value["name"]) == ["default/week"]
    assert "robot (2)" in texts(at)
    at.text_input(key="resources_filter").set_value("nothing").run(timeout=30)
    assert len(at.dataframe[0].value) == 0
    press(at, "Also in Notifications")
    assert pages.went == [("notifications", {})]


def test_a_job_links_to_its_triggers_and_to_a_new_trigger(
    pages: Any, recorder: RecordingClient
) -> None:
    recorder.answers["job"] = JOB | {"name": "nightly-backup"}
    at = pages.open("jobs.job", id="job_a")
    assert "Started by" in texts(at)
    press(at, "default/paid")
    press(pages.open("jobs.job", id="job_a"), "Start it by files or events")
    (_, trigger_params), (page, params) = pages.went
    assert trigger_params == {"trigger": "default/paid"}
    at = pages.open("resources.resources", **params)
    assert page == "resources"
    assert "job: nightly-backup" in written(at)


def test_a_trigger_whose_files_are_not_watched_shows_a_warning(
    pages: Any, recorder: RecordingClient
) -> None:
    blind = TRIGGER | {"files": "/data/in/*.csv", "unwatched": True}
    recorder.answers["resources"] = {"triggers": [blind]}.get
    recorder.answers["resource"] = {"triggers": blind}.get
    expected = "do not let it watch /data/in"
    for at in (
        pages.open("triggers.triggers"),
        pages.open("resources.resources", id="trigger/default/paid"),
    ):
        assert expected in "".join(warning.value for warning in at.warning)
