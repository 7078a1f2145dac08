"""Decoded views of a text, in which a position can be mapped back to the original."""

from __future__ import annotations

import json
import re
from bisect import bisect_right
from collections.abc import Callable, Iterator
from functools import cached_property, lru_cache
from itertools import accumulate
from typing import Final
from urllib.parse import unquote

_ESCAPE: Final = re.compile(
    r"""(
        \\(?: u[dD][89abAB]H{2}\\u[dD][c-fC-F]H{2} | u(?![dD][89abAB])H{4} | xH{2}
            | [0-3][0-7]{2} | [bfnrt] | [^\w%\r\n] )
      | %(?: [0-7]H | [cdCD]H%H{2} | [eE]H(?:%H{2}){2} | [fF]H(?:%H{2}){3} )
    )""".replace("H", "[0-9a-fA-F]"),
    re.VERBOSE,
)
"""One character as a backslash escape of JSON, Python or a shell, or as percent-encoded UTF-8."""
_CUT_ESCAPE: Final = re.compile(
    r"""(?:
        (?:\\u[dD][89abAB]H{2})? (?:\\(?:uH{0,3}|xH?|[0-3][0-7]?)?)?
      | (?:%[c-fC-F]H(?:%H{2}){0,2})? (?:%H?)?
      | \ufffd
    )\Z""".replace("H", "[0-9a-fA-F]"),
    re.VERBOSE,
)
"""A truncated escape or UTF-8 sequence. It matches the empty string too."""
_CUT_ESCAPE_MAX: Final = 11
_TERMINAL_CODE: Final = re.compile(r"(\x1b(?:\[[0-?]*[ -/]*(?:[@-~]|\Z)|\(B|\(?\Z))")
"""A code that colors text or moves the cursor. It may be truncated by the end of the text."""
_WHITESPACE: Final = re.compile(r"([\s+]+)")
_ASCII_WHITESPACE: Final = bytes(code for code in range(128) if _WHITESPACE.match(chr(code)))


class TextView:
    """A text, either the original or derived from a parent by replacing some of its substrings.

    Args:
        text: the content of the view.
        parent: the view that it was derived from.
        pieces: returns the parent's text and this text, split into corresponding pieces. Those at
            even indices are unchanged. It is called only if a position is mapped.
    """

    def __init__(
        self,
        text: str,
        parent: TextView | None = None,
        pieces: Callable[[], tuple[list[str], list[str]]] = lambda: ([], []),
    ):
        self.text = text
        self._parent = parent
        self._pieces = pieces

    def decodings(self, depth: int) -> Iterator[TextView]:
        r"""Yield this view and those that result from decoding its escapes up to `depth` times.

        >>> [view.text for view in TextView("a%5Cu00e9%2").decodings(3)]
        ['a%5Cu00e9%2', 'a\\u00e9', 'aé']
        """
        yield self
        text = self.text
        has_escapes = "\\" in text or "%" in text
        if not depth or not (has_escapes or text.endswith("\ufffd")):
            return
        before = _ESCAPE.split(text)
        after = before.copy()
        after[1::2] = map(_unescape, before[1::2])
        if cut := _CUT_ESCAPE.search(after[-1], max(0, len(after[-1]) - _CUT_ESCAPE_MAX)):
            after[-1] = after[-1][: cut.start()]
        if len(decoded := "".join(after)) < len(text):
            yield from TextView(decoded, self, lambda: (before, after)).decodings(depth - 1)

    def without_terminal_codes(self) -> TextView:
        r"""Return the text as a terminal or an alert shows it.

        >>> TextView("to\x1b[01;31m\x1b[Kken\x1b[0").without_terminal_codes().text
        'token'
        """
        before = _TERMINAL_CODE.split(self.text)
        after = before.copy()
        after[1::2] = [""] * (len(before) // 2)
        return TextView("".join(after), self, lambda: (before, after))

    def without_whitespace(self) -> TextView:
        """Return the text without whitespace, so that a secret split across lines is still found.

        `+` is removed too, because form encoding uses it for a space.
        """

        def pieces() -> tuple[list[str], list[str]]:
            before = _WHITESPACE.split(text)
            after = before.copy()
            after[1::2] = [""] * (len(before) // 2)
            return before, after

        text = self.text
        if text.isascii():  # several times faster, which matters for large logs
            return TextView(text.encode().translate(None, _ASCII_WHITESPACE).decode(), self, pieces)
        return TextView("".join(text.replace("+", "").split()), self, pieces)

    def original_start(self, index: int) -> int:
        """Return the index in the original text at which the character at `index` starts."""
        if self._parent is None:
            return index
        before, after = self._offsets
        piece = bisect_right(after, index) - 1
        within = 0 if piece % 2 else index - after[piece]
        return self._parent.original_start(before[piece] + within)

    def original_end(self, end: int) -> int:
        """Return the index in the original text at which the character before `end` ends."""
        if self._parent is None or not end:
            return end
        before, after = self._offsets
        piece = bisect_right(after, end - 1) - 1
        return self._parent.original_end(
            before[piece + 1] if piece % 2 else before[piece] + end - after[piece]
        )

    @cached_property
    def _offsets(self) -> list[list[int]]:
        return [list(accumulate(map(len, pieces), initial=0)) for pieces in self._pieces()]


@lru_cache(maxsize=4096)
def _unescape(escape: str) -> str:
    if escape[0] == "%":
        return unquote(escape)[0]
    if escape[1] == "x":
        return chr(int(escape[2:], 16))
    if escape[1] in "0123":
        return chr(int(escape[1:], 8))
    return str(json.loads(f'"{escape}"')) if escape[1] in "ubfnrt" else escape[1]
