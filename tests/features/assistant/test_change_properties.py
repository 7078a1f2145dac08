"""Tests of changes on a collection of sentences, and on seeded random schedules and phrases."""

from __future__ import annotations

from calendar import month_name
from collections import Counter
from datetime import date, timedelta
from random import Random
from typing import NamedTuple

from app.features.assistant.changes import change_request, draft_change
from app.features.assistant.schedule_changes import change_schedule
from engine.model.jobs.document import parse_timing
from engine.model.jobs.job import Job, unsaved_job
from engine.timing.parse import Timing
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from tests.kit.features.schedule_phrases import DAYS, NOW, PHRASES, clock, fires, listed, ordinal

EXAMPLES = 600
YEAR = [date(2027, 1, 1) + timedelta(days=day) for day in range(365)]
ALL_HOURS, ALL_WEEKDAYS, ALL_MONTHS = {*range(24)}, {*range(7)}, {*range(1, 13)}


class Model(NamedTuple):
    """A schedule as plain sets. It has either weekdays or days of the month."""

    minutes: set[int]
    hours: set[int]
    dates: set[int]
    months: set[int]
    weekdays: set[int]

    def cron(self) -> str:
        return " ".join(",".join(map(str, sorted(values))) or "*" for values in self)

    def times(self) -> set[tuple[int, int]]:
        return {(hour, minute) for hour in self.hours for minute in self.minutes}

    def days_a_month(self) -> int:
        return len(self.dates) + 4 * len(self.weekdays)

    def days(self) -> set[date]:
        return {
            day
            for day in YEAR
            if day.month in self.months
            and (day.day in self.dates or day.isoweekday() % 7 in self.weekdays)
        }


def read_field(text: str, values: range) -> set[int]:
    result = set[int]()
    for item in text.split(","):
        span, _, step = item.partition("/")
        bounds = values if span == "*" else [*map(int, span.split("-"))]
        result.update(range(bounds[0], bounds[-1] + 1, int(step or 1)))
    return result


def read_cron(text: str) -> Model:
    minutes, hours, dates, months, weekdays = text.split()
    return Model(
        read_field(minutes, range(60)),
        read_field(hours, range(24)),
        set() if dates == "*" else read_field(dates, range(1, 32)),
        read_field(months, range(1, 13)),
        set() if weekdays == "*" != dates else read_field(weekdays, range(7)),
    )


def some(random: Random, values: range) -> set[int]:
    return set(random.sample(values, random.choice((1, 1, 2, 3))))


def random_schedule(random: Random) -> Model:
    minutes, hours = random.choice([
        ({random.choice((0, 20, 30))}, some(random, range(24))),
        ({random.choice((0, 20))}, ALL_HOURS),
        ({0, 15, 30, 45}, ALL_HOURS),
        ({0, 30}, {*range(8, 18)}),
    ])  # fmt: skip
    months = random.choice([ALL_MONTHS, ALL_MONTHS, some(random, range(1, 13))])
    weekdays = random.choice([ALL_WEEKDAYS, {*range(1, 6)}, some(random, range(7)), set()])
    return Model(
        minutes, hours, set() if weekdays else some(random, range(1, 29)), months, weekdays
    )


class Change(NamedTuple):
    """Words about one level, the schedule that they mean, and whether they say how often."""

    words: str
    result: Model
    says_how_often: bool


def change_times(random: Random, old: Model) -> Change:
    hours, minute = some(random, range(6, 24)), random.choice((0, 15, 40))
    step, is_window = random.choice((5, 10, 30)), len(old.hours) > 1 and len(old.minutes) > 1
    times = listed(random, [clock(random, hour, minute) for hour in sorted(hours)])
    frequent = old._replace(minutes={*range(0, 60, step)})
    hourly = old._replace(minutes=old.minutes if len(old.minutes) == 1 else {0}, hours=ALL_HOURS)
    return random.choice([
        Change(f"at {times}", old._replace(minutes={minute}, hours=hours), False),
        Change(f"at {times}", old._replace(minutes={minute}, hours=hours), False),
        Change("at quarter past", old._replace(minutes={15}), False),
        Change("at 10 past every hour", old._replace(minutes={10}, hours=ALL_HOURS), True),
        Change(f"every {step} minutes", frequent if is_window else
               frequent._replace(hours=ALL_HOURS), True),
        Change("hourly", hourly, True),
        Change("every 6 hours", hourly._replace(hours={0, 6, 12, 18}), True),
    ])  # fmt: skip


