"""Tests that a button for a job, a move or a query acts only on the data that was shown with it."""

from __future__ import annotations

from typing import Any

import pytest

from app.console.widgets.button_keys import DROPPED
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import URL, press
from tests.kit.tables import table_of

pytestmark = pytest.mark.slow
EDIT = {"description": "edited meanwhile"}


def create(pages: Pages, name: str, **fields: Any) -> str:
    job = {"name": name, "schedule": "0 2 * * *", "webhook": {"url": URL}, "enabled": True}
    return pages.client.jobs.create(job | fields)["id"]


@pytest.mark.parametrize("label", ["Raise to 50 %", "Promote", "Roll back"])
def test_a_click_does_not_reach_the_next_canary(module_pages: Pages, label: str) -> None:
    jobs, job = module_pages.client.jobs, create(module_pages, f"canary-{len(label)}")
    jobs.start_canary(job, {"changes": {"timeout": "9s"}, "steps": [20, 50]})
    at = module_pages.open("jobs.job", id=job)
    jobs.roll_back_canary(job, {})
    jobs.start_canary(job, {"changes": {"timeout": "8s"}, "steps": [20, 50]})
    assert [toast.value for toast in press(at, label).toast] == [DROPPED]
    assert jobs.read_canary(job)["percent"] == 20


def test_a_canary_is_not_started_on_an_edited_job(module_pages: Pages) -> None:
    jobs, job = module_pages.client.jobs, create(module_pages, "edited")
    at = module_pages.open("jobs.job", id=job, job_tab="Versions")
    jobs.patch(job, EDIT)
    press(at, "Start canary")
    assert not jobs.read(job).get("canary")


def test_resume_does_not_end_another_pause(module_pages: Pages) -> None:
    client, job = module_pages.client, create(module_pages, "paused")
    first = client.pauses.create({"scope": f"job:{job}"})
    at = module_pages.open("jobs.job", id=job)
    client.pauses.end(first["id"])
    second = client.pauses.create({"scope": f"job:{job}"})
    press(at, "Resume")
    assert client.jobs.read(job)["paused"]["id"] == second["id"]
    press(at, "Resume")
    assert not client.jobs.read(job).get("paused")


def test_a_job_that_was_created_again_is_not_paused(module_pages: Pages) -> None:
    jobs, first = module_pages.client.jobs, create(module_pages, "again")
    at = module_pages.open_part("jobs.job_actions", "pause_dialog", jobs.read(first))
    jobs.delete(first)
    second = create(module_pages, "again")
    press(at, "Pause for 1 hour")
    assert not jobs.read(second).get("paused")


def test_only_the_moves_that_were_shown_are_applied(module_pages: Pages) -> None:
    jobs = module_pages.client.jobs
    ids = [
        create(
            module_pages,
            f"job-{n}",
            namespace="crowd",
            window="1h",
            window_start="fixed",
            webhook={"url": "http://127.0.0.2:1/"},
        )
        for n in range(12)
    ]
    at = module_pages.open("advice.schedules", plan_details="true", ns="crowd")
    jobs.patch(table_of(at, "moves").ids[0], EDIT)
    press(at, "Apply the plan")
    assert {jobs.read(job)["schedule"] for job in ids} == {"0 2 * * *"}

    press(at, "Apply the plan")
    assert len({jobs.read(job)["schedule"] for job in ids}) == len(ids)


def test_a_query_that_was_edited_is_not_deleted_or_overwritten(module_pages: Pages) -> None:
    queries = module_pages.client.queries
    query = queries.create({"name": "mine", "sql": "SELECT 1"})
    deleting = module_pages.open_part("sql.library", "_delete_dialog", "default/mine", 1)
    saving = module_pages.open_part("sql.library", "save_dialog", {"sql": "SELECT 1"}, query)
    queries.update("default/mine", {"name": "mine", "sql": "SELECT 2"})
    assert press(deleting, "Delete").error
    assert press(saving, "Save").error
    assert queries.read("default/mine")["sql"] == "SELECT 2"
