"""Tests that a word has one role in a sentence, and that offered answers are checked."""

from __future__ import annotations

from itertools import pairwise
from random import Random
from statistics import mode

import pytest

from app.features.assistant.sentences import Draft, draft_from_sentence
from engine.core.clock import DAY_US
from tests.kit.features.schedule_phrases import NOW, fires

ADJECTIVES = ("hourly", "daily", "nightly", "weekly", "monthly", "quarterly", "annual", "morning")
TASKS = ("delete {} backups", "send the {} report", "merge {} log files", "{} sync", "run a {} job")
REPEATED = ("every Sunday", "every day", "daily at 3am", "every 10 minutes", "every month")
OTHERS = ("", "at 2am", "at 7", "on Monday at 9am", "on weekdays", "on the 1st", "in March")


def draft(sentence: str) -> Draft:
    return draft_from_sentence(sentence, "UTC", NOW)


@pytest.mark.parametrize(
    ("sentence", "schedule", "name"),
    [
        ("delete hourly backups every Sunday", "0 0 * * 0", "delete-hourly-backups"),
        ("merge hourly files every day", "0 0 * * *", "merge-hourly-files"),
        ("merge hourly log files daily", "0 0 * * *", "merge-hourly-log-files"),
        ("prune hourly snapshots every 10 minutes", "*/10 * * * *", "prune-hourly-snapshots"),
        ("archive the daily logs once a month", "0 0 1 * *", "archive-daily-logs"),
        (
            "update the quarterly forecast on the last day of the month",
            "0 0 L * *",
            "update-quarterly-forecast",
        ),
        (
            "delete hourly backups on Sundays, hourly is part of the name",
            "0 0 * * 0",
            "delete-hourly-backups",
        ),
        ("nightly backup at 2am", "0 2 * * *", "nightly-backup"),
        ("nightly backup at 2", "0 2 * * *", "backup"),
        ("send the hourly report on weekdays from 9am to 5pm", "0 9-17 * * 1-5", "send-report"),
        ("hourly sync every weekday", "0 * * * 1-5", "sync"),
        ("send the morning report every day at 7", "0 7 * * *", "send-report"),
        ("send the quarterly report on the 1st at 9am", "0 9 1 1,4,7,10 *", "send-report"),
        ("rotate keys every 90 days", "@every 90d", "rotate-keys"),
        ("rotate keys every 45 days", "@every 45d", "rotate-keys"),
        ("rotate keys every 30 days", "@every 30d", "rotate-keys"),
    ],
)
def test_sentence_has_schedule_and_name(sentence: str, schedule: str, name: str) -> None:
    job = draft(sentence).job
    assert (fires(job["schedule"], ""), job["name"]) == (fires(schedule, ""), name)


@pytest.mark.parametrize(
    ("sentence", "choices"),
    [
        ("delete hourly backups on Sundays", ("hourly is part of the name",)),
        ("run the hourly backup cleanup every Sunday", ("hourly is part of the name",)),
        ("delete hourly backups on the 1st", ("hourly is part of the name",)),
        ("send the hourly report every weekday", ("hourly is part of the name",)),
        ("send the weekly report at 9am", ()),
        ("send the evening report every weekday", ()),
        ("rotate keys every 90 days at 3am and 3pm", ()),
        ("rotate keys every 30 days at 3am and 3pm", ()),
        ("rotate keys every 90 days, every 90 days of the month", ()),
        ("every 45 days of the month", ()),
        ("every 3 days on Mondays at 9am", ()),
        ("every 100 minutes on weekdays", ()),
        ("every 3 days at 9am and 5pm", ("every 3 days of the month",)),
    ],
)
def test_question_offers_only_answers_that_fit(sentence: str, choices: tuple[str, ...]) -> None:
    found = draft(sentence)
    assert found.question
    assert found.choices == choices


def test_word_in_the_name_never_affects_the_schedule(size) -> None:
    random = Random(4)
    for _ in range(size(quick=60, full=600)):
        adjective, task = random.choice(ADJECTIVES), random.choice(TASKS)
        timing = random.choice(REPEATED + OTHERS)
        sentence = f"{task.format(adjective)} {timing}"
        job = draft(sentence).job
        if adjective in job.get("name", ""):
            assert job["schedule"] == draft(timing).job.get("schedule"), sentence
        elif timing in REPEATED and task in TASKS[:3]:
            assert "schedule" not in job, sentence


def test_offered_answer_is_accepted_and_keeps_the_interval(size) -> None:
    random = Random(5)
    for _ in range(size(quick=40, full=400)):
        days = random.choice([*range(2, 35), 45, 60, 90, 365])
        rest = random.choice(["", "at 6", "at 6am", "at 6am IST", "on Mondays", "on the 5th"])
        sentences = [f"{random.choice(['rotate keys', 'run dbt,'])} every {days} days {rest}"]
        for sentence in sentences:
            found = draft(sentence)
            for choice in found.choices:
                sentences.append(f"{sentence}, {choice}")
                answered = draft(sentences[-1])
                assert answered.question != found.question, sentences[-1]
                assert answered.choices or not answered.question, sentences[-1]
            if not found.question:
                gaps = pairwise(fires(found.job["schedule"], ""))
                assert mode(last - first for first, last in gaps) == days * DAY_US, sentence
