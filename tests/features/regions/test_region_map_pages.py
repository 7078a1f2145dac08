"""Tests for the regions page: takeovers and job placement."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, texts, unescaped_texts
from tests.kit.fixtures.pages import RecordingClient
from tests.kit.fixtures.responses.operation import REGIONS


def test_the_page_shows_which_region_took_over(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("regions.regions")
    assert "of its jobs, eu runs 2" in unescaped_texts(at)
    assert r"no \*answer\*" in texts(at), "what others say is text"
    press(at, "Its jobs")
    assert recorder.called("placed_jobs")[-1][1]["owner"] == "us"


def test_jobs_are_requested_with_pagination_and_filters(
    pages: Any, recorder: RecordingClient
) -> None:
    recorder.answers["placed_jobs"] = recorder.answers["placed_jobs"] | {"total": 100_000}
    at = pages.open("regions.regions", regions_of="us", regions_q="night")
    ((_, params),) = recorder.called("placed_jobs")
    assert params == {"q": "night", "region": "", "owner": "us", "limit": 50, "offset": 0}
    assert at.dataframe[1].value["why"].tolist() == ["us is away"]


def test_an_isolated_region_shows_that_it_runs_no_shared_jobs(
    pages: Any, recorder: RecordingClient
) -> None:
    recorder.answers["region_states"] = REGIONS | {"runs_jobs": False}
    assert "eu runs no shared jobs now" in pages.open("regions.regions").error[0].value


def test_without_regions_the_page_shows_setup_instructions(
    pages: Any, recorder: RecordingClient
) -> None:
    recorder.answers["region_states"] = REGIONS | {"regions": []}
    at = pages.open("regions.regions")
    assert "chronosctl region set" in texts(at)
    assert not recorder.called("placed_jobs")


def test_the_job_page_shows_its_region_and_the_reason(pages: Any) -> None:
    at = pages.open("jobs.job", id="job_a")
    assert "Runs in eu: us is away" in [button.label.replace("\\", "") for button in at.button]
