"""A person writes times as the console shows them, and tags as everywhere."""

from __future__ import annotations

from typing import Any

import pytest

from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.responses.moments import AT


@pytest.mark.parametrize(
    ("written", "asked"),
    [
        ("", ""),
        ("2026-11-25 14:30", AT),
        ("2026-11-25 14:30:00 UTC", AT),
        ("Wed 25 Nov 2026, 14:30", AT),
        (AT, AT),
    ],
)
def test_why_takes_a_moment_in_every_form_that_is_shown(
    pages: Any, recorder: Any, written: str, asked: str
) -> None:
    pages.open("operate.job", id="job_a", job_tab="Why", **({"why_at": written} if written else {}))
    assert recorder.called("job_why") == [(("job_a", asked), {})]


def test_why_offers_the_latest_fire_times_and_says_what_is_no_time(
    pages: Any, recorder: Any
) -> None:
    at = pages.open("operate.job", id="job_a", job_tab="Why", why_at="at noon")
    assert "is not a time" in texts(at)
    assert recorder.called("job_why") == []
    assert at.selectbox(key="why_at").options[-1] == "2026-11-25 14:30:00"


def test_a_pause_names_its_tag_from_the_list(pages: Any, recorder: Any) -> None:
    at = pages.open("operate.pauses")
    at.selectbox(key="pause_kind").set_value("tag").run()
    at.selectbox(key="pause_tag").set_value("team:data").run()
    press(at, "Pause")
    ((document,), _) = recorder.called("pause_jobs")[0]
    assert document["scope"] == "tag:team:data"
    assert at.dataframe[0].value["what"].tolist() == ["tag team:data"]
