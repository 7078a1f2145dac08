"""Tests for parsing natural language into schedules and jobs."""

from __future__ import annotations

from itertools import islice

import pytest

from app.features.assistant.sentences import draft_from_sentence
from app.features.assistant.suggestions import suggest_schedules
from engine.timing.parse import parse_schedule
from engine.timing.schedule_grammar.parsing import ParsedSchedule, UnclearPhrase
from engine.timing.schedule_grammar.phrases import parse_schedule_phrase
from tests.kit.features.schedule_phrases import NOW, URL, fires, phrases
from tests.kit.sizes import sampled


@pytest.mark.parametrize("name", sampled(["schedules.tsv", "unseen.tsv", "everyday.tsv"], quick=1))
def test_phrase_parses_to_the_expected_schedule_or_is_unclear(name: str) -> None:
    wrong = []
    for phrase, schedule, zone in phrases(name):
        try:
            parsed = parse_schedule_phrase(phrase, "UTC", NOW)
        except UnclearPhrase:
            parsed = None
        if schedule == "?":
            is_right = parsed is None
        elif parsed is None or "@manually" in (schedule, parsed.schedule):
            is_right = parsed == ParsedSchedule(schedule)
        else:
            is_right = parsed.timezone == zone and fires(parsed.schedule, zone) == fires(
                schedule, zone
            )
        if not is_right:
            wrong.append((phrase, schedule, parsed))
    assert wrong == []


def test_a_time_far_in_the_future_is_reported_as_unclear() -> None:
    with pytest.raises(UnclearPhrase, match="too far in the future"):
        parse_schedule_phrase("in 999999999999 days", "UTC", NOW)


@pytest.mark.parametrize("work", ["backup", "ping", "report", "purge", "import", "tls", "x"])
def test_suggested_schedule_avoids_busy_minutes_and_has_a_valid_phrase(work: str) -> None:
    busy = [9] * 1440
    busy[3 * 60 + 30] = busy[6 * 60 + 30] = 0
    _, slots = suggest_schedules(work, busy)
    for slot in slots:
        schedule = parse_schedule_phrase(slot.phrase, "UTC", NOW).schedule
        assert parse_schedule(schedule, "UTC").next_after(NOW)
        assert parse_schedule(slot.schedule, "UTC").next_after(NOW)
    if work in ("backup", "report"):
        assert slots[0].schedule.split()[0] == "30", "the minute in which nothing starts"


def test_unclear_phrase_error_names_the_unknown_words() -> None:
    with pytest.raises(UnclearPhrase, match="blue"):
        parse_schedule_phrase("every blue Monday", "UTC", NOW)


def test_appending_a_choice_resolves_an_unclear_phrase() -> None:
    phrase = "every second Tuesday at half past six, Berlin time"
    while True:
        try:
            parsed = parse_schedule_phrase(phrase, "UTC", NOW)
            break
        except UnclearPhrase as unclear:
            phrase = f"{phrase}, {unclear.choices[0]}"
    assert parsed == ParsedSchedule("30 6 * * TUE#2", "Europe/Berlin")


def test_one_off_time_uses_the_callers_time_zone() -> None:
    parsed = parse_schedule_phrase("tomorrow at 9:00", "Europe/Berlin", NOW)
    assert parsed.schedule == "@at 2027-03-11T08:00:00Z"


@pytest.mark.parametrize(
    ("sentence", "job"),
    [
        (
            f"call {URL} every day at 6am, retry twice",
            {
                "name": "run",
                "webhook": {"url": URL, "method": "GET"},
                "retry_policy": {"max_attempts": 3},
                "schedule": "0 6 * * *",
                "timezone": "UTC",
            },
        ),
        (
            "run `pg_dump shop > /srv/shop.sql` nightly at 2am Berlin time, timeout 90 minutes, "
            "call it dump",
            {
                "name": "dump",
                "dispatch": {
                    "type": "command",
                    "command": {"run": "pg_dump shop > /srv/shop.sql"},
                },
                "timeout": "90m",
                "schedule": "0 2 * * *",
                "timezone": "Europe/Berlin",
            },
        ),
    ],
)
def test_sentence_is_parsed_into_a_job(sentence: str, job: dict[str, object]) -> None:
    draft = draft_from_sentence(sentence, "UTC", NOW)
    assert (draft.job, draft.missing, draft.question) == (job, (), "")


def test_incomplete_sentence_lists_the_missing_fields() -> None:
    assert draft_from_sentence("every day at 6am", "UTC", NOW).missing == ("name", "target")
    assert draft_from_sentence(URL, "UTC", NOW).missing == ("schedule",)


def test_long_phrases_are_rejected() -> None:
    phrase = " ".join(islice(("every day at 6 and " for _ in iter(int, 1)), 26))
    with pytest.raises(UnclearPhrase):
        parse_schedule_phrase(phrase, "UTC", NOW)
    with pytest.raises(UnclearPhrase, match="500"):
        parse_schedule_phrase(phrase * 2, "UTC", NOW)
