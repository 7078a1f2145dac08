"""The files of runs in a storage location."""

import hashlib

import pytest

from app.features.backups.messages import StorageLocation
from app.features.backups.storage import Storage
from app.features.backups.stored_results import BACKUP_FOLDER, StoredResults
from engine.core.errors import CorruptData
from engine.files.store import Area, ContentId


@pytest.fixture
def stored(tmp_path):
    location = StorageLocation(path=str(tmp_path / "backup"))
    return StoredResults(Storage(location, tmp_path), BACKUP_FOLDER)


def put(stored, folder, data, actual=None):
    content = ContentId(Area.FILES, "default", hashlib.sha256(data).hexdigest())
    (folder / "source").write_bytes(actual or data)
    stored.put(content, folder / "source")
    return content


def test_a_file_stays_until_no_chain_from_its_time_remains(stored, tmp_path):
    kept, expired, again = (put(stored, tmp_path, data) for data in (b"a", b"bb", b"ccc"))
    assert len(stored.expire({kept}, now_us=100, before_us=50)) == 3
    assert len(stored.expire({kept, again}, now_us=200, before_us=100)) == 3
    assert stored.expire({kept}, now_us=300, before_us=101) == {kept: 1, again: 3}
    assert stored.size(expired) is None


def test_a_damaged_copy_is_not_uploaded(stored, tmp_path):
    with pytest.raises(CorruptData, match="is damaged"):
        put(stored, tmp_path, b"right", actual=b"wrong")
    assert stored.sizes() == {}
