"""The file system of a user's query."""

import pytest

from engine.core.files import write_atomically
from engine.history.sandbox.protocol import TableFile
from engine.history.sandbox.query_files import QueryFiles


def test_a_file_that_is_rewritten_during_a_query_counts_as_gone(tmp_path):
    path, files = tmp_path / "seg.parquet", QueryFiles()
    path.write_bytes(b"old")
    name = files.add(path)
    assert files.info(name)["size"] == 3
    write_atomically(path, b"redacted")
    with pytest.raises(FileNotFoundError):
        files.open(name)


def test_a_runs_file_can_be_stored_again_during_a_query(tmp_path):
    path, files = tmp_path / "hash", QueryFiles()
    path.write_bytes(b"same")
    name = files.add_table(TableFile(path=str(path), name="orders.parquet"))
    assert files.info(name)["size"] == 4
    write_atomically(path, b"same")
    assert files.info(name)["size"] == 4
