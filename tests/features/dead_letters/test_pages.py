"""The page of dead letters: by target, chosen, and sent again."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press
from tests.kit.fixtures.pages import Pages, RecordingClient


def test_all_that_is_listed_is_sent_again_at_a_pace(
    recorder: RecordingClient, pages: Pages
) -> None:
    at = pages.open("operate.dead_letters", dead_namespace="ops")
    assert not at.exception
    asked = recorder.called("dead_letters")[0][1]
    assert (asked["namespace"], asked["target"], asked["recovered"]) == ("ops", "", None)
    at.number_input(key="dead_pace").set_value(30).run()
    at.button(key="dead_start").click().run()
    [(request, how)] = [one for one in recorder.called("start_redrive") if "dry_run" not in one[1]]
    assert request[0]["per_minute"] == 30
    assert request[0]["namespace"] == "ops"
    assert request[0]["since"]
    assert how["idempotency_key"]


def test_a_target_leads_to_its_own(recorder: RecordingClient, pages: Pages) -> None:
    press(pages.open("operate.targets"), "Its dead letters")
    [(page, params)] = pages.went
    assert (page, params) == ("dead_letters", {"dead_target": "api.example:443"})
    at = pages.open("operate.dead_letters", **params)
    assert recorder.called("dead_letters")[0][1]["target"] == "api.example:443"
    at.button(key="dead_start").click().run()
    (request,), _ = recorder.called("start_redrive")[-1]
    assert request["target"] == "api.example:443"


def test_where_nothing_failed_the_page_says_so(recorder: RecordingClient, pages: Pages) -> None:
    empty: dict[str, Any] = {"targets": [], "dead_letters": [], "total": 0, "more": False}
    recorder.answers["dead_letters"] = empty | {"since": None}
    recorder.answers["redrives"] = {"redrives": [], "total": 0}
    at = pages.open("operate.dead_letters")
    assert not at.exception
    assert "No dead letters" in "".join(one.value for one in at.markdown)


def test_a_running_redrive_can_be_cancelled(recorder: RecordingClient, pages: Pages) -> None:
    at = pages.open("operate.dead_letters")
    assert any("Cancel" in button.label for button in at.button)
