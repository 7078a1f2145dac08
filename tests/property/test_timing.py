"""Property tests for schedules in any time zone, against simple reference models."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta
from typing import get_args
from zoneinfo import ZoneInfo, available_timezones

import pytest
from cronsim import CronSim, CronSimError
from hypothesis import assume, example, given
from hypothesis import strategies as st

from engine.core.durations import format_duration, parse_duration
from engine.core.errors import InvalidDocument
from engine.timing.cron import Cron, DstPolicy
from engine.timing.dialects import Dialect
from engine.timing.explain import explain
from engine.timing.misfire import MisfirePolicy, split_missed
from engine.timing.parse import Timing, parse_schedule, schedule_of
from engine.timing.schedule import Schedule
from engine.timing.zones import find_zone

SECOND_US = 1_000_000
DAY_US = 86_400 * SECOND_US
ZONES = (
    *("UTC", "Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "America/Havana"),
    *("America/Santiago", "Africa/Casablanca", "Asia/Kathmandu", "Pacific/Apia", "Asia/Tehran"),
)
GAPS_AT_MIDNIGHT = {"Africa/Casablanca", "America/Havana", "America/Santiago", "Asia/Tehran"}
LOSES_FIRES = {"Australia/Lord_Howe", "Pacific/Apia"}  # half-hour change; skipped day
PEER_ZONES = tuple(zone for zone in ZONES if zone not in LOSES_FIRES)
CHANGING = tuple(zone for zone in PEER_ZONES if zone not in ("UTC", "Asia/Kathmandu"))
EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def fixed(low: int, high: int) -> st.SearchStrategy[str]:
    """Return a strategy for cron fields that do not start with `*`."""
    value = st.integers(low, high)
    span = st.tuples(value, value).map(lambda pair: f"{min(pair)}-{max(pair)}")
    stepped = st.tuples(span, st.integers(1, high)).map(lambda pair: f"{pair[0]}/{pair[1]}")
    listed = st.lists(value.map(str) | span, min_size=1, max_size=4).map(",".join)
    return listed | stepped


def field(low: int, high: int) -> st.SearchStrategy[str]:
    return st.just("*") | fixed(low, high) | st.integers(1, high).map(lambda step: f"*/{step}")


DAYS = (field(1, 31), field(1, 12), field(0, 7))
FIVE = st.tuples(field(0, 59), field(0, 23), *DAYS).map(" ".join)
FIXED = st.tuples(fixed(0, 59), fixed(0, 23), *DAYS).map(" ".join)
SIX = st.tuples(field(0, 59), FIVE).map(" ".join)
EXPRESSIONS = FIVE | SIX
PERIODS = st.integers(1, 10**7).map(lambda seconds: f"@every {seconds}s")
INSTANTS = st.integers(0, 4_000_000_000 * SECOND_US)
RECENT = st.integers(1_000_000_000, 2_500_000_000)  # seconds: 2001 to 2049


def schedule_or_reject(text: str, zone: str = "UTC") -> Schedule:
    try:
        return parse_schedule(text, zone)
    except InvalidDocument as error:
        assume("never fires" not in str(error))
        raise


@given(EXPRESSIONS | PERIODS, st.sampled_from(ZONES), INSTANTS)
def test_the_next_fire_is_later_and_nothing_lies_between(text: str, zone: str, now: int) -> None:
    schedule = schedule_or_reject(text, zone)
    fire = schedule.next_after(now)
    assert fire is not None
    assert fire > now
    assert fire % SECOND_US == 0
    assert schedule.next_after(fire - 1) == fire
    assert schedule.next_after((now + fire) // 2) == fire


@given(EXPRESSIONS | PERIODS, st.sampled_from(ZONES), INSTANTS, st.integers(0, 40 * DAY_US))
def test_between_equals_repeated_next_after(text: str, zone: str, start: int, length: int) -> None:
    schedule = schedule_or_reject(text, zone)
    expected: list[int] = []
    fire = schedule.next_after(start)
    while fire is not None and fire <= start + length and len(expected) < 500:
        expected.append(fire)
        fire = schedule.next_after(fire)
    assert schedule.between(start, start + length, 500) == expected


@given(EXPRESSIONS, st.sampled_from(CHANGING), st.integers(0, 10_000), st.integers(0, 3 * DAY_US))
def test_count_equals_the_number_of_fire_times(
    text: str, zone: str, number: int, before: int
) -> None:
    schedule = schedule_or_reject(text, zone)
    assert isinstance(schedule, Cron)
    changes = find_zone(zone).table.starts[1:-1]
    start = changes[number % len(changes)] * SECOND_US - before
    for length in (before // 2, before, before + 3600 * SECOND_US, 90 * DAY_US):
        fires = schedule.between(start, start + length, 20_000)
        end = fires[-1] if len(fires) == 20_000 else start + length
        assert schedule.count(start, end) == len(fires)


def field_matches(terms: str, value: int, low: int, high: int) -> bool:
    """Return whether a cron field matches a value. This is the reference implementation."""
    for term in terms.split(","):
        span, _, step = term.partition("/")
        first, _, last = span.partition("-")
        start, end = (low, high) if span == "*" else (int(first), int(last or first))
        if start <= value <= end and (value - start) % int(step or 1) == 0:
            return True
    return False


def is_fire(parts: list[str], moment: datetime) -> bool:
    """Whether a five-field expression matches a wall-clock minute, by Debian's rules."""
    minute, hour, day, month, weekday = parts
    by_day = field_matches(day, moment.day, 1, 31)
    number = moment.isoweekday() % 7
    by_weekday = field_matches(weekday, number, 0, 7) or (
        number == 0 and field_matches(weekday, 7, 0, 7)
    )
    is_either = day[0] != "*" and weekday[0] != "*"
    return (
        field_matches(minute, moment.minute, 0, 59)
        and field_matches(hour, moment.hour, 0, 23)
        and field_matches(month, moment.month, 1, 12)
        and (by_day or by_weekday if is_either else by_day and by_weekday)
    )


