"""Redaction and truncation of command output."""

from __future__ import annotations

import asyncio
from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st

from engine.dispatch.commands.output import Output
from engine.dispatch.secrets.redactor import StreamRedactor
from tests.kit.commands import WatchedLog

SECRETS = ("abab", "ababab-key", "line one\nline two", 'qu"ote')
PIECES = st.lists(st.sampled_from([*SECRETS, "a", "ab", "line one\n", "x", " ", "\n"]), max_size=12)


@given(PIECES, st.lists(st.integers(0, 60), max_size=8))
def test_secrets_are_redacted_however_the_output_is_split(
    parts: list[str], cuts: list[int]
) -> None:
    text = "".join(parts)
    offsets = sorted({min(cut, len(text)) for cut in cuts} | {0, len(text)})
    redactor = StreamRedactor(SECRETS)
    pieces = [text[a:b] for a, b in pairwise(offsets)]
    redacted = "".join(redactor.feed(piece) for piece in pieces) + redactor.flush()
    assert not any(secret in redacted for secret in SECRETS)
    if not any(secret[:4] in text for secret in SECRETS):
        assert redacted == text


@given(st.lists(st.integers(0, 400), max_size=10), st.integers(0, 600))
def test_output_is_stored_whole_or_as_head_and_tail(sizes: list[int], most: int) -> None:
    text = "".join(chr(97 + index % 26) for index in range(sum(sizes)))

    async def kept() -> str:
        output, offset = Output(most, WatchedLog(), ()), 0
        for size in sizes:
            output.stdout.data_received(text[offset : offset + size].encode())
            offset += size
        return output.final_text()

    stored = asyncio.run(kept())
    if len(text) <= most:
        assert stored == text
        return
    assert len(stored) == most
    begin, mark, end = stored.partition("\n[")
    assert text.startswith(begin)
    if mark:
        assert text.endswith(end.partition("]\n")[2])


async def test_a_character_split_across_chunks_is_decoded() -> None:
    output = Output(100, WatchedLog(), ())
    for byte in "Köln\0".encode():
        output.stdout.data_received(bytes([byte]))
    assert output.final_text() == "Köln\ufffd"


async def test_the_other_stream_does_not_split_a_line() -> None:
    output = Output(100, WatchedLog(), ())
    output.stdout.data_received(b"one\nrow 1")
    output.stderr.data_received(b"error\n")
    output.stdout.data_received(b"2\nend")
    assert output.final_text() == "one\nerror\nrow 12\nend"
