"""With `covers`, each period runs exactly once, and every view knows it by the same date."""

import pytest

from engine.scheduler.backlog import Backlog
from engine.scheduler.planner import plan
from tests.kit.pipeline import at, days

ALONE = ["extract"]


@pytest.fixture
async def extract(pipeline):
    await pipeline.add_periods("extract", "5 18 * * *", covers="previous-day")
    pipeline.run_until("11 08:00")
    assert pipeline.done == ["extract/09"]


async def test_a_day_is_listed_shown_and_repaired_by_the_date_that_it_covers(pipeline, extract):
    pipeline.failing = {"extract/10", "extract/11"}
    pipeline.run_until("14 09:00")
    assert await pipeline.outstanding() == ["extract/10", "extract/11"]
    cells = (await pipeline.grid("days=3&through=2027-03-12"))["extract"]
    assert cells == [{"failed": 1}, {"failed": 1}, {"succeeded": 1}]
    pipeline.failing = set()
    await pipeline.repair("extract", since="2027-03-11", until="2027-03-12")
    assert pipeline.done == ["extract/11"]


async def test_a_move_to_a_time_that_has_passed_runs_the_day_at_once(pipeline, extract):
    warnings = await pipeline.edit("extract", schedule="0 6 * * *")
    assert "the next run is for 2027-03-10, and starts now" in warnings
    pipeline.run_until("12 20:00")
    assert pipeline.done == days(9, 10, 11, jobs=ALONE)


@pytest.mark.parametrize("is_disabled_meanwhile", [False, True])
async def test_a_move_to_later_in_the_day_does_not_repeat_it(
    pipeline, extract, is_disabled_meanwhile
):
    pipeline.run_until("11 19:00")
    await pipeline.edit("extract", enabled=not is_disabled_meanwhile)
    await pipeline.edit("extract", schedule="0 22 * * *")
    await pipeline.edit("extract", enabled=True)
    pipeline.run_until("12 23:00")
    assert pipeline.done == days(9, 10, 11, jobs=ALONE)


@pytest.mark.parametrize("zone", ["Pacific/Auckland", "America/Los_Angeles"])
async def test_another_time_zone_keeps_every_date(pipeline, extract, zone):
    pipeline.failing = {"extract/10"}
    pipeline.run_until("11 19:00")
    await pipeline.edit("extract", timezone=zone)
    pipeline.run_until("15 03:00")
    assert pipeline.done == days(9, 11, 12, 13, jobs=ALONE)
    assert await pipeline.outstanding() == ["extract/10"]
    cells = (await pipeline.grid("days=5&through=2027-03-13"))["extract"]
    assert cells == [{"succeeded": 1}, {"failed": 1}, *[{"succeeded": 1}] * 3]
    pipeline.failing = set()
    await pipeline.repair("extract", since="2027-03-09", which="incomplete")
    assert pipeline.done == ["extract/10"]


async def test_two_edits_between_runs_do_not_repeat_a_day(pipeline):
    await pipeline.add_periods("extract", "0 1 * * *", covers="previous-day")
    pipeline.run_until("11 04:00")
    await pipeline.edit("extract", timezone="Australia/Sydney")
    await pipeline.edit("extract", timezone="America/New_York")
    pipeline.run_until("12 09:00")
    assert pipeline.done == days(10, 11, jobs=ALONE)


async def test_another_time_zone_before_the_first_run_loses_no_day(pipeline):
    await pipeline.add_periods("extract", "0 23 * * *", covers="day", timezone="America/New_York")
    await pipeline.edit("extract", schedule="0 1 * * *", timezone="UTC")
    pipeline.run_until("11 09:00")
    assert pipeline.done == days(10, 11, jobs=ALONE)


async def test_a_backlog_skips_no_period_after_a_long_run(pipeline):
    job = (await pipeline.add_periods("extract", "0 0 * * *", covers="previous-day"))["id"]
    now = at("11 03:00")
    backlog = Backlog(since_us=at("10 23:00"), late_us=0, until_us=now, free_us=now)
    times = {"now": now, "log_now": now, "since": 0}
    planned = plan(pipeline.view, epoch=1, jobs=[job], executions=[], lines={job: backlog}, **times)
    assert [fire.fire_us for fire in planned.command.in_line] == [at("11 00:00")]


