"""The subprocess that renders reports, without delaying runs."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from analytics.reports.formats import render
from app.node.worker_tasks import RenderedReport, RenderRequest
from engine.core.errors import InvalidDocument, Problem
from engine.core.extras import explain


def draw(_: Path, wanted: RenderRequest) -> Iterator[RenderedReport]:
    """Render a report in the requested format.

    Raises:
        InvalidDocument: the table does not exist, or a library for the format is not installed.
    """
    try:
        yield RenderedReport(*render(wanted.report, wanted.form, wanted.table))
    except ModuleNotFoundError as error:
        if (missing_extra := explain(error)) is None:
            raise
        problem = Problem("format", missing_extra, "the html format needs no extra packages")
        raise InvalidDocument([problem]) from None
