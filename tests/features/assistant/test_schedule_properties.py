"""Property tests of the schedule grammar, on seeded random schedules written in varied English."""

from __future__ import annotations

import calendar
from contextlib import suppress
from random import Random

import pytest

from engine.core.clock import SECOND_US
from engine.timing.parse import parse_schedule
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.phrases import parse_schedule_phrase
from tests.kit.features.schedule_phrases import DAYS, NOW, clock, fires, listed, ordinal

EXAMPLES = 300
NTH = ("first", "second", "third", "fourth")
ZONES = {"": "", "Berlin time": "Europe/Berlin", "PST": "America/Los_Angeles", "UTC+3": "Etc/GMT-3"}
TASKS = ("", "", "please run it", "back up the database", "send the sales report")
TIMING_PHRASES = (
    *("on Tuesdays", "on the 29th", "in November", "at 4:17am", "every 13 minutes", "tomorrow"),
    *("except Thursdays", "except in June", "except holidays", "from 1:00 am to 1:59 am"),
    *("Tokyo time", "until 2029-01-05", "starting next Monday", "every 4 months", "just once"),
    *("11 times a day", "every other week", "unless it rains", "not", "or", "to", "until"),
    *("except", "other", "17", "in winter", "before noon", "sometimes", "at dawn", "if needed"),
)
MODIFIERS = """
    excl excl. exc ex avoiding ignoring omitting barring bar sans minus less w/o besides
    dropping discounting sparing nto nt dont nver exept xcept skiping bi semi tri demi multi alt
    frist fisrt lsat lst secnd thrid forth fith nxt prev twise trice twic thrise dbl double triple
    noonish latish nearly roughly approx almost amost circa abt arnd rarely seldom mostly usualy
    certain select various specific alternative staggered off non pre post-lunch til b4 aftr befor
    Pacific Eastern Central Mountain Berlin Tokyo NYC WIB Kiev Eastren mornign evning nites wknds
    tth dienstags lundi sauf ausser excepto zweimal hourley horly anually qtrly fortnitely
"""
UNKNOWN_WORD_TASKS = (
    *("sync data", "run payroll", "send the invoices", "back up the wiki", "feed the moths"),
    *("backup", "clean up", "run", "send the weekly report", "database backup"),
)
SCHEDULES = (
    *("weekends at 9am", "on sundays at 9am", "every monday at 9am", "weekly on friday at 9am"),
    *("monthly", "daily", "daily at 9am", "every day", "at 9am", "at 9am on weekdays", "hourly"),
    *("every 10 minutes", "fridays of the month at 9am", "on the 1st at 9am", "tomorrow at 9am"),
)


def times(random: Random) -> tuple[str, str]:
    """Return the minute and hour fields of a schedule, and their description."""
    minute, first = random.choice([0, 0, 5, 15, 30, 45]), random.randrange(2, 12)
    last, step = first + random.randrange(4, 12), random.choice([2, 3, 4])
    hours, minutes = sorted(random.sample(range(24), random.randint(1, 3))), random.choice([5, 20])
    start, to = clock(random, first, 0), random.choice(["to", "until", "through", "-"])
    at = f"at {listed(random, [clock(random, hour, minute) for hour in hours])}"
    return random.choice(
        [
            *3 * [(f"{minute} {','.join(map(str, hours))}", at)],
            (f"*/{minutes} *", f"{random.choice(['every', 'each'])} {minutes} mins"),
            (f"0 */{step}", f"every {['two', 'three', 'four'][step - 2]} hours"),
            (f"{minute} *", f"at {minute} minutes past the hour"),
            (f"{minute} */{step}", f"at minute {minute} past every {ordinal(step)} hour"),
            (
                f"0 {first}-{last}/{step}",
                f"every {step}h from {start} {to} {clock(random, last, 0)}",
            ),
            (f"0 {last}-23,0-{first}", f"hourly from {clock(random, last, 0)} {to} {start}"),
            (
                f"*/{minutes} {first}-{last}",
                f"every {minutes} minutes between {start} and {clock(random, last, 59)}",
            ),
        ]
    )


def days(random: Random) -> tuple[str, str, str]:
    """Return the two day fields of a schedule, and their description."""
    week = sorted(random.sample(range(7), random.randint(1, 3)))
    dates = sorted(random.sample(range(1, 29), random.randint(2, 3)))
    day, nth, length = random.randrange(4), random.randrange(4), random.choice([3, 9])
    names = listed(random, [DAYS[number][:length] for number in week])
    month = random.choice(["of the month", "of every month", "of each month"])
    others = ",".join(str(number) for number in range(7) if number not in week)
    return random.choice(
        [
            ("*", "*", random.choice(["every day", "daily"])),
            ("*", "1-5", random.choice(["on weekdays", "every business day", "Mon-Fri"])),
            ("*", "0,6", random.choice(["on weekends", "every weekend"])),
            ("*", ",".join(map(str, week)), f"every {names}"),
            ("*", others, f"every day except {names},"),
            ("*", f"{day}-{day + 3}", f"{DAYS[day]} through {DAYS[day + 3]}"),
            ("*", f"{day}#{nth + 1}", f"on the {NTH[nth]} {DAYS[day]} {month}"),
            ("*", f"{day}L", f"on the last {DAYS[day]} {month}"),
            (",".join(map(str, dates)), "*", f"on the {listed(random, [*map(ordinal, dates)])}"),
            (
                f"{dates[0]}-{dates[1]}",
                "*",
                f"from the {ordinal(dates[0])} to the {ordinal(dates[1])} {month}",
            ),
            ("L", "*", f"on the last day {month}"),
            ("LW", "*", f"on the last working day {month}"),
        ]
    )


