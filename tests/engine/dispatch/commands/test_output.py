"""Secrets in what comes in pieces, and what is kept of much."""

from __future__ import annotations

import asyncio
from itertools import pairwise

from hypothesis import given, settings
from hypothesis import strategies as st

from engine.dispatch.commands.live import BUFFER_CHARS_MAX, LiveOutput
from engine.dispatch.commands.output import Output
from engine.dispatch.secrets.redactor import StreamRedactor

SECRETS = ("abab", "ababab-key", "line one\nline two", 'qu"ote')
PIECES = st.lists(st.sampled_from([*SECRETS, "a", "ab", "line one\n", "x", " ", "\n"]), max_size=12)


@settings(max_examples=300, derandomize=True)
@given(PIECES, st.lists(st.integers(0, 60), max_size=8))
def test_no_secret_gets_through_however_its_text_is_divided(
    parts: list[str], cuts: list[int]
) -> None:
    text = "".join(parts)
    places = sorted({min(cut, len(text)) for cut in cuts} | {0, len(text)})
    redactor = StreamRedactor(SECRETS)
    pieces = [text[a:b] for a, b in pairwise(places)]
    shown = "".join(redactor.feed(piece) for piece in pieces) + redactor.flush()
    assert not any(secret in shown for secret in SECRETS)
    if not any(secret[:4] in text for secret in SECRETS):
        assert shown == text


@settings(max_examples=200, derandomize=True)
@given(st.lists(st.integers(0, 400), max_size=10), st.integers(0, 600))
def test_what_is_kept_is_the_whole_or_its_beginning_and_end(sizes: list[int], most: int) -> None:
    text = "".join(chr(97 + place % 26) for place in range(sum(sizes)))

    async def kept() -> str:
        output, at = Output(most, lambda _: None, ()), 0
        for size in sizes:
            output.data_received(text[at : at + size].encode())
            at += size
        return output.over()

    found = asyncio.run(kept())
    if len(text) <= most:
        assert found == text
        return
    assert len(found) == most
    begin, mark, end = found.partition("\n[")
    assert text.startswith(begin)
    if mark:
        assert text.endswith(end.partition("]\n")[2])


async def test_a_letter_that_is_cut_in_two_is_one_letter() -> None:
    output = Output(100, lambda _: None, ())
    for byte in "Köln\0".encode():
        output.data_received(bytes([byte]))
    assert output.over() == "Köln\ufffd"


def test_a_reader_goes_on_where_it_was_and_hears_of_what_it_missed() -> None:
    live = LiveOutput()
    assert live.after("exe_1").text == ""
    live.put("exe_1", 1, "one\n")
    first = live.after("exe_1")
    assert (first.attempt, first.text, first.missed) == (1, "one\n", False)
    live.put("exe_1", 1, "two\n")
    second = live.after("exe_1", first.place)
    assert (second.text, second.missed) == ("two\n", False)
    assert live.after("exe_1", second.place).text == ""
    live.put("exe_1", 1, "x" * (BUFFER_CHARS_MAX + 5))
    third = live.after("exe_1", second.place)
    assert (len(third.text), third.missed) == (BUFFER_CHARS_MAX, True)
    live.put("exe_1", 2, "again")
    assert live.after("exe_1", third.place).text == "again"