def change_days(random: Random, old: Model) -> Change:
    weekday, dates = random.randrange(7), some(random, range(1, 29))
    on_weekday = old._replace(dates=set(), weekdays={weekday})
    numbers = listed(random, [*map(ordinal, sorted(dates))])
    return random.choice([
        Change(f"on {DAYS[weekday]}", on_weekday, False),
        Change(f"on {DAYS[weekday]}s", on_weekday, True),
        Change("every day", on_weekday._replace(weekdays=ALL_WEEKDAYS), True),
        Change(f"on the {numbers}", old._replace(dates=dates, weekdays=set()), False),
        Change(f"except {DAYS[weekday]}s", old._replace(weekdays=old.weekdays - {weekday}), True),
    ])  # fmt: skip


def change_months(random: Random, old: Model) -> Change:
    months = some(random, range(1, 13))
    names = listed(random, [month_name[month] for month in sorted(months)])
    return random.choice([
        Change(f"in {names}", old._replace(months=months), False),
        Change(f"only in {names}", old._replace(months=months), True),
        Change(f"except in {names}", old._replace(months=old.months - months), True),
    ])  # fmt: skip


def test_a_change_has_the_fire_times_of_the_model_or_asks(size) -> None:
    examples = size(quick=60, full=EXAMPLES)
    random, answered = Random(1), 0
    for _ in range(examples):
        old = expected = random_schedule(random)
        levels, changes = (change_times, change_days, change_months), list[Change]()
        for index in sorted(random.sample(range(3), random.choice((1, 1, 2)))):
            changes.append(levels[index](random, expected))
            expected = changes[-1].result
        phrase = " ".join(change.words for change in changes)
        try:
            parsed, _ = change_schedule(phrase, Timing(old.cron()), "job_1", NOW)
        except UnclearPhrase:
            continue
        answered += 1
        new, case = read_cron(parsed.schedule), (old.cron(), phrase, parsed.schedule)
        assert (new.times(), new.days()) == (expected.times(), expected.days()), case
        if not any(change.says_how_often for change in changes):
            assert len(new.times()) >= len(old.times()), case
            assert len(new.months) >= len(old.months), case
            assert new.days_a_month() >= old.days_a_month(), case
    assert answered > examples * 0.4, "many phrases are ambiguous on purpose, but not all"


class OneJobView(NamedTuple):
    stored: Job

    def job(self, _: str) -> Job:
        return self.stored


def outcome_of(before: str, sentence: str, after: str, *others: str) -> str:
    """Return whether the assistant's change is "right" or "wrong", or whether it "asked"."""
    request = change_request(sentence, "default")
    if request is None:
        return "not a change"
    view = OneJobView(unsaved_job(parse_timing({"schedule": before}, ""), job_id="job_1"))
    draft = draft_change(view, request, NOW)  # type: ignore[arg-type]  # it only looks up the job
    if draft.question:
        return "right" if after == "?" else "asked"
    unchanged = {"name": "orders", "namespace": "default", "dialect": "debian", "timezone": "UTC"}
    fields = {"schedule": before} | unchanged | draft.job
    schedule, expected = fields.pop("schedule"), before if after == "=" else after
    is_right = after != "?" and fires(schedule, "") == fires(expected, "")
    wanted = unchanged | dict(other.split("=") for other in others)
    return "right" if is_right and fields == wanted else "wrong"


def test_no_sentence_of_the_collection_is_silently_wrong() -> None:
    lines = (PHRASES / "changes.tsv").read_text("utf-8").splitlines()
    outcomes = {line: outcome_of(*line.split("\t")) for line in lines if not line.startswith("#")}
    assert [line for line, outcome in outcomes.items() if outcome == "wrong"] == []
    assert Counter(outcomes.values())["right"] >= 70
