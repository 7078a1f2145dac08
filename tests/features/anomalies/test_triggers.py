"""Tests which runs are read and judged for a job that both a schedule and events start."""

from __future__ import annotations

from pathlib import Path

import pytest

from analytics.anomaly_detection import watch
from analytics.models.detector import judge
from analytics.models.runs import Runs
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US
from engine.history.export.reader import SegmentReader
from tests.features.anomalies.exported_history import ExportedHistory, run_row

NIGHTS = [(20_000 + day) * DAY_US for day in range(60)]


@pytest.fixture
def reader(tmp_path: Path) -> SegmentReader:
    """Export a nightly job of 40 minutes that gains three short event runs a day."""
    rows = [run_row("job", at_us, 2_400_000.0) for at_us in NIGHTS]
    rows += [
        run_row("job", at_us + offset_us, 20_000.0, trigger="event")
        for at_us in NIGHTS[40:]
        for offset_us in (MINUTE_US, 9 * HOUR_US, 15 * HOUR_US)
    ]
    ExportedHistory(tmp_path).export("executions", rows)
    return SegmentReader(tmp_path)


def test_only_scheduled_runs_are_read_by_default(reader: SegmentReader) -> None:
    for table in (reader.runs(["job"], 500), reader.job_hours(["job"], 500)):
        assert table.column("duration_ms").to_pylist() == pytest.approx([2_400_000] * 60)


def test_event_runs_do_not_change_the_level_of_scheduled_runs(reader: SegmentReader) -> None:
    runs = Runs.of_table(reader.runs(["job"], 500, scheduled_only=False), "UTC")
    hours = Runs.of_table(reader.job_hours(["job"], 500, scheduled_only=False), "UTC")
    assert watch("job", runs, NIGHTS[-1], hours) == []
    assert not judge("duration_outlier", runs.series()[0]).flagged.any()
    runs.duration_ms[runs.at_us == NIGHTS[-1]] = 20_000
    [outlier] = watch("job", runs, NIGHTS[-1], hours)
    assert (outlier.first_us, outlier.runs) == (NIGHTS[-1], 1)
