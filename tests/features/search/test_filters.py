from __future__ import annotations

from datetime import UTC, datetime

import pytest

from app.features.search.filters import SearchQuery, parse_search_query
from app.features.search.frequency import frequency_of, interval_range
from engine.core.clock import from_datetime
from engine.timing.parse import Timing

NOW = from_datetime(datetime(2027, 3, 10, 12, 30, tzinfo=UTC))  # a Wednesday
NAMES = {("team", "shop"), ("namespace", "etl"), ("target", "api.example.com")}


def parse_question(question: str) -> SearchQuery:
    return parse_search_query(question, lambda key, value: (key, value) in NAMES, NOW)


@pytest.mark.parametrize(
    ("question", "filters", "words"),
    [
        ("failing nightly backups of orders", "state:failing rhythm:nightly", "backups of orders"),
        ("paused jobs of team shop", "state:paused kind:job team:shop", ""),
        ("which of the shop team are broken", "team:shop state:failing", "which are"),
        ("backups in etl", "namespace:etl", "backups"),
        ("who calls api.example.com", "target:api.example.com", ""),
        ("sync every five minutes", "rhythm:5m", "sync"),
        ("checks every hour", "rhythm:hourly", "checks"),
        ("team:ops tag:tier=one state:paused x", "team:ops tag:tier=one state:paused", "x"),
        ('team:"two words" x', "team:two words", "x"),
        ("how do I pause a job", "kind:manual", "pause a job"),
    ],
)
def test_filters_are_parsed(question: str, filters: str, words: str) -> None:
    query = parse_question(question)
    assert " ".join(f"{item.key}:{item.value}" for item in query.filters) == filters
    assert query.search_text == words


@pytest.mark.parametrize(
    "question",
    [
        "calls customers",
        "team building",
        "in orders",
        '"failing" disks',
        "state:unheard",
        "since:never",
        "since 31 February",
        "since 999999999999 hours ago",
        "friday report 2027",
        "rhythm:often",
        "who is on call",
        "failing-disks",
    ],
)
def test_text_that_is_not_a_filter_stays_keywords(question: str) -> None:
    assert (parse_question(question).filters, parse_question(question).search_text) == (
        (),
        question,
    )


@pytest.mark.parametrize(
    ("said", "since"),
    [
        ("since yesterday", "2027-03-09T00:00:00Z"),
        ("today", "2027-03-10T00:00:00Z"),
        ("last night", "2027-03-09T18:00:00Z"),
        ("this week", "2027-03-08T00:00:00Z"),
        ("since Friday", "2027-03-05T00:00:00Z"),
        ("in the last 3 hours", "2027-03-10T09:30:00Z"),
        ("since 2 hours ago", "2027-03-10T10:30:00Z"),
        ("since half an hour ago", "2027-03-10T12:00:00Z"),
        ("since Wednesday", "2027-03-03T00:00:00Z"),
        ("since Monday at 6pm", "2027-03-08T18:00:00Z"),
        ("since 5 March", "2027-03-05T00:00:00Z"),
        ("last week", "2027-03-01T00:00:00Z"),
        ("in the last week", "2027-03-03T12:30:00Z"),
        ("last hour", "2027-03-10T11:30:00Z"),
        ("since:yesterday", "2027-03-09T00:00:00Z"),
        ("since 2027-01-31T10:00Z", "2027-01-31T10:00:00Z"),
        ("since 2027-01-31", "2027-01-31T00:00:00Z"),
        ("since:2027-01-31T10:00", "2027-01-31T10:00:00Z"),
    ],
)
def test_relative_times_are_resolved_against_now(said: str, since: str) -> None:
    assert parse_question(f"orders {said}").value("since") == since


def test_each_filter_can_be_removed() -> None:
    query = parse_question("failing backups of team shop")
    assert [query.without(item) for item in query.filters] == [
        "backups of team shop",
        "failing backups",
    ]


@pytest.mark.parametrize(
    ("schedule", "zone", "rhythm", "is_nightly"),
    [
        ("0 2 * * *", "UTC", "daily", True),
        ("0 2 * * *", "Asia/Tokyo", "nightly", True),
        ("0 9 * * 1-5", "UTC", "daily", False),
        ("0 8-18 * * 1-5", "UTC", "hourly", False),
        ("*/5 * * * *", "UTC", "5m", True),
        ("0 6 25 * *", "UTC", "monthly", False),
        ("@every 2h", "UTC", "2h", False),
        ("0 4 1 1 *", "UTC", "yearly", True),
    ],
)
def test_the_frequency_is_derived_from_the_schedule(
    schedule: str, zone: str, rhythm: str, is_nightly: bool
) -> None:
    frequency = frequency_of(Timing(text=schedule, timezone=zone))
    least, most = interval_range(rhythm)
    assert least <= frequency.period_s <= most
    assert frequency.is_nightly == is_nightly or schedule.startswith("@every")


@pytest.mark.parametrize("schedule", ["@manually", "@at 2027-01-01T09:00:00Z", "no schedule"])
def test_a_schedule_that_fires_at_most_once_has_no_frequency(schedule: str) -> None:
    assert frequency_of(Timing(text=schedule)).period_s == 0
