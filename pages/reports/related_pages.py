"""The pages with the settings and actions that belong to a built-in report."""

from __future__ import annotations

from typing import Final, NamedTuple

from app.feature import features


class RelatedPage(NamedTuple):
    """The label of a link, and the URL path to which it leads."""

    label: str
    path: str


_PAGES: Final = {
    "capacity": RelatedPage("Capacity plan and autoscalers", "capacity"),
    "costs": RelatedPage("Prices, budgets and savings", "costs"),
    "endpoints": RelatedPage("Circuit breakers and limits", "targets"),
}


def related_page(kind: str) -> RelatedPage | None:
    """Return a report's page, unless it has none or the feature is not installed."""
    page = _PAGES.get(kind)
    return page if page and any(page.path in feature.pages for feature in features()) else None
