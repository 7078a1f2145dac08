"""Tests that edits of calendars neither lose nor repeat the work of an original fire time."""

import random
from collections import Counter
from itertools import count

import pytest

from app.features.calendars.writes import CalendarWrites
from app.features.canaries.writes import end_command
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US
from engine.model.calendar import Calendar, ClosedSpan, day_of, iso_date
from engine.model.jobs.canary import CanaryRule, TimeTrial
from engine.model.runs.reason import Reason
from engine.scheduler.planner import plan
from engine.state.messages import Accepted
from engine.state.messages.executions import FiresSkipped
from engine.timing.closures import CalendarSchedule, ClosedRule, Closures
from engine.timing.schedule import Never
from engine.timing.zones import find_zone
from tests.kit.api_node import scratch_api_node
from tests.kit.calendars import ReferenceCalendar
from tests.kit.clocks import SetClock
from tests.kit.sizes import sampled

BEFORE_FIRST = day_of("2037-06-30")


def july(day, hour=6):
    return (BEFORE_FIRST + day) * DAY_US + hour * HOUR_US


class Office:
    """One job and its calendar. `ran` and `missed` list pairs of original time and fire time."""

    def __init__(self, api_node, client):
        self.api_node, self.client, self.view = api_node, client, api_node.store.view
        self.ran, self.missed, self.skips, self.keys, self.since = [], [], [], count(), 0
        api_node.store.subscribe(
            lambda entry: self.skips.extend(e for e in entry.events if type(e) is FiresSkipped)
        )
        self.jump(july(1, 0))

    @property
    def job(self):
        return self.view.job("default/closing")

    @property
    def now(self):
        return self.api_node.clock.now_us()

    def jump(self, to):
        self.api_node.clock.pass_(max(0, to - self.now))

    def calendar_command(self, *days, spans=()):
        dates = tuple(iso_date(BEFORE_FIRST + day) for day in days)
        calendar = Calendar(name="office", dates=dates, spans=spans)
        return self.api_node.gate.writer(CalendarWrites).plan(calendar, "ann")

    def apply(self, command):
        assert isinstance(self.api_node.store.apply(command), Accepted)
        self.note_skips()

    def close(self, *days, spans=()):
        self.apply(self.calendar_command(*days, spans=spans))

    async def create(self, schedule, rule, closed=()):
        self.close(*closed)
        self.document = {
            "name": "closing",
            "schedule": schedule,
            "calendar": "office",
            "on_closed": rule,
            "concurrency": "allow",
            "enabled": True,
            "webhook": {"url": "http://127.0.0.1:9/"},
        }
        assert (await self.client.post("/api/v1/jobs", json=self.document)).status_code == 201

    async def edit(self, changes, **options):
        document = self.document = self.document | {"schedule": self.job.spec.schedule} | changes
        if not document["calendar"]:
            document = {key: document[key] for key in document.keys() - {"calendar", "on_closed"}}
        await self.api_node.gate.jobs.update(
            self.job.id, document, actor="ann", request_id=f"r{next(self.keys)}", **options
        )
        self.note_skips()

    def note_skips(self):
        while self.skips:
            skip = self.skips.pop(0)
            times = skip.fire_times or [(skip.first_us, skip.first_us)]
            assert (len(times), skip.reason_code) == (skip.fires, Reason.TOO_LATE)
            self.missed += [(original, fire) for fire, original in times]

    def run_until(self, end):
        view = self.view
        while (due := view.next_us(self.job.id)) and due <= end:
            self.jump(due)
            times = {"now": self.now, "log_now": self.now, "since": self.since}
            planned = plan(view, epoch=view.epoch, jobs=[self.job.id], executions=(), **times)
            assert not planned.errors
            self.apply(planned.command)
            for run in view.open_executions():
                self.ran.append(
                    (run.full_context.original_us or run.scheduled_us, run.scheduled_us)
                )
                self.api_node.finish(run.id)
        self.jump(end)

    def restart(self, at):
        replica = self.api_node.replica
        replica.restore([*replica.snapshot()], self.api_node.store.index)
        self.jump(at)
        self.since = at


@pytest.fixture
async def office(tmp_path):
    async with scratch_api_node(tmp_path, clock=SetClock()) as pair:
        yield Office(*pair)


@pytest.mark.parametrize(
    ("day", "rule", "before", "after", "warning"),
    [
        (31, "previous", [], ["2037-07-31"], "due at once"),
        (30, "next", [30], [], "due at once"),
        (31, "previous", [31], [], "not repeated"),
        (30, "next", [], ["2037-07-30"], ""),
    ],
)
async def test_a_run_that_moves_past_the_present_runs_once(
    office, day, rule, before, after, warning
):
    await office.create(f"0 6 {day} * *", rule, before)
    office.run_until(july(30, 11))
    edited = {"name": "office", "dates": after}
    preview = await office.client.post("/api/v1/calendars?dry_run=true", json=edited)
    saved = await office.client.put("/api/v1/calendars/office", json=edited)
    for response in (preview, saved) if warning else ():
        expected = f"{warning}: default/closing (2037-07-30T06:00:00Z)"
        assert expected in response.headers["X-Chronos-Warnings"]
    office.run_until(july(40))
    assert (office.ran, office.missed) == ([(july(day), july(30))], [])


