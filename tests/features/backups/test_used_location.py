"""Tests when a new leader may begin a backup in an empty directory."""

from types import SimpleNamespace

import pytest

from app.features.backups.used_location import may_be_empty
from engine.model.backup_progress import BackupProgress, UsedLocation


@pytest.mark.parametrize(
    ("leader", "was_mounted", "is_mounted", "error", "may_begin"),
    [
        ("new", False, False, "", True),  # each node has its own directory
        ("new", True, True, "", True),  # or its own disk
        ("new", True, False, "", False),
        ("new", False, False, "missing", False),
        ("old", False, False, "", False),
    ],
)
def test_a_leader_finds_no_files(leader, was_mounted, is_mounted, error, may_begin):
    used = UsedLocation(url="/mnt", writers=("old",), is_mounted=was_mounted)
    found = UsedLocation(url="/mnt", writers=(leader,), is_mounted=is_mounted)
    backup, progress = SimpleNamespace(updated_us=0), BackupProgress(location=used, fault=error)
    assert may_be_empty(backup, progress, found, may_be_per_node=True) is may_begin
