"""Tests that a language model's valid but wrong schedules and SQL are rejected."""

from __future__ import annotations

from typing import Any

import pytest

from app.features.assistant.model_checks.queries import sql_disagreement
from app.features.assistant.model_checks.schedules import job_disagreement
from app.features.assistant.sentences import Draft, draft_from_sentence

NOW = 1_798_372_800_000_000  # 2026-12-27 12:00 UTC
NOTHING = Draft({}, ())


def reason(sentence: str, schedule: str, draft: Draft = NOTHING, **fields: Any) -> str:
    job = {"schedule": schedule, "timezone": "UTC", **fields}
    return job_disagreement(sentence, draft, job, "UTC", NOW)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sentence", "right", "wrong"),
    [
        (
            "rufe https://example.com/v2/may/9 jeden Montag um sieben Uhr auf",
            "0 7 * * MON",
            "0 7 * * *|* 7 * * 1|7 0 * * 1|0 19 * * 1|0 7 7 * 1|0 7 * 7 1|0 7 * * 1#1|@manually",
        ),
        ("täglich um 18:30", "30 18 * * *", "0 18 * * *|30 18 * * 1-5|@at 2027-01-01T18:30:00Z"),
        ("alle 15 Minuten", "*/15 * * * *", "15 * * * *|@every 15s|*/15 9-17 * * *|* * * * * *"),
        ("alle 7 Minuten", "@every 7m", "*/7 * * * *"),
        ("cada hora", "@hourly", "* * * * *|30 * * * *|0 1 * * *"),
        ("alle 30 Minuten von 9 bis 17 Uhr", "*/30 9-16 * * *", "*/30 * * * *|*/30 9-20 * * *"),
        ("von Montag bis Freitag um 9 Uhr", "0 9 * * 1-5", "0 9 * * 1,5"),
        ("jeden Tag außer Sonntag um 8 Uhr abends", "0 20 * * 1-6", "0 8 * * 1-6|0 20 * * 0"),
        ("am 1. jedes Monats um 6 Uhr", "0 6 1 * *", "0 6 * * *|0 1 6 * *|0 6 1 1 *|0 6 1 * 1"),
        ("alle 6 Monate am 1. um 3 Uhr", "0 3 1 */6 *", "0 3 1 * *|0 3 1 6 *"),
        ("am letzten Tag jedes Monats um 6 Uhr", "0 6 L * *", "0 6 31 * *|0 6 30 * *"),
        ("am 28. jedes Monats um 6 Uhr", "0 6 28 * *", "0 6 L * *"),
        ("jeden ersten Montag im Monat um 6 Uhr", "0 6 * * 1#1", "0 6 * * 1|0 6 1 * 1"),
        ("chaque année le 14 juillet à midi", "0 12 14 7 *", "0 12 14 * *|0 0 14 7 *"),
        ("am 3. März 2027 um 9 Uhr", "@at 2027-03-03T09:00:00Z", "0 9 3 3 *"),
        ("codziennie o 22:15", "15 22 * * *", "22 15 * * *|15 22 15 * *|@every 22h"),
        ("alle zwei Wochen am Dienstag um 10 Uhr", "", "0 10 * * 2|0 10 */14 * 2|@every 336h"),
        ("jeden Werktag um 8 Uhr, nicht an Feiertagen", "", "0 8 * * 1-5"),
        ("morgen um 7 Uhr", "", "0 7 * * *|@at 2020-01-07T07:00:00Z"),
        ("de temps en temps", "", "0 0 * * *|* * * * *|@every 90s"),
    ],
)
def test_only_the_schedule_of_the_sentence_passes(sentence: str, right: str, wrong: str) -> None:
    assert not right or reason(sentence, right) == ""
    assert [schedule for schedule in wrong.split("|") if not reason(sentence, schedule)] == []


def test_time_zone_must_be_the_one_in_the_sentence() -> None:
    for words in ("Berliner Zeit", "MEZ", "Europe/Berlin"):
        assert not reason(f"täglich um 7 Uhr {words}", "0 7 * * *", timezone="Europe/Berlin")
        assert "time zone" in reason(f"täglich um 7 Uhr {words}", "0 7 * * *")
    assert "time zone" in reason("täglich um 7 Uhr", "0 7 * * *", timezone="Europe/Berlin")


def test_options_are_neither_invented_nor_dropped() -> None:
    sentence = "täglich um 7 Uhr, zweimal wiederholen, höchstens 30 Sekunden"
    options: dict[str, Any] = {"retry_policy": {"max_attempts": 3}, "timeout": "30s"}
    assert not reason(sentence, "0 7 * * *", **options)
    for name, value in options.items():
        assert "does not reflect" in reason(sentence, "0 7 * * *", **{name: value})
        assert "does not mention" in reason("täglich um 7 Uhr", "0 7 * * *", **{name: value})


def test_options_that_the_grammar_has_read_are_not_checked_again() -> None:
    sentence = "täglich um 7 Uhr, 3 attempts, don't overlap, email me if it fails"
    draft = draft_from_sentence(sentence, "UTC", NOW)
    assert reason(sentence, "0 7 * * *", draft, **draft.job) == ""


def test_words_that_the_grammar_does_not_know_must_contribute() -> None:
    partial: Any = {"schedule": "0 2 * * *", "timezone": "UTC", "unused": ["weather permitting"]}
    sentence, draft = "every day at 2am, weather permitting", Draft({}, (), partial=partial)
    assert reason(sentence, "00 02 * * *", draft) == 'it ignores "weather permitting"'


@pytest.mark.parametrize(
    ("question", "sql", "expected"),
    [
        ("wie viele Läufe?", "SELECT 42 -- FROM executions", "it reads no table"),
        pytest.param("alle Läufe", "FROM executions".ljust(1500), "cut off", id="longest"),
        ("Läufe von orders", "FROM executions", '"orders"'),
        ("alle Läufe", "FROM executions WHERE job_name = 'x1'", '"x1"'),
        ("Läufe von gestern", "FROM executions", '"gestern"'),
        ("fehlgeschlagene Läufe", "FROM executions", '"fehlgeschlagene"'),
        ("5 Läufe von orders", "FROM executions WHERE job_name = 'orders' LIMIT 5", ""),
    ],
)
def test_sql_is_compared_with_the_question(question: str, sql: str, expected: str) -> None:
    found = sql_disagreement(question, sql, ["executions"], ["orders"])
    assert expected in found
    assert bool(found) == bool(expected)
