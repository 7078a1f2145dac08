"""Packing and unpacking code: what goes in comes out, and no archive reaches out of its folder."""

import gzip
import io
import tarfile
import tempfile
from contextlib import suppress
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.client.code_packing import pack
from engine.core import limits
from engine.core.errors import CorruptData
from engine.files.code_archive import CodeArchive, NewMember, write_archive
from tests.kit.projects import write_files

PARTS = st.sampled_from(["a", "b c", "-rf", "März", "日本", "x" * 120, "$(id)", "a\\b", "*", "..a"])
FOLDERS = st.lists(PARTS, max_size=3).map(lambda parts: "".join(f"{part}.d/" for part in parts))
FILES = st.dictionaries(
    st.builds(str.__add__, FOLDERS, PARTS), st.binary(max_size=600), min_size=1, max_size=5
)
ODD_NAMES = st.lists(st.sampled_from(["", ".", "..", "a", "b", "\n"]), min_size=1, max_size=3).map(
    "/".join
)
TYPES = [tarfile.REGTYPE] * 4 + [
    tarfile.SYMTYPE,
    tarfile.LNKTYPE,
    tarfile.DIRTYPE,
    tarfile.FIFOTYPE,
]


def files_below(folder):
    paths = [path for path in folder.rglob("*") if not path.is_dir()]
    assert not any(path.is_symlink() for path in paths)
    return {str(path.relative_to(folder)): path.read_bytes() for path in paths}


def unpacked(data):
    """Unpack an archive, and return all files that appeared anywhere near its folder."""
    with tempfile.TemporaryDirectory() as name:
        (folder := Path(name, "one", "two", "three")).mkdir(parents=True)
        CodeArchive(io.BytesIO(data)).unpack(folder)
        assert len(files_below(Path(name))) == len(files_below(folder))
        return files_below(folder)


def archive_of(*members):
    write_archive(target := io.BytesIO(), members)
    return target.getvalue()


@given(FILES)
def test_a_folder_comes_back_as_it_was_and_its_hash_depends_on_nothing_else(files):
    digests = set()
    for order in (files, dict(reversed(files.items()))):
        with tempfile.TemporaryDirectory() as name:
            write_files(Path(name), order)
            digests.add(pack(Path(name), [], archive := io.BytesIO()).code.digest)
    assert (unpacked(archive.getvalue()), len(digests)) == (files, 1)


@given(st.lists(st.tuples(ODD_NAMES, st.sampled_from(TYPES), ODD_NAMES), max_size=4))
def test_links_and_odd_names_are_refused_or_stay_in_the_folder(members):
    with tarfile.open(fileobj=(target := io.BytesIO()), mode="w") as archive:
        for name, kind, link in members:
            header = tarfile.TarInfo(name)
            header.type, header.linkname = kind, link
            archive.addfile(header)
    with suppress(CorruptData):
        assert unpacked(target.getvalue()).keys() == {name for name, _, _ in members}
        assert {kind for _, kind, _ in members} <= {tarfile.REGTYPE}


@given(st.integers(0, 2_559), st.integers(1, 255))
def test_a_truncated_or_damaged_archive_never_loses_a_file_silently(position, bits):
    data = archive_of(NewMember("a", b"1" * 600), NewMember("b", b"2"))
    with pytest.raises(CorruptData):
        unpacked(data[:position])
    with suppress(CorruptData):
        damaged = data[:position] + bytes([data[position] ^ bits]) + data[position + 1 :]
        assert unpacked(damaged).keys() == {"a", "b"}


def test_an_archive_cannot_expand_beyond_its_own_size():
    huge, sparse = tarfile.TarInfo("huge"), tarfile.TarInfo("sparse")
    huge.size = 1 << 40
    sparse.pax_headers = {"GNU.sparse.map": "1000000000,0", "GNU.sparse.size": "1000000000"}
    compressed = gzip.compress(archive_of(NewMember("zeros", bytes(1 << 20))))
    for data in (huge.tobuf() + bytes(1024), sparse.tobuf() + bytes(1024), compressed):
        with pytest.raises(CorruptData):
            unpacked(data)


@pytest.mark.parametrize("name", ["CODE_FILES", "CODE_SIZE"])
def test_an_archive_beyond_a_limit_is_refused(monkeypatch, name):
    monkeypatch.setattr(limits, name, getattr(limits, name)._replace(maximum=2))
    members = [NewMember(name, b"1") for name in "abc"]
    assert len(unpacked(archive_of(*members[:2]))) == 2
    with pytest.raises(CorruptData, match="exceeds the limit of 2 "):
        unpacked(archive_of(*members))
