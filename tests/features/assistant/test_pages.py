"""Tests for the assistant in the console: job sentences, repairs and SQL questions."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press
from tests.features.resources.test_pages import field
from tests.kit.fixtures.responses.assistant import PLAN

SENTENCE_LABEL = "What should happen, and when?"
URL = "https://example.com/run"


def test_sentence_fills_the_form_and_the_user_saves_it(pages: Any, recorder: Any) -> None:
    recorder.answers["parse_sentence"] = {
        "draft": {
            "name": "run",
            "schedule": "0 9 * * 1-5",
            "timezone": "Europe/Berlin",
            "webhook": {"url": URL, "method": "POST"},
            "retry_policy": {"max_attempts": 4},
        },
        "message": "",
        "choices": [],
    }
    at = pages.open("jobs.editor")
    field(at, "text_input", SENTENCE_LABEL).set_value("post to it").run(timeout=30)
    assert field(at, "text_input", "Schedule").value == "0 9 * * 1-5"
    assert recorder.called("create_job") == []
    press(at, "Save")
    [(args, _)] = recorder.called("create_job")
    assert (args[0]["name"], args[0]["webhook"]["url"]) == ("run", URL)
    assert args[0]["retry_policy"]["max_attempts"] == 4


def test_ambiguity_is_resolved_with_a_button(pages: Any, recorder: Any) -> None:
    responses = [
        {"draft": {}, "message": "is that the 2nd Tuesday?", "choices": ["the 2nd Tuesday"]},
        {"draft": {"schedule": "0 9 * * TUE#2"}, "message": "", "choices": []},
    ]
    recorder.answers["parse_sentence"] = responses[0]
    at = pages.open("jobs.editor")
    field(at, "text_input", SENTENCE_LABEL).set_value("every second Tuesday").run(timeout=30)
    assert field(at, "text_input", "Schedule").value == "", "the usual one is not what was said"
    recorder.answers["parse_sentence"] = responses[1]
    press(at, "the 2nd Tuesday")
    assert field(at, "text_input", SENTENCE_LABEL).value == "every second Tuesday, the 2nd Tuesday"
    assert field(at, "text_input", "Schedule").value == "0 9 * * TUE#2"


def test_sentence_about_an_existing_job_shows_a_plan_first(pages: Any, recorder: Any) -> None:
    parsed = {"about": "job", "provider": "grammar", "draft": {"schedule": "0 7 * * *"}}
    recorder.answers["parse_sentence"] = {**parsed, "message": "", "choices": [], "plan": PLAN}
    at = pages.open("jobs.editor")
    field(at, "text_input", SENTENCE_LABEL).set_value("move nightly-backup to 7am").run(timeout=30)
    assert recorder.called("carry_out_plan") == []
    press(at, "Change it")
    [(args, _)] = recorder.called("carry_out_plan")
    assert args == (PLAN,)
    assert pages.went[-1][0] == "job"


def test_a_plan_that_a_policy_forbids_has_no_button(pages: Any, recorder: Any) -> None:
    broken = {"message": "No [jobs](http://x) at night", "policy_name": "quiet"}
    parsed = {"about": "job", "provider": "small-one", "draft": {}, "message": "", "choices": []}
    plan = {**PLAN, "allowed": False, "violations": [broken]}
    recorder.answers["parse_sentence"] = {**parsed, "plan": plan}
    at = pages.open("jobs.editor")
    field(at, "text_input", SENTENCE_LABEL).set_value("move nightly-backup to 2am").run(timeout=30)
    assert all(button.label != "Change it" for button in at.button)
    page_text = " ".join(element.value for element in at.markdown)
    assert r"No \[jobs\]" in page_text
    assert "language model small" in page_text


def test_repair_is_planned_but_not_applied_automatically(pages: Any, recorder: Any) -> None:
    at = pages.open("jobs.job", id="job_1", job_tab="Repairs")
    assert "would have saved 14 of 17" in " ".join(element.value for element in at.markdown)
    press(at, "See the plan")
    assert recorder.called("plan_job")[0][0][0] == {"retry_policy": {"max_attempts": 5}}
    assert recorder.called("carry_out_plan") == []


def test_question_fills_the_sql_editor(pages: Any, recorder: Any) -> None:
    at = pages.open("sql.sql")
    field(at, "text_input", "Ask in your own words").set_value("which jobs failed?").run(timeout=30)
    assert at.text_area[0].value == "SELECT 1"
    assert recorder.called("sql") == [], "a person runs it"
