"""Tests when a new leader may begin a backup in an empty directory."""

from types import SimpleNamespace

import pytest

from app.features.backups.used_location import may_be_empty
from engine.model.backup_progress import BackupProgress, UsedLocation


@pytest.mark.parametrize(
    ("leader", "earlier_mount", "mount", "error", "may_begin"),
    [
        ("new", "", "", "", True),  # each node has its own directory
        ("new", "/mnt", "/mnt", "", True),  # or its own disk
        ("new", "/mnt", "", "", False),
        ("new", "", "", "missing", False),
        ("old", "", "", "", False),
        ("old", "/mnt", "/mnt", "missing", True),  # a blank disk was put in
        ("old", "/mnt/share", "/mnt", "", False),
    ],
)
def test_a_leader_finds_no_files(leader, earlier_mount, mount, error, may_begin):
    used = UsedLocation(url="/mnt/share", writers=("old",), mount_point=earlier_mount)
    found = UsedLocation(url="/mnt/share", writers=(leader,), mount_point=mount)
    backup, progress = SimpleNamespace(updated_us=0), BackupProgress(location=used, fault=error)
    assert may_be_empty(backup, progress, found, may_be_per_node=True) is may_begin


@pytest.mark.parametrize("error", ["", "no such file"])
@pytest.mark.parametrize("earlier_mount", ["", "/mnt/share"])
def test_only_a_local_directory_is_filled_again_after_a_change(earlier_mount, error):
    used = UsedLocation(url="/mnt/share", mount_point=earlier_mount)
    backup, progress = SimpleNamespace(updated_us=0), BackupProgress(location=used, fault=error)
    found = UsedLocation(url="/mnt/share")
    may_begin = may_be_empty(backup, progress, found, may_be_per_node=False, changed_us=1)
    assert may_begin is (not earlier_mount)
