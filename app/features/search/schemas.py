"""API models for search results and manual pages."""

from __future__ import annotations

from typing import Literal

from pydantic import Field

from app.api.envelope import Shape


class SearchResult(Shape):
    """One search result, which opens the console page `page` with `params`."""

    kind: Literal["job", "workflow", "execution", "finding", "template", "manual", "page", "action"]
    title: str
    detail: str
    page: str
    params: dict[str, str]
    score: float


class SearchFilter(Shape):
    """A filter that was recognized in the search query."""

    key: Literal["kind", "state", "rhythm", "namespace", "team", "tag", "target", "since"]
    value: str
    text: str = Field(description="The filter in human-readable form.")
    without: str = Field(description="The search query with this filter removed.")


class Found(Shape):
    """The best search results, best first."""

    results: list[SearchResult]
    total: int
    filters: list[SearchFilter]
    note: str = Field(
        description=(
            "Why part of the search was skipped, such as semantic matching or some of the jobs."
        )
    )


class ManualPage(Shape):
    """A page of the manual, with its `text` in Markdown."""

    name: str
    text: str
