"""Tests for where a time phrase ends and a search's keywords begin."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest

from app.features.search.filters import parse_search_query
from engine.core.clock import from_datetime

NOW = from_datetime(datetime(2027, 3, 10, 12, 30, tzinfo=UTC))  # a Wednesday


@pytest.mark.parametrize(
    ("question", "since", "keywords"),
    [
        ("in the last hours", "03-10T11:30", ""),
        ('since:"past days"', "03-09T12:30", ""),
        ("last weeks", "03-03T12:30", ""),
        ("within last week", "03-03T12:30", ""),
        ("since Monday night batch", "03-08T00:00", "night batch"),
        ("since Monday night", "03-08T18:00", ""),
        ("today midnight sync", "03-10T00:00", "midnight sync"),
        ("since 2027-03-01 noon report", "03-01T00:00", "noon report"),
        ("last 3 hours 02:00", "03-10T09:30", "02:00"),
    ],
)
def test_a_time_phrase_leaves_the_keywords(question: str, since: str, keywords: str) -> None:
    query = parse_search_query(question, lambda *_: False, NOW)
    assert (query.value("since"), query.search_text) == (f"2027-{since}:00Z", keywords)