async def test_a_run_is_missed_instead_of_starting_on_a_closed_day(office):
    await office.create("0 6 31 * *", "previous")
    office.run_until(july(31, 5))
    office.close(31)
    office.run_until(july(40))
    assert (office.ran, office.missed) == ([], [(july(31), july(30))])
    job = (await office.client.get("/api/v1/jobs/default/closing")).json()["data"]
    assert job["health"] == "missed"


async def test_a_daily_job_gets_no_extra_run_and_runs_on_a_reopened_day(office):
    await office.create("0 6 * * *", "previous")
    office.run_until(july(1, 11))
    office.close(2, 3)
    office.close(3)
    office.run_until(july(4))
    assert (office.ran, office.missed) == ([(july(day),) * 2 for day in (1, 2, 4)], [])


async def test_a_job_that_was_disabled_at_the_early_time_runs_on_the_reopened_day(office):
    await office.create("0 6 31 * *", "previous", [31])
    await office.edit({"enabled": False})
    office.run_until(july(30, 11))
    await office.edit({"enabled": True})
    office.close()
    office.run_until(july(40))
    assert office.ran == [(july(31), july(31))]


async def test_an_edit_is_refused_if_a_run_started_since_it_was_planned(office):
    await office.create("0 6 30 * *", "next")
    command = office.calendar_command(30)
    office.run_until(july(30))
    assert office.api_node.store.apply(command).field == "superseded"


class RandomEdits:
    """Edits at random. Work is named by its original hour, since moves change only the minute."""

    def __init__(self, office, seed):
        self.office, self.chance = office, random.Random(seed)
        self.has_moves, self.closed, self.spans = seed % 2, set(), ()
        days = sorted(self.chance.sample(range(4, 13), self.chance.choice((1, 2, 4, 9))))
        hours = self.chance.choice(([6], [6, 18]))
        self.work = {july(day, hour) for day in days for hour in hours}
        self.schedule = f"{','.join(map(str, hours))} {','.join(map(str, days))} 7 *"
        self.excused, self.skipped, self.settled_hours = set(), set(), set()

    async def play(self):
        office, chance = self.office, self.chance
        await office.create(f"20 {self.schedule}", chance.choice(("next", "previous")))
        while office.now < july(15):
            end = office.now + chance.choice((0, 1, 6, 6, 12, 24)) * HOUR_US
            end = max(office.now, end - end % HOUR_US + chance.choice((0, 15, 25)) * MINUTE_US)
            self.advance(office.restart if chance.random() < 0.2 else office.run_until, end)
            await self.edit()
        self.advance(office.run_until, july(40))
        decided = Counter(at - at % HOUR_US for at, _ in office.ran + office.missed)
        assert set(decided.values()) <= {1}, "repeated"
        assert self.work - self.excused <= decided.keys() <= self.work, "lost"

    def advance(self, action, end):
        """Let time pass, check the runs, and excuse the work that is skipped or merged."""
        office, spec = self.office, self.office.job.spec
        closures = office.view.calendar("office").closures if spec.calendar else Closures()
        reference = ReferenceCalendar(
            CalendarSchedule(Never(), closures, spec.on_closed, find_zone("UTC"))
        )
        known = len(office.ran)
        action(end)
        for original, fire in office.ran[known:]:
            assert reference.moved(original) // HOUR_US == fire // HOUR_US
        times = {work: reference.moved(work + 20 * MINUTE_US) for work in self.work}
        self.skipped |= {work for work, at in times.items() if at is None and work <= end}
        reopened = [(work, at) for work in self.skipped if (at := times[work]) and at <= end]
        self.settled_hours |= {at // HOUR_US for _, at in office.ran + office.missed + reopened}
        merged = {work for work, at in times.items() if at and at // HOUR_US in self.settled_hours}
        self.excused |= self.skipped | merged

    async def edit(self):
        office, chance = self.office, self.chance
        kind, canary = chance.random(), office.view.canary(office.job.id)
        today = office.now // DAY_US - BEFORE_FIRST
        if kind < 0.6:
            self.closed ^= {max(2, today + chance.randint(-2, 3)) for _ in "ab"}
            office.close(*self.closed, spans=self.spans)
        elif canary:
            is_promoted = chance.random() < 0.5
            office.apply(
                end_command(office.view, office.job.id, canary, is_promoted, "", office.now)
            )
        elif kind < 0.75:
            calendar = chance.choice(("office", "office", ""))
            await office.edit(
                {"calendar": calendar, "on_closed": chance.choice([*ClosedRule]).value}
            )
        elif self.has_moves:
            old = int(office.job.spec.schedule[:2])
            new = chance.choice([minute for minute in (10, 20, 30) if minute != old])
            trial = TimeTrial(is_later=new > old, period_us=12 * HOUR_US)
            rule = chance.choice((None, CanaryRule(steps=(50,), trial=trial)))
            await office.edit({"schedule": f"{new} {self.schedule}"}, is_move=True, canary=rule)
        else:
            start = july(max(3, today), chance.randrange(-23, 48, 4))
            self.spans = (ClosedSpan(start, start + chance.choice((4, 12, 40)) * HOUR_US, ""),)
            office.close(*self.closed, spans=self.spans)


@pytest.mark.parametrize("seed", sampled(range(150), quick=6))
async def test_random_edits_decide_each_original_time_once(office, seed):
    await RandomEdits(office, seed).play()
