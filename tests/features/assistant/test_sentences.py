"""Tests for the job fields that a sentence sets apart from its schedule."""

from __future__ import annotations

from typing import Any

import pytest

from app.features.assistant.job_options import AlertRequest
from app.features.assistant.sentences import draft_from_sentence
from tests.kit.features.schedule_phrases import NOW, URL, fires, phrases

DAILY = f"call {URL} daily at 6am"
SPACED = {"max_attempts": 3, "initial_interval": "5m", "max_interval": "5m", "multiplier": 1.0}


def command(line: str) -> dict[str, Any]:
    return {"dispatch": {"type": "command", "command": {"run": line}}}


@pytest.mark.parametrize(
    ("sentence", "fields"),
    [
        ("back up the database every night at 2am", {"name": "back-up-database"}),
        ("Every Monday, send the sales report at 9am", {"name": "send-sales-report"}),
        ("send the digest on Fridays at 9am to the team", {"name": "send-digest-team"}),
        ("nightly backup at 2am", {"name": "nightly-backup"}),
        ("check the moths every day", {"name": "check-moths"}),
        (f"call {URL} to back up orders every night at 2am", {"name": "back-up-orders"}),
        (f"monitor {URL} every minute", {"name": "run"}),
        (f"call {URL} 0 6 * * *", {"schedule": "0 6 * * *"}),
        ("run /opt/backup.sh --full every sunday at 3am", command("/opt/backup.sh --full")),
        ("run python etl.py every day at 4am", command("python etl.py")),
        (f"{DAILY}, don't retry", {"retry_policy": {"max_attempts": 1}}),
        (f"{DAILY} with POST", {"webhook": {"url": URL, "method": "POST"}}),
        (f"{DAILY} with 4 attempts", {"retry_policy": {"max_attempts": 4}}),
        (f"{DAILY}, retry up to three times on failure", {"retry_policy": {"max_attempts": 4}}),
        (f"{DAILY}, retry twice with 5 minutes in between", {"retry_policy": SPACED}),
        (f"call {URL} hourly, retry twice every 5 minutes", {"retry_policy": SPACED}),
        (f"{DAILY} with 2 retries five minutes apart", {"retry_policy": SPACED}),
        (f"{DAILY} with a 30 second timeout", {"timeout": "30s"}),
        (f"{DAILY}, kill it after an hour", {"timeout": "1h"}),
        (f"{DAILY} starting next Monday", {"starts_at": "2027-03-15T00:00:00Z"}),
        (f"{DAILY} Berlin time until December 31", {"ends_at": "2027-12-31T23:00:00Z"}),
        (f"{DAILY} for 2 weeks", {"ends_at": "2027-03-24T12:00:00Z"}),
        (f"{DAILY} except holidays, using calendar us", {"calendar": "us"}),
        ("weekly starting next Tuesday", {"schedule": "0 0 * * 2"}),
        ("every 6 months starting April 15", {"schedule": "0 0 15 4,10 *"}),
        (f"{DAILY} until June", {"ends_at": "2027-06-01T00:00:00Z"}),
        (f"{DAILY} through June", {"ends_at": "2027-07-01T00:00:00Z"}),
        (f"{DAILY} starting March 9, 2028", {"starts_at": "2028-03-09T00:00:00Z"}),
        (f"{DAILY}, try 3 times", {"retry_policy": {"max_attempts": 3}}),
        (f"{DAILY} max 3 attempts", {"retry_policy": {"max_attempts": 3}}),
        ("evry weekdy at 7:30am", {"schedule": "30 7 * * 1-5"}),
        ("pls run db vacuum sundays 3am thx", {"name": "db-vacuum"}),
        ("sync data wkends at 9am", {"name": "sync-data"}),
        ("run once, at startup", {"schedule": "@reboot"}),
        ("every month on the 1st and last at noon", {"schedule": "0 12 1,L * *"}),
        ("on monday april 5 at 9am", {"schedule": "@at 2027-04-05T09:00:00Z"}),
        ("back up phoenix, daily at 2am", {"name": "back-up-phoenix"}),
        ("send the weekly roundup on Monday at 9am", {"name": "send-roundup"}),
        ("first business day of every month at 8am using calendar us", {"on_closed": "next"}),
        ("last working day of the quarter at 8am using calendar us", {"on_closed": "previous"}),
        ("mondays at 8am using calendar us", {"on_closed": None}),
        ("on demand using calendar us", {"on_closed": None}),
        ("start tomorrow at 9am", {"schedule": "@at 2027-03-11T09:00:00Z"}),
    ],
)
def test_sentence_sets_fields(sentence: str, fields: dict[str, Any]) -> None:
    draft = draft_from_sentence(sentence, "UTC", NOW)
    assert draft.question == ""
    assert {name: draft.job.get(name) for name in fields} == fields


