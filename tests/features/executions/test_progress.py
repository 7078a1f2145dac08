"""Tests for estimating a run's end from its reported progress and usual duration."""

from __future__ import annotations

import pytest
from msgspec import structs

from app.features.executions.progress import progress_of
from engine.core.clock import rfc3339
from engine.model.runs.execution import Execution, Lease, Status, Trigger

BEGUN = 1_800_000_000_000_000
MINUTE_US = 60_000_000
RUN = Execution(
    id="exe_a",
    job_id="job_a",
    job_version=1,
    trigger=Trigger.SCHEDULE,
    scheduled_us=BEGUN,
    status=Status.RUNNING,
    attempt_started_us=BEGUN,
    lease=Lease(heard_us=BEGUN + 2 * MINUTE_US),
    said="began\n1 of 8 (12%)\n20 of 80 (25%): pages\nat work",
)


@pytest.mark.parametrize(
    ("usual_minutes", "minutes"),
    [(None, 8), (8, 8), (12, 11), (1, 8)],
    ids=["pace alone", "both agree", "early on the usual counts more", "longer than usual"],
)
def test_the_end_is_estimated(usual_minutes: int | None, minutes: int) -> None:
    usual_ms = usual_minutes * 60_000.0 if usual_minutes else None
    progress = progress_of(RUN, usual_ms, BEGUN + 2 * MINUTE_US)
    assert progress == {
        "done": 20.0,
        "total": 80.0,
        "share": 0.25,
        "note": "pages",
        "ends_at": rfc3339(BEGUN + minutes * MINUTE_US),
    }


def test_an_end_is_never_in_the_past() -> None:
    now = BEGUN + 60 * MINUTE_US
    progress = progress_of(RUN, None, now)
    assert progress is not None
    assert progress["ends_at"] == rfc3339(now)


@pytest.mark.parametrize("said", ["", "20", "20 of 0 (0%)", "x 1 of 2 (50%)", "1 of 2 (50%) more"])
def test_other_output_is_not_parsed_as_progress(said: str) -> None:
    assert progress_of(structs.replace(RUN, said=said), None, BEGUN) is None


def test_pending_run_has_no_progress_and_the_share_is_capped() -> None:
    assert progress_of(structs.replace(RUN, status=Status.PENDING), None, BEGUN) is None
    progress = progress_of(structs.replace(RUN, said="9 of 8 (112%)"), None, BEGUN)
    assert progress is not None
    assert progress["share"] == 1.0
