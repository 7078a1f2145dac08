"""Tests for the assistant in the console: job sentences, repairs and SQL questions."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.config.load import load_config
from engine.model.runs.execution import AttemptOutcome
from tests.kit.fixtures.cli import server
from tests.kit.fixtures.pages import Pages
from tests.kit.language_model import KEY, language_model
from tests.kit.page_node import press
from tests.kit.served import ServedNode
from tests.kit.tables import tables_of

URL = "https://example.com/run"
AT_NIGHT = "0 2 * * *"


@pytest.fixture(scope="module")
def module_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServedNode]:
    """A node whose language model reads every unknown phrase as 02:00."""
    folder = tmp_path_factory.mktemp("node")
    with language_model() as model:
        model.answers = lambda _system, _prompt: json.dumps({"schedule": AT_NIGHT})
        assistant = {"api": "openai", "url": model.url, "model": "small-one", "key": KEY}
        config = load_config(None, {"cluster": {"data_dir": str(folder)}, "assistant": assistant})
        with server(folder, config) as served:
            yield served


def create_job(pages: Pages, name: str, **fields: Any) -> str:
    document = {"name": name, "schedule": "0 6 * * *", "webhook": {"url": URL}, **fields}
    return pages.client.jobs.create(document)["id"]


def text_input(at: AppTest, label: str) -> Any:
    (match,) = (widget for widget in at.text_input if widget.label.removesuffix(" ∗") == label)
    return match


def describe_job(pages: Pages, sentence: str) -> AppTest:
    return text_input(pages.open("jobs.editor"), "Schedule").set_value(sentence).run()


def markdown(at: AppTest) -> str:
    return " ".join(element.value for element in at.markdown)


def test_sentence_fills_the_form_and_the_user_saves_it(
    module_pages: Pages, module_node: ServedNode
) -> None:
    at = describe_job(module_pages, f"post to {URL} every weekday at 9am, retry 3 times")
    press(at, "Use these values")
    assert text_input(at, "Schedule").value == "0 9 * * 1-5"
    assert module_node.api_node.store.view.job("default/run") is None
    press(at, "Save")
    job = module_pages.client.jobs.read("default/run")
    assert (job["webhook"]["url"], job["retry_policy"]["max_attempts"]) == (URL, 4)


@pytest.mark.slow
def test_ambiguity_is_resolved_with_a_button(module_pages: Pages) -> None:
    sentence = "call https://example.com/patch at 9am every second Tuesday"
    at = describe_job(module_pages, sentence)
    choice = next(button.label for button in at.button if "2nd" in button.label)
    press(at, choice)
    assert text_input(at, "Schedule").value == f"{sentence}, {choice}"
    assert "0 9 * * TUE#2" in markdown(at)


def test_sentence_about_an_existing_job_shows_a_plan_first(module_pages: Pages) -> None:
    job_id = create_job(module_pages, "nightly-backup")
    at = describe_job(module_pages, "move nightly-backup to 7am")
    assert module_pages.client.jobs.read(job_id)["schedule"] == "0 6 * * *"
    press(at, "Update job")
    assert module_pages.client.jobs.read(job_id)["schedule"] == "0 7 * * *"
    assert module_pages.went == [("job", {"id": job_id})]


def test_a_models_reading_is_confirmed_and_checked_against_policies(module_pages: Pages) -> None:
    rule = {
        "name": "not-at-night",
        "condition": {"field": "schedule", "operator": "not_equals", "value": AT_NIGHT},
        "message": "No [jobs](http://x) at night",
    }
    module_pages.client.policies.create(
        {"id": "quiet", "name": "quiet", "type": "job", "action": "deny", "rules": [rule]}
    )
    at = describe_job(module_pages, "every day at zwei Uhr")
    assert "language model small" in at.warning[0].value
    text_input(at, "Name").set_value("noisy")
    text_input(at, "URL").set_value(URL).run()
    assert r"No \[jobs\]" in markdown(press(at, "Use these values"))


@pytest.mark.slow
def test_repair_is_planned_but_not_applied_automatically(
    module_pages: Pages, module_node: ServedNode
) -> None:
    api_node = module_node.api_node
    job_id = create_job(module_pages, "flaky", retry_policy={"max_attempts": 1})
    for outcome in 4 * (AttemptOutcome.FAILED, AttemptOutcome.SUCCESS):
        run = module_pages.client.jobs.trigger(job_id)
        api_node.begin(run["id"])
        api_node.finish(run["id"], outcome)
    assert api_node.history.wait_for(api_node.store.index, 60)
    at = module_pages.open("jobs.job", id=job_id, job_tab="Runs", runs_view="Troubleshoot")
    assert "would have saved 4 of 4" in markdown(at)
    assert "1 run has succeeded since then" in at.success[0].value
    press(at, "Preview fix")
    assert "Update job" in [button.label for button in at.button]
    assert "max_attempts" in markdown(at)
    assert module_pages.client.jobs.read(job_id)["version"] == 1


def test_question_fills_the_sql_editor_without_running_it(
    module_pages: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The table browser would start a sandbox process.
    monkeypatch.setattr("pages.sql.sql.table_browser", lambda _console: None)
    at = module_pages.open("sql.sql")
    text_input(at, "Ask in your own words").set_value("which jobs failed yesterday?").run()
    assert at.session_state["sql_text"].startswith("-- which jobs failed yesterday?\nSELECT")
    assert any(caption.value.startswith("Read as") for caption in at.caption)
    assert "plan_next" not in tables_of(at)
    assert "Running" not in markdown(at)
