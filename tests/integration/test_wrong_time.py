"""Tests of how the history is corrected after a wrong clock has been set back."""

from __future__ import annotations

from pathlib import Path

import duckdb
import pytest
from msgspec import structs

from engine.core.clock import SystemClock, rfc3339
from engine.core.ids import execution_id
from engine.history.export.exporter import export_progress
from engine.history.queries.history import Queries
from engine.history.queries.ran_ahead import TimeResetHistory
from engine.history.store import History
from engine.model.runs.reason import Reason
from engine.state.messages import Accepted, Committed, Event
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.messages.time import TimeSetBack
from tests.engine.history.events import NOON, SECOND, ended, make_job
from tests.kit.history_hash import content_hash
from tests.kit.lazy_history import migrated

HOUR = 3600 * SECOND
YEARS = 10 * 365 * 24 * HOUR
JOB = make_job()


def _entry(index: int, at: int, *events: Event) -> Committed:
    return Committed(
        index=index,
        at=at,
        actor="n1",
        kind="StartExecutions",
        target="",
        events=events,
        result=Accepted(),
    )


def _set_back(index: int, from_us: int, to_us: int) -> Committed:
    event = TimeSetBack(index=index, from_us=from_us, to_us=to_us)
    entry = _entry(index, to_us, event)
    return Committed(
        index=index,
        at=to_us,
        actor="n1",
        kind="SetTimeBack",
        target="",
        events=entry.events,
        result=Accepted(value=from_us - to_us),
    )


def _skip(first: int, last: int) -> FiresSkipped:
    return FiresSkipped(
        id=execution_id(JOB.id, 1, first),
        job=JOB,
        first_us=first,
        last_us=last,
        fires=(last - first) // (60 * SECOND) + 1,
        next_us=last + 60 * SECOND,
        reason="missed: some fire times while no leader could decide",
        reason_code=Reason.TOO_LATE,
    )


def _run(fire: int, at: int) -> Event:
    event = ended(0, job=JOB)[1]
    assert isinstance(event, ExecutionEnded)
    identity = execution_id(JOB.id, 1, fire)
    execution = structs.replace(event.execution, id=identity, scheduled_us=fire, started_us=at)
    return structs.replace(event, execution=execution, completed_us=at + SECOND)


def _story(ahead: int) -> list[Committed]:
    """Return entries for a clock that is right, briefly `ahead`, and then right again."""
    wrong = NOON + ahead
    return [
        _entry(1, NOON, _run(NOON, NOON)),
        _entry(2, wrong + 10 * SECOND, _skip(NOON + 60 * SECOND, wrong - 60 * SECOND)),
        _entry(3, wrong + 11 * SECOND, _run(wrong, wrong + 10 * SECOND)),
        _set_back(4, wrong + 20 * SECOND, NOON + 20 * SECOND),
    ]


@pytest.mark.parametrize("ahead", [HOUR, YEARS])
def test_fire_times_skipped_by_a_wrong_clock_are_reopened(tmp_path: Path, ahead: int) -> None:
    history = History(migrated(tmp_path), node="a", clock=SystemClock(), export_every_s=0)
    history.start()
    try:
        story = _story(ahead)
        for entry in story[:3]:
            history.project(entry)
        assert history.wait_for(3, 60)
        past = TimeResetHistory(history)
        assert past.stamps_around(NOON + 20 * SECOND) == (NOON, NOON + ahead + 10 * SECOND)
        history.project(story[3])
        assert history.wait_for(4, 60)
        assert past.stamps_around(NOON + 20 * SECOND) == (NOON + 20 * SECOND, None)
        by_job = past.ran_ahead(4, NOON + 20 * SECOND, 4)
        assert by_job is not None
        first = NOON + 60 * SECOND
        assert by_job[JOB.id].open == ((first, execution_id(JOB.id, 1, first)),)
        assert by_job[JOB.id].ran == ((NOON + ahead, NOON + ahead + 1),)
        (skip,) = Queries(history).executions(status="skipped")[0]
        assert skip["reason"].startswith("taken back, since the clock was wrong: missed:")
        # The skip no longer holds the fire time's ID, so the fire time can still run.
        assert Queries(history).execution(execution_id(JOB.id, 1, first)) is None
        assert Queries(history).execution(skip["id"]) is not None
    finally:
        history.stop()


