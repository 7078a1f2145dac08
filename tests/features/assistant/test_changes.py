"""Tests for sentences that change an existing job."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import httpx
import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from app.features.assistant.change_checks import REPLACE_TIMES
from app.features.assistant.schedule_changes import change_schedule, check_replacement
from engine.core.clock import DAY_US, from_datetime
from engine.timing.dialects import Dialect, canonical
from engine.timing.fields import parse_fields
from engine.timing.parse import Timing, schedule_of
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from tests.kit.features.assistant import JOBS, URL, say

NOW = from_datetime(datetime(2027, 1, 4, tzinfo=UTC))  # a Monday
JOB_ID = "job_1"


def changed(schedule: str, phrase: str, dialect: str = "debian") -> str:
    timing = Timing(schedule, dialect=Dialect(dialect))
    parsed, after = change_schedule(phrase, timing, JOB_ID, NOW)
    assert after == dialect
    return parsed.schedule


@pytest.mark.parametrize(
    ("before", "phrase", "after"),
    [
        ("*/15 * * * *", "weekdays only", "*/15 * * * 1-5"),
        ("0 9 * * 1-5", "saturdays", "0 9 * * 6"),
        ("0 9 * * 1", "saturday", "0 9 * * 6"),
        ("0 9 * * *", f"march, {REPLACE_TIMES}", "0 9 * 3 *"),
        ("0 9 * * *", "half past every hour", "30 * * * *"),
        ("0 9 * * 1-5", "daily", "0 9 * * *"),
        ("0 9 * * 1-5", "skip fridays", "0 9 * * 1-4"),
        ("0 9 * * *", "skip sundays", "0 9 * * 1-6"),
        ("0 9 * 6-8 1", "skip july", "0 9 * 6,8 1"),
        ("0 9 * * 1-5", "only in march", "0 9 * 3 1-5"),
        ("0 8 1 * *", "the 15th", "0 8 15 * *"),
        ("0 8 1 1,7 *", "the last day of the month", "0 8 L 1,7 *"),
        ("0 8 1 1,7 *", "the 15th of every month", "0 8 15 * *"),
        ("0 8 1 1,7 *", "the first monday at 9am", "0 9 * 1,7 MON#1"),
        ("@yearly", "daily, January to December", "0 0 * * *"),
        ("0 3 1 * *", "hourly, every day", "0 * * * *"),
        ("0 9 * * 1", "March 5, every year", "0 9 5 3 *"),
        ("0 9 * * 1", "5:30, 5:30 pm", "30 17 * * 1"),
        ("@at 2027-02-01T09:00:00Z", "friday at 5pm, once", "@at 2027-01-08T17:00:00Z"),
        ("@at 2027-02-01T09:00:00Z", "every friday at 5pm", "0 17 * * 5"),
        ("0 9 * * 1; 0 17 * * 5", "10am", "0 10 * * 1; 0 10 * * 5"),
        ("0 9 * * *; 30 17 * * *", "weekends", "0 9 * * 0,6; 30 17 * * 0,6"),
        ("0 6,18 * * 1", "7am and 7pm", "0 7,19 * * 1"),
        ("0 6,18 * * 1", f"7am, {REPLACE_TIMES}", "0 7 * * 1"),
        ("0 6,18 * * 1", "once a day at 7am", "0 7 * * 1"),
        ("0 6,18 * * 1", "half past", "30 6,18 * * 1"),
        ("30 0 9 * * *", "10am", "30 0 10 * * *"),
        ("*/10 * * * * *", "every 5 minutes", "*/5 * * * *"),
        ("*/5 9-17 * * 1-5", "every 10 minutes", "*/10 9-17 * * 1-5"),
        ("*/5 9-17 * * 1-5", "hourly, from 0:00 to 23:59", "0 * * * 1-5"),
        ("0 9 * * 1-5", "every 15 minutes", "*/15 * * * 1-5"),
        ("H * * * *", "every 2 hours", "H */2 * * *"),
        ("H H(1-4) * * *", "sundays", "H H(1-4) * * 0"),
        ("@weekly", "5am", "0 5 * * 0"),
        ("@hourly", "weekdays", "0 * * * 1-5"),
        ("@every 10m", "every 7 minutes", "@every 420s"),
        ("@every 10m", "every 5 minutes", "*/5 * * * *"),
        ("@every 10m", "until 2027-03-01", "@every 10m"),
        ("@manually", "daily at 5am", "0 5 * * *"),
        ("0 9 * * 1", "manually", "@manually"),
        ("0 9 * * 1", "0 7 * * *", "0 7 * * *"),
        ("0 9 * * 1", "tomorrow at 9am, once", "@at 2027-01-05T09:00:00Z"),
        ("0 2 * * *", "3am on saturdays only", "0 3 * * 6"),
        ("0 2 * * *", "3am every saturday", "0 3 * * 6"),
        ("0 2 * * *", f"3am on saturdays, {REPLACE_TIMES}", "0 3 * * 6"),
        ("0 2 * * 1-5", "3am on saturdays", "0 3 * * 6"),
        (
            "0 2 * * *",
            "Mon-Fri at 9am and weekends at 10am in one job",
            "0 9 * * 1-5; 0 10 * * 0,6",
        ),
        ("0 10 * * 2#2", "the third day of the month", "0 10 3 * *"),
        ("0 10 * * 2#2", "the third tuesday", "0 10 * * TUE#3"),
        ("45 23 * * 5", "midnight, on the same day", "0 0 * * 5"),
        ("45 23 * * 5", "saturday at 0:00", "0 0 * * 6"),
        ("45 23 * * *", "midnight", "0 0 * * *"),
        ("45 23 * * 5", "10:30, 10:30 pm", "30 22 * * 5"),
        ("45 23 * * 5", "10:30, 10:30 am", "30 10 * * 5"),
        ("0 9 * * 5", "10:30", "30 10 * * 5"),
        ("@at 2027-02-01T09:00:00Z", "3pm", "@at 2027-02-01T15:00:00Z"),
        ("@at 2027-02-01T09:00:00Z", "January 20", "@at 2027-01-20T09:00:00Z"),
        ("@at 2027-02-01T09:00:00Z", "January 20 at 3pm", "@at 2027-01-20T15:00:00Z"),
        ("@at 2027-02-01T09:00:00Z", "every January 20 at 3pm", "0 15 20 1 *"),
        ("@at 2027-02-01T09:00:00Z", "half an hour later", "@at 2027-02-01T09:30:00Z"),
        ("30 9 * * 1-5", "45 minutes later", "15 10 * * 1-5"),
        ("20 5 3 * * *", "earlier by two hours", "20 5 1 * * *"),
        ("H 4 * * *", "2 hours later", "H 6 * * *"),
        ("0 * * * *", "10 mins later", "10 * * * *"),
        ("0,30 9 L * *", "40 minutes later", "40 9 L * *; 10 10 L * *"),
        ("0 9 * * 1-5; 30 11 * * 6,0", "30 minutes later", "30 9 * * 1-5; 0 12 * * 6,0"),
        ("30 9 * * 1-5", "also on saturdays", "30 9 * * 1-5,6"),
        ("30 9 * * 1-5", "also run on saturdays at 11am", "30 9 * * 1-5; 0 11 * * 6"),
        ("0 6,18 * * *", "also at noon", "0 6,12,18 * * *"),
        ("0 0 1 * *", "add saturdays", "0 0 1 * *; 0 0 * * 6"),
    ],
)
def test_a_change_keeps_what_it_does_not_mention(before: str, phrase: str, after: str) -> None:
    assert changed(before, phrase) == after


@pytest.mark.parametrize(
    ("dialect", "before", "phrase", "after"),
    [
        ("quartz", "0 0 6 ? * 2 2030", "7am", "0 0 7 ? * 2 2030"),
        ("quartz", "0 0 6 1 * ?", "weekdays", "0 0 6 ? * MON-FRI"),
        ("quartz", "0 0 6 ? * 2-6", "skip mondays", "0 0 6 ? * TUE-FRI"),
        ("quartz", "0 0 6 1 * ?", "the last friday of the month", "0 0 6 ? * FRIL"),
        ("aws", "cron(15 10 ? * 2 *)", "the 15th of each month", "cron(15 10 15 * ? *)"),
        ("aws", "rate(5 minutes)", "daily at 5am", "0 5 * * ? *"),
        ("quartz", "0 0 6 ? * 2-6", "also on saturdays", "0 0 6 ? * 2-6,SAT"),
        ("aws", "cron(15 10 ? * 2 *)", "an hour later", "cron(15 11 ? * 2 *)"),
        ("kubernetes", "@daily", "saturdays", "0 0 * * 6"),
    ],
)
def test_a_change_keeps_the_dialect(dialect: str, before: str, phrase: str, after: str) -> None:
    assert changed(before, phrase, dialect) == after


@pytest.mark.parametrize(
    ("before", "phrase"),
    [
        ("0 6,18 * * *", "7am"),
        ("0 6 * * *; 30 18 * * *", "7am"),
        ("*/15 * * * *", "7am"),
        ("*/15 * * * *", "daily"),
        ("*/15 * * * *", "half past"),
        ("0 9 * * *", "twice a day"),
        ("0 9 * * *", "weekly"),
        ("0 9 * * *", "tomorrow at 9am"),
        ("0 9 * * *", "also on saturdays"),
        ("0 9 * * *", "the archive every night at 2am"),
        ("0 9 * * 1; 0 17 * * 5", "saturdays"),
        ("0 9 1 * *", "skip sundays"),
        ("0 9 1 2 *", "the 30th"),
        ("0 9 * * 1-5", "every 7 minutes"),
        ("0 9-17 * * *", "every 2 hours"),
        ("@every 7m", "weekdays"),
        ("@every 10m", "7am"),
        ("@manually", "weekdays"),
        ("@at 2027-02-01T23:00:00Z", "midnight"),
        ("@at 2027-01-04T01:00:00Z", "2 hours earlier"),
        ("@every 10m", "3 minutes later"),
        ("@every 10m", "also at 9am"),
        ("0 9 * * 1-5", "also on saturdays and at 5pm"),
        ("@at 2027-02-01T09:00:00Z", "friday at 5pm"),
        ("0 9 * * 1-5", "March 5"),
        ("0 3 1 * *", "hourly"),
        ("0 3 1 * *", "weekdays only"),
        ("@yearly", "daily"),
        ("0 9 * * 1", "tuesday from monday"),
        ("0 9 1 * *", "the 15th from the 1st"),
        ("0 9 * * 1-5", "saturday"),
        ("0 9 1 * *", "friday"),
        ("*/15 * * * *", "once a day"),
        ("0 6 1 2,5,8,11 *", "quarterly on the 15th"),
        ("0 2 * * *", "every 12 hours"),
        ("0 9 * * 1,6", "weekdays only"),
        ("0 9 * 3 MON#1", "daily"),
    ],
)
def test_a_change_that_would_lose_something_asks(before: str, phrase: str) -> None:
    with pytest.raises(UnclearPhrase):
        changed(before, phrase)


@pytest.mark.parametrize("interval", ["10m", "20s", "1h"])
def test_an_interval_keeps_its_times_on_the_chosen_days(interval: str) -> None:
    before = schedule_of(Timing(f"@every {interval}"), JOB_ID)
    after = schedule_of(Timing(changed(f"@every {interval}", "mondays")), JOB_ID)
    monday = before.between(NOW - 1, NOW + DAY_US - 1, 5_000)
    assert after.between(NOW - 1, NOW + 7 * DAY_US - 1, 5_000) == monday


@given(
    fields=st.tuples(
        st.sampled_from(["", "30", "*/20", "H"]),
        st.sampled_from(["0", "45", "*/15", "H", "5,35"]),
        st.sampled_from(["9", "*", "6,18", "9-17", "*/4", "H(1-4)"]),
        st.sampled_from(["*", "1", "L", "*/2", "10-20"]),
        st.sampled_from(["*", "3", "1,7", "JUN-AUG"]),
        st.sampled_from(["*", "1-5", "SAT", "MON#2", "H"]),
    ),
    days=st.sampled_from(["weekdays", "sundays", "the 15th", "every day", "the first monday"]),
    times=st.sampled_from(["7am", "6:15pm", "8am and 8pm", "noon", "midnight"]),
)
def test_days_and_times_change_independently(
    fields: tuple[str, ...], days: str, times: str
) -> None:
    assume(fields[4] == "*" or days.startswith("the"))  # otherwise it asks for the months
    schedule = " ".join(fields).strip()
    before, other_days, other_times = (
        parse_fields(canonical(Dialect.DEBIAN, text, JOB_ID))
        for text in (
            schedule,
            changed(schedule, f"{days}, {REPLACE_TIMES}"),
            changed(schedule, f"{times}, {REPLACE_TIMES}, on the same day"),
        )
    )
    for name in ("seconds", "minutes", "hours", "months"):
        assert getattr(other_days, name) == getattr(before, name)
    assert (other_times.days, other_times.months) == (before.days, before.months)


def test_a_schedule_from_a_model_must_not_drop_days_or_times() -> None:
    assert not check_replacement("0 2 * * *", Timing("0 6 * * *"))
    assert check_replacement("0 2 * * *", Timing("0 6 * * 1-5"))
    assert check_replacement("0 0 * * 6", Timing("0 6 * * 1-5"))


async def test_other_fields_are_changed_and_kept(client: httpx.AsyncClient) -> None:
    job = {"name": "orders", "namespace": "shop", "schedule": "0 9 * * 1-5"}
    job |= {"timezone": "Asia/Tokyo", "ends_at": "2098-01-01T00:00:00Z"}
    assert (await client.post(JOBS, json=job | {"webhook": {"url": URL}})).is_success
    await client.post("/api/v1/calendars", json={"name": "de", "country": "DE"})
    for sentence, field, after in (
        ("move shop/orders to saturdays", "schedule", "0 9 * * 6"),
        ("move orders to 5am in namespace shop", "schedule", "0 5 * * 1-5"),
        ("change shop/orders to run every day", "schedule", "0 9 * * *"),
        ("set timeout of shop/orders to 7 minutes", "timeout", "7m"),
        ("change shop/orders timezone to PST", "timezone", "America/Los_Angeles"),
        ("change the time zone of shop/orders to UTC", "timezone", "UTC"),
        ("change shop/orders to skip holidays", "calendar", "de"),
        ("change shop/orders to only run on mondays", "schedule", "0 9 * * 1"),
    ):
        parsed = await say(client, sentence, timezone="Europe/Berlin")
        assert not parsed["message"], sentence
        differences = parsed["plan"]["differences"]
        assert [(item["field"], item["after"]) for item in differences] == [(field, after)]
    for sentence, question in (
        ("move orders to 5am", "no job default/orders; did you mean shop/orders?"),
        ("move ordres to 5am", "did you mean shop/orders?"),
        ("move shop/orders to 5am, call it sales", "cannot change a job's name"),
        ("move shop/orders from monday to tuesday", "give only the new schedule"),
        ("move shop/orders to 10am for 2 weeks", "a change applies at once"),
        ("move shop/orders to 10am starting monday", "a change applies at once"),
        ("change shop/orders", "what should change"),
        ("change shop/orders to saturdays too", '"also on Saturdays"'),
        ("move shop/orders back 1 hour", '"30 minutes later"'),
    ):
        parsed = await say(client, sentence)
        assert question in parsed["message"]
        assert (parsed["schedule"], parsed["plan"], parsed["confidence"]) == (None, None, 0)


async def test_the_rule_for_closed_days_changes_only_if_needed(client: httpx.AsyncClient) -> None:
    await client.post("/api/v1/calendars", json={"name": "de", "country": "DE"})
    job = {"name": "pay", "schedule": "0 9 * * 1-5", "calendar": "de", "on_closed": "next"}
    assert (await client.post(JOBS, json=job | {"webhook": {"url": URL}})).is_success
    for phrase, rule in (
        ("the 15th of each month", None),
        ("skip holidays", "skip"),
        ("the last business day of the month", "previous"),
    ):
        document = (await say(client, f"change pay to {phrase}"))["plan"]["document"]
        assert document.get("on_closed") == rule


async def test_days_that_the_calendar_closes_cannot_be_added(client: httpx.AsyncClient) -> None:
    calendar = {"name": "office", "weekend": ["SAT", "SUN"]}
    assert (await client.post("/api/v1/calendars", json=calendar)).is_success
    job = {"name": "pay", "schedule": "0 9 * * 1-4", "calendar": "office", "webhook": {"url": URL}}
    assert (await client.post(JOBS, json=job)).is_success
    closed = await say(client, "change pay to also run on Saturdays")
    assert (closed["plan"], "calendar office is closed" in closed["message"]) == (None, True)
    for phrase in ("also run on Fridays", "10am"):
        assert (await say(client, f"change pay to {phrase}"))["plan"]["allowed"]


async def test_a_job_that_would_never_run_leads_to_a_question(client: httpx.AsyncClient) -> None:
    tomorrow = datetime.fromisoformat((await say(client, "daily"))["preview"]["next"][1]["utc"])
    end, later = tomorrow + timedelta(days=7), tomorrow + timedelta(days=180)
    job = {"name": "ending", "schedule": "0 5 * * *", "ends_at": end.isoformat()}
    assert (await client.post(JOBS, json=job | {"webhook": {"url": URL}})).is_success
    for sentence in (
        f"change ending to only in {later:%B}",
        f"change ending to 0 5 * {later.month} *",
        f"call {URL} every day at 5am in {later:%B} until {end:%Y-%m-%d}",
    ):
        parsed = await say(client, sentence)
        assert "would never run" in parsed["message"], sentence
        assert (parsed["schedule"], parsed["preview"], parsed["plan"]) == (None, None, None)
    for phrase in (f"only in {tomorrow:%B}", "run on demand"):
        assert (await say(client, f"change ending to {phrase}"))["plan"]["allowed"]


@pytest.mark.parametrize("words", ["until Fridays", "starting Mondays", "and stop on Sundays"])
async def test_a_plural_weekday_is_not_a_date(client: httpx.AsyncClient, words: str) -> None:
    parsed = await say(client, f"call {URL} every day at 9am {words}")
    assert "is not a single date" in parsed["message"]
