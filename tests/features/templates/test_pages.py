"""Tests for the marketplace pages: search, install, publish and upgrade."""

from __future__ import annotations

from typing import Any

from app.client.errors import ApiError, Unreachable
from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.responses.templates import INSTANCE, TEMPLATE, UPGRADE

REF = "notification/slack-message"
NONE = {"templates": [], "total": 0, "categories": {}}
NO_JOBS = {"instances": [], "total": 0, "upgradable": 0}
MISSING = {"field": "values.message", "reason": "is missing", "hint": "Message"}
WRONG = {"field": "values.schedule", "reason": "minute: 61", "hint": "0 to 59"}
VALIDATION_ERROR = ApiError("VALIDATION_ERROR", "two faults", [MISSING, WRONG], 400)


def test_the_search_text_and_category_are_sent_to_the_api(recorder: Any, pages: Any) -> None:
    pages.open("templates.marketplace", market_q="slack", market_category="notification")
    assert recorder.called("templates") == [
        ((), {"q": "slack", "category": "notification", "tag": None})
    ]


def test_a_card_links_to_its_template(pages: Any) -> None:
    at = pages.open("templates.marketplace")
    (link,) = (button for button in at.button if "Slack message" in button.label)
    link.click().run(timeout=30)
    assert pages.went == [("template", {"ref": REF})]


def test_a_custom_template_links_with_its_namespace(recorder: Any, pages: Any) -> None:
    custom = {**TEMPLATE, "built_in": False, "namespace": "payments"}
    recorder.answers["templates"] = {"templates": [custom], "total": 1, "categories": {}}
    at = pages.open("templates.marketplace")
    assert "payments" in texts(at)
    (link,) = (button for button in at.button if "Slack message" in button.label)
    link.click().run(timeout=30)
    assert pages.went == [("template", {"ref": REF, "namespace": "payments"})]


def test_empty_results_show_a_notice(recorder: Any, pages: Any) -> None:
    recorder.answers |= {"templates": NONE, "template_instances": NO_JOBS}
    assert "No template matches" in texts(pages.open("templates.marketplace", market_q="zzz"))
    at = pages.open("templates.marketplace", market_view="Installed")
    assert "Nothing installed yet" in texts(at)


def test_an_installed_job_offers_its_upgrade(recorder: Any, pages: Any) -> None:
    withdrawn = {**INSTANCE, "job_id": "job_b", "state": "gone", "latest_version": ""}
    recorder.answers["template_instances"] = {
        "instances": [withdrawn, INSTANCE],
        "total": 2,
        "upgradable": 1,
    }
    at = pages.open("templates.marketplace", market_view="Installed")
    assert "template withdrawn" in texts(at)
    press(at, "Upgrade")
    assert pages.went == [("upgrade", {"id": "job_a"})]


def test_a_form_is_generated_from_the_variables_and_previewed(recorder: Any, pages: Any) -> None:
    at = pages.open("templates.template", ref=REF)
    labels = {field.label for field in (*at.text_input, *at.text_area, *at.number_input)}
    assert {"Webhook URL ∗", "Message ∗", "Tries", "Schedule"} <= labels
    (args, _) = recorder.called("preview_template")[-1]
    assert args[0] == REF
    assert args[1]["values"] == {"tries": 3, "loud": False, "schedule": "0 9 * * 1-5"}
    assert "At 09" in texts(at)


def test_errors_for_empty_fields_are_shown_only_after_submitting(recorder: Any, pages: Any) -> None:
    recorder.refuse("preview_template", VALIDATION_ERROR)
    at = pages.open("templates.template", ref=REF)
    assert "minute" in texts(at)
    assert "is missing" not in texts(at)
    assert "2 values to fill in" in texts(at)
    recorder.refuse("install_template", VALIDATION_ERROR)
    at = press(at, "Install")
    assert "is missing" in texts(at)


def test_install_sends_the_values_and_opens_the_job(recorder: Any, pages: Any) -> None:
    at = pages.open("templates.template", ref=REF)
    (message,) = (field for field in at.text_area if field.label.startswith("Message"))
    message.set_value("hello").run(timeout=30)
    press(at, "Install")
    (args, kwargs) = recorder.called("install_template")[-1]
    assert args[1]["values"]["message"] == "hello"
    assert (args[1]["namespace"], args[1]["enabled"]) == ("default", True)
    assert kwargs["idempotency_key"]
    assert pages.went == [("job", {"id": "job_a"})]


