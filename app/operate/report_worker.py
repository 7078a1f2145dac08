"""The subprocess that generates reports from exported segments, without delaying runs."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

import msgspec

from analytics.reports.asked import Asked
from analytics.reports.forms import Rendered, render
from analytics.reports.registry import report
from app.operate.tasks import Drawing, Wanted, Written
from engine.core.errors import InvalidDocument, Problem
from engine.core.extras import explain
from engine.history.reader import SegmentReader

BEHIND_S_MAX: Final = 30.0
"""Seconds to wait for the segments, which lag the node, as a follower lags its leader."""
LOOK_S: Final = 0.2


def write(export_dir: Path, wanted: Wanted) -> Iterator[Written]:
    """Generate and render a report, once the segments contain the requested data.

    Raises:
        InvalidDocument: the time zone or table does not exist, the segments do not catch up, or a
            library for the format is not installed.
    """
    reader, parameters = SegmentReader(export_dir, wanted.rows), wanted.asked
    parameters = msgspec.structs.replace(
        parameters, upto=caught_up(reader, parameters, wanted.shows_us)
    )
    yield from _rendered(
        lambda: render(report(reader, wanted.kind, parameters), wanted.form, wanted.table)
    )


def draw(_: Path, wanted: Drawing) -> Iterator[Written]:
    """Render an existing report in the requested format.

    Raises:
        InvalidDocument: a library for the format is not installed.
    """
    only = "controls" if wanted.form == "csv" else None
    yield from _rendered(lambda: render(wanted.report, wanted.form, only))


def _rendered(make: Callable[[], Rendered]) -> Iterator[Written]:
    try:
        yield Written(*make())
    except ModuleNotFoundError as error:
        if (missing_extra := explain(error)) is None:
            raise
        problem = Problem("format", missing_extra, "the html format needs no extra packages")
        raise InvalidDocument([problem]) from None


def caught_up(reader: SegmentReader, parameters: Asked, shows_us: int) -> int:
    """Wait until the segments cover a report's entry and time, and return its last entry.

    Raises:
        InvalidDocument: they did not catch up within `BEHIND_S_MAX`.
    """
    end = time.monotonic() + BEHIND_S_MAX
    while True:
        index, as_of_us = reader.reached()
        if index >= (parameters.upto or 0) and as_of_us >= shows_us:
            return parameters.upto or index
        if time.monotonic() > end:
            reason = f"the history of this node has only reached entry {index}"
            raise InvalidDocument([Problem("upto", reason, "try again later, or use another node")])
        time.sleep(LOOK_S)
