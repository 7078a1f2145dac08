"""Tests for job dependencies in the console: links and editor fields."""

from __future__ import annotations

from typing import Any

import pytest

from engine.state.messages.executions import Fire, StartExecutions
from tests.kit.console_forms import field
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import press, texts
from tests.kit.served import ServedNode

JOB = {"schedule": "0 2 * * *", "enabled": True, "webhook": {"url": "http://127.0.0.1:9/run"}}
DEPENDENCIES = {
    "depends_on": ["extract", "billing/close"],
    "condition": "any_success",
    "timeout": "2h",
}


@pytest.fixture(scope="module", autouse=True)
def upstream_jobs(module_node: ServedNode) -> None:
    with pages_of(module_node.url) as pages:
        create(pages, "extract")
        create(pages, "close", namespace="billing")


def create(pages: Pages, name: str, **fields: Any) -> str:
    return pages.client.jobs.create({**JOB, "name": name, **fields})["id"]


@pytest.mark.slow
def test_a_job_links_to_its_dependencies_and_dependents(module_pages: Pages) -> None:
    job_id = create(module_pages, "load", dependencies=DEPENDENCIES)
    create(module_pages, "report", namespace="etl", dependencies=["default/load"])
    at = module_pages.open("jobs.job", id=job_id)
    assert "Starts once one succeeded" in texts(at)
    names = ("default/extract", "billing/close", "etl/report")
    for name in names:
        module_pages.come_back(press(at, name))
    assert module_pages.went == [("job", {"id": name}) for name in names]


@pytest.mark.slow
def test_run_now_names_the_dependents_that_it_does_not_start(module_pages: Pages) -> None:
    job_id = create(module_pages, "first")
    create(module_pages, "second", dependencies=["first"])
    (notice,) = press(module_pages.open("jobs.job", id=job_id), "Run now").info
    assert "depend on it: second. To run the whole chain, enter a date." in notice.value


def test_a_pending_run_links_to_its_dependency(
    module_pages: Pages, module_node: ServedNode
) -> None:
    job_id = create(module_pages, "waiting", dependencies=["billing/close"])
    store = module_node.api_node.store
    fire = Fire(job_id, 1, store.view.next_us(job_id), None)
    store.apply(StartExecutions(epoch=store.view.epoch, fires=(fire,)))
    (run,) = store.view.open_executions(job_id)
    press(module_pages.open("executions.execution", id=run.id), "The job billing/close")
    assert module_pages.went == [("job", {"id": "billing/close"})]


@pytest.mark.slow
def test_the_editor_loads_and_saves_dependencies(module_pages: Pages) -> None:
    job_id = create(module_pages, "edited", dependencies=DEPENDENCIES)
    for label, value, saved in (
        ("Maximum wait", "3h", DEPENDENCIES | {"timeout": "3h"}),
        ("Depends on jobs", "", None),
    ):
        at = module_pages.open("jobs.editor", id=job_id)
        assert field(at, "text_input", "Depends on jobs").value == "extract, billing/close"
        field(at, "text_input", label).set_value(value)
        press(at, "Save")
        assert module_pages.client.jobs.read(job_id)["dependencies"] == saved
