"""A plan keeps the order that the present start times imply."""

from itertools import product
from random import Random

import pytest

from analytics.planning.night import Night
from analytics.planning.planner import plan_night
from analytics.planning.problem import SLOTS
from analytics.planning.replay import DAY
from tests.bench.night_plans import nightly


def job_at(name, minute, durations, hours=None, every=DAY, **fields):
    """Return a job that fires at a minute of the planned day, and may start within `hours`."""
    fires = [*range(minute, SLOTS, every)]
    delays = range(hours[0] - minute, hours[1] - minute, 5) if hours else ()
    return nightly(name, durations, delays, fires=fires, starts=fires, **fields)


def plan(jobs, **fields):
    return plan_night(Night(jobs=jobs, **{"seconds": 0} | fields))


def first_night(result):
    return {run.job: run for run in reversed(result.after.runs[0])}


def peaks(result):
    return max(result.before.peaks["db"]), max(result.after.peaks["db"])


def chains(count):
    rng = Random(1)
    return [
        job_at(f"{step}-{number}", minute, [rng.randint(5, 25)], (60, 300))
        for number in range(count)
        for step, minute in (("extract", 60), ("transform", 150), ("report", 240))
        if step != "report" or number % 4
    ]


def test_chains_keep_their_order_and_the_peak_still_falls():
    result = plan(chains(20))
    runs = first_night(result)
    for name, run in runs.items():
        step, _, number = name.partition("-")
        if earlier := {"transform": "extract", "report": "transform"}.get(step):
            assert runs[f"{earlier}-{number}"].end <= run.start
    assert peaks(result) in ((20, 4), (20, 5))
    assert not result.reversed


def test_a_freed_plan_lists_the_pairs_that_it_reverses():
    jobs = chains(6)
    result = plan(jobs, reorder=True)
    runs = first_night(result)
    expected = {
        (first.name, then.name)
        for first in jobs
        for then in jobs
        if first.fires[0] < then.fires[0] and runs[first.name].end > runs[then.name].start
    }
    assert set(result.reversed) == expected != set()


def test_a_later_job_makes_room_for_a_crowd():
    crowd = [job_at(str(number), 60, [20], (60, 300)) for number in range(10)]
    result = plan([*crowd, job_at("report", 90, [5], (60, 300))])
    assert peaks(result) == (10, 1)
    assert max(first_night(result).values(), key=lambda run: run.start).job == "report"


def test_jobs_outside_the_plan_keep_their_place_in_the_order():
    crowd = [job_at(str(number), 120, [10, 10, 18], (0, 300)) for number in range(6)]
    others = [job_at("download", 80, [20]), job_at("weekly", 160 + DAY, [5], every=SLOTS)]
    result = plan(crowd, others=others)
    assert all(-20 <= delay <= 40 - 18 for delay in result.delays.values())
    assert peaks(result)[1] <= 3


def test_an_hourly_job_and_an_unrelated_one_do_not_confine_nightly_jobs():
    crowd = [job_at(str(number), 120, [30], (60, 300)) for number in range(6)]
    hourly = job_at("sync", 35, [1], every=60, machine="")
    unrelated = job_at("theirs", 155, [1], machine="", is_ordered=False)
    assert peaks(plan([*crowd, hourly, unrelated])) == (6, 1)


def test_hourly_jobs_keep_their_order_into_the_next_hour():
    crowd = [job_at(str(number), 45, [5], (45, 100), every=60) for number in range(8)]
    result = plan([*crowd, job_at("report", 5, [5], every=60)])
    assert (max(result.delays.values()), peaks(result)) == (15, (8, 2))


def test_a_crowd_is_spread_out_even_if_the_peak_is_elsewhere():
    crowd = [job_at(str(number), 60, [5], (60, 200)) for number in range(12)]
    fixed = [job_at(f"fixed-{number}", 150, [5]) for number in range(4)]
    moves = [*plan(crowd + fixed).delays.values()]
    assert len(set(moves)) == len(moves) >= 8


def test_one_very_slow_night_does_not_hide_the_order():
    crowd = [job_at(str(number), 60, [*[20] * 27, 200], (60, 300)) for number in range(6)]
    result = plan(crowd, others=[job_at("report", 120, [5])])
    assert max(result.delays.values()) <= 40


def test_a_slow_night_in_a_short_history_does_not_hide_the_order():
    crowd = [job_at(str(number), 60, [40], (60, 300)) for number in range(2)]
    extract = job_at("extract", 60, [75, *[40] * 6] * 4, (60, 300))
    result = plan([*crowd, extract, job_at("report", 120, [5], (60, 300))])
    assert result.delays
    assert result.delays.get("extract", 0) <= result.delays.get("report", 0)


