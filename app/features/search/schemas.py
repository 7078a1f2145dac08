"""API models for search results and manual pages."""

from __future__ import annotations

from typing import Literal, NotRequired

from app.api.envelope import ResponseModel

ResultKind = Literal[
    "job", "workflow", "execution", "finding", "template", "manual", "page", "action"
]
FilterKey = Literal["kind", "state", "rhythm", "namespace", "team", "tag", "target", "since"]


class SearchResult(ResponseModel):
    """One search result, which opens the console page `page` with `params`."""

    kind: ResultKind
    title: str
    detail: str
    page: str
    params: dict[str, str]
    score: float
    scheduled_time: NotRequired[str]
    """A run's scheduled time, which `detail` shows in UTC."""
    timezone: NotRequired[str]
    """The time zone of a run's job, or empty if unknown."""


class SearchFilter(ResponseModel):
    """A filter that was recognized in the search query."""

    key: FilterKey
    value: str
    text: str
    """The filter in human-readable form."""
    without: str
    """The search query with this filter removed."""


class Found(ResponseModel):
    """The best search results, best first."""

    results: list[SearchResult]
    total: int
    """The number of matches. It includes all matching runs, but is a lower bound if other results
    exceed the limit.
    """
    truncated: bool
    """Whether more results match than are returned."""
    hints: list[str]
    """Messages about omitted results and filters that were not understood."""
    filters: list[SearchFilter]
    note: str
    """Why part of the search was skipped, such as semantic matching or some of the jobs."""


class ManualPage(ResponseModel):
    """A page of the manual, with its `text` in Markdown."""

    name: str
    text: str
