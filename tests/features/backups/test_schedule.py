"""Tests for when a backup takes its full snapshots."""

from __future__ import annotations

from datetime import datetime

import httpx
import pytest

from app.features.backups.writer import is_snapshot_due
from engine.model.backup_progress import BackupProgress
from engine.model.kinds.backup import BackupSpec

NIGHTLY = {"place": "/mnt/backups", "daily_at": "02:30", "timezone": "Europe/Berlin"}


def instant(text: str) -> int:
    return int(datetime.fromisoformat(f"2026-{text}Z").timestamp()) * 1_000_000


@pytest.mark.parametrize(
    ("last", "now", "is_due"),
    [
        ("01-10T12:00", "01-11T01:29", False),
        ("01-10T12:00", "01-11T01:30", True),
        ("01-11T01:30", "01-12T01:29", False),
        ("01-08T01:30", "01-11T00:00", True),  # the node was down at night
        ("03-28T01:30", "03-29T01:00", True),  # the clocks skip 02:30
        ("10-25T00:30", "10-25T01:30", False),  # the clocks show 02:30 twice
    ],
)
def test_a_daily_snapshot_is_due_once_a_day(last: str, now: str, is_due: bool) -> None:
    progress = BackupProgress(point_us=instant(last) - 30_000_000, checked_us=instant(last))
    assert is_snapshot_due(BackupSpec.model_validate(NIGHTLY), progress, instant(now)) is is_due


def test_a_backup_without_a_time_of_day_takes_a_snapshot_every_hour() -> None:
    spec, progress = BackupSpec(place="/mnt/a"), BackupProgress(point_us=instant("01-10T12:00"))
    assert not is_snapshot_due(spec, progress, instant("01-10T12:59"))
    assert is_snapshot_due(spec, progress, instant("01-10T13:00"))


async def test_a_time_of_day_must_be_valid(client: httpx.AsyncClient) -> None:
    backup = {"name": "night", **NIGHTLY}
    for invalid in ({"daily_at": "25:00"}, {"timezone": "Mars"}, {"every": "6h"}):
        assert (await client.post("/api/v1/backups", json=backup | invalid)).status_code == 400
    assert (await client.post("/api/v1/backups", json=backup)).status_code == 201
