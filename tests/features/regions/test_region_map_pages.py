"""The page of regions: what became of a lost one, and where each job runs."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import plainly, press, texts
from tests.kit.fixtures.pages import RecordingClient
from tests.kit.fixtures.responses.operation import REGIONS


def test_it_says_who_took_over_from_a_lost_region(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("platform.regions")
    assert "of its jobs, eu runs 2" in plainly(at)
    assert r"no \*answer\*" in texts(at), "what others say is text"
    press(at, "Its jobs")
    assert recorder.called("placed_jobs")[-1][1]["owner"] == "us"


def test_jobs_are_asked_for_by_page_and_by_whose_they_are(
    pages: Any, recorder: RecordingClient
) -> None:
    recorder.answers["placed_jobs"] = recorder.answers["placed_jobs"] | {"total": 100_000}
    at = pages.open("platform.regions", regions_of="us", regions_q="night")
    ((_, asked),) = recorder.called("placed_jobs")
    assert asked == {"q": "night", "region": "", "owner": "us", "limit": 50, "offset": 0}
    assert at.dataframe[1].value["why"].tolist() == ["us is away"]


def test_a_region_that_is_cut_off_says_that_it_runs_nothing(
    pages: Any, recorder: RecordingClient
) -> None:
    recorder.answers["region_states"] = REGIONS | {"runs_jobs": False}
    assert "eu runs no shared jobs now" in pages.open("platform.regions").error[0].value


def test_without_regions_it_says_how_to_join_some(pages: Any, recorder: RecordingClient) -> None:
    recorder.answers["region_states"] = REGIONS | {"regions": []}
    at = pages.open("platform.regions")
    assert "chronosctl region set" in texts(at)
    assert not recorder.called("placed_jobs")


def test_the_page_of_a_job_says_where_it_runs_and_why(pages: Any) -> None:
    at = pages.open("operate.job", id="job_a")
    assert "Runs in eu: us is away" in [one.label.replace("\\", "") for one in at.button]
