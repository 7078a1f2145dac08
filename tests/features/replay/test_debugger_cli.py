"""Tests for the debug adapter: message framing, bad input and step-to-line mapping."""

from __future__ import annotations

import io
import json
import random
import zipfile
from pathlib import Path
from typing import Any

import pytest

from analytics.replay.recording import recording_of
from app.features.replay.debugger.adapter import Adapter
from app.features.replay.debugger.job_text import job_text
from app.features.replay.debugger.trail import Thread, Trail
from app.features.replay.debugger.wire import MalformedMessage, read_message, write_message
from tests.kit.fixtures.cli import Run
from tests.kit.recordings import retried

COMMANDS = ("initialize", "threads", "next", "evaluate", "setBreakpoints", "variables", "goto")
VALUES = (None, 0, -1, 2**70, "", "é\ud800", [], {}, {"path": 3}, [{"line": "x"}], True, 1.5)


def encode_messages(*messages: dict[str, Any]) -> bytes:
    stream = io.BytesIO()
    for message in messages:
        write_message(stream, message)
    return stream.getvalue()


def test_messages_round_trip() -> None:
    messages = [{"seq": 1, "text": "ä€\n"}, {"seq": 2, "text": "\ud800"}]
    stream = io.BytesIO(encode_messages(*messages))
    assert read_message(stream) == messages[0]
    assert read_message(stream) == {"seq": 2, "text": "?"}
    assert read_message(stream) is None


@pytest.mark.parametrize(
    "head",
    [
        *("POST / HTTP/1.1\r\nContent-Length: 2\r\n\r\n", "\r\n", "A: b\r\n" * 20),
        *(
            "Content-Length: -2\r\n\r\n",
            "Content-Length: 99999999\r\n\r\n",
            "Content-Length: 2\n\n",
        ),
    ],
)
def test_a_malformed_header_is_rejected(head: str) -> None:
    with pytest.raises(MalformedMessage):
        read_message(io.BytesIO(f"{head}{{}}".encode()))


def test_corrupt_input_raises_only_malformed_message() -> None:
    chance = random.Random(23)
    intact = encode_messages(
        *({"seq": seq, "type": "request", "command": "next"} for seq in range(3))
    )
    refused = 0
    for _ in range(3_000):
        damaged = bytearray(intact)
        for _ in range(chance.randint(1, 4)):
            offset = chance.randrange(len(damaged))
            damaged[offset : offset + chance.randint(0, 3)] = chance.randbytes(chance.randint(0, 3))
        stream = io.BytesIO(damaged)
        try:
            while (message := read_message(stream)) is not None:
                assert isinstance(message, dict)
        except MalformedMessage:
            refused += 1
    assert refused > 1_000


def test_every_request_gets_exactly_one_response() -> None:
    chance = random.Random(23)
    adapter = Adapter(lambda _: pytest.fail("nothing asks for a node"))
    config = {"name": "a", "namespace": "b", "schedule": "@daily", "webhook": {"url": "http://h"}}
    thread = Thread("a", recording_of(retried()), job_text(config, 3))
    adapter._opened = Trail([thread])
    names = ("threadId", "frameId", "targetId", "expression", "source", "breakpoints", "line")
    for seq in range(3_000):
        arguments = {
            name: chance.choice(VALUES) for name in chance.sample(names, chance.randint(0, 7))
        }
        command = chance.choice(COMMANDS)
        message = {"seq": seq, "type": "request", "command": command, "arguments": arguments}
        response, *events = adapter.take(message)
        assert (response["type"], response["request_seq"]) == ("response", seq)
        assert {event["type"] for event in events} <= {"event"}


def test_steps_map_to_the_matching_lines_of_the_job_document() -> None:
    config = {
        "name": "report",
        "namespace": "default",
        "schedule": "0 2 * * *",
        "timezone": "UTC",
        "webhook": {"url": "http://h/run", "auth": None, "method": "GET"},
        "dependencies": {"depends_on": ["extract"]},
    }
    document = job_text(config, 3)
    written = document.text.splitlines()
    steps = recording_of(retried()).steps
    pointed = [written[document.line_of(step) - 1].partition(":")[0].strip() for step in steps]
    assert pointed[:6] == ["schedule", "name", "url", "webhook", "webhook", "webhook"]
    assert "method" not in document.text, "what is usual is left out"
    unknown = job_text(config | {"schedule": "@when the moon is full"}, 3)
    assert "the moon" in unknown.text, "a newer node may know more"


def test_the_vs_code_extension_launches_the_debug_command(run: Run, tmp_path: Path) -> None:
    result = run("run", "debug", "--vscode", str(tmp_path))
    assert result.stdout == f"code --install-extension {tmp_path / 'chronos.vsix'}\n"
    with zipfile.ZipFile(tmp_path / "chronos.vsix") as packed:
        declared = json.loads(packed.read("extension/package.json"))
    (debugger,) = declared["contributes"]["debuggers"]
    assert debugger["type"] == "chronos"
    assert debugger["runtimeArgs"][-1] == "debug"
    assert run("run", "debug", "--vscode", str(tmp_path / "no" / "where.vsix")).exit_code == 1