def months(random: Random) -> tuple[str, str]:
    first, last = sorted(random.sample(range(1, 11), 2))
    one, other = calendar.month_name[first], calendar.month_name[last]
    return random.choice(
        [
            *3 * [("*", "")],
            (f"{first},{last}", f"only in {one} and {other}"),
            (f"{first}-{last}", f"only from {one} to {other}"),
        ]
    )


def described_schedule(random: Random) -> tuple[str, str, list[str]]:
    """Return a schedule, its time zone and the parts of a sentence that describes it."""
    (time_fields, time_words), (month, month_words) = times(random), months(random)
    dates, weekdays, day_words = days(random)
    zone = random.choice(list(ZONES))
    parts = [random.choice(TASKS), *random.sample([time_words, day_words], 2), month_words, zone]
    return f"{time_fields} {dates} {month} {weekdays}", ZONES[zone], [*filter(None, parts)]


def test_described_schedule_has_the_same_fire_times(size) -> None:
    random, wrong = Random(1), []
    for _ in range(size(quick=30, full=EXAMPLES)):
        schedule, zone, parts = described_schedule(random)
        sentence = random.choice([" ", ", "]).join(parts)
        try:
            parsed = parse_schedule_phrase(sentence, "UTC", NOW)
        except UnclearPhrase as unclear:
            wrong.append((sentence, unclear.question))
            continue
        if (parsed.timezone, fires(parsed.schedule, zone)) != (zone, fires(schedule, zone)):
            wrong.append((sentence, parsed.schedule))
    assert wrong == []


def test_added_timing_phrase_changes_the_result_or_leads_to_a_question(size) -> None:
    random, ignored = Random(2), []
    for _ in range(size(quick=30, full=2 * EXAMPLES)):
        *_, parts = described_schedule(random)
        before = parse_schedule_phrase(" ".join(parts), "UTC", NOW)._replace(task="")
        added = random.choice(TIMING_PHRASES)
        if added.split()[-1].rstrip("s") in " ".join(parts) and " " in added:
            continue  # it may only repeat what the sentence says
        first = 1 if added == "to" and parts[0] in TASKS else 0  # "to back up the database"
        parts.insert(random.randint(first, len(parts)), added)
        with suppress(UnclearPhrase):
            if parse_schedule_phrase(" ".join(parts), "UTC", NOW)._replace(task="") == before:
                ignored.append(" ".join(parts))
    assert not ignored, ignored


def test_modifier_next_to_a_schedule_is_never_taken_as_part_of_the_name(size) -> None:
    random, ignored = Random(3), []
    for word in MODIFIERS.split()[:: size(quick=25, full=1)]:
        for schedule in SCHEDULES:
            task = random.choice(UNKNOWN_WORD_TASKS)
            for parts in (
                (task, word, schedule),
                (word, schedule),
                (task, schedule, word),
                (schedule, task, word),
            ):
                with suppress(UnclearPhrase):
                    parsed = parse_schedule_phrase(" ".join(parts), "UTC", NOW)
                    if word.lower().rstrip(".") in parsed.task.split():
                        ignored.append(" ".join(parts))
    assert not ignored, ignored


def seconds_of_day(schedule: str) -> list[int]:
    """Return the times at which a schedule fires on one day."""
    midnight = NOW + 12 * 3_600 * SECOND_US
    times = parse_schedule(schedule, "UTC").between(
        midnight - 1, midnight + 86_399 * SECOND_US, 86_400
    )
    return [(fire - midnight) // SECOND_US for fire in times]


@pytest.mark.parametrize("step", [1, 20, 30, 60, 300, 1_200, 2_700, 5_400])
def test_interval_runs_from_the_start_of_a_period_and_never_after_its_end(step: int) -> None:
    for first, length in ((540, 5), (545, 55), (530, 100), (1_430, 20)):
        start, end = (
            "{:02}:{:02}".format(*divmod(at % 1_440, 60)) for at in (first, first + length)
        )
        for words, stop in (("inclusive", 60 * length + 1), ("exclusive", 60 * length)):
            phrase = (
                f"every {step} seconds from {start} to {end}{'am' * end.startswith('10')} {words}"
            )
            expected = sorted((60 * first + offset) % 86_400 for offset in range(0, stop, step))
            schedule = parse_schedule_phrase(phrase, "UTC", NOW).schedule
            assert seconds_of_day(schedule) == expected, (phrase, schedule)
