"""Combines equal recommendations for the lists of the console and the CLI."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from app.sdk.chronos_client.types import RankedRecommendation


def group_equal(rows: list[RankedRecommendation]) -> list[list[RankedRecommendation]]:
    """Return the entries of a ranked list. Each has the position of its first recommendation."""
    entries: dict[str | int, list[RankedRecommendation]] = {}
    for index, row in enumerate(rows):
        entries.setdefault(row.get("group") or index, []).append(row)
    return list(entries.values())
