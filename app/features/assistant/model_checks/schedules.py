"""Compares the job that a language model describes with the user's sentence.

The comparison goes both ways. Everything that the sentence mentions must be true of the job, and
every time, date, interval and option of the job must be mentioned in the sentence. It uses the
job's fire times, so it does not matter how the schedule is written.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import UTC, date, datetime, timedelta
from itertools import pairwise
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo

from app.features.assistant.changes import change_request
from app.features.assistant.job_options import extract_job_options
from app.features.assistant.model_checks import vocabulary
from app.features.assistant.model_checks.mentions import (
    Fact,
    find_mentions,
    find_zones,
    is_known_language,
    months_of,
    selection,
    tokenize,
    weekdays_of,
)
from app.features.assistant.model_checks.vocabulary import DAY, HOUR, MINUTE, MONTH, WEEK, YEAR
from app.features.assistant.sentences import Draft
from engine.core.clock import DAY_US, SECOND_US
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.model.jobs.job import Document
from engine.timing.parse import parse_schedule
from engine.timing.schedule import Every, Once, Schedule

_SAMPLE_DAYS: Final = 366
_SAMPLE_US: Final = 40 * 365 * DAY_US
"""Long enough for a yearly schedule to fire on every day of the week."""
_OPTIONS: Final = frozenset({"retry_policy", "timeout"})
_ALL_WEEKDAYS: Final = range(7)
_ALL_MONTHS: Final = range(1, 13)


class _Fires(NamedTuple):
    """A sample of the days on which a schedule fires, and its times of day in seconds."""

    days: list[date]
    times: list[int]


class _Claims:
    """The properties of a job, and those of them that the sentence must mention."""

    def __init__(self) -> None:
        self.facts = set[Fact]()
        self.required = list[tuple[str, set[Fact]]]()

    def require(self, description: str, *alternatives: Fact) -> None:
        self.facts.update(alternatives)
        self.required.append((description, {*alternatives}))

    def require_time(self, *times: int) -> None:
        description = f"the time {times[0] // HOUR:02}:{times[0] % HOUR // MINUTE:02}"
        self.require(description, *(("time", time % DAY) for time in times))


def job_disagreement(sentence: str, draft: Draft, job: Document, zone: str, now: Instant) -> str:
    """Return why a model's job does not agree with a sentence, or "" if no reason is found.

    Args:
        sentence: the user's sentence.
        draft: what the grammar understood of it.
        job: the draft's job with the model's fields added.
        zone: the time zone that applies if the sentence names none.
        now: the current time.

    Raises:
        InvalidDocument: the job's schedule or timeout is invalid.
    """
    # The options that the grammar has read need no check, and nor do the words that gave them.
    change = change_request(sentence, "")
    text = (change.options if change else extract_job_options(sentence)).rest
    job = {name: value for name, value in job.items() if name not in _OPTIONS & draft.job.keys()}
    tokens = tokenize(text)
    schedule = parse_schedule(job["schedule"])
    fires = _sample(schedule, job["timezone"], now)
    if not fires.days:
        return "it would never run"
    reasons = (
        *_unusable_words(tokens, job),
        *_zone_differences(text, job["timezone"], zone, now),
        *_calendar_differences(tokens, schedule, fires, is_change=draft.changes),
        *_number_differences(tokens, job, schedule, fires),
        *_grammar_differences(draft, job, fires, now),
    )
    return reasons[0] if reasons else ""


def unchecked_parts(sentence: str) -> list[str]:
    """Return a warning for the user if a sentence is in a language that the checks do not know."""
    if is_known_language(tokenize(extract_job_options(sentence).rest)):
        return []
    return ["Only the numbers in this sentence could be checked. Check the days and the months."]


def _sample(schedule: Schedule, timezone: str, now: Instant) -> _Fires:
    """Sample a schedule that was parsed in UTC, where no clock change shifts its times."""
    if isinstance(schedule, Once):
        if not now < schedule.at < now + _SAMPLE_US:
            return _Fires([], [])
        local = datetime.fromtimestamp(schedule.at // SECOND_US, ZoneInfo(timezone))
        return _Fires([local.date()], [local.hour * HOUR + local.minute * MINUTE + local.second])
    starts, after = list[int](), now - now % DAY_US - 1
    while len(starts) < _SAMPLE_DAYS:
        fire = schedule.next_after(after)
        if fire is None or fire > now + _SAMPLE_US:
            break
        starts.append(fire - fire % DAY_US)
        after = starts[-1] + DAY_US - 1
    first_day = schedule.between(starts[0] - 1, starts[0] + DAY_US - 1, 1440) if starts else []
    return _Fires(
        [datetime.fromtimestamp(start // SECOND_US, UTC).date() for start in starts],
        [fire % DAY_US // SECOND_US for fire in first_day],
    )


def _unusable_words(tokens: Sequence[str], job: Document) -> Iterator[str]:
    """Report conditions and exceptions that the job cannot be shown to meet."""
    for index, token in enumerate(tokens):
        following = tokens[index + 1 : index + 4]
        if (
            token in vocabulary.UNCHECKABLE
            or (token in vocabulary.CONDITIONS and "retry_policy" not in job)
            or (
                token in vocabulary.EXCEPT
                and not any(weekdays_of(word) or months_of(word) for word in following)
            )
        ):
            yield f'it cannot be checked against "{" ".join([token, *following])}"'


def _zone_differences(text: str, timezone: str, default: str, now: Instant) -> Iterator[str]:
    def offsets(name: str) -> list[timedelta | None]:
        seconds = range(now // SECOND_US, now // SECOND_US + YEAR, WEEK)
        return [datetime.fromtimestamp(second, ZoneInfo(name)).utcoffset() for second in seconds]

    mentioned = find_zones(text)
    for word, zone in mentioned.items():
        if offsets(zone) != offsets(timezone):
            yield f'it does not use the time zone of "{word}"'
    if not mentioned and offsets(timezone) != offsets(default):
        yield f"the sentence does not name the time zone {timezone}"


def _calendar_differences(
    tokens: Sequence[str], schedule: Schedule, fires: _Fires, *, is_change: bool
) -> Iterator[str]:
    """Compare the days of the week and the months, and whether the job repeats."""
    weekdays = selection(tokens, [*map(weekdays_of, tokens)], _ALL_WEEKDAYS)
    months = selection(tokens, [*map(months_of, tokens)], _ALL_MONTHS)
    readings = {fact for mention in find_mentions(tokens) for fact in mention.readings}
    has_every = not vocabulary.EVERY.isdisjoint(tokens)
    actual_months = {day.month for day in fires.days}
    if isinstance(schedule, Once):
        if has_every:
            yield "it would run only once"
    elif is_known_language(tokens):
        has_interval = any(kind == "interval" for kind, _ in readings)
        if not (is_change or has_every or weekdays or has_interval):
            yield "the sentence does not say that the job repeats"
        if not isinstance(schedule, Every):
            weekdays = weekdays or {*_ALL_WEEKDAYS}
            if ("interval", _month_step(actual_months) * MONTH) not in readings:
                months = months or {*_ALL_MONTHS}
    if weekdays not in (None, {day.weekday() for day in fires.days}):
        yield "the days of the week differ from the sentence"
    if months not in (None, actual_months):
        yield "the months differ from the sentence"


def _month_step(months: set[int]) -> int:
    """Return the number of months between fires, or 0 if it varies or there is only one month."""
    steps = {later - earlier for earlier, later in pairwise([*sorted(months), min(months) + 12])}
    return steps.pop() if len(steps) == 1 and len(months) > 1 else 0


def _number_differences(
    tokens: Sequence[str], job: Document, schedule: Schedule, fires: _Fires
) -> Iterator[str]:
    """Compare times, dates, intervals, retries and the timeout."""
    mentions, claims = [*find_mentions(tokens)], _Claims()
    if isinstance(schedule, Every):
        claims.require("this interval", ("interval", schedule.period_us // SECOND_US))
    elif isinstance(schedule, Once):
        claims.require_time(fires.times[0])
        claims.require("this date", ("day", fires.days[0].day))
        claims.facts |= {("month", fires.days[0].month), ("year", fires.days[0].year)}
    else:
        _claim_times(claims, fires.times, {fact for _, facts in mentions for fact in facts})
        _claim_days(claims, fires.days)
    if attempts := job.get("retry_policy", {}).get("max_attempts"):
        claims.require("the retries", ("retries", attempts - 1))
    if "timeout" in job:
        claims.require("the timeout", ("timeout", parse_duration(job["timeout"]) // SECOND_US))
    for mention in mentions:
        if mention.readings.isdisjoint(claims.facts):
            yield f'it does not reflect "{mention.text}"'
    unused = sorted(mentions, key=lambda mention: len(mention.readings))
    for description, alternatives in claims.required:
        if support := next((found for found in unused if found.readings & alternatives), None):
            unused.remove(support)
        else:
            yield f"the sentence does not mention {description}"


def _claim_times(claims: _Claims, times: list[int], mentioned: set[Fact]) -> None:
    """Describe times of day as an interval if the sentence has that interval, else one by one."""
    if len(times) > 1:
        claims.facts.add(("count", len(times)))
    steps = {later - earlier for earlier, later in pairwise(times)}
    step = steps.pop() if len(steps) == 1 else 0
    if not step or ("interval", step) not in mentioned:
        for time in times:
            claims.require_time(time)
        return
    claims.require("this interval", ("interval", step))
    if len(times) < min(DAY // step, 1440) or times[0] >= HOUR:
        claims.require_time(times[0])
        claims.require_time(times[-1], times[-1] + step)
    elif times[0]:
        claims.require(f"minute {times[0] // MINUTE}", ("minute", times[0] // MINUTE))


def _claim_days(claims: _Claims, days: list[date]) -> None:
    weekdays, months = {day.weekday() for day in days}, {day.month for day in days}
    dates = sorted({day.day for day in days})
    has_all_dates = dates[:28] == [*range(1, 29)]
    if len(weekdays) < 7 and has_all_dates:
        claims.facts.add(("interval", WEEK))
    if len(months) < 12:
        claims.facts |= {("interval", YEAR), *(("month", month) for month in months)}
    if has_all_dates:
        if len(weekdays) >= 5:
            claims.facts.add(("interval", DAY))
        # Cron fires on a day of the month or on a day of the week if both are given.
        following = ((day + timedelta(1), later) for day, later in pairwise(days))
        if any(
            day != later and day.weekday() in weekdays and day.month in months
            for day, later in following
        ):
            claims.require("these days")
        return
    claims.facts.add(("interval", _month_step(months) * MONTH))
    gap = timedelta(7 if len(weekdays) == 1 else 1)
    if len(dates) > 1 and all((day + gap).month != day.month for day in days):
        claims.require("the end of the month", ("day", -1))
    elif len(weekdays) == 1 and dates == [*range(dates[0], dates[0] + 7)] and dates[0] % 7 == 1:
        claims.require("this week of the month", ("nth", dates[-1] // 7))
    else:
        for number in dates:
            claims.require(f"day {number} of the month", ("day", number))


def _grammar_differences(draft: Draft, job: Document, fires: _Fires, now: Instant) -> Iterator[str]:
    """Require that the words which the grammar does not know add something to what it does."""
    if not (draft.partial and draft.partial["schedule"]):
        return
    timezone = draft.partial["timezone"]
    understood = _sample(parse_schedule(draft.partial["schedule"]), timezone, now)
    if understood.days and {day.weekday() for day in fires.days}.isdisjoint(
        day.weekday() for day in understood.days
    ):
        yield "it contradicts the part of the sentence that Chronos understood"
    if fires == understood and job["timezone"] == timezone and _OPTIONS.isdisjoint(job):
        yield f'it ignores "{", ".join(draft.partial["unused"])}"'
