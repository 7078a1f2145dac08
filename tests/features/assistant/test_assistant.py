"""What people ask for in their own words: phrases with the schedules that they mean, and jobs."""

from __future__ import annotations

from datetime import UTC, datetime
from itertools import islice
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest

from app.features.assistant.parsing import ParsedSchedule, UnclearPhrase, UnknownWords
from app.features.assistant.phrases import parse_schedule_phrase
from app.features.assistant.questions import parse_question
from app.features.assistant.sentences import draft_from_sentence
from app.features.assistant.statements import question_to_sql
from app.features.assistant.suggestions import suggest_schedules
from engine.timing.parse import parse_schedule

PHRASES = Path(__file__).parents[2] / "data" / "phrases"
NOW = int(datetime(2027, 3, 10, 12, tzinfo=UTC).timestamp()) * 1_000_000
URL = "https://example.com/run"


def phrases(name: str) -> list[tuple[str, str, str]]:
    lines = (PHRASES / name).read_text("utf-8").splitlines()
    rows = [line.split("\t") for line in lines if not line.startswith("#")]
    return [(phrase, schedule, *(zone or [""])) for phrase, schedule, *zone in rows]


def questions() -> list[list[str]]:
    """Each with what it shows, its conditions, from when, until when, and by what."""
    lines = (PHRASES / "questions.tsv").read_text("utf-8").splitlines()
    return [line.split("\t") for line in lines if not line.startswith("#")]


def fires(schedule: str, zone: str) -> list[int]:
    """The next ones; those of @every are at a phase of their job's own."""
    found, at = [], NOW
    read = parse_schedule(schedule, zone or "UTC")
    for _ in range(30):
        at = read.next_after(at)
        if at is None:
            break
        found.append(at)
    return found


@pytest.mark.parametrize("name", ["schedules.tsv", "unseen.tsv"])
def test_phrases_mean_what_people_mean_or_are_asked_about(name: str) -> None:
    wrong = []
    for phrase, schedule, zone in phrases(name):
        try:
            found = parse_schedule_phrase(phrase, "UTC", NOW)
        except UnclearPhrase:
            found = None
        if schedule == "?":
            is_right = found is None
        elif found is None or "@manually" in (schedule, found.schedule):
            is_right = found == ParsedSchedule(schedule)
        else:
            is_right = found.timezone == zone and fires(found.schedule, zone) == fires(
                schedule, zone
            )
        if not is_right:
            wrong.append((phrase, schedule, found))
    assert wrong == []


def test_questions_ask_for_what_people_mean_or_are_asked_about() -> None:
    now = datetime.fromtimestamp(NOW / 1e6, UTC)
    wrong = []
    for question, *wanted in questions():
        try:
            asked = parse_question(question, now, lambda _: False)
        except UnclearPhrase:
            found = ["?", "", "", "", ""]
        else:
            span = [f"{at:%Y-%m-%d %H:%M}" if at else "" for at in asked.span or (None, None)]
            found = [asked.shows, "; ".join(asked.where), *span, asked.by]
        if found != wanted:
            wrong.append((question, found))
    assert wrong == []


def test_a_job_of_any_name_can_be_asked_about() -> None:
    now = datetime.fromtimestamp(NOW / 1e6, UTC)
    for question in ("how often did orders fail", "runs of orders", "which runs of job orders"):
        assert parse_question(question, now, lambda _: False).where[0] == "job_name = 'orders'"
    with pytest.raises(UnknownWords, match='say "job orders"'):
        parse_question("which orders failed", now, lambda _: False)
    assert parse_question("which orders failed", now, lambda name: name == "orders").shows == "runs"


@pytest.mark.parametrize("when", ["on 9999-12-31", "on 2027-02-30", "in the last 99999999999 days"])
def test_times_beyond_all_calendars_are_asked_about(when: str) -> None:
    with pytest.raises(UnclearPhrase, match="there is no history"):
        parse_question(
            f"what failed {when}", datetime.fromtimestamp(NOW / 1e6, UTC), lambda _: False
        )
    with pytest.raises(UnclearPhrase, match="too far in the future"):
        parse_schedule_phrase("in 999999999999 days", "UTC", NOW)


def test_last_night_is_that_of_whoever_asks() -> None:
    here = datetime(2027, 3, 28, 12, tzinfo=ZoneInfo("Europe/Berlin"))
    sql = question_to_sql(
        "x\n; DROP", parse_question("what failed last night", here, lambda _: False)
    )
    assert sql.startswith("-- x ; DROP\n"), "a question stays on its line"
    assert ">= TIMESTAMP '2027-03-27 17:00:00'" in sql
    assert "< TIMESTAMP '2027-03-28 04:00:00'" in sql, "the clocks went forward"


@pytest.mark.parametrize("work", ["backup", "ping", "report", "purge", "import", "tls", "x"])
def test_a_suggested_schedule_is_quiet_and_can_be_said(work: str) -> None:
    busy = [9] * 1440
    busy[3 * 60 + 30] = busy[6 * 60 + 30] = 0
    _, slots = suggest_schedules(work, busy)
    for slot in slots:
        said = parse_schedule_phrase(slot.phrase, "UTC", NOW).schedule
        assert parse_schedule(said, "UTC").next_after(NOW)
        assert parse_schedule(slot.schedule, "UTC").next_after(NOW)
    if work in ("backup", "report"):
        assert slots[0].schedule.split()[0] == "30", "the minute in which nothing starts"


def test_a_phrase_is_asked_about_by_the_words_that_say_nothing() -> None:
    with pytest.raises(UnclearPhrase, match="blue"):
        parse_schedule_phrase("every blue Monday", "UTC", NOW)


def test_an_answer_is_said_at_the_end() -> None:
    said = "every second Tuesday at half past six, Berlin time"
    while True:
        try:
            found = parse_schedule_phrase(said, "UTC", NOW)
            break
        except UnclearPhrase as unclear:
            said = f"{said}, {unclear.choices[0]}"
    assert found == ParsedSchedule("30 6 * * TUE#2", "Europe/Berlin")


def test_once_is_by_the_clock_of_whoever_asks() -> None:
    found = parse_schedule_phrase("tomorrow at 9:00", "Europe/Berlin", NOW)
    assert found.schedule == "@at 2027-03-11T08:00:00Z"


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
def test_a_sentence_is_a_job(sentence: str, job: dict[str, object]) -> None:
    found = draft_from_sentence(sentence, "UTC", NOW)
    assert (found.job, found.missing, found.question) == (job, (), "")


def test_a_sentence_says_what_it_lacks() -> None:
    assert draft_from_sentence("every day at 6am", "UTC", NOW).missing == ("name", "target")
    assert draft_from_sentence(URL, "UTC", NOW).missing == ("schedule",)


def test_many_words_are_read_quickly() -> None:
    words = " ".join(islice(("every day at 6 and " for _ in iter(int, 1)), 26))
    with pytest.raises(UnclearPhrase):
        parse_schedule_phrase(words, "UTC", NOW)
    with pytest.raises(UnclearPhrase, match="500"):
        parse_schedule_phrase(words * 2, "UTC", NOW)
