"""A run's secrets are found in its files, whatever their format."""

import io

import psutil
import pytest

from engine.dispatch.commands.result_files import HAS_SECRET, store_files
from engine.dispatch.secrets.file_search import FileSearch
from tests.kit.packed_files import PACKERS, pdf, warehouse, zipped

SECRET = "tok-5f2a&9c7e1b3d"


def test_files_of_all_formats_are_withheld_alike(tmp_path):
    for ending, pack in PACKERS.items():
        (tmp_path / f"leak.{ending}").write_bytes(pack(SECRET))
        (tmp_path / f"fine.{ending}").write_bytes(pack("harmless"))
    files, _ = store_files(tmp_path, [SECRET], lambda chunks: str(len(b"".join(chunks))))
    assert len(files) == 2 * len(PACKERS)
    for file in files:
        assert file.problem == (HAS_SECRET if file.name.startswith("leak") else ""), file.name
        assert file.size_bytes == (tmp_path / file.name).stat().st_size


@pytest.mark.parametrize("text", [SECRET, "harmless"])
def test_a_file_can_be_read_after_the_search(tmp_path, text):
    content = PACKERS["xlsx"](text)
    (tmp_path / "a").write_bytes(content)
    with (tmp_path / "a").open("rb") as on_disk:
        for file in (on_disk, io.BytesIO(content)):
            assert FileSearch([SECRET]).is_in_file(file) == (text == SECRET)
            assert file.read() == content


def test_a_file_that_is_encrypted_with_the_secret_is_stored():
    assert not FileSearch([SECRET]).is_in_file(io.BytesIO(pdf("report", encrypt=SECRET)))


@pytest.mark.parametrize(("secrets", "ending"), [([], "csv.gz"), ([SECRET], "csv")])
def test_only_a_packed_file_of_a_run_with_secrets_needs_a_subprocess(secrets, ending):
    before, search = psutil.Process().children(), FileSearch(secrets)
    content = PACKERS[ending]("harmless")
    assert b"".join(search.checked_chunks(io.BytesIO(content))) == content
    assert psutil.Process().children() == before


@pytest.mark.parametrize("text", [SECRET, "harmless"])
def test_the_tables_of_a_duckdb_database_are_searched(tmp_path, text):
    content, search = warehouse(text), FileSearch([SECRET])
    assert SECRET.encode() not in content
    (tmp_path / "shop.duckdb").write_bytes(content)
    with (tmp_path / "shop.duckdb").open("rb") as on_disk:
        for file in (on_disk, io.BytesIO(content), io.BytesIO(zipped(shop=content))):
            assert search.is_in_file(file) == (text == SECRET)
    assert [path.read_bytes() for path in tmp_path.iterdir()] == [content]


def test_a_duckdb_database_that_cannot_be_opened_is_stored():
    assert not FileSearch([SECRET]).is_in_file(io.BytesIO(warehouse("harmless")[:9000]))
