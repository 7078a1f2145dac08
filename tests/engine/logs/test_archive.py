"""Archiving logs, and deleting the oldest when space is short."""

import os
import random
import tracemalloc

import pytest

from engine.core.clock import SystemClock
from engine.logs import store as storing
from engine.logs.archive import PACKED_BYTES_MAX
from engine.logs.eviction import delete_oldest
from engine.logs.frames import END, Stream, encode_text
from engine.logs.rewriting import redact_stored_log
from engine.logs.space import NOTHING, Disk, Space
from engine.logs.store import FINISHED, NO_LIMIT, LogId, LogStore
from engine.model.erasure import name_replacer
from tests.kit.disks import fill, small_disk
from tests.kit.logs import TemporaryLogs

GIB = 1 << 30
LARGE = 2 * PACKED_BYTES_MAX


@pytest.fixture
def logs():
    return TemporaryLogs()


def add(logs, number, text=b"done\n", end=END):
    """Store a log that is as many seconds old, counted from 1970, as its number."""
    log = LogId(f"exe_{number * 0x9E3779B97F4A7C15 % 16**20:020x}", 1)
    logs.append(log, encode_text(text, 1, Stream.STDOUT) + end)
    os.utime(logs.path(log), (number, number))
    return log


def ids(logs):
    return [file.id for files in logs.pages() for file in files]


@pytest.mark.parametrize("size", [10, LARGE])
def test_an_archived_log_is_read_copied_and_deleted_like_a_loose_one(logs, size):
    text = os.urandom(size)
    log = add(logs, 5, text)
    piece = logs.piece(log, 0, NO_LIMIT)
    logs.archive_loose()
    assert not logs.path(log).parent.exists()
    assert (logs.data(log), logs.piece(log, 0, NO_LIMIT)) == (text, piece)
    assert (logs.receive(piece), logs.used().files) == (FINISHED, int(size == LARGE))
    logs.delete(log)
    assert (logs.open(log), ids(logs), logs.used().files) == (None, [], 0)


@pytest.mark.parametrize("size", [10, LARGE])
def test_an_idle_copy_is_archived_and_can_still_be_completed(logs, size):
    source, text = TemporaryLogs(), os.urandom(size)
    log = add(source, 5, text, end=b"")
    copied = logs.receive(source.piece(log, 0, NO_LIMIT))
    logs.archive_loose()
    assert not [*logs.loose_files()]
    source.append(log, encode_text(b"end", 2, Stream.STDOUT) + END)
    assert logs.receive(source.piece(log, copied, NO_LIMIT)) == FINISHED
    assert (logs.data(log), ids(logs)) == (text + b"end", [log])


def test_a_log_in_use_stays_loose(logs):
    growing, written, borrowed = add(logs, 1, end=b""), add(logs, 2), add(logs, 3)
    os.utime(logs.path(growing))
    logs.writing.add(written)
    with logs.borrow(borrowed):
        logs.archive_loose()
    assert len([*logs.loose_files()]) == 3


def test_an_erased_name_remains_in_no_file(logs):
    secret = os.urandom(40).hex()[:12].encode()  # too short to be compressed
    log = add(logs, 5, secret)
    logs.archive_loose()

    def is_on_disk():
        return any(secret in path.read_bytes() for path in logs.folder.rglob("*") if path.is_file())

    assert is_on_disk()
    redact_stored_log(logs, log, name_replacer([secret.decode()], "per_1"))
    logs.archive_loose()
    assert (logs.text, is_on_disk(), logs.files()[0].modified_us) == ("per_1", False, 5_000_000)


def test_a_damaged_index_costs_only_the_small_logs(logs):
    small, large = add(logs, 1), add(logs, 2, os.urandom(LARGE))
    logs.archive_loose()
    logs.archive.set_note("compared", 7)
    (logs.folder / "archive/index.sqlite").write_bytes(b"x" * 8192)
    restarted = LogStore(logs.folder, logs.clock)
    with pytest.raises(OSError, match="not a database"):
        restarted.open(small)
    assert (ids(restarted), restarted.archive.note("compared")) == ([large], 0)
    assert restarted.is_finished(large)