def test_there_is_room_for_the_longest_run_of_an_upstream_job():
    load = job_at("load", 60, [40, 50, 60, 80])
    crowd = [job_at(str(number), 180, [20], (60, 200)) for number in range(6)]
    result = plan([load, job_at("transform", 60, [10], upstream=("load",)), *crowd])
    assert min(result.delays.values()) == -30


def test_a_moved_job_leaves_room_for_its_dependents():
    load = job_at("load", 60, [60], (60, 95))
    transform = job_at("transform", 90, [20], upstream=("load",), machine="other")
    others = [job_at("export", 150, [5], machine="")]
    result = plan([load, job_at("fixed", 60, [25]), transform], others=others)
    assert result.delays.get("load", 0) <= 10


def test_the_order_outlasts_a_change_of_the_clocks():
    crowd = [job_at(str(n), 240, [20], (60, 260), clock_shifts=(0, -60)) for n in range(8)]
    result = plan(crowd, others=[job_at("extract", 60, [40])])
    assert min(result.delays.values()) == -80


@pytest.mark.parametrize("seed", range(6))
def test_the_order_holds_in_the_night_in_which_the_clocks_skip_an_hour(seed):
    rng, skip = Random(seed), 120
    jobs = [
        job_at(str(n), minute, [15], (60, 330), skipped_hour=(minute - skip, 60))
        for n, minute in enumerate(sorted(rng.choices([0, 60, 240], k=9)))
    ]
    delays = plan(jobs).delays
    assert delays

    def start(job):
        minute = job.fires[0] + delays.get(job.name, 0)
        return minute - min(60, max(0, minute - skip))

    for first, then in product(jobs, jobs):
        assert first.fires[0] >= then.fires[0] or start(first) + 15 <= start(then)


def test_a_job_without_runs_keeps_its_distance():
    crowd = [job_at(str(number), 60, [1], (60, 300), has_runs=False) for number in range(6)]
    result = plan([*crowd, job_at("report", 100, [1], (60, 300))])
    assert peaks(result) == (6, 1)
    assert result.delays["report"] == max(result.delays.values())


def test_a_job_that_waits_for_its_upstream_ends_later():
    jobs = [job_at("extract", 60, [50]), job_at("load", 60, [10], upstream=("extract",))]
    crowd = [job_at(str(number), 180, [20], (60, 200)) for number in range(6)]
    assert min(plan(jobs + crowd).delays.values()) >= -60


@pytest.mark.parametrize(("minute", "other"), [(360, 330), (10, 40)])
def test_a_job_stays_outside_the_hours_rather_than_passing_another(minute, other):
    crowd = [job_at(str(number), 120, [10], (60, 300)) for number in range(3)]
    result = plan(
        [*crowd, job_at("stuck", minute, [5], (60, 300))], others=[job_at("x", other, [5])]
    )
    assert (result.out_of_order, peaks(result)) == (["stuck"], (3, 1))
    assert "stuck" not in result.delays


@pytest.mark.parametrize("seed", range(8))
def test_no_plan_reverses_a_pair(seed):
    rng, jobs = Random(seed), []
    for number, minute in enumerate(sorted(rng.choices([30, 60, 60, 90, 150, 330], k=12))):
        hours = rng.choice([None, (60, 240), (60, 240), (minute, minute + 45)])
        upstream = tuple(job.name for job in jobs if job.fires[0] < minute and rng.random() < 0.05)
        durations = rng.sample(range(1, 40), 3)
        jobs.append(job_at(str(number), minute, durations, hours, upstream=upstream))
    result = plan(jobs, seconds=0.1, peak=rng.choice([None, 4]))
    for before, after in zip(result.before.runs, result.after.runs, strict=True):
        moved = {run.job: run for run in after}
        for first in jobs:
            for then in before:
                fire = next(job.fires[0] for job in jobs if job.name == then.job)
                if not first.upstream and first.fires[0] + max(first.durations) <= fire:
                    assert moved[first.name].end <= moved[then.job].start


def test_the_order_is_named_if_it_prevents_a_peak():
    crowd = [job_at(str(number), 60, [20], (60, 300)) for number in range(4)]
    (conflict,) = plan(crowd, others=[job_at("report", 90, [5])], peak=1).conflicts
    assert "the present order of the jobs" in conflict
