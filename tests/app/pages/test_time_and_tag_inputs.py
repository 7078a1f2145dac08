"""Tests that time and tag inputs accept the formats that the console displays."""

from __future__ import annotations

from typing import Any

import pytest

from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.responses.timestamps import AT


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
def test_why_tab_accepts_every_displayed_time_format(
    pages: Any, recorder: Any, written: str, asked: str
) -> None:
    pages.open("jobs.job", id="job_a", job_tab="Why", **({"why_at": written} if written else {}))
    assert recorder.called("job_why") == [(("job_a", asked), {})]


def test_why_tab_offers_recent_fire_times_and_rejects_invalid_times(
    pages: Any, recorder: Any
) -> None:
    app = pages.open("jobs.job", id="job_a", job_tab="Why", why_at="at noon")
    assert "is not a time" in texts(app)
    assert recorder.called("job_why") == []
    assert app.selectbox(key="why_at").options[-1] == "2026-11-25 14:30:00"


def test_pause_tag_is_chosen_from_a_list(pages: Any, recorder: Any) -> None:
    app = pages.open("pauses.pauses")
    app.selectbox(key="pause_kind").set_value("tag").run()
    app.selectbox(key="pause_tag").set_value("team:data").run()
    press(app, "Pause")
    ((document,), _) = recorder.called("pause_jobs")[0]
    assert document["scope"] == "tag:team:data"
    assert app.dataframe[0].value["what"].tolist() == ["tag team:data"]
