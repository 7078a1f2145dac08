"""A redaction finds its text in a stored file, also where compression hides it."""

import zipfile

import duckdb
import pandas as pd
import pytest

from app.features.logs.redacted_files import contains
from app.features.logs.redaction import replacer_of

TOKEN = "tok-5f2a9c7e1b3d"
REPLACER = replacer_of(TOKEN, "")


def write(path, last_value):
    table = pd.DataFrame({"note": [f"tok-{n:012}" for n in range(3_000)] + [last_value]})
    if path.suffix == ".parquet":
        table.to_parquet(path, compression="zstd")
    else:
        table.to_csv(path)
    return path


@pytest.mark.parametrize("name", ["a.csv", "a.csv.gz", "a.csv.bz2", "a.zip", "a.parquet"])
def test_the_text_is_found_only_in_a_file_that_has_it(tmp_path, name):
    assert contains(write(tmp_path / name, TOKEN), REPLACER)
    assert not contains(write(tmp_path / name, "harmless"), REPLACER)


@pytest.mark.parametrize("start", [b"PAR1", b"PK\x03\x04", b"\x1f\x8b", b"\x28\xb5\x2f\xfd"])
def test_a_file_that_only_begins_like_a_format_is_searched_as_text(tmp_path, start):
    path = tmp_path / "a"
    path.write_bytes(start + b" some text")
    assert not contains(path, REPLACER)
    path.write_bytes(start + f" {TOKEN}".encode())
    assert contains(path, REPLACER)


def test_a_date_that_python_cannot_hold_does_not_end_the_search(tmp_path):
    path = tmp_path / "a.parquet"
    rows = f"SELECT 'infinity'::TIMESTAMP AS valid_to, repeat('{TOKEN}', 9) AS note"
    duckdb.connect().execute(f"COPY ({rows}) TO '{path}' (COMPRESSION gzip)").close()
    assert contains(path, REPLACER)
    assert not contains(path, replacer_of("another text", ""))


def test_a_text_beside_such_a_date_in_one_column_is_found(tmp_path):
    path = tmp_path / "a.parquet"
    notes = f"unnest(['a', 'm' || repeat('{TOKEN}', 9), 'z'])"  # the footer has the first and last
    rows = f"SELECT {{'valid_to': 'infinity'::TIMESTAMP, 'note': note}} FROM {notes} AS t(note)"
    duckdb.connect().execute(f"COPY ({rows}) TO '{path}' (COMPRESSION gzip)").close()
    assert contains(path, REPLACER)


def test_a_damaged_member_of_an_archive_does_not_hide_the_others(tmp_path):
    path = tmp_path / "a.zip"
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr("first", "intact")
        archive.writestr("second", TOKEN * 9, zipfile.ZIP_DEFLATED)
    path.write_bytes(path.read_bytes().replace(b"intact", b"broken"))
    assert contains(path, REPLACER)
