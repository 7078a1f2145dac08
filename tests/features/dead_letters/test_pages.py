"""Tests for the Dead letters page: filtering by target and starting redrives."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press
from tests.kit.fixtures.pages import Pages, RecordingClient


def test_listed_runs_are_redriven_at_the_chosen_rate(
    recorder: RecordingClient, pages: Pages
) -> None:
    at = pages.open("dead_letters.dead_letters", dead_namespace="ops")
    assert not at.exception
    filters = recorder.called("dead_letters")[0][1]
    assert (filters["namespace"], filters["target"], filters["recovered"]) == ("ops", "", None)
    at.number_input(key="dead_pace").set_value(30).run()
    at.button(key="dead_start").click().run()
    [(request, options)] = [
        call for call in recorder.called("start_redrive") if "dry_run" not in call[1]
    ]
    assert request[0]["per_minute"] == 30
    assert request[0]["namespace"] == "ops"
    assert request[0]["since"]
    assert options["idempotency_key"]


def test_target_links_to_its_dead_letters(recorder: RecordingClient, pages: Pages) -> None:
    press(pages.open("targets.targets"), "Its dead letters")
    [(page, params)] = pages.went
    assert (page, params) == ("dead_letters", {"dead_target": "api.example:443"})
    at = pages.open("dead_letters.dead_letters", **params)
    assert recorder.called("dead_letters")[0][1]["target"] == "api.example:443"
    at.button(key="dead_start").click().run()
    (request,), _ = recorder.called("start_redrive")[-1]
    assert request["target"] == "api.example:443"


def test_page_shows_an_empty_state_without_dead_letters(
    recorder: RecordingClient, pages: Pages
) -> None:
    empty: dict[str, Any] = {"targets": [], "dead_letters": [], "total": 0, "more": False}
    recorder.answers["dead_letters"] = empty | {"since": None}
    recorder.answers["redrives"] = {"redrives": [], "total": 0}
    at = pages.open("dead_letters.dead_letters")
    assert not at.exception
    assert "No dead letters" in "".join(element.value for element in at.markdown)


def test_a_running_redrive_can_be_cancelled(recorder: RecordingClient, pages: Pages) -> None:
    at = pages.open("dead_letters.dead_letters")
    assert any("Cancel" in button.label for button in at.button)
