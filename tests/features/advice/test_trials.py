"""Tests for trials of another time, with the real planner on a clock that the test sets."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass
from datetime import UTC, datetime

import httpx
import numpy as np
import pytest

from app.client.recommendations import group_equal
from app.features.advice.analysis import Analyst
from app.features.canaries.controller import CanaryController
from engine.core.clock import DAY_US, HOUR_US, rfc3339
from engine.model.runs.execution import AttemptOutcome
from engine.scheduler.planner import plan
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.clocks import SetClock

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("waits_for_analysis")]

JOB = "/api/v1/jobs/default/backup"
ADVICE = f"{JOB}/recommendations"
MINUTE_US = 60_000_000
BUSY = np.random.default_rng(0).random(90) < 0.45


@dataclass
class Nights:
    """A node on which `backup` is slow at 02:00 on the nights on which `reindex` runs."""

    api_node: ApiNode
    client: httpx.AsyncClient
    clock: SetClock

    def __post_init__(self):
        self.fires = []

    async def call(self, method, path, body=None, status=200):
        response = await self.client.request(method, path, json=body)
        assert response.status_code == status, response.text
        return response.json()["data" if response.is_success else "error"]

    async def create(self, name, schedule, **fields):
        document = {"name": name, "schedule": schedule, "webhook": {"url": "http://127.0.0.1:9/"}}
        fields = {"enabled": True, "timeout": "2h", "retry_policy": {"max_attempts": 1}} | fields
        await self.call("POST", "/api/v1/jobs", document | fields, 201)

    async def run_for(self, hours, minutes_at, failing_hours=()):
        """Let `backup` run for a time. `minutes_at` gives its duration by hour, or else 10."""
        api_node, view = self.api_node, self.api_node.store.view
        job, until = view.job("default/backup").id, self.clock.now_us() + int(hours * HOUR_US)
        while (due := view.next_us(job)) <= until:
            self.clock.pass_(due - self.clock.now_us())
            times = {"now": due, "log_now": due, "since": 0}
            planned = plan(view, epoch=view.epoch, jobs=[job], executions=[], **times)
            (run,) = api_node.store.apply(planned.command).value
            self.fires.append(due)
            hour = due // HOUR_US % 24
            took_us = minutes_at.get(hour, 10) * MINUTE_US + 1000 * len(self.fires)
            self.clock.pass_(took_us)
            outcome = AttemptOutcome.FAILED if hour in failing_hours else AttemptOutcome.SUCCESS
            api_node.finish(run, outcome, took_us=took_us)
            await self.evaluate()
        self.clock.pass_(max(0, until - self.clock.now_us()))

    async def run_beside_reindex(self, days, minutes_at, every=3):
        """Let `backup` run for some days. `minutes_at` applies on those on which `reindex` runs."""
        for _ in range(days):
            day = self.clock.now_us() // DAY_US + 1
            await self.run_for(24, {} if day % every else minutes_at)
            if not day % every:
                start, end = (rfc3339(day * DAY_US + at * MINUTE_US) for at in (110, 150))
                run = {
                    "job_name": "reindex",
                    "status": "success",
                    "started_at": start,
                    "completed_at": end,
                }
                body = {"label": f"day-{day}", "executions": [run]}
                assert (await self.client.post("/api/v1/history/import", json=body)).is_success

    async def evaluate(self):
        api_node = self.api_node
        assert api_node.history.wait_for(api_node.store.index, 60)
        await CanaryController(
            "node", api_node.store, api_node.history, self.clock
        ).evaluate_canaries()

    def hours(self):
        """Return the hour of each run, having checked that each day had exactly one."""
        days = [fire // DAY_US for fire in self.fires]
        assert days == list(range(days[0], days[0] + len(days)))
        return [fire // HOUR_US % 24 for fire in self.fires]


@pytest.fixture
async def nights(tmp_path):
    clock = SetClock()
    clock.pass_(-clock.now_us() % DAY_US + 12 * HOUR_US)
    async with open_api_node(tmp_path, clock=clock) as (api_node, client):
        node = Nights(api_node, client, clock)
        await node.create("backup", "0 2 * * *")
        await node.create("reindex", "50 1 * * *", enabled=False)
        first = (clock.now_us() // DAY_US - 89) * DAY_US
        runs = [("backup", day, 120, 30 if busy else 10) for day, busy in enumerate(BUSY)]
        runs += [("reindex", day, 110, 40) for day in np.flatnonzero(BUSY).tolist()]
        rows = [
            {
                "job_name": name,
                "status": "success",
                "started_at": rfc3339(start := first + day * DAY_US + minute * MINUTE_US),
                "completed_at": rfc3339(start + minutes * MINUTE_US + day * 1000),
            }
            for name, day, minute, minutes in runs
        ]
        response = await client.post(
            "/api/v1/history/import", json={"label": "a", "executions": rows}
        )
        assert response.is_success, response.text
        await node.evaluate()
        yield node


@pytest.mark.parametrize(("hours", "hour"), [("", 3), ("00:00-02:00", 1)])
async def test_a_better_time_is_kept_measured_and_undone(nights, hours, hour):
    await nights.call("POST", f"{ADVICE}/trial", {"hours": hours}, 201)
    await nights.run_for(5 * 24, {2: 20})
    assert (await nights.call("GET", f"{JOB}/canary"))["trial"]["old_schedule"] == "0 2 * * *"
    assert len((await nights.call("GET", "/api/v1/recommendations"))["trials"]) == 1
    await nights.run_for(15 * 24, {2: 20})
    assert nights.hours()[0] == 2
    assert nights.hours()[-4:] == [hour] * 4
    assert 7 <= Counter(nights.hours())[2] <= 9
    applied = (await nights.call("GET", ADVICE))["applied"]
    assert "kept after a trial" in applied["reason"]
    expected = pytest.approx(30 * 9 * 60_000, rel=0.15)
    assert applied["predicted_gain"]["time_ms"] == expected
    assert applied["measured_gain"]["time_ms"] == expected
    await nights.run_for(13.5, {})  # until 01:30, between the times of the earlier move
    await nights.call("POST", f"{JOB}/rollback/{applied['previous_version']}")
    await nights.run_for(48, {})
    assert nights.hours()[-1] == 2


@pytest.mark.parametrize(
    ("minutes_at", "failing", "days", "ending"),
    [({}, (3,), 7, "is worse"), ({3: 30}, (), 7, "is worse")],
)
async def test_a_time_that_is_worse_is_undone(nights, minutes_at, failing, days, ending):
    await nights.call("POST", f"{ADVICE}/trial", None, 201)
    await nights.run_for(days * 24, minutes_at, failing)
    advice = await nights.call("GET", ADVICE)
    assert (advice["schedule"], nights.hours()[-1]) == ("0 2 * * *", 2)
    assert f"the new time {ending}" in advice["last_trial"]


@pytest.mark.parametrize(
    ("minutes_at", "ending"), [({2: 30}, "kept after a trial"), ({2: 15, 3: 15}, "no better")]
)
async def test_a_trial_is_judged_on_the_nights_of_the_conflict(nights, minutes_at, ending):
    await nights.call("POST", f"{ADVICE}/trial", None, 201)
    await nights.run_beside_reindex(18, minutes_at)
    assert "cannot tell yet" in (await nights.call("GET", f"{JOB}/canary"))["summary"]
    await nights.run_beside_reindex(24, minutes_at)
    advice = await nights.call("GET", ADVICE)
    assert ending in advice["last_trial"]
    assert "only periods with the other job count" in advice["last_trial"]


async def test_a_trials_result_is_why_no_time_is_recommended(nights):
    await nights.create("report", "0 4 * * *", dependencies=["backup"])
    await nights.create("early", "59 1 * * *", dependencies=["backup"])
    await nights.call("POST", f"{ADVICE}/trial", None, 201)
    await nights.run_beside_reindex(18, {2: 30, 3: 30}, every=1)
    assert "the new time is no better" in (await nights.call("GET", ADVICE))["why"]


@pytest.mark.parametrize(("minutes", "is_advised"), [(5, True), (300, False)])
async def test_a_rerun_counts_only_if_a_retry_could_come_that_late(nights, minutes, is_advised):
    for _ in range(3):
        await nights.run_for(14.2 + minutes / 60, {}, failing_hours=(2,))
        failed = (await nights.call("GET", f"{JOB}/executions"))["executions"][0]
        rerun = await nights.client.post(f"/api/v1/executions/{failed['id']}/replay")
        nights.api_node.begin(run := rerun.json()["data"]["replay_execution_id"])
        nights.api_node.finish(run)
        await nights.run_for(33.8 - minutes / 60, {})
    assert bool((await nights.call("GET", ADVICE))["retry"]["suggested"]) == is_advised


@pytest.mark.parametrize("action", ["promote", "rollback"])
@pytest.mark.parametrize("hour", [1, 3])
async def test_ending_a_trial_between_its_two_times_leaves_one_run_a_day(nights, hour, action):
    for days in (1, 2, 3):
        await nights.call("PATCH", JOB, {"schedule": "0 2 * * *"})
        await nights.call("POST", f"{ADVICE}/trial", {"schedule": f"0 {hour} * * *"}, 201)
        await nights.run_for(24 * days + 12 + (2 + hour) / 2, {})
        await nights.call("POST", f"{JOB}/canary/{action}")
        await nights.run_for(36 - (2 + hour) / 2, {})
        assert nights.hours()[-1] == (hour if action == "promote" else 2)


async def test_applying_a_move_after_the_days_run_does_not_repeat_it(nights):
    await nights.run_for(14.5, {})
    await nights.call("POST", f"{ADVICE}/apply")
    await nights.run_for(48, {})
    assert nights.hours() == [2, 3]


async def test_a_deadline_or_a_dependent_job_rules_out_later_times(nights):
    await nights.call("POST", f"{ADVICE}/trial", None, 201)
    rule = {"name": "early", "jobs": ["default/backup"], "done_by": "03:00"}
    await nights.call("POST", "/api/v1/rules", rule, 201)
    await nights.evaluate()
    await nights.evaluate()
    advice = await nights.call("GET", ADVICE)
    assert "deadline of 03:00" in advice["last_trial"]
    assert advice["suggested_schedule"] == "0 1 * * *"
    await nights.call("DELETE", "/api/v1/rules/default/early")
    await nights.create("report", "30 2 * * *", dependencies=["backup"])
    assert (await nights.call("GET", ADVICE))["suggested_schedule"] == "0 1 * * *"
    await nights.create("extract", "30 1 * * *")
    await nights.call("PATCH", JOB, {"dependencies": ["extract"]})
    assert "rule out every" in (await nights.call("GET", ADVICE))["why"]
    refused = await nights.call("POST", f"{ADVICE}/trial", {"schedule": "0 1 * * *"}, 409)
    assert "a different run of default/extract" in refused["message"]


async def test_a_trial_runs_on_no_closed_day(nights):
    calendar = {"name": "office", "weekend": ["sat", "sun"]}
    assert (await nights.client.post("/api/v1/calendars", json=calendar)).is_success
    await nights.call("PATCH", JOB, {"calendar": "office"})
    await nights.call("POST", f"{ADVICE}/trial", None, 201)
    await nights.run_for(14 * 24, {})
    weekdays = Counter(datetime.fromtimestamp(fire / 1e6, UTC).weekday() for fire in nights.fires)
    assert weekdays == dict.fromkeys(range(5), 2)


@pytest.mark.parametrize(
    ("body", "status", "text"),
    [
        ({"schedule": "0 3 * * 1"}, 409, "another time of the same day"),
        ({"schedule": "soon"}, 400, "schedule"),
        ({"hours": "night"}, 400, "01:00-06:00"),
        ({"hours": "02:00-02:30"}, 400, "no time to try"),
        ({"days": 3}, 400, "days"),
    ],
)
async def test_a_trial_that_cannot_work_is_refused(nights, body, status, text):
    assert text in str(await nights.call("POST", f"{ADVICE}/trial", body, status))


async def test_the_claim_the_chart_and_the_query_describe_the_same_runs(nights):
    (row,) = (await nights.call("GET", "/api/v1/recommendations"))["recommendations"]
    evidence = row["evidence"]
    assert row["reason"].endswith(f"when reindex is running, on {BUSY.sum()} of 90 runs")
    nights.api_node.export()
    sql = (
        "SELECT count(*), count(*) FILTER (status <> 'success'), median(duration_ms) "
        f"FROM ({evidence['sql']}) GROUP BY affected ORDER BY affected DESC"
    )
    rows = (await nights.call("POST", "/api/v1/sql", {"sql": sql}))["rows"]
    assert rows == [list(evidence[group].values()) for group in ("affected", "others")]
    assert [sum(dots["counts"]) for dots in row["chart"]["dots"]] == [count for count, *_ in rows]
    marks = {mark["text"]: mark["start"][11:16] for mark in row["chart"]["annotations"]}
    assert marks == {"reindex": "01:50", "current time": "02:00", "proposed time": "03:00"}
    low, high = (end["time_ms"] for end in row["gain_range"])
    assert low < row["gain"]["time_ms"] < high


async def test_a_dismissed_recommendation_is_hidden_until_it_is_restored(nights):
    await nights.call("POST", f"{ADVICE}/dismiss?part=schedule")
    await nights.call("PATCH", JOB, {"description": "edited"})
    assert (await nights.call("GET", "/api/v1/recommendations"))["recommendations"] == []
    assert "dismissed" in (await nights.call("POST", f"{ADVICE}/apply", None, 409))["message"]
    await nights.call("POST", f"{ADVICE}/dismiss?part=schedule&undo=true")
    assert (await nights.call("GET", ADVICE))["suggested_schedule"] == "0 3 * * *"


async def test_equal_advice_is_one_entry_and_is_applied_without_another_analysis(nights):
    for name in ("backup", "reindex"):
        await nights.call("PATCH", f"/api/v1/jobs/default/{name}", {"timeout": "20h"})
    ranking = await nights.call("GET", "/api/v1/recommendations?all_parts=true")
    _, (first, second) = group_equal(ranking["recommendations"])
    rounds = nights.api_node.context.get(Analyst)._rounds
    before = dict(rounds)
    for row in (first, second):
        await nights.call(
            "POST", f"/api/v1/jobs/{row['job_id']}/recommendations/apply?part=timeout"
        )
    assert rounds == before


async def test_a_timeout_is_listed_and_applied_only_on_request(nights):
    await nights.call("PATCH", JOB, {"timeout": "32m"})
    for query, parts in (("", ["schedule"]), ("?all_parts=true", ["schedule", "timeout"])):
        rows = (await nights.call("GET", f"/api/v1/recommendations{query}"))["recommendations"]
        assert [row["part"] for row in rows] == parts
    job = (await nights.call("POST", f"{ADVICE}/apply?part=timeout"))["job"]
    assert (job["schedule"], job["timeout"]) == ("0 2 * * *", "1h5m")


async def test_applying_all_parts_names_a_recommended_timeout(nights):
    await nights.call("PATCH", JOB, {"timeout": "32m"})
    await nights.call("POST", f"{ADVICE}/dismiss?part=schedule")
    refused = await nights.call("POST", f"{ADVICE}/apply", status=409)
    assert "--part timeout" in refused["message"]


@pytest.mark.parametrize("hours", [13.5, 14.5])
@pytest.mark.parametrize("is_undone", [False, True])
async def test_a_move_holds_when_the_next_fire_time_is_computed_again(nights, hours, is_undone):
    await nights.run_for(hours, {})
    await nights.call("POST", f"{ADVICE}/apply")
    if is_undone:
        await nights.run_for(24, {})
        await nights.call("PATCH", JOB, {"description": "edited"})
        await nights.call("POST", f"{JOB}/rollback/1")
    await nights.call("POST", f"{JOB}/disable")
    await nights.call("POST", f"{JOB}/enable")
    await nights.run_for(72, {})
    assert nights.hours()[-1] == (2 if is_undone else 3)


async def test_past_fire_times_stay_what_they_were_after_a_trial(nights):
    await nights.call("POST", f"{ADVICE}/trial", None, 201)
    await nights.run_for(9 * 24, {}, failing_hours=(3,))
    view = nights.api_node.store.view
    job = view.job("default/backup")
    assert (job.spec.schedule, set(nights.hours())) == ("0 2 * * *", {2, 3})
    assert view.fires(job).between(nights.fires[0] - 1, nights.fires[-1]) == nights.fires


async def freeze_tonight(nights, *hours):
    midnight = (nights.clock.now_us() // DAY_US + 1) * DAY_US
    start, end = (re.sub("[-:]", "", rfc3339(midnight + int(hour * HOUR_US))) for hour in hours)
    event = f"BEGIN:VEVENT\nUID:a\nDTSTART:{start}\nDTEND:{end}\nEND:VEVENT"
    ics = f"BEGIN:VCALENDAR\nVERSION:2.0\n{event}\nEND:VCALENDAR\n"
    await nights.call("PUT", "/api/v1/calendars/office", {"name": "office", "ics": ics})


async def test_a_freeze_of_the_earlier_time_stops_a_trial_and_costs_no_run(nights):
    await nights.call("POST", "/api/v1/calendars", {"name": "office"}, 201)
    await nights.call("PATCH", JOB, {"calendar": "office"})
    await nights.call("POST", f"{ADVICE}/trial", {"schedule": "0 1 * * *"}, 201)
    await nights.run_for(48, {})
    await freeze_tonight(nights, 0.5, 1.5)
    await nights.evaluate()
    await nights.run_for(48, {})
    assert nights.hours()[2:] == [2, 2]


@pytest.mark.parametrize(
    ("fields", "body", "status"),
    [
        ({"schedule": "0,35 2 * * *"}, {"schedule": "20,55 2 * * *"}, 409),
        (
            {"window": "2h", "window_start": "drawn"},
            {"schedule": "0 3 * * *", "hours": "03:00-04:15"},
            400,
        ),
    ],
    ids=["would overlap itself", "may start after the allowed hours"],
)
async def test_a_trial_allows_for_durations_and_start_windows(nights, fields, body, status):
    await nights.call("PATCH", JOB, fields)
    await nights.call("POST", f"{ADVICE}/trial", body, status)


async def test_a_new_end_date_does_not_repeat_the_run_of_the_day_of_a_move(nights):
    await nights.run_for(14.5, {})
    await nights.call("POST", f"{ADVICE}/apply")
    await nights.call("PATCH", JOB, {"ends_at": "2099-01-01T00:00:00Z"})
    await nights.run_for(48, {})
    assert nights.hours() == [2, 3]


@pytest.mark.parametrize(
    ("start", "end", "rule"), [(0.5, 1.5, "previous"), (1.75, 3, "next"), (-1, 1.5, "previous")]
)
@pytest.mark.parametrize("hours", [8, 13.5])
async def test_a_freeze_on_the_day_of_a_promotion_costs_no_run(nights, start, end, rule, hours):
    await nights.call("POST", "/api/v1/calendars", {"name": "office"}, 201)
    await nights.call("PATCH", JOB, {"calendar": "office", "on_closed": rule})
    await nights.call("POST", f"{ADVICE}/trial", {"schedule": "0 1 * * *"}, 201)
    await freeze_tonight(nights, start, end)
    nights.clock.pass_(int(hours * HOUR_US))
    await nights.call("POST", f"{JOB}/canary/promote")
    await nights.run_for(72 - hours, {})
    assert len(nights.fires) == 3


async def test_why_names_the_trial_for_a_time_that_did_not_fire(nights):
    await nights.call("POST", f"{ADVICE}/trial", None, 201)
    await nights.run_for(48, {})
    for _ in ("during the trial", "after it"):
        at = rfc3339(nights.fires[0] + HOUR_US)
        assert "a trial or a move" in str(await nights.call("GET", f"{JOB}/why?at={at}"))
        await nights.client.post(f"{JOB}/canary/rollback")
        await nights.evaluate()


async def test_a_short_dependency_timeout_rules_out_earlier_times(nights):
    await nights.create("extract", "30 0 * * *")
    await nights.call("PATCH", JOB, {"dependencies": {"depends_on": ["extract"], "timeout": "15m"}})
    refused = await nights.call("POST", f"{ADVICE}/trial", {"schedule": "0 1 * * *"}, 409)
    assert "timeout" in refused["message"]


async def test_missed_runs_at_the_new_time_stop_a_trial(nights):
    await nights.call("PATCH", JOB, {"missed_run_policy": "ignore"})
    await nights.call("POST", f"{ADVICE}/trial", None, 201)
    view = nights.api_node.store.view
    job = view.job("default/backup").id
    for _ in range(7):
        due = view.next_us(job)
        if due // HOUR_US % 24 == 2:
            await nights.run_for((due - nights.clock.now_us()) / HOUR_US + 1, {})
            continue
        nights.clock.pass_(due + HOUR_US - nights.clock.now_us())
        times = dict.fromkeys(("now", "log_now", "since"), due + HOUR_US)
        nights.api_node.store.apply(
            plan(view, epoch=view.epoch, jobs=[job], executions=[], **times).command
        )
        await nights.evaluate()
    assert "the new time is worse" in (await nights.call("GET", ADVICE))["last_trial"]


async def test_many_changes_in_one_day_leave_it_one_run(nights):
    await nights.run_for(15, {})
    for action in ["promote"] + ["rollback"] * 5:
        schedule = "0 22 * * *" if action == "promote" else "0 21 * * *"
        await nights.call("POST", f"{ADVICE}/trial", {"schedule": schedule}, 201)
        await nights.call("POST", f"{JOB}/canary/{action}")
    await nights.run_for(48, {})
    assert nights.hours() == [2, 22]


@pytest.mark.parametrize("patch", [{"covers": "day"}, {"schedule": None, "dependencies": ["feed"]}])
async def test_no_trial_is_proposed_for_a_period_or_a_follower(nights, patch):
    await nights.create("feed", "0 2 * * *")
    await nights.call("PATCH", JOB, patch)
    await nights.evaluate()
    advice = await nights.call("GET", ADVICE)
    assert (advice["suggested_schedule"], advice["allows_trial"]) == (None, False)
    assert "upstream job" in advice["why"] or "rule out a trial" in advice["why"]
    await nights.call("POST", f"{ADVICE}/trial", {"schedule": "0 4 * * *"}, 409)
