"""A few new rows are written and exported late, but never later than a reader needs them."""

from __future__ import annotations

import pytest

from engine.core.clock import SystemClock
from engine.history import write_queue
from engine.history.export import exporter
from engine.history.export.reader import SegmentReader
from engine.history.queries.events import runs_of_accepted_events
from engine.history.sandbox.pool import SqlSandbox
from engine.history.storage.rounds import DEFERRED_ROWS_MAX
from engine.history.store import History
from engine.model.events.event_batch import Intake
from engine.state.messages.events import TakeEvents, TakenEvent
from tests.engine.history.events import committed, ended
from tests.kit.cluster import wait_for
from tests.kit.jobs import DAY, Log, new_job


@pytest.fixture
def history(tmp_path, monkeypatch):
    """A history with one run that stays deferred, however long the test takes."""
    monkeypatch.setattr(write_queue, "GROUP_S", 0.001)
    monkeypatch.setattr(write_queue, "DEFERRAL_S", 3600)
    monkeypatch.setattr(write_queue, "CATCH_UP_US", 120_000_000)
    monkeypatch.setattr(exporter, "DEFERRED_ROUNDS_MAX", 10**9)
    monkeypatch.setattr(exporter, "CATCH_UP_S", 120)
    history = History(tmp_path, node="n", clock=SystemClock(), export_every_s=0.01)
    history.derived_tables.start = lambda: None  # it is a reader too
    history.start()
    wait_for(lambda: history._exporter._deferred_rounds > 1)
    history.project(committed(1, "RecordExecutions", *ended(1)))
    wait_for(lambda: history._queue._is_deferring)
    assert history.progress.watermark == 0
    yield history
    history.stop()


def exported_index(history):
    return SegmentReader(history.export_dir).jobs_with_runs_after(0)[1]


def test_the_files_are_exported_within_five_seconds():
    assert (exporter.DEFERRED_ROUNDS_MAX + 1) * exporter.INTERVAL_S < 5


def test_a_cursor_sees_a_deferred_run(history):
    with history.cursor() as db:
        assert db.execute("SELECT count(*) FROM executions").fetchall() == [(1,)]


def test_the_watermark_includes_a_deferred_run(history):
    assert history.watermark == 1


def test_a_repeated_event_finds_its_deferred_run(history):
    log = Log().with_jobs(new_job("a", DAY))
    event = TakenEvent(0, 7, "exe_1", "", '{"id": "1", "source": "/shop", "type": "paid"}')
    log.ok(TakeEvents(intakes=(Intake("trigger/default/t", "job_a"),), events=(event,)))
    history.project(log.committed[-1])
    assert runs_of_accepted_events(history, [7]) == {7: "exe_1"}


def test_a_sql_query_sees_a_deferred_run(history):
    sandbox = SqlSandbox(history.export_dir, refresh_export=history.refresh_export)
    try:
        assert sandbox.query("SELECT count(*) FROM runs", 1).rows == [[1]]
    finally:
        sandbox.stop()


def test_a_request_that_arrives_as_the_exporter_wakes_is_not_lost(history):
    wake = history._exporter._wake

    def time_out_before_a_request(_seconds):
        del wake.wait
        wake.set()
        return False

    wake.wait = time_out_before_a_request
    wait_for(lambda: exported_index(history) == 1)


def test_a_stop_writes_and_exports_a_deferred_run(history):
    history.stop()
    assert exported_index(history) == 1


def test_many_rows_are_exported_without_a_reader(history):
    events = [event for number in range(DEFERRED_ROWS_MAX) for event in ended(2 + number)]
    history.project(committed(2, "RecordExecutions", *events))
    wait_for(lambda: exported_index(history) == 2)


def test_a_change_by_a_user_is_exported_without_a_reader(history):
    history.project(committed(2, "DeleteJob"))
    wait_for(lambda: exported_index(history) == 1)


def test_a_run_is_exported_without_a_reader_after_some_rounds(history, monkeypatch):
    monkeypatch.setattr(exporter, "DEFERRED_ROUNDS_MAX", 4)
    wait_for(lambda: exported_index(history) == 1)