def test_a_missing_template_shows_a_notice(recorder: Any, pages: Any) -> None:
    recorder.refuse("template", ApiError("NOT_FOUND", "there is no template", [], 404))
    assert "No such template" in texts(pages.open("templates.template", ref=REF))
    assert "No such template" in texts(pages.open("templates.template"))


def test_a_connection_error_is_shown_in_the_preview(
    recorder: Any, pages: Any, silence: Unreachable
) -> None:
    recorder.refuse("preview_template", silence)
    at = pages.open("templates.template", ref=REF)
    assert "The node is not responding" in texts(at)
    assert not at.exception


def test_images_in_template_text_are_not_rendered(recorder: Any, pages: Any) -> None:
    recorder.answers["template"] = {**TEMPLATE, "description": "![x](http://127.0.0.1:9/beacon)"}
    at = pages.open("templates.template", ref=REF)
    assert "![x]" not in texts(at)


def test_upgrade_is_disabled_until_conflicts_are_resolved(recorder: Any, pages: Any) -> None:
    at = pages.open("templates.upgrade", id="job_a")
    (upgrade,) = (button for button in at.button if button.label == "Upgrade")
    assert upgrade.disabled
    (choice,) = at.segmented_control
    choice.set_value("theirs").run(timeout=30)
    press(at, "Upgrade")
    (args, kwargs) = recorder.called("upgrade_job")[-1]
    assert args == ("job_a", {})
    assert kwargs["resolve"] == {"timeout": "theirs"}
    assert "dry_run" not in kwargs
    assert pages.went == [("job", {"id": "job_a"})]


def test_upgrade_prompts_for_a_missing_value(recorder: Any, pages: Any) -> None:
    need = {"name": "token", "reason": "cannot be recovered", "type": "secret", "title": "Token"}

    def plan(_ref: str, values: Any = None, **_: Any) -> Any:
        return {**UPGRADE, "conflicts": [], "changes": [], "needs": [] if values else [need]}

    recorder.answers["upgrade_job"] = plan
    at = pages.open("templates.upgrade", id="job_a")
    assert "cannot be recovered" in texts(at)
    (upgrade,) = (button for button in at.button if button.label == "Upgrade")
    assert upgrade.disabled
    at.text_input[0].set_value("s3cret").run(timeout=30)
    press(at, "Upgrade")
    (args, _) = recorder.called("upgrade_job")[-1]
    assert args == ("job_a", {"token": "s3cret"})


def test_an_uploaded_template_can_be_edited_before_publishing(recorder: Any, pages: Any) -> None:
    recorder.answers["publish_template"] = {**TEMPLATE, "namespace": "default"}
    at = pages.open_part("templates.marketplace", "_publish")
    at.file_uploader[0].set_value(("odd.yaml", b"title: K\xf6ln", "text/plain")).run(timeout=30)
    assert "is not UTF\\-8" in at.error[0].value
    at.selectbox[0].set_value("cp1252").run(timeout=30)
    assert at.text_area(key="publish_text").value == "title: Köln"
    at.file_uploader[0].set_value(("own.yaml", b"name: mine", "text/plain")).run(timeout=30)
    assert at.text_area[0].value == "name: mine"
    at.text_area[0].set_value("name: ours").run(timeout=30)
    press(at, "Publish")
    ((args, _),) = recorder.called("publish_template")
    assert args == ("name: ours",)


def test_the_check_button_sends_a_dry_run(recorder: Any, pages: Any) -> None:
    recorder.answers["publish_template"] = {**TEMPLATE, "namespace": "default"}
    at = pages.open_part("templates.marketplace", "_publish")
    at.text_area[0].set_value("name: x").run(timeout=30)
    at = press(at, "Check")
    assert "1\\.1\\.0" in str(at.success[0].value) or "1.1.0" in str(at.success[0].value)
    press(at, "Publish")
    calls = recorder.called("publish_template")
    assert calls[0][1] == {"namespace": "default", "dry_run": True}
    assert calls[1][1]["idempotency_key"]
    assert pages.went == [("template", {"ref": REF, "namespace": "default"})]