async def test_without_covers_a_dropped_day_is_missed_and_a_doubled_one_announced(pipeline):
    await pipeline.add("export", "5 18 * * *")
    pipeline.run_until("11 08:00")
    assert "--date 2027-03-11" in await pipeline.edit("export", schedule="0 6 * * *")
    assert await pipeline.outstanding() == ["export/11"]
    await pipeline.repair("export")
    assert pipeline.done == ["export/11"]
    pipeline.run_until("12 08:00")
    assert "runs again at 12:05" in await pipeline.edit("export", schedule="5 12 * * *")


async def test_a_day_needs_all_of_its_hours(pipeline):
    pipeline.run_until("10 23:30")
    await pipeline.add_periods("hourly", "5 * * * *", covers="previous-hour")
    pipeline.run_until("11 07:00")
    await pipeline.add_periods("daily", "0 6 * * *", covers="previous-day", dependencies=["hourly"])
    await pipeline.add_periods("sum", covers="previous-day", dependencies=["hourly"])
    pipeline.failing = {"hourly/12T00:00:00Z", "hourly/13T23:00:00Z"}
    pipeline.run_until("12 00:04")
    assert "sum/11" not in pipeline.done
    pipeline.run_until("15 07:00")
    assert [each for each in pipeline.done if "hourly" not in each] == days(
        11, 14, jobs=("sum", "daily")
    )
    pipeline.failing = set()
    await pipeline.repair("hourly", downstream=True, until="2027-03-13")
    assert pipeline.done == ["hourly/12T00:00:00Z", "sum/12", "daily/12"]


async def test_a_dependent_waits_for_its_day_if_the_upstream_moves_behind_it(pipeline):
    await pipeline.add_periods("feed", "0 6 * * *", covers="previous-day")
    await pipeline.add_periods("use", "5 6 * * *", covers="previous-day", dependencies=["feed"])
    await pipeline.edit("feed", schedule="0 12 * * *")
    pipeline.run_until("12 13:00")
    assert pipeline.done == days(10, 11, jobs=("feed", "use"))


async def test_without_covers_moving_an_upstream_behind_its_dependent_warns(pipeline):
    await pipeline.add("feed", "0 6 * * *")
    await pipeline.add("use", "5 6 * * *", dependencies=["feed"])
    assert "use: feed is due 55m after" in await pipeline.edit("feed", schedule="0 7 * * *")
    assert "every_fire_time" in await pipeline.edit("feed", schedule="@hourly")


async def test_a_month_is_known_by_its_first_day(pipeline):
    await pipeline.add_periods("close", "0 2 11 * *", covers="previous-month")
    pipeline.run_until("12 09:00")
    assert pipeline.done == ["close/2027-02-01"]
    cells = (await pipeline.grid("days=2&through=2027-02-02"))["close"]
    assert cells == [{"succeeded": 1}, {}]
    assert (await pipeline.grid("days=30"))["close"][:2] == [{"succeeded": 1}, {}]
    await pipeline.repair(selection=[{"job": "close", "at": "2027-02-11"}], which="all")
    assert pipeline.done == ["close/2027-02-01"]


async def test_one_date_runs_with_the_upstream_results_of_that_date(pipeline):
    await pipeline.add_periods("extract", "0 2 * * *", covers="previous-day")
    await pipeline.add("load", None, "run.upstream.extract.outputs.file", dependencies=["extract"])
    (blocked,) = (await pipeline.run_date("load", "03"))["left_out"]
    assert blocked["code"] == "blocked"
    for day in ("03", "04"):
        await pipeline.run_date("extract", day)
    await pipeline.run_date("load", "03")
    assert pipeline.done == ["load/extract_03"]


@pytest.mark.parametrize(
    ("schedule", "covers", "day", "expected"),
    [
        ("0 2 * * *", "previous-day", "10", "not due yet"),
        ("0 2 * * *", "previous-day", "20", "the nearest date that has one is 2027-03-09"),
        ("0 2 * * 1-5", "day", "07", "the nearest date that has one is 2027-03-05"),
        ("@manually", "day", "03", "has no schedule"),
    ],
)
async def test_a_date_without_a_period_is_refused(pipeline, schedule, covers, day, expected):
    await pipeline.add_periods("job", schedule, covers=covers)
    selection = [{"job": "job", "at": f"2027-03-{day}"}]
    request = {"selection": selection, "which": "all", "needs_work": True}
    assert expected in str(await pipeline.call("repairs", request, status=400))


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"covers": "yesterday"}, "previous-day"),
        ({"covers": "day", "schedule": "0 2,14 * * *"}, "fires more than once for one day"),
        ({"covers": "previous-month"}, "fires once per month"),
    ],
)
async def test_a_period_that_cannot_work_is_refused(pipeline, fields, expected):
    document = {"name": "job", "schedule": "@daily", "url": "https://target.test/"} | fields
    assert expected in str(await pipeline.call("jobs", document, status=400))