@pytest.mark.parametrize("seed", range(5))
def test_pages_have_each_log_once_in_the_order_of_age(logs, monkeypatch, seed):
    monkeypatch.setattr(storing, "PAGE_LOGS", 4)
    rng, ages = random.Random(seed), {}
    for number in range(30):
        log = add(logs, number)
        ages[log] = rng.randint(1, 5)
        os.utime(logs.path(log), (ages[log], ages[log]))
        logs.archive_loose(rng.choice([0, 0, 2]))
    ordered = sorted(ages, key=lambda log: (ages[log], str(log)))
    assert ids(logs) == ordered
    newest = logs.page((0, ""), (NO_LIMIT, ""), newest_first=True)
    assert [file.id for file in newest] == ordered[:-5:-1]


def test_a_log_that_is_being_written_is_not_deleted(logs):
    written, _ = (add(logs, number, b"text") for number in range(2))
    logs.writing.add(written)
    delete_oldest(logs, Space(size=GIB), lambda _: ())
    assert ids(logs) == [written]


def test_the_oldest_logs_go_first_and_only_files_free_inodes(logs):
    small, held, old, new = (add(logs, n, os.urandom(LARGE if n else 10)) for n in range(4))
    logs.archive_loose()
    assert delete_oldest(logs, Space(files=1), lambda _: {held}) == (1, NOTHING)
    assert (ids(logs), logs.open(old)) == ([small, held, new], None)
    assert delete_oldest(logs, Space(size=GIB), lambda _: {held}).shortage.size > 0
    assert ids(logs) == [held]


@pytest.mark.parametrize(
    ("total", "free", "used", "deleted"),
    [
        (10, 2.1, 7, 0),
        (10, 1.9, 7, 0.3),  # a fifth and its margin
        (1000, 25, 19, 0),  # a large disk needs no more than 20 GiB
        (1000, 500, 21, 3),  # the setting's limit and its margin
        (500, 8, 0.1, 0),  # other files fill the disk, and the logs are few
        (500, 2, 6, 2.4),  # they get half of what the other files leave
        (500, 0.25, 0.1, 0.16),  # new logs must not meet the reserve
    ],
)
def test_how_many_gibibytes_of_logs_are_deleted(total, free, used, deleted):
    disk = Disk(Space(total * GIB), Space(int(free * GIB)))
    shortage = disk.shortage(Space(int(used * GIB), 5), 20 * GIB)
    assert (round(shortage.size / GIB, 2), shortage.files) == (deleted, 0)
    assert not (deleted and disk.spare_bytes(Space(int(used * GIB)), 20 * GIB) > 0)


@pytest.mark.external
def test_packed_logs_can_be_read_and_deleted_on_a_full_disk(tmp_path):
    with small_disk(tmp_path, 16):
        logs = LogStore(tmp_path / "logs", SystemClock())
        added = [add(logs, number, os.urandom(20_000)) for number in range(250)]
        logs.archive_loose()
        fill(tmp_path / "other")
        restarted = LogStore(logs.folder, logs.clock)
        assert restarted.is_finished(added[0])
        delete_oldest(restarted, restarted.shortage(), lambda _: ())
        assert restarted.has_space()
        assert added[-20:] == ids(restarted)[-20:]


def test_small_logs_take_little_space_and_their_number_needs_no_memory(tmp_path, monkeypatch):
    monkeypatch.setattr(storing, "PAGE_LOGS", 100)
    logs, peaks, count = LogStore(tmp_path, SystemClock()), [], 0
    for total in (300, 3_000):
        for number in range(count, total):
            add(logs, number, b"exported %d rows in 12 seconds\n" % number)
        count = total
        logs.archive_loose()
        tracemalloc.start()
        compressed = sum(file.size for files in logs.pages() for file in files)
        peaks.append(tracemalloc.get_traced_memory()[1])
        tracemalloc.stop()
    assert logs.used().size <= 2 * compressed + 100 * count
    assert peaks[1] <= 1.5 * peaks[0]
