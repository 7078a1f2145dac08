"""The objects of the packs that Git writes are read, including the text that deltas insert."""

import gzip
import io
import os
import random
import subprocess

import pytest

from engine.dispatch.secrets.file_search import FileSearch
from engine.files.unpacking.nested import NestedReader
from tests.kit.programs import require_program

pytestmark = pytest.mark.external

SECRET = "tok-5f2a9c7e1b3d"
LINES = [f"setting_{number} = {number**3}\n" for number in range(400)]


def git(folder, *arguments):
    identity = ["-c", "user.name=Ann", "-c", "user.email=ann@example.org"]
    return subprocess.run(
        [require_program("git"), "-C", folder, *identity, *arguments],
        env={"PATH": os.defpath, "GIT_CONFIG_NOSYSTEM": "1"},
        capture_output=True,
        check=True,
    ).stdout


def commit(folder, *versions, object_format="sha1"):
    """Create a repository with one commit for each version of a file."""
    git(folder, "init", f"--object-format={object_format}")
    for content in versions:
        (folder / "settings").write_bytes(content)
        git(folder, "add", "settings")
        git(folder, "commit", "-m", "Change the settings")


def settings(inserted="", lines=400):
    return "".join([*LINES[:100], inserted, *LINES[100:lines]]).encode()


def pack_of(folder):
    (path,) = folder.glob(".git/objects/pack/*.pack")
    return path


def collected(folder):
    git(folder, "gc")
    return pack_of(folder).read_bytes()


def read(pack, bytes_max=1 << 30):
    reader = NestedReader(bytes_max)
    return b"".join(reader.read(io.BytesIO(pack))), reader.problem


@pytest.mark.parametrize("text", [SECRET, "harmless"])
def test_a_secret_of_a_later_commit_is_found_after_gc_and_in_a_clone(tmp_path, text):
    commit(tmp_path, settings(), settings(text))
    git(tmp_path, "clone", "--no-local", ".", "clone")
    for pack in (collected(tmp_path), pack_of(tmp_path / "clone").read_bytes()):
        assert text.encode() not in pack
        assert FileSearch([SECRET]).is_in_file(io.BytesIO(pack)) == (text == SECRET)


@pytest.mark.parametrize("object_format", ["sha1", "sha256"])
@pytest.mark.parametrize("names_base_by_offset", ["true", "false"])
def test_the_text_that_a_delta_inserts_is_read(tmp_path, object_format, names_base_by_offset):
    long_secret = random.Random(1).randbytes(200).hex()  # one instruction inserts 127 bytes
    # Git stores the largest version whole, and the others as deltas.
    versions = settings(lines=200), settings(f"<{long_secret}>", lines=300), settings()
    commit(tmp_path, *versions, object_format=object_format)
    git(tmp_path, "config", "repack.useDeltaBaseOffset", names_base_by_offset)
    content, problem = read(collected(tmp_path))
    assert content.count(LINES[50].encode()) == 1, "two versions are deltas"
    assert long_secret.encode() in content
    assert "deltas" in problem, "a redaction must not take the pack for clean"


def test_a_compressed_file_in_a_pack_is_read(tmp_path):
    commit(tmp_path, b"", gzip.compress(settings(SECRET)))
    content, problem = read(collected(tmp_path))
    assert (SECRET.encode() in content, problem) == (True, "")


def test_a_truncated_pack_is_read_up_to_the_damage(tmp_path):
    commit(tmp_path, settings(SECRET), settings(SECRET, lines=300))
    pack = collected(tmp_path)
    assert SECRET.encode() in read(pack[:-500])[0]
    checksum_bytes = 20
    for length in range(8, len(pack) - checksum_bytes):
        assert read(pack[:length])[1], length


def test_a_large_object_is_read_only_up_to_the_limit(tmp_path):
    commit(tmp_path, bytes(20 << 20))
    content, problem = read(collected(tmp_path), bytes_max=1 << 20)
    assert len(content) < 4 << 20
    assert "too large" in problem