async def test_other_covers_continue_with_the_next_date(pipeline):
    await pipeline.add_followers()
    pipeline.run_until("11 08:00")
    patch = {"covers": "day"}
    assert "later time" in str(
        await pipeline.call("jobs/default/extract", patch, method="PATCH", status=400)
    )
    await pipeline.edit("extract", covers="day", schedule="0 23 * * *")
    pipeline.run_until("12 23:30")
    await pipeline.edit("extract", covers="previous-day")
    pipeline.run_until("15 23:30")
    assert pipeline.done == days(10, 11, 12, 13, 14)
    assert (await pipeline.grid("days=5&through=2027-03-14"))["load"] == [{"succeeded": 1}] * 5


async def test_an_edit_names_the_days_that_get_no_run(pipeline, extract):
    pipeline.run_until("12 19:00")  # a Friday
    warnings = await pipeline.edit("extract", schedule="5 18 * * 1-5")
    assert "from 2027-03-12 00:00 to 2027-03-14 00:00 gets no run" in warnings
    assert "write covers again, or 2027-03-14 gets no run" in await pipeline.edit(
        "extract", covers=None
    )


@pytest.mark.parametrize("zone", ["Asia/Tokyo", "America/New_York"])
async def test_the_first_period_in_a_new_zone_begins_where_the_last_ended(pipeline, zone):
    await pipeline.add("extract", "0 12 * * *", "run.period.start", covers="previous-day")
    pipeline.run_until("11 13:00")
    await pipeline.edit("extract", timezone=zone)
    pipeline.run_until("12 23:00")
    assert pipeline.done == ["extract/10T00:00:00Z", "extract/11T00:00:00Z"]


async def test_a_month_needs_the_weeks_that_end_in_it(pipeline):
    await pipeline.add_periods("week", "0 6 * * MON", covers="previous-week")
    await pipeline.add_periods("month", covers="previous-month", dependencies=["week"])
    selection = [{"job": "month", "at": "2027-02-01"}]
    await pipeline.repair("week", since="2027-02-08", until="2027-03-01", which="all")
    assert (await pipeline.repair(selection=selection, which="all"))["left_out"]
    await pipeline.repair(selection=[{"job": "week", "at": "2027-02-01"}], which="all")
    await pipeline.repair(selection=selection, which="all")
    assert pipeline.done == ["month/2027-02-01"]


async def test_a_waiting_run_survives_an_outage_beyond_its_timeout(pipeline):
    await pipeline.add_periods("feed", "0 6 * * *", covers="previous-day")
    await pipeline.add_periods("use", "0 1 * * *", covers="previous-day", dependencies=["feed"])
    pipeline.run_until("11 02:00")
    pipeline.down_until("12 09:00")
    assert pipeline.done == days(10, 11, jobs=("feed", "use"))


@pytest.mark.parametrize(("schedule", "ran"), [("0 2 * * MON", [14]), ("@manually", [])])
async def test_the_days_that_another_schedule_left_out_can_be_repaired(pipeline, schedule, ran):
    await pipeline.add_followers()
    pipeline.run_until("12 09:00")
    assert "some periods without a run" in await pipeline.edit("extract", schedule=schedule)
    pipeline.run_until("17 09:00")
    await pipeline.edit("extract", schedule="0 6 * * *")
    pipeline.run_until("18 09:00")
    assert pipeline.done == days(10, 11, *ran, 17)
    await pipeline.run_date("extract", 12, downstream=True)
    assert pipeline.done == days(12)
    await pipeline.repair("extract", since="2027-03-10", which="incomplete", downstream=True)
    assert pipeline.done == days(*(day for day in (13, 14, 15, 16) if day not in ran))


async def test_a_range_that_begins_between_a_former_and_a_new_time_repeats_no_day(pipeline):
    await pipeline.add_periods("extract", "0 2 * * *", covers="previous-day")
    pipeline.run_until("13 09:00")
    await pipeline.edit("extract", schedule="0 6 * * *")
    await pipeline.repair("extract", since="2027-03-12T04:00:00Z", which="incomplete")
    assert pipeline.done == []


