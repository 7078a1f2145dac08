"""The page of secrets: a value is written, and never read."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.pages import RecordingClient


def test_a_new_value_is_saved_and_an_empty_one_stays(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("build.secrets")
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
    (value,) = (one for one in at.text_input if one.label == "Value")
    value.set_value("new")
    press(at, "Save")
    assert recorder.called("save_resource")[1][0][1]["value"] == "new"


def test_secrets_in_jobs_are_offered_to_be_kept_apart(
    pages: Any, recorder: RecordingClient
) -> None:
    at = pages.open("build.secrets")
    assert "1 secret of default/nightly" in texts(at).replace("\\", "")
    press(at, "Keep them apart now")
    assert recorder.called("move_secrets")[-1][0] == ([],)


def test_vaults_are_shown_with_what_is_wrong(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("build.secrets")
    (table,) = (one.value for one in at.dataframe if "answers" in one.value)
    assert table.to_dict("records")[0]["answers"] == "yes"
    recorder.answers["vault_answers"] = [{"vault": "aws", "fault": "no answer"}]
    (table,) = (one.value for one in at.run().dataframe if "answers" in one.value)
    assert table.to_dict("records")[0]["answers"] == "no: no answer"
    recorder.answers["resources"] = lambda _: []
    assert "None yet: HashiCorp Vault" in texts(at.run())


def test_a_vault_is_tried_where_it_is_edited(pages: Any, recorder: RecordingClient) -> None:
    at = press(pages.open("build.resources", id="vault//aws"), "Test")
    assert recorder.called("vault_answers") == [(("aws",), {})]
    assert "works from chronos" in at.toast[0].value
    refused = {"vault": "aws", "node": "chronos-1", "took_ms": 3.2, "fault": "no answer"}
    recorder.answers["vault_answers"] = [refused]
    assert "no answer" in press(at, "Test").error[0].value