@pytest.mark.parametrize(
    "sentence",
    [
        f"{DAILY} and tell Ann",
        f"{DAILY} and delete the logs",
        f"{DAILY} and email me",
        f"PUT {URL} daily with POST",
        "run `sync` daily with POST",
        f"{DAILY}, email me when it succeeds",
        f"{DAILY}, don't email me if it fails",
        f"{DAILY} except holidays",
        f"{DAILY}, retry twice, no retries",
        f"{DAILY}, retry twice, retry 5 times",
        f"{DAILY}, retry twice on Mondays",
        f"{DAILY} until 2027-03-01",
        f"{DAILY} and call https://example.com/other",
        f"post to {URL} with my token every hour",
        "run /usr/bin/git pull every hour",
        'send "hello" every hour',
        "send the report lundi at 9am",
        "every hour start Monday",
        "every hour from Monday",
        "every day at 6am from March",
        "quarterly on the 1st of every month",
    ],
)
def test_words_that_would_be_lost_lead_to_a_question(sentence: str) -> None:
    assert draft_from_sentence(sentence, "UTC", NOW).question


@pytest.mark.parametrize(
    ("words", "alert"),
    [
        ("and email me if it fails", AlertRequest("email")),
        (", if it fails, notify me on Slack", AlertRequest("slack")),
        (", alert Ops@example.com on failure", AlertRequest("email", "ops@example.com")),
        (", let me know when it fails", AlertRequest()),
    ],
)
def test_request_for_an_alert_is_recorded(words: str, alert: AlertRequest) -> None:
    draft = draft_from_sentence(f"{DAILY} {words}", "UTC", NOW)
    assert (draft.alert, draft.question, draft.job["schedule"]) == (alert, "", "0 6 * * *")


@pytest.mark.parametrize(
    "sentence",
    [
        "every 15 minutes between 9am and 5pm",
        "every hour except between 1am and 5am",
        "mondays at 9am and fridays at 5pm",
        "every day at 10:00 IST",
        "every 5 hours on weekdays",
        "every other day at 6am and 6pm",
        "on Friday at 17:00",
        "weekdays 9am to 5pm",
        "every hour starting at 9am",
        "every hour until 5pm",
        "every hour outside business hours",
        "every hour between 2 and 3",
        "every day at quarter to 8",
        "back up phoenix every day at 2am",
        "every day at 2am back up phoenix",
        f"call {URL} to check hungry moths daily, retry twice",
        "send the big weekly roundup on Monday at 9am",
        "don't run on sundays at 9am",
        "on the 15th at 9am using calendar us",
        "every 10 minutes on the first Monday of the month using calendar us",
        "@monthly using calendar us",
    ],
)
def test_every_choice_leads_to_a_schedule(sentence: str) -> None:
    def follow(text: str, questions_left: int) -> None:
        draft = draft_from_sentence(text, "UTC", NOW)
        assert not draft.question or (draft.choices and questions_left), (text, draft.question)
        for choice in draft.choices:
            follow(f"{text}, {choice}", questions_left - 1)

    assert draft_from_sentence(sentence, "UTC", NOW).question
    follow(sentence, 2)


@pytest.mark.parametrize(
    ("sentence", "question"),
    [
        ("sync data excl. weekends at 9am", 'is "excl" part of the name'),
        ("run the bi weekly report on friday at 9am", 'is "bi" part of the name'),
        ("send the frist monday of the month at 9am", 'is "frist" part of the name'),
        ("sync data avoiding the rush every hour", 'is "rush" part of the name'),
        ("sync data drop weekends at 9am", 'is "drop" part of the name'),
        ("monday of the month at 9am", "which week of the month"),
        ("run dbt at 5am and 1pm every day", 'is "dbt" part of the name'),
        ("load yesterday's sales every morning at 5", '"yesterday\'s" in'),
        ("every 4M", "minutes or months"),
        ("daily at 9am starting march 9", "add the year"),
        ("daily at 9am until march 9", "add the year"),
        ("once on march 9 at 9am", "add the year"),
        ("on monday april 6 at 9am", "is a Tuesday"),
        ("3rd business day of each month at 9am", "cannot count business days"),
        ("first and last business day of the month at 9am except holidays", "separate job"),
        ("weekdays at 9am, if holiday then next business day", "which calendar"),
    ],
)
def test_question_names_the_problem(sentence: str, question: str) -> None:
    assert question in draft_from_sentence(sentence, "UTC", NOW).question


@pytest.mark.parametrize(
    ("sentence", "note"),
    [
        ("sync the data daily", '"sync data" is read as the name'),
        ("sync the data daily, call it copy", '"sync data" is read as the description'),
        ("tomorrow at midnight", "Thursday, 2027-03-11 begins"),
        ("daily at 9am until June", "does not run from 2027-06-01 on"),
    ],
)
def test_note_says_how_words_were_read(sentence: str, note: str) -> None:
    (found,) = draft_from_sentence(sentence, "UTC", NOW).notes
    assert note in found


@pytest.mark.slow
def test_everyday_sentences_have_the_expected_fire_times() -> None:
    wrong = []
    for sentence, schedule, zone in phrases("sentences.tsv"):
        job = draft_from_sentence(sentence, "UTC", NOW).job
        found = (job["timezone"], fires(job["schedule"], zone)) if "schedule" in job else None
        if found != (None if schedule == "?" else (zone or "UTC", fires(schedule, zone))):
            wrong.append((sentence, job))
    assert wrong == []
