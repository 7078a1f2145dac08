"""Tests for the policies page: preview, saving and approving exceptions."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, unescaped_texts
from tests.kit.fixtures.pages import RecordingClient


def test_a_library_policy_is_previewed_and_saved(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("policies.policies")
    at.selectbox(key="policy").select("library owner-tag").run()
    assert "version" not in at.text_area(key="policy_text").value
    at = press(at, "Preview")
    assert "Denies 14 of 3,102 jobs" in unescaped_texts(at)
    warnings = " ".join(warning.value for warning in at.warning).replace("\\", "")
    assert "contradicts **plain**" in warnings
    assert "did you mean webhook?" in warnings
    press(at, "Save")
    ((plural, document), _) = recorder.called("save_resource")[0]
    assert (plural, document["id"], document["rules"][0]["name"]) == (
        "policies",
        "owner-tag",
        "https",
    )


def test_invalid_yaml_shows_an_error_and_is_not_sent(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("policies.policies")
    at.text_area(key="policy_text").set_value("a: [").run()
    at = press(at, "Preview")
    assert at.error
    assert recorder.called("preview_policy") == []


def test_an_exception_is_approved_with_one_click(pages: Any, recorder: RecordingClient) -> None:
    at = press(pages.open("policies.policies"), "Approve")
    assert not at.exception
    assert recorder.called("approve_exception")[0][0] == ("default/old",)
