"""Parses rate limits such as `600/m`."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

OFF: Final = "off"
_WINDOWS_S: Final = {"s": 1, "m": 60, "h": 3600}
_RATE: Final = re.compile(r"([1-9][0-9]{0,8})/([smh])")


class Rate(NamedTuple):
    """A rate limit: a number of requests per window of seconds."""

    requests: int
    window_s: int


def parse_rate(text: str) -> Rate | None:
    """Parse a rate limit such as `600/m`, or return None for `off`.

    >>> parse_rate("600/m"), parse_rate("off")
    (Rate(requests=600, window_s=60), None)

    Raises:
        ValueError: the text is not a valid rate limit.
    """
    if text == OFF:
        return None
    match = _RATE.fullmatch(text)
    if not match:
        raise ValueError(f"{text!r} is not a rate; write 600/m, 10/s, 5000/h or {OFF}")
    return Rate(int(match[1]), _WINDOWS_S[match[2]])
