"""Writing, reading, copying and rewriting log files."""

import errno
import random
from itertools import pairwise

import pytest

from engine.logs import reader as reading
from engine.logs import rewriting
from engine.logs import writer as writing
from engine.logs.frames import END, Stream, encode_text, zstd
from engine.logs.rewriting import finish_abandoned, redact_file
from engine.logs.store import FINISHED, LogId
from engine.logs.uploader import LogUploader
from engine.logs.writer import LogWriter
from engine.model.erasure import name_replacer
from engine.model.runs.redaction import Replacer
from tests.kit.logs import TemporaryLogs

LOG = LogId("exe_1", 1)


@pytest.fixture
def logs():
    return TemporaryLogs()


def store(logs, *texts, at_us=1, end=END):
    logs.append(LOG, b"".join(encode_text(text, at_us, Stream.STDOUT) for text in texts) + end)


@pytest.mark.parametrize("seed", range(30))
def test_any_range_and_any_line_can_be_read(logs, seed, monkeypatch):
    monkeypatch.setattr(reading, "BLOCK_BYTES", 40)
    rng = random.Random(seed)
    frames = [bytes(rng.choices(b"ab\xff\n", k=rng.randint(1, 30))) for _ in range(20)]
    store(logs, *frames)
    text = b"".join(frames)
    lines = text.removesuffix(b"\n").split(b"\n")
    with logs.open(LOG) as log:
        assert (log.size, log.line_count, log.is_finished) == (len(text), len(lines), True)
        for offset in range(0, len(text) + 9, 7):
            assert b"".join(log.read(offset, 33)) == text[offset : offset + 33]
        for start in range(1, len(lines) + 2):
            found = [*log.lines(start)]
            assert [line.text for line in found] == lines[start - 1 :]
            assert all(text.startswith(line.text, line.offset) for line in found)


def test_a_very_long_line_is_cut_and_keeps_its_number(logs, monkeypatch):
    monkeypatch.setattr(reading, "BLOCK_BYTES", 10)
    store(logs, b"one\nxxx", *[b"x" * 8] * 5, b"x\nthree\n")
    with logs.open(LOG) as log:
        assert [(line.number, line.text[:5]) for line in log.lines(1)] == [
            (1, b"one"),
            (2, b"xxxxx"),
            (3, b"three"),
        ]


async def test_a_log_has_times_and_streams_and_is_a_zstd_file(logs):
    writer = LogWriter(logs, LOG)
    writer.write(Stream.STDOUT, b"copying\n")
    writer.write(Stream.STDERR, b"cp: no space left on device\n")
    writer.write(Stream.STDOUT, b"done")
    report = await writer.finish(finds_cause=True)
    assert (report.cause_line, report.cause_line_number) == ("cp: no space left on device", 2)
    with logs.open(LOG) as log:
        assert [line.stream.name for line in log.lines(1)] == ["STDOUT", "STDERR", "STDOUT"]
        assert abs(log.started_us - logs.clock.now_us()) < 600e6
    assert zstd.decompress(logs.path(LOG).read_bytes()) == logs.data(LOG)
    assert report.log.size_bytes == len(logs.data(LOG))


async def test_a_command_without_output_leaves_no_file(logs):
    assert (await LogWriter(logs, LOG).finish()).log is None
    assert not [*logs.files()]


@pytest.fixture
def small_frames(monkeypatch):
    monkeypatch.setattr(writing, "FRAME_BYTES", 8)
    monkeypatch.setattr(writing, "END_BYTES", 16)


async def write_numbers(logs, count=100):
    writer = LogWriter(logs, LOG)
    for number in range(count):
        writer.write(Stream.STDOUT, b"%07d\n" % number)
    return await writer.finish()


async def test_at_its_limit_a_log_keeps_its_end_and_says_what_is_missing(small_frames):
    logs = TemporaryLogs(log_bytes_max=80)
    report = await write_numbers(logs)
    lines = logs.text.splitlines()
    assert lines[9:] == [
        "0000009",
        "[the log has reached its size limit; its end follows when the attempt ends]",
        "[704 bytes are missing here, because the log has reached its size limit]",
        "0000098",
        "0000099",
    ]
    assert (report.log.missing_bytes, len(report.warnings)) == (704, 1)


@pytest.mark.parametrize("recovers_at", [50, None])
async def test_a_full_disk_costs_only_the_output_of_that_time(logs, small_frames, recovers_at):
    append, calls = logs.append, iter(range(1000))

    def fail_for_a_while(log, frames):
        if 10 <= next(calls) < (recovers_at or 1000):
            raise OSError(errno.ENOSPC, "No space left on device")
        append(log, frames)

    logs.append = fail_for_a_while
    report = await write_numbers(logs)
    stored = [line for line in logs.text.splitlines() if line.isdigit()]
    assert 8 * len(stored) + report.log.missing_bytes == 800
    assert "No space left on device" in report.warnings[0]
    assert ("bytes are missing here" in logs.text) == logs.is_finished(LOG) == bool(recovers_at)


