"""The archives that carry a workspace into a container, and its results back."""

import asyncio
import errno
import io
import subprocess
import tarfile

import pytest

from engine.core import limits
from engine.core.clock import SystemClock
from engine.dispatch.protocols.kubernetes import workspace_pod
from engine.dispatch.remote.download import store_results
from engine.dispatch.remote.start_script import START
from engine.dispatch.remote.upload import FilePart, Upload
from engine.dispatch.replies import Refusal
from engine.files.store import Area, ContentId, ContentStore

SECRET = "a-long-secret"


def entry(name, content=b"", kind=tarfile.REGTYPE, link=""):
    header = tarfile.TarInfo(f"results/{name}")
    header.size, header.type, header.linkname = len(content), kind, link
    return header.tobuf() + content + bytes(-len(content) % tarfile.BLOCKSIZE)


def archive(*entries):
    return b"".join(entries) + bytes(2 * tarfile.BLOCKSIZE)


def download(data, save, error=None):
    async def chunks():
        for start in range(0, len(data), 70_000):
            yield data[start : start + 70_000]
        if error:
            raise error

    return asyncio.run(store_results(chunks(), [SECRET], save))


def joined(upload):
    async def read():
        return b"".join([chunk async for chunk in upload.chunks()])

    return asyncio.run(read())


@pytest.fixture
def store(tmp_path):
    return ContentStore(tmp_path, SystemClock())


@pytest.fixture
def save(store):
    return lambda chunks: store.add(Area.FILES, "default", chunks).digest


def test_results_follow_the_rules_for_the_files_of_a_worker(store, save):
    data = archive(
        entry("output", b"rows=1\n"),
        entry("files/plots", kind=tarfile.DIRTYPE),
        entry("files/plots/a.txt", b"one"),
        entry("files/same.txt", kind=tarfile.LNKTYPE, link="results/files/plots/a.txt"),
        entry("files/link", kind=tarfile.SYMTYPE, link="plots/a.txt"),
        entry("files/pipe", kind=tarfile.FIFOTYPE),
        entry("files/key", SECRET.encode()),
        entry("files/../outside", b"a"),
        entry("other", b"a"),
    )
    stored, texts = download(data, save)
    assert texts == {"output": b"rows=1\n"}
    assert {file.name: file.problem for file in stored.files} == {
        "../outside": "its path leaves the folder, or has an empty part",
        "key": "it contains one of the run's secrets",
        "link": "it is a link; copy the file instead",
        "pipe": "it is not a regular file",
        "plots/a.txt": "",
        "same.txt": "",
    }
    paths = [store.path(ContentId(Area.FILES, "default", file.digest)) for file in stored.files[4:]]
    assert [path.read_bytes() for path in paths] == [b"one", b"one"]
    assert len([*store.entries()]) == 1


def test_too_many_files_are_withheld_but_the_values_are_read():
    files = (entry(f"files/{number:04}") for number in range(limits.RUN_FILES.maximum + 5))
    stored, texts = download(archive(*files, entry("output", b"rows=1")), lambda _: "0" * 64)
    assert sum(bool(file.digest) for file in stored.files) == limits.RUN_FILES.maximum
    assert "as do any later ones" in stored.files[-1].problem
    assert texts == {"output": b"rows=1"}


def test_a_file_beyond_the_size_limit_is_skipped(save, monkeypatch):
    monkeypatch.setattr(limits, "RUN_FILES_SIZE", limits.OUTPUT_FILE)
    large = bytes(limits.OUTPUT_FILE.maximum + 1)
    stored, _ = download(archive(entry("files/large", large), entry("files/small", b"a")), save)
    assert [bool(file.digest) for file in stored.files] == [False, True]


@pytest.mark.parametrize("size", [0, 100, 600, 1_536, 1_600, 2_048, 3_072])
def test_an_archive_that_breaks_off_is_never_taken_for_a_whole_one(save, size):
    data = archive(entry("files/a", bytes(1_000)), entry("files/b", b"b"))
    with pytest.raises(ConnectionError, match="incomplete"):
        download(data[:size], save)


def test_the_error_of_the_server_is_reported_even_after_a_whole_archive(save):
    with pytest.raises(Refusal, match="Permission denied"):
        download(archive(entry("files/a")), save, Refusal("tar: b: Permission denied"))


def test_a_full_disk_fails_the_transfer():
    def save(chunks):
        raise OSError(errno.ENOSPC, "the disk is almost full")

    with pytest.raises(Refusal, match="cannot store them: the disk is almost full"):
        download(archive(entry("files/a", bytes(2 << 20))), save)


def test_an_upload_has_its_announced_size_and_is_writable_for_any_user(tmp_path):
    (source := tmp_path / "code.tar").write_bytes(b"--one--")
    upload = Upload("chronos/run", 1)
    upload.add_file(f"code/{'ä' * 100}/run.sh", FilePart(source, 3, 2), is_executable=True)
    data = joined(upload)
    assert len(data) == upload.size
    with tarfile.open(fileobj=io.BytesIO(data)) as unpacked:
        assert [member.mode for member in unpacked] == [0o777] * 4
        assert unpacked.extractfile(unpacked.getmembers()[-1]).read() == b"one"
    source.unlink()
    with pytest.raises(Refusal, match="cannot be read"):
        joined(upload)


def test_a_pod_gets_only_the_first_whole_workspace(tmp_path):
    def send(name, missing_bytes=0):
        upload = Upload(name, 1)
        upload.add_file("code/large", bytes(20_000))
        upload.add_file(START, name.encode())
        script = workspace_pod.unpack_script(upload.size, name).replace("/chronos", str(tmp_path))
        data = joined(upload)[: upload.size - missing_bytes]
        subprocess.run(["/bin/sh", "-c", script], input=data, capture_output=True, check=False)

    send("broken", missing_bytes=2_048)
    assert not (tmp_path / "run").exists()
    send("first")
    send("second")
    assert (tmp_path / "run" / START).read_text() == "first"
