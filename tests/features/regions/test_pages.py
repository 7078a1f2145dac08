"""Tests for the Regions and Conflicts pages, and for the region settings of a job."""

from __future__ import annotations

from typing import Any

import pytest

from app.features.regions.sharing import body_of
from app.features.regions.wiring import coordinator
from pages.regions import regions
from tests.features.regions.lost_region import lose_region
from tests.kit.console_forms import field
from tests.kit.features.regions import record_conflict
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import press, texts, unescaped_texts
from tests.kit.served import ServedNode
from tests.kit.tables import table_of

JOB = {"schedule": "@hourly", "webhook": {"url": "http://127.0.0.1:9/"}, "enabled": True}


@pytest.fixture(scope="module", autouse=True)
def region_eu(module_node: ServedNode) -> None:
    """Make the node the region `eu`, which runs four jobs of the lost region `us`."""
    documents = [
        {"kind": "region", "name": "eu"},
        {"kind": "placement", "name": "all", "mode": "failover", "regions": ["us", "eu"]},
        *(JOB | {"name": name} for name in ("load", "night-a", "night-b", "night-c")),
    ]
    with pages_of(module_node.url) as pages:
        pages.client.apply_documents({"documents": documents})
    lose_region(module_node.api_node)


def test_the_page_shows_takeovers_and_isolation(
    module_pages: Pages, module_node: ServedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def isolated() -> dict[str, Any]:
        silence = {"ap": 75_000_000}
        return {"holds": False, "silent_us": silence, "said": {}, "faults": {"us": "no *answer*"}}

    monkeypatch.setattr(
        module_node.api_node.context.get(coordinator), "membership_status", isolated
    )
    at = module_pages.open("regions.regions")
    assert "eu runs no shared jobs now" in at.error[0].value
    assert "eu runs 4 of its jobs" in unescaped_texts(at)
    assert "[silent] **ap** is not responding" in texts(at)
    assert r"no \*answer\*" in texts(at), "errors from other regions are not Markdown"
    press(at, "Show jobs")
    assert at.selectbox(key="regions_of").value == "us"


def test_jobs_are_filtered_and_paginated(
    module_pages: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(regions, "PAGE_SIZE", 2)
    at = module_pages.open("regions.regions", regions_of="us", regions_q="night")
    table = table_of(at, "regions_jobs")
    assert table["Job"] == ["default/night-a", "default/night-b"]
    assert set(table["Why"]) == {"us is away"}
    assert table.send(next=table.data["next"]).ids == ["default/night-c"]
    at.selectbox(key="regions_of").set_value("ap").run()
    assert "No shared job matches" in table_of(at, "regions_jobs").data["empty"]


def test_without_regions_the_page_shows_setup_instructions(pages: Pages) -> None:
    at = pages.open("regions.regions")
    assert "chronosctl cluster region set" in texts(at)
    assert not at.selectbox, "there is no job list to filter"


def test_the_job_page_shows_its_region_and_the_reason(module_pages: Pages) -> None:
    at = module_pages.open("jobs.job", id="default/load")
    assert "Runs in eu: us is away" in [button.label.replace("\\", "") for button in at.button]


def test_a_conflict_is_resolved_with_one_click(
    module_pages: Pages, module_node: ServedNode
) -> None:
    view = module_node.api_node.store.view
    edit = body_of(view.job("default/load")) | {"schedule": "@daily"}
    conflict = record_conflict(module_node.api_node, edit)
    at = module_pages.open("regions.conflicts", conflict=conflict)
    rows = [row["cells"] for row in table_of(at, "conflict_fields").data["rows"]]
    assert ["schedule", "@hourly", "@daily"] in rows
    job = module_pages.client.jobs.read("default/load")
    module_pages.client.jobs.patch(job["id"], {"schedule": "@weekly"}, if_match=job["version"])
    press(at, "Apply the edit in ap")
    assert module_pages.client.jobs.read("default/load")["schedule"] == "@weekly"
    press(at, "Apply the edit in ap")
    assert module_pages.client.jobs.read("default/load")["schedule"] == "@daily"
    assert view.replicated.conflict(conflict).state == "decided"


def test_an_overruled_deletion_is_explained(module_pages: Pages, module_node: ServedNode) -> None:
    at = module_pages.open(
        "regions.conflicts", conflict=record_conflict(module_node.api_node, None)
    )
    assert "deleted this resource. It currently exists" in unescaped_texts(at)


@pytest.mark.slow
def test_the_editor_loads_and_saves_region_config(module_pages: Pages) -> None:
    config = {"data_residency": ["DE", "FR"], "latitude": 50.1, "longitude": 8.7}
    job = module_pages.client.jobs.create(
        JOB | {"name": "close", "enabled": False, "region_config": config}
    )
    at = module_pages.open("jobs.editor", id=job["id"])
    assert field(at, "text_input", "Allowed countries").value == "DE, FR"
    field(at, "selectbox", "Region routing").set_value("nearest").run(timeout=30)
    field(at, "number_input", "Latitude").set_value(48.9)
    field(at, "text_input", "Allowed regions").set_value("eu")
    press(at, "Save")
    stored = module_pages.client.jobs.read(job["id"])["region_config"]
    assert stored == config | {"regions": ["eu"], "routing": "nearest", "latitude": 48.9}


@pytest.mark.slow
def test_saving_a_job_without_region_config_adds_none(module_pages: Pages) -> None:
    press(module_pages.open("jobs.editor", id="default/night-a"), "Save")
    assert module_pages.went, "the job was saved"
    assert not module_pages.client.jobs.read("default/night-a").get("region_config")
