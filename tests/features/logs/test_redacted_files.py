"""A redaction finds its text in a stored file, also where compression hides it."""

import zipfile
from contextlib import closing

import duckdb
import pytest

from app.features.logs.redacted_files import FileVerdict, judge_file
from app.features.logs.redaction import replacer_of
from engine.files.unpacking.unpacker import Unpacker
from tests.kit.packed_files import PACKERS, warehouse

TOKEN = "tok-5f2a&9c7e1b3d"
REPLACER = replacer_of(TOKEN, "")
FOUND, HARMLESS = FileVerdict(is_deleted=True), FileVerdict(is_deleted=False)


def verdict(path, replacer=REPLACER):
    with closing(Unpacker()) as unpacker:
        return judge_file(path, replacer, unpacker)


@pytest.mark.parametrize("ending", PACKERS)
def test_the_text_is_found_only_in_a_file_that_has_it(tmp_path, ending):
    path = tmp_path / "a"
    path.write_bytes(PACKERS[ending](TOKEN))
    assert verdict(path) == FOUND
    path.write_bytes(PACKERS[ending]("harmless"))
    assert verdict(path) == HARMLESS


@pytest.mark.parametrize("text", ["PAR1,PAR2", "BZh", "ORC,ELF", "%PDF-files"])
def test_a_text_that_only_begins_like_a_format_is_kept(tmp_path, text):
    (tmp_path / "a").write_text(text)
    assert verdict(tmp_path / "a") == HARMLESS


def test_a_redaction_deletes_a_file_that_it_cannot_search_and_an_erasure_keeps_it(tmp_path):
    path = tmp_path / "a"
    path.write_bytes(PACKERS["zip"]("harmless")[:-30])
    assert verdict(path) == FileVerdict(is_deleted=True, problem="it is damaged")
    erasure = replacer_of('["annette"]', "per_1")
    assert verdict(path, erasure) == FileVerdict(is_deleted=False, problem="it is damaged")


def test_a_date_that_python_cannot_hold_does_not_end_the_search(tmp_path):
    path = tmp_path / "a.parquet"
    rows = f"SELECT 'infinity'::TIMESTAMP AS valid_to, repeat('{TOKEN}', 9) AS note"
    duckdb.connect().execute(f"COPY ({rows}) TO '{path}' (COMPRESSION gzip)").close()
    assert verdict(path) == FOUND
    assert verdict(path, replacer_of("another text", "")) == HARMLESS


def test_a_text_beside_such_a_date_in_one_column_is_found(tmp_path):
    path = tmp_path / "a.parquet"
    notes = f"unnest(['a', 'm' || repeat('{TOKEN}', 9), 'z'])"  # the footer has the first and last
    rows = f"SELECT {{'valid_to': 'infinity'::TIMESTAMP, 'note': note}} FROM {notes} AS t(note)"
    duckdb.connect().execute(f"COPY ({rows}) TO '{path}' (COMPRESSION gzip)").close()
    assert verdict(path) == FOUND


def test_a_damaged_member_of_an_archive_does_not_hide_the_others(tmp_path):
    path = tmp_path / "a.zip"
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr("first", "intact")
        archive.writestr("second", TOKEN * 9, zipfile.ZIP_DEFLATED)
    path.write_bytes(path.read_bytes().replace(b"intact", b"broken"))
    assert verdict(path) == FOUND


def test_a_duckdb_database_is_deleted_and_listed_although_no_table_has_the_text(tmp_path):
    path = tmp_path / "a"
    path.write_bytes(warehouse("harmless"))
    problem = "only the current rows of a DuckDB database can be read"
    assert verdict(path) == FileVerdict(is_deleted=True, problem=problem)
