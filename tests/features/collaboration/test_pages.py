"""Tests for shared drafts and comments in the console."""

from __future__ import annotations

import pytest

from app.console.together.presence import room_of
from tests.kit.fixtures.pages import Pages, write, written
from tests.kit.page_node import press, texts

WEBHOOK = "webhook: {url: 'http://127.0.0.1:9/'}\n"


def create_job(pages: Pages, name: str) -> str:
    document = {"name": name, "schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/"}}
    return pages.client.jobs.create(document)["id"]


def test_a_job_is_saved_as_text_at_the_version_of_its_draft(module_pages: Pages) -> None:
    jobs, identity = module_pages.client.jobs, create_job(module_pages, "text")
    at = module_pages.open("jobs.editor", id=identity, view="YAML")
    assert "schedule: " in written(at)
    assert "next_run" not in written(at)
    write(at, f"name: text\nschedule: '@hourly'  # mine\n{WEBHOOK}")
    assert "Not saved yet" in texts(at)
    press(at, "Save")
    saved = jobs.read(identity)
    assert (saved["schedule"], saved["version"]) == ("@hourly", 2)
    assert "Not saved yet" not in texts(at)
    assert "# mine" in written(at), "the draft goes on as it was written"

    write(at, "name: [")
    press(at, "Save")
    assert jobs.read(identity)["version"] == 2
    press(at, "Discard")
    assert "schedule: " in written(at)

    write(at, f"name: text\nschedule: '@weekly'\n{WEBHOOK}")
    jobs.patch(identity, {"schedule": "@monthly"})
    assert press(at, "Save").error, "both changed the schedule"
    assert jobs.read(identity)["schedule"] == "@monthly"


def test_validation_error_is_shown_next_to_the_text(module_pages: Pages) -> None:
    at = module_pages.open("jobs.editor", id=create_job(module_pages, "invalid"), view="YAML")
    write(at, f"name: invalid\nschedule: never\n{WEBHOOK}")
    press(at, "Save")
    assert at.error[0].value.startswith("schedule ")


@pytest.mark.slow
def test_a_form_keeps_what_others_saved_in_other_fields(module_pages: Pages) -> None:
    jobs, identity = module_pages.client.jobs, create_job(module_pages, "form")
    at = module_pages.open("jobs.editor", id=identity)
    (description,) = (widget for widget in at.text_input if widget.label == "Description")
    description.set_value("mine").run()
    jobs.patch(identity, {"timeout": "7s"})
    press(module_pages.come_back(module_pages.leave(at)), "Save")
    saved = jobs.read(identity)
    assert (saved["description"], saved["timeout"], saved["version"]) == ("mine", "7s", 3)


@pytest.mark.slow
def test_comments_are_escaped_and_unreachable_mentions_are_reported(module_pages: Pages) -> None:
    comments, identity = module_pages.client.comments, create_job(module_pages, "discussed")
    comments.add({"about": f"job/{identity}", "text": "Slow since *Monday*"})
    at = module_pages.open("jobs.job", id=identity)
    assert r"Slow since \*Monday\*" in texts(at)
    (field,) = (widget for widget in at.text_area if widget.label == "Comment")
    field.set_value("See @bob").run()
    press(at, "Comment")
    assert comments.list(about=f"job/{identity}")["comments"][-1]["text"] == "See @bob"
    assert "Could not notify @bob" in texts(at)


def test_resource_has_the_same_room_on_every_page() -> None:
    for page in ("job", "editor"):
        assert room_of(page, {"id": "job_1"}) == "job/job_1"
    assert room_of("workflow", {"new": "1"}) == "page/workflow"
    assert room_of("resources", {"id": "rota/default/week"}) == "rota/default/week"
