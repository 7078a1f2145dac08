"""The unpacker reads what it can of any file, within its limits, and says what it left out."""

import gzip
import io
from contextlib import closing

import duckdb
import psutil
import pytest

from engine.files.unpacking.nested import DEPTH_MAX
from engine.files.unpacking.parquet_pages import text_pages
from engine.files.unpacking.signatures import Unsearchable
from engine.files.unpacking.unpacker import Unpacker
from tests.kit.packed_files import csv, parquet, pdf, zipped

TEXT = "tok-5f2a9c7e1b3d"


@pytest.fixture(scope="module")
def unpacker():
    with closing(Unpacker()) as unpacker:
        yield unpacker


def nested(content, depth):
    return nested(gzip.compress(content), depth - 1) if depth else content


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (lambda: gzip.compress(csv(TEXT))[:200], "damaged"),
        (lambda: parquet(TEXT)[:-20], "damaged"),
        (lambda: pdf(TEXT, encrypt="password"), "encrypted"),
        (lambda: b"7z\xbc\xaf\x27\x1c", "cannot read its format"),
        (lambda: nested(b"text", DEPTH_MAX + 1), "nested too deeply"),
        (lambda: gzip.compress(gzip.compress(bytes(1 << 20)) * 300), "too large"),
    ],
)
def test_a_file_that_cannot_be_read_does_not_hide_the_one_before(
    unpacker, tmp_path, content, reason
):
    path, is_found = tmp_path / "a.zip", False
    path.write_bytes(zipped(first=TEXT, second=content()))
    with path.open("rb") as file, pytest.raises(Unsearchable, match=reason):  # noqa: PT012  # it yields first
        for chunk in unpacker.unpack(file):
            is_found |= TEXT.encode() in chunk
    assert is_found


def test_a_subprocess_that_is_killed_is_not_blamed_on_the_file(tmp_path):
    path = tmp_path / "a.gz"
    path.write_bytes(gzip.compress(bytes(20 << 20)))
    others = set(psutil.Process().children())
    with closing(Unpacker()) as unpacker, path.open("rb") as file:
        content = unpacker.unpack(file)
        next(content)
        (process,) = set(psutil.Process().children()) - others
        process.kill()
        with pytest.raises(ChildProcessError):
            list(content)
        assert sum(map(len, unpacker.unpack(file))) > 20 << 20


@pytest.mark.parametrize("compression", ["none", "snappy", "gzip", "brotli", "zstd", "lz4"])
@pytest.mark.parametrize("version", ["1.0", "2.0"])
@pytest.mark.parametrize("use_dictionary", [True, False])
def test_parquet_is_read_without_pyarrow(compression, version, use_dictionary):
    options = {"data_page_version": version, "use_dictionary": use_dictionary}
    content = parquet(TEXT, compression=compression, row_group_size=16, **options)
    assert TEXT.encode() in b"".join(text_pages(io.BytesIO(content)))


@pytest.mark.parametrize("version", ["V1", "V2"])
def test_parquet_of_duckdb_is_read_without_pyarrow(tmp_path, version):
    path = tmp_path / "a.parquet"
    rows = f"SELECT range, [{{'note': '{TEXT}' || range}}], NULL::TEXT FROM range(5000)"
    duckdb.connect().execute(f"COPY ({rows}) TO '{path}' (PARQUET_VERSION {version})").close()
    with path.open("rb") as file:
        assert f"{TEXT}4321".encode() in b"".join(text_pages(file))