async def test_saving_warns_if_the_upstream_of_a_day_runs_less_often(pipeline):
    await pipeline.add_periods("extract", "0 2 * * *", covers="previous-day")
    await pipeline.add_periods("load", "0 3 * * *", covers="previous-day", dependencies=["extract"])
    warnings = await pipeline.edit("extract", schedule="0 2 * * MON", covers="previous-week")
    assert "extract runs less often, so this job uses its latest run" in warnings


OTHER_PERIODS = [
    {"schedule": "0 2 * * MON", "covers": "previous-week"},
    {"schedule": "0 2 1 * *", "covers": "previous-month"},
    {"schedule": "@hourly", "covers": "previous-hour"},
    {"schedule": "0 5 * * *", "covers": "day"},
]


@pytest.mark.parametrize("edit", OTHER_PERIODS, ids=lambda edit: edit["covers"])
@pytest.mark.parametrize("day", [11, 12])
async def test_earlier_days_stay_days_when_the_periods_change(pipeline, edit, day):
    await pipeline.add_followers()
    pipeline.run_until("13 09:00")
    await pipeline.edit("extract", **edit)
    pipeline.run_until("15 09:00")
    selection = [{"job": "extract", "at": f"2027-03-{day}"}]
    await pipeline.repair(selection=selection, mark_wrong=True, note="no rows")
    assert sorted(await pipeline.outstanding()) == days(day)
    await pipeline.repair("extract", downstream=True)
    assert pipeline.done == days(day)
    await pipeline.run_date("load", day)
    assert pipeline.done == [f"load/{day}"]


async def test_an_earlier_week_is_found_by_any_of_its_days(pipeline):
    await pipeline.add_periods("total", "0 2 * * MON", covers="previous-week")
    pipeline.run_until("15 09:00")
    await pipeline.edit("total", schedule="0 2 * * *", covers="previous-day")
    pipeline.run_until("17 09:00")
    await pipeline.run_date("total", 11)
    assert pipeline.done == ["total/08"]


@pytest.mark.parametrize("edit", [{}, {"schedule": "0 5 * * *"}])
async def test_earlier_days_keep_their_dates_when_covers_is_removed(pipeline, edit):
    await pipeline.add_followers()
    pipeline.failing = {"extract/11"}
    pipeline.run_until("13 09:00")
    pipeline.failing = set()
    await pipeline.edit("extract", covers=None, **edit)
    assert sorted(await pipeline.outstanding()) == days(11)
    await pipeline.repair("extract", downstream=True)
    assert pipeline.done == days(11)


async def test_a_week_in_which_its_upstream_was_created_can_run_again(pipeline):
    await pipeline.add_periods("extract", "0 2 * * *", covers="previous-day")
    await pipeline.add_periods("total", covers="previous-week", dependencies=["extract"])
    pipeline.run_until("15 09:00")
    await pipeline.run_date("extract", 12, downstream=True)
    assert pipeline.done == ["extract/12", "total/08"]
    await pipeline.repair("extract", since="2027-03-08", which="incomplete", downstream=True)
    assert pipeline.done == ["extract/08", "extract/09", "total/08"]


async def test_a_week_is_blocked_by_a_wrong_day_from_before_its_upstream_was_created(pipeline):
    await pipeline.add_periods("extract", "0 2 * * *", covers="previous-day")
    await pipeline.add_periods("total", covers="previous-week", dependencies=["extract"])
    await pipeline.run_date("extract", "08")
    selection = [{"job": "extract", "at": "2027-03-08"}]
    await pipeline.repair(selection=selection, mark_wrong=True, note="no rows")
    pipeline.run_until("15 09:00")
    assert "total/08" not in pipeline.done
    await pipeline.run_date("extract", "08", downstream=True)
    assert pipeline.done == ["extract/08", "total/08"]


async def test_several_time_zones_between_two_runs_lose_no_day_of_a_chain(pipeline):
    await pipeline.add_followers()
    await pipeline.edit("extract", schedule="5 18 * * *")
    pipeline.run_until("11 23:00")
    for zone in ("Australia/Sydney", "UTC", "America/New_York"):
        await pipeline.edit("extract", timezone=zone)
    pipeline.run_until("12 23:30")
    assert pipeline.done[-6:] == days(10, 11)
