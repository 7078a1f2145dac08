"""The causes that are found in the logs of real programs."""

import json
from collections import defaultdict
from pathlib import Path

import pytest

from engine.logs import cause_scan
from engine.logs.frames import Stream
from engine.logs.store import LogId
from engine.logs.writer import LogWriter
from engine.model.runs.cause import Cause
from engine.model.runs.error_lines import signature
from engine.model.runs.log_text import mask, plain_line
from engine.model.runs.text_causes import cause_in_response
from tests.kit.logs import TemporaryLogs

FOLDER = Path(__file__).parents[2] / "data" / "failures"
STREAMS = {"out": Stream.STDOUT, "err": Stream.STDERR}


async def cause_line(lines):
    writer = LogWriter(TemporaryLogs(), LogId("exe_1", 1))
    for stream, text in lines:
        writer.write(STREAMS[stream], f"{text}\n".encode())
    return (await writer.finish(finds_cause=True)).cause_line


@pytest.mark.parametrize("is_merged", [False, True])
async def test_real_failures_get_their_cause_and_only_equal_ones_share_it(is_merged):
    groups, wrong = defaultdict(set), []
    for path in sorted(FOLDER.glob("*.json")):
        case = json.loads(path.read_text(encoding="utf-8"))
        first, second = [
            await cause_line([("out" if is_merged else stream, text) for stream, text in run])
            for run in case["failures"]
        ]
        is_right = any(mask(plain_line(text)) in mask(first) for text in case["causes"])
        if not is_right or Cause.of_line(first).masked != Cause.of_line(second).masked:
            wrong.append(path.name)
        groups[Cause.of_line(first).masked].add(case["group"])
    assert wrong == []
    assert [names for names in groups.values() if len(names) > 1] == []


@pytest.mark.parametrize(("stream", "scanned_bytes"), [("out", 64 << 20), ("err", 1 << 20)])
async def test_the_only_error_is_found_in_the_middle(stream, scanned_bytes, monkeypatch):
    monkeypatch.setattr(cause_scan, "SCANNED_BYTES_MAX", scanned_bytes)
    filler = [("out", "batch 7 loaded, 0 errors\n" * 120_000 + "pause")]
    error = "ERROR: row 17 has no customer"
    assert await cause_line([*filler, (stream, error), *filler]) == error


@pytest.mark.parametrize(
    ("one", "other", "is_equal"),
    [
        ("502 Bad Gateway for url 'https://a/x'", "502 Bad Gateway for url 'https://b/y'", True),
        ("[2026-01-05T02:00:01Z] lock 4f9c2a1b7e", "[2026-02-11T03:10:00Z] lock 90ab11cd42", True),
        ("connect to db:5432 (pid 77)", "connect to db:6432 (pid 1024)", True),
        ("connect to db1:5432", "connect to db2:5432", False),
        ("502 Server Error for url", "503 Server Error for url", False),
        ("HTTP 502", "HTTP 404", False),
        ("42P01: failed", "42P07: failed", False),
        ("exit status 1", "exit status 2", False),
        ("KeyError: 'price'", "KeyError: 'customer'", False),
    ],
)
def test_masking_hides_only_what_varies(one, other, is_equal):
    assert (mask(one) == mask(other)) == is_equal


def test_the_most_specific_message_of_a_response_is_decoded():
    body = json.dumps({"error": "Internal Server Error", "message": 'Datei für "März"'})
    assert cause_in_response("HTTP 500", body, "POST").line == 'HTTP 500: Datei für "März"'


async def test_a_warning_that_gives_up_is_a_cause():
    line = "WARNING no input file for today, aborting"
    assert await cause_line([("out", "starting"), ("out", line)]) == line


async def test_the_end_of_standard_error_is_examined_before_much_standard_output():
    assert await cause_line([("err", "share is gone"), *[("out", "1")] * 2_000]) == "share is gone"


def test_errors_about_different_files_are_different_lines():
    usual, other, dated = (f"cat: {path}: No such file" for path in ("/a/1.csv", "/b", "/a/2.csv"))
    assert signature(dated) == signature(usual) != signature(other)