@given(FIVE, RECENT)
def test_fire_times_match_a_minute_by_minute_scan_in_utc(text: str, start: int) -> None:
    schedule = schedule_or_reject(text)
    parts = text.split()
    first = start // 60 * 60 + 60
    walked = [
        instant
        for instant in range(first, first + 2 * 86_400, 60)
        if is_fire(parts, EPOCH + timedelta(seconds=instant))
    ]
    fires = schedule.between(start * SECOND_US, (first + 2 * 86_400 - 60) * SECOND_US)
    assert [fire // SECOND_US for fire in fires] == walked


@given(FIVE, st.sampled_from(PEER_ZONES), RECENT)
@example("30 2 * * *", "Europe/Berlin", 1_774_740_000)
@example("30 2 * * *", "Europe/Berlin", 1_792_882_800)
@example("*/5 * * * *", "America/New_York", 1_793_512_000)
def test_cronsim_agrees_outside_its_known_differences(text: str, zone: str, start: int) -> None:
    assert_agrees_with_cronsim(text, zone, start)


@given(FIVE, st.sampled_from(CHANGING), st.integers(0, 10_000), st.integers(0, 30 * 3600))
def test_cronsim_agrees_around_each_change_of_offset(
    text: str, zone: str, number: int, before: int
) -> None:
    changes = [at for at in find_zone(zone).table.starts if 1_000_000_000 < at < 2_500_000_000]
    assert_agrees_with_cronsim(text, zone, changes[number % len(changes)] - before + 3600)


def assert_agrees_with_cronsim(text: str, zone: str, start: int) -> None:
    schedule = schedule_or_reject(text, zone)
    # cronsim treats a step over a single-value range as a-max/n.
    assume(not re.search(r"(?:^| )(\d+)-\1/", text))
    # cronsim drops or adds fire times of a wildcard job if a gap starts at midnight.
    is_wildcard = "*" in {part[0] for part in text.split()[:2]}
    assume(not (is_wildcard and zone in GAPS_AT_MIDNIGHT))
    # If it starts in the second pass of a repeated hour, cronsim does not know what ran in the
    # first.
    assume(datetime.fromtimestamp(start, ZoneInfo(zone)).fold == 0)
    try:
        peer = CronSim(text, datetime.fromtimestamp(start, ZoneInfo(zone)))
    except CronSimError:
        pytest.fail(f"cronsim refuses {text}")
    fire: int | None = start * SECOND_US
    for _ in range(5):
        try:
            expected = next(peer)
        except StopIteration:
            return  # cronsim gives up if the next fire time is years away
        assert fire is not None
        fire = schedule.next_after(fire)
        assert fire is not None
        assert datetime.fromtimestamp(fire // SECOND_US, UTC) == expected.astimezone(UTC)


@given(FIXED | st.tuples(field(0, 59), FIXED).map(" ".join), st.sampled_from(ZONES), INSTANTS)
def test_a_fixed_time_job_runs_each_wall_time_at_most_once(text: str, zone: str, now: int) -> None:
    schedule = schedule_or_reject(text, zone)
    fires = schedule.between(now, now + 400 * DAY_US, 200)
    walls = [datetime.fromtimestamp(fire // SECOND_US, ZoneInfo(zone)) for fire in fires]
    stamps = [wall.replace(tzinfo=None, fold=0) for wall in walls]
    assert len(set(stamps)) == len(stamps)


@given(
    FIVE | PERIODS,
    st.sampled_from(ZONES),
    INSTANTS,
    st.integers(0, DAY_US),  # keeps a 1 s period below the limit of `between`
    st.sampled_from(get_args(MisfirePolicy)),
    st.integers(1, 5),
    st.integers(0, 300 * SECOND_US),
)
def test_each_missed_fire_time_is_run_or_skipped(
    text: str, zone: str, start: int, length: int, policy: MisfirePolicy, limit: int, grace_us: int
) -> None:
    schedule = schedule_or_reject(text, zone)
    first = schedule.next_after(start)
    assert first is not None
    now = first + length
    missed = split_missed(schedule, first, now, policy, limit, grace_us)
    due = schedule.between(first - 1, now)
    late = [fire for fire in due if now - fire > grace_us]
    kept = {"ignore": 0, "execute_one": 1, "execute_all": limit}[policy]
    assert list(missed.run) == due[max(0, len(late) - kept) :]
    skipped = due[: max(0, len(late) - kept)]
    assert missed.skipped == len(skipped)
    assert missed.skipped_to == (skipped[-1] if skipped else None)
    assert missed.next_fire == schedule.next_after(now)


DST = st.sampled_from(DstPolicy)
TIMINGS = st.builds(
    Timing,
    text=EXPRESSIONS | PERIODS | st.sampled_from(["@daily", "@at 2031-05-01T00:00:00Z"]),
    timezone=st.sampled_from(ZONES),
    dst=DST,
    dialect=st.just(Dialect.DEBIAN),
    starts_us=st.none() | INSTANTS,
    ends_us=st.none(),
)
NEAR = st.tuples(st.integers(0, 10_000), st.integers(-2 * DAY_US, 2 * DAY_US))


def near_a_change(zone: str, position: tuple[int, int]) -> int:
    """Return an instant within two days of one of the zone's offset changes, if any."""
    changes = find_zone(zone).table.starts[1:-1] or (1_800_000_000,)
    return changes[position[0] % len(changes)] * SECOND_US + position[1]


def timing_or_reject(timing: Timing, key: str = "job_1") -> Schedule:
    try:
        return schedule_of(timing, key)
    except InvalidDocument as error:
        assume("fire" not in str(error))
        raise


@given(TIMINGS, NEAR)
def test_previous_is_the_inverse_of_next(timing: Timing, place: tuple[int, int]) -> None:
    schedule = timing_or_reject(timing)
    now = near_a_change(timing.timezone, place)
    fire = schedule.next_after(now)
    before = schedule.last_before(now + 1)
    assert before is None or before <= now
    if fire is not None:
        assert fire > now
        assert schedule.last_before(fire) == before
        assert schedule.last_before(fire + 1) == fire
    if before is not None:
        assert schedule.next_after(before - 1) == before
        assert schedule.next_after(before) == fire


@given(TIMINGS, NEAR, st.integers(0, 3 * DAY_US))
def test_count_equals_the_number_of_fire_times_under_every_dst_policy(
    timing: Timing, place: tuple[int, int], length: int
) -> None:
    schedule = timing_or_reject(timing)
    start = near_a_change(timing.timezone, place)
    fires = schedule.between(start, start + length, 20_000)
    end = fires[-1] if len(fires) == 20_000 else start + length
    assert schedule.count(start, end) == len(fires)
    assert sorted(set(fires)) == fires


@pytest.mark.slow
@given(FIVE | FIXED, st.sampled_from(CHANGING), NEAR, st.sampled_from(["skip", "shift", "both"]))
def test_fire_times_match_a_minute_by_minute_scan_in_any_zone(
    text: str, zone: str, place: tuple[int, int], policy: str
) -> None:
    assume(all(change % 60 == 0 for change in find_zone(zone).table.starts[1:-1]))
    schedule = timing_or_reject(Timing(text=text, timezone=zone, dst=DstPolicy(policy)))
    start = near_a_change(zone, place) // SECOND_US
    end = start + 86_400
    walked = sorted(at for at in walk(text, zone, start, policy) if start < at <= end)
    fires = schedule.between(start * SECOND_US, end * SECOND_US)
    assert [fire // SECOND_US for fire in fires] == walked


def walk(text: str, zone: str, start: int, policy: str) -> set[int]:
    """Return reference fire times by applying the DST policy to every wall-clock minute."""
    parts, info, fires = text.split(), ZoneInfo(zone), set()
    first = datetime.fromtimestamp(start // 60 * 60, UTC).replace(tzinfo=None)
    for minute in range(-26 * 60, 50 * 60):
        wall = first + timedelta(minutes=minute)
        if not is_fire(parts, wall):
            continue
        once, repeated = (wall.replace(tzinfo=info, fold=fold) for fold in (0, 1))
        exists = once.astimezone(UTC).astimezone(info).replace(tzinfo=None) == wall
        # For a nonexistent time, `zoneinfo` uses the offset before the gap.
        if exists or policy == "shift":
            fires.add(int(once.timestamp()))
        if exists and policy == "both":
            fires.add(int(repeated.timestamp()))
    return fires


@given(EXPRESSIONS | PERIODS)
def test_whatever_parses_can_be_explained(text: str) -> None:
    schedule_or_reject(text)
    explanation = explain(Timing(text=text))
    assert explanation[0].isupper()
    assert "  " not in explanation


@given(st.text(max_size=40) | st.text("0123456789*/-,LWH#?@ ", max_size=20))
def test_any_text_is_a_schedule_or_an_error_for_the_schedule_field(text: str) -> None:
    try:
        parse_schedule(text)
    except InvalidDocument as error:
        fields = {problem.field for problem in error.problems}
    else:
        fields = {"schedule"}
        assert explain(Timing(text=text))
    assert fields == {"schedule"}


@given(st.text(min_size=1), st.sampled_from(["H H * * *", "H/15 * H * H", "H(0-9) 2 * * *"]))
def test_a_hashed_field_depends_only_on_the_key(key: str, text: str) -> None:
    first, second = parse_schedule(text, "UTC", key), parse_schedule(text, "UTC", key)
    assert first.between(0, 30 * DAY_US) == second.between(0, 30 * DAY_US)


@given(st.integers(0, 3_000_000_000 * SECOND_US))
def test_a_duration_round_trips_through_formatting(duration_us: int) -> None:
    assert parse_duration(format_duration(duration_us)) == duration_us


ALL_ZONES = sorted(available_timezones() - {"localtime", "posixrules", "Factory"})


@pytest.mark.slow
@pytest.mark.parametrize("dst", list(DstPolicy))
def test_previous_is_the_inverse_of_next_at_changes_of_every_zone(dst: DstPolicy) -> None:
    """Covers each zone's latest and largest changes: half an hour, midnight, a whole day."""
    texts = ("30 2 * * *", "*/20 0-3 * * *", "0 0 * * *", "59 23 28-31 * *")
    for zone in ALL_ZONES:
        table = find_zone(zone).table
        changes = [
            (abs(after - before), at)
            for at, before, after in zip(
                table.starts[1:], table.offsets, table.offsets[1:], strict=False
            )
        ]
        for _, change in [*changes[-2:], *sorted(changes)[-2:]]:
            start, end = ((change + hours * 3600) * SECOND_US for hours in (-26, 27))
            for text in texts:
                schedule = schedule_of(Timing(text=text, timezone=zone, dst=dst))
                fires = schedule.between(start, end)
                back, at = [], schedule.last_before(end + 1)
                while at is not None and at > start:
                    back.append(at)
                    at = schedule.last_before(at)
                assert back[::-1] == fires, (zone, change, text)
                assert schedule.count(start, end) == len(fires), (zone, change, text)
