"""The warnings about a backup's directory, and the error of a node with another UID."""

import os
import tempfile
from pathlib import Path

import pytest

from app.features.backups.messages import StorageLocation
from app.features.backups.storage import Storage, StorageAccessError
from tests.kit.programs import require_root


@pytest.mark.parametrize(
    ("place", "warning"),
    [
        ("allowed/new", ""),
        ("elsewhere", "cluster.backup_folders"),
        ("allowed/file/new", "is not a directory"),
    ],
)
async def test_a_backup_is_saved_with_a_warning_about_an_unusable_directory(
    door, client, tmp_path, monkeypatch, place, warning
):
    allowed = tmp_path / "allowed"
    allowed.mkdir()
    (allowed / "file").touch()
    monkeypatch.setitem(vars(door.context.config.cluster), "backup_folders", (allowed,))
    backup = {"name": "night", "place": str(tmp_path / place)}
    response = await client.post("/api/v1/backups", json=backup)
    warnings = response.headers.get("X-Chronos-Warnings", "")
    assert (response.status_code, bool(warnings)) == (201, bool(warning))
    assert warning in warnings
    assert not (allowed / "new").exists()


@pytest.mark.external
def test_a_permission_failure_names_both_uids():
    require_root()
    # Other users cannot enter pytest's temporary directories.
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        os.chown(folder, 998, -1)
        storage = Storage(StorageLocation(path=folder), Path(folder))
        os.seteuid(997)
        try:
            with pytest.raises(StorageAccessError, match=r"belongs to UID 998, .* runs as UID 997"):
                storage.claim()
        finally:
            os.seteuid(0)