def test_a_damaged_frame_says_so_and_spares_the_others(logs):
    store(logs, b"one\n", b"x" * 60 + b"\n", b"three\n")
    with logs.open(LOG) as log:
        position = log.frames[1].end_position - 2
    data = bytearray(logs.path(LOG).read_bytes())
    data[position] ^= 1
    logs.path(LOG).write_bytes(data)
    assert [*map(str.strip, logs.text.splitlines())] == [
        "one",
        "[this part of the log is damaged]",
        "three",
    ]


@pytest.mark.parametrize("seed", range(30))
def test_no_file_makes_the_reader_fail(logs, seed):
    rng = random.Random(seed)
    store(logs, b"one\n", b"two\n", b"three\n")
    data = bytearray(logs.path(LOG).read_bytes())
    data[rng.randrange(len(data))] = rng.randrange(256)
    logs.path(LOG).write_bytes(data[: rng.randint(1, len(data))])
    with logs.open(LOG) as log:
        assert len(b"".join(log.read(0, log.size))) == log.size
        assert all(line.number >= 1 for line in log.lines(1))


async def test_a_copy_grows_with_its_log_and_continues_on_another_receiver(logs):
    first, second = TemporaryLogs(), TemporaryLogs()
    receivers = [first]

    async def send(pieces):
        return [*map(receivers[-1].receive, pieces)]

    uploader = LogUploader(logs, send, logs.delete)
    logs.on_change = uploader.offer
    store(logs, b"one\n", b"two\n", end=b"")
    await uploader.flush()
    assert (first.text, first.is_finished(LOG)) == ("one\ntwo\n", False)
    receivers.append(second)
    store(logs, b"three\n")
    await uploader.flush()
    assert (second.text, second.is_finished(LOG)) == ("one\ntwo\nthree\n", True)
    assert not [*logs.files()]


def test_a_log_that_was_written_anew_replaces_only_an_unfinished_copy(logs):
    copy, stale = TemporaryLogs(), TemporaryLogs()
    store(stale, b"one\n", b"two\n", end=b"")
    store(logs, b"one\ntwo\nthree\n", at_us=2)
    copy.receive(stale.piece(LOG, 0, 1000))
    assert copy.receive(logs.piece(LOG, 0, 1000)) == FINISHED
    assert copy.receive(stale.piece(LOG, 0, 1000)) == FINISHED
    assert copy.text == "one\ntwo\nthree\n"


def test_the_log_of_a_killed_worker_ends_with_a_notice(logs):
    store(logs, b"one", end=encode_text(b"torn", 1, Stream.STDOUT)[:-3])
    finish_abandoned(logs, LOG, "stopped")
    assert (logs.text, logs.is_finished(LOG)) == ("one\n[stopped]\n", True)


@pytest.mark.parametrize("seed", range(20))
def test_a_name_is_replaced_wherever_frames_and_parts_end(logs, seed, monkeypatch):
    monkeypatch.setattr(rewriting, "PART_CHARS", 30)
    monkeypatch.setattr(rewriting, "HELD_BACK_CHARS", 20)
    monkeypatch.setattr(rewriting, "FRAME_BYTES_MAX", 16)
    rng = random.Random(seed)
    lines = rng.choices(["to änn".encode(), "änna xänn".encode(), b"\xff\xc3", b""], k=60)
    text = b"\n".join(lines)
    ends = sorted(rng.sample(range(1, len(text)), 50))
    store(logs, *(text[start:end] for start, end in pairwise([0, *ends, len(text)])))
    assert redact_file(logs.path(LOG), name_replacer(["änn"], "per_1"))
    assert logs.data(LOG) == text.replace("to änn".encode(), b"to per_1")
    assert logs.is_finished(LOG)


def test_lines_keep_their_numbers_when_a_text_of_several_is_redacted(logs):
    store(logs, b"a KEY\n", b"KEY b\nc")
    redact_file(logs.path(LOG), Replacer(lambda _: [(2, 9)], "***"))
    assert logs.text == "a ***\n b\nc"


@pytest.mark.parametrize("run", ["../x", "a/b", "", "exe_1\n"])
def test_only_the_id_of_a_run_becomes_a_path(logs, run):
    with pytest.raises(ValueError, match="not the name of a log"):
        logs.path(LogId(run, 1))