@pytest.mark.parametrize("was_due", [False, True])
def test_a_superseded_fire_time_is_reopened_if_it_was_not_yet_due(
    tmp_path: Path, was_due: bool
) -> None:
    history = History(migrated(tmp_path), node="a", clock=SystemClock(), export_every_s=0)
    history.start()
    try:
        first = NOON if was_due else NOON + 60 * SECOND
        reason = "superseded: the job was disabled by ann came before it was decided"
        skip = structs.replace(
            _skip(first, NOON + HOUR), reason=reason, reason_code=Reason.SUPERSEDED
        )
        history.project(_entry(1, NOON + HOUR, skip))
        history.project(_set_back(2, NOON + HOUR + SECOND, NOON + 20 * SECOND))
        assert history.wait_for(2, 60)
        assert (Queries(history).execution(skip.id) is not None) == was_due
    finally:
        history.stop()


@pytest.mark.parametrize("ahead", [HOUR, YEARS])
def test_runs_under_a_wrong_clock_get_their_real_timestamps(tmp_path: Path, ahead: int) -> None:
    history = History(migrated(tmp_path), node="a", clock=SystemClock(), export_every_s=0)
    history.start()
    try:
        for entry in _story(ahead):
            history.project(entry)
        assert history.wait_for(4, 60)
        run = Queries(history).executions(status="success")[0][0]
        assert run["scheduled_time"] == rfc3339(NOON + ahead)  # the fire time is unchanged
        assert run["started_at"] == "2026-11-25T12:00:10Z"
        assert run["completed_at"] == "2026-11-25T12:00:11Z"
        assert run["lateness_ms"] is None
    finally:
        history.stop()


@pytest.mark.slow
def test_peers_and_exports_get_the_corrected_rows(tmp_path: Path) -> None:
    source, peer = (
        History(migrated(tmp_path / name), node=name, clock=SystemClock(), export_every_s=0.1)
        for name in ("a", "b")
    )
    source.start()
    peer.start()
    try:
        story = _story(YEARS)
        for entry in story[:3]:
            source.project(entry)
        assert source.wait_for(3, 60)
        peer.import_range(source.export_range(0, 3))  # imported before the clock was set back
        source.project(story[3])
        assert source.wait_for(4, 60)
        peer.import_range(source.export_range(0, 4))
        assert content_hash(peer, 4) == content_hash(source, 4)
    finally:
        source.stop()
        peer.stop()
    for name in ("a", "b"):
        files = str(tmp_path / name / "export" / "executions" / "**" / "*.parquet")
        rows = duckdb.sql(
            f"SELECT d::VARCHAR, status, fires FROM '{files}' ORDER BY raft_index"
        ).fetchall()
        assert rows == [
            ("2026-11-25", "success", 1),
            ("2026-11-25", "skipped", 0),
            ("2026-11-25", "success", 1),
        ]
        assert export_progress(tmp_path / name / "export")[0] == 4


def test_runs_within_a_reverted_skip_are_remembered(tmp_path: Path) -> None:
    """If the clock was wrong twice, the second skip covers runs from the first time."""
    history = History(migrated(tmp_path), node="a", clock=SystemClock(), export_every_s=0)
    history.start()
    try:
        ran, first = NOON + 120 * SECOND, NOON + 60 * SECOND
        for entry in (
            _entry(1, NOON, _run(ran, NOON)),
            _entry(2, NOON + HOUR, _skip(first, NOON + HOUR)),
            _set_back(3, NOON + HOUR, NOON + 600 * SECOND),
        ):
            history.project(entry)
        by_job = TimeResetHistory(history).ran_ahead(3, NOON + 600 * SECOND, 3)
        assert by_job is not None
        assert by_job[JOB.id].ran == ((ran, ran + 1),)
    finally:
        history.stop()
