"""Tests for the secrets page, where values can be written but never read."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.pages import RecordingClient


def test_a_new_value_is_saved_and_an_empty_field_keeps_the_old_one(
    pages: Any, recorder: RecordingClient
) -> None:
    at = pages.open("secrets.secrets")
    at.selectbox(key="secret_chosen").select("default/slack").run()
    assert "${secret:slack}" in texts(at)
    press(at, "Save")
    (saved,) = recorder.called("save_resource")
    assert saved[0][1] == {
        "name": "slack",
        "namespace": "default",
        "value": "***",
        "description": "the chat",
        "hosts": ["slack.com"],
    }
    (value,) = (widget for widget in at.text_input if widget.label == "Value")
    value.set_value("new")
    press(at, "Save")
    assert recorder.called("save_resource")[1][0][1]["value"] == "new"


def test_the_page_offers_to_extract_inline_secrets(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("secrets.secrets")
    assert "1 secret of default/nightly" in texts(at).replace("\\", "")
    press(at, "Keep them apart now")
    assert recorder.called("move_secrets")[-1][0] == ([],)


def test_vaults_are_listed_with_their_errors(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("secrets.secrets")
    (table,) = (frame.value for frame in at.dataframe if "answers" in frame.value)
    assert table.to_dict("records")[0]["answers"] == "yes"
    recorder.answers["vault_answers"] = [{"vault": "aws", "fault": "no answer"}]
    (table,) = (frame.value for frame in at.run().dataframe if "answers" in frame.value)
    assert table.to_dict("records")[0]["answers"] == "no: no answer"
    recorder.answers["resources"] = lambda _: []
    assert "None yet: HashiCorp Vault" in texts(at.run())


def test_a_vault_can_be_tested_from_the_editor(pages: Any, recorder: RecordingClient) -> None:
    at = press(pages.open("resources.resources", id="vault//aws"), "Test")
    assert recorder.called("vault_answers") == [(("aws",), {})]
    assert "works from chronos" in at.toast[0].value
    refused = {"vault": "aws", "node": "chronos-1", "took_ms": 3.2, "fault": "no answer"}
    recorder.answers["vault_answers"] = [refused]
    assert "no answer" in press(at, "Test").error[0].value
