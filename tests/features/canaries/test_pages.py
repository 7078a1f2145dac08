"""Tests for the job page during a canary rollout."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, texts
from tests.kit.fixtures.responses.jobs import JOB

SIDE = {
    "version": 1,
    "runs": 40,
    "failed": 0,
    "success_rate": {"value": 1.0, "low": 0.91, "high": 1.0},
    "median_ms": {"value": 120.0, "low": 100.0, "high": 140.0},
}
CANARY_STATUS = {
    "percent": 20,
    "steps": [20, 50],
    "step": 1,
    "after_runs": 30,
    "after": "",
    "started_at": "2026-11-25T14:30:00Z",
    "before": SIDE,
    "new": SIDE | {"version": 2, "runs": 3, "median_ms": None},
    "words": "no difference is known yet",
}


def test_canary_is_compared_and_promoted_with_a_reason(pages: Any, recorder: Any) -> None:
    recorder.answers["job"] = JOB | {"canary": {"version": 2, "before": 1, "percent": 20}}
    recorder.answers["canary"] = CANARY_STATUS
    at = pages.open("jobs.job", id="job_a")
    assert "Version 2 handles 20 % of the runs" in texts(at)
    assert "50 % after 30 good runs" in texts(at)
    assert "no difference is known yet" in texts(at)
    press(at, "Raise to 50 %")
    assert recorder.called("raise_canary")
    at = at.text_input(key="canary_reason").set_value("looks good").run(timeout=30)
    press(at, "Promote")
    ((args, _),) = recorder.called("promote_canary")
    assert args == ("job_a", "looks good")


def test_canary_is_started_from_the_page(pages: Any, recorder: Any) -> None:
    at = pages.open("jobs.job", id="job_a", job_tab="Versions")
    at.text_area(key="canary_changes").set_value("{")
    assert "no JSON" in press(at, "Try it").error[0].value
    at.text_area(key="canary_changes").set_value('{"timeout": "9s"}')
    press(at, "Try it")
    ((args, _),) = recorder.called("start_canary")
    assert args[1]["changes"] == {"timeout": "9s"}
    assert args[1]["steps"] == [10]
