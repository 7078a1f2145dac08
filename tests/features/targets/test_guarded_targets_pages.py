"""Tests for the targets page."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.pages import RecordingClient


def test_a_circuit_is_opened_for_a_duration(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("targets.targets")
    assert "half-open]" in texts(at)
    assert "9 of 10 calls failed" in texts(at)
    at.text_input(key="target_reason").input("a new disk")
    press(at, "Open now")
    ((action, document),) = [call for call, _ in recorder.called("switch_target")]
    assert action == "open"
    assert document == {"target": "api.example:443", "for": "1h", "reason": "a new disk"}


def test_the_page_shows_a_notice_without_recent_targets(pages: Any) -> None:
    pages.client.answers["use_of_targets"] = []
    assert "No target was called recently" in texts(pages.open("targets.targets"))
