"""The row type of the benchmark results table."""

from __future__ import annotations

from typing import NamedTuple


class Row(NamedTuple):
    """One measurement. For a ratio, `what` names the baseline."""

    what: str
    figure: str
