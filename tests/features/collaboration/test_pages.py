"""Tests for shared drafts and comments in the console."""

from __future__ import annotations

from typing import Any

from app.client.errors import ApiError
from app.console.together.presence import room_of
from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.pages import Pages, RecordingClient, write, written


def test_a_job_is_saved_as_text_at_the_version_of_its_draft(
    pages: Pages, recorder: RecordingClient
) -> None:
    at = pages.open("jobs.job_text", id="job_a")
    assert "schedule: " in written(at)
    assert "next_run" not in written(at)
    write(at, "name: a\nschedule: '@hourly'  # mine\n")
    assert "Not saved yet" in texts(at)
    recorder.answers["update_job"] = lambda *_, **__: {"id": "job_a", "version": 9}
    press(at, "Save")
    ((args, options),) = recorder.called("update_job")
    assert args[1] == {"name": "a", "schedule": "@hourly"}
    assert options["if_match"] == '"2"'
    assert "Not saved yet" not in texts(at)
    assert "# mine" in written(at), "the draft goes on as it was written"
    write(at, "name: [")
    press(at, "Save")
    assert len(recorder.called("update_job")) == 1
    press(at, "Discard")
    assert "schedule: " in written(at)


def test_validation_error_is_shown_next_to_the_text(
    pages: Pages, recorder: RecordingClient
) -> None:
    problem = {"field": "schedule", "reason": "is no schedule", "hint": "such as @daily"}
    recorder.refuse("update_job", ApiError("VALIDATION_ERROR", "no", [problem], 400))
    at = pages.open("jobs.job_text", id="job_a")
    write(at, "name: a\nschedule: never\n")
    press(at, "Save")
    assert "is no schedule" in "".join(element.value for element in at.error)


def test_a_form_keeps_what_others_saved_in_other_fields(
    pages: Pages, recorder: RecordingClient
) -> None:
    at = pages.open("jobs.editor", id="job_a")
    next(widget for widget in at.text_input if widget.label == "Description").set_value(
        "mine"
    ).run()
    recorder.answers["job"] = {**recorder.answers["job"], "timeout": "77s", "version": 3}
    press(pages.come_back(pages.leave(at)), "Save")
    (((_, document), options),) = recorder.called("update_job")
    assert (document["description"], document["timeout"]) == ("mine", "77s")
    assert options["if_match"] == '"3"'


def test_comments_are_escaped_and_unreachable_mentions_are_reported(
    pages: Pages, recorder: RecordingClient
) -> None:
    recorder.answers["add_comment"] = {"not_reached": ["bob"]}
    at = pages.open("jobs.job", id="job_a")
    assert r"Slow since \*Monday\*" in texts(at)
    field: Any = next(widget for widget in at.text_area if widget.label == "Comment")
    field.set_value("See @bob").run(timeout=30)
    press(at, "Comment")
    ((args, _),) = recorder.called("add_comment")
    assert args[1] == "See @bob"
    assert "Could not notify @bob" in texts(at)


def test_resource_has_the_same_room_on_every_page() -> None:
    for page in ("job", "editor", "job_text", "workflow"):
        assert room_of(page, {"id": "job_1"}) == "job/job_1"
    assert room_of("workflow", {"new": "1"}) == "page/workflow"
    assert room_of("resources", {"id": "rota/default/week"}) == "rota/default/week"
