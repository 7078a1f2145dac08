"""Fetches a table that a query opens, or says which days the query would have to leave out."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from pathlib import PurePath
from typing import Final

from app.features.files.copier import ContentCopier, ContentGone
from app.features.files.lost_results import LostResults
from app.node.context import NodeContext
from engine.core.errors import NotReady
from engine.files.store import Area, ContentId
from engine.history.sandbox.protocol import FileSeries, TableFile

DATES_SHOWN: Final = 10


def fetch_table(node: NodeContext, series: FileSeries, file: TableFile) -> str:
    """Bring a file to this node, and return the query's error if that fails. This blocks."""
    try:
        asyncio.run(node.get(ContentCopier).fetch(_content_of(file)))
    except NotReady as error:
        return f"{file.subject} is not available now: {error}"
    except ContentGone as error:
        stored = [each for each in series.files if each.path]
        lost = node.get(LostResults).among([*map(_content_of, stored)])
        dates = name_dates(
            each.labels.get("run_date", "") for each in stored if _content_of(each) in lost
        )
        subject = f"{file.name} of {dates}" if dates else file.subject
        return f"{subject} was lost or redacted: {error}"
    return ""


def name_dates(listed: Iterable[str]) -> str:
    """Return dates for a message, oldest first.

    >>> name_dates(["2027-01-04", "2027-01-03", "2027-01-04"])
    '2027-01-03, 2027-01-04'
    """
    dates = sorted({*listed})
    if len(dates) > DATES_SHOWN:
        return f"{len(dates):,} dates from {dates[0]} to {dates[-1]}"
    return ", ".join(dates)


def _content_of(file: TableFile) -> ContentId:
    path = PurePath(file.path)
    return ContentId(Area.FILES, path.parent.name, path.name)
