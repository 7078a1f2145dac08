"""Tests the planner's results by replaying them."""

from random import Random

import pytest

from analytics.planning.night import Night
from analytics.planning.planner import plan_night
from analytics.planning.replay import DAY
from tests.bench.night_plans import greedy, nightly, peak_and_length

HOUR = range(0, 60, 10)


def plan(jobs, **fields):
    return plan_night(Night(jobs=jobs, **fields))


def alike(count, **fields):
    return [nightly(f"job-{number}", [10], HOUR, **fields) for number in range(count)]


def done_by(minute):
    return {"morning": [120 + minute + day * DAY for day in range(7)]}


def test_the_peak_is_the_least_possible_and_few_jobs_move():
    result = plan(alike(12))
    assert (max(result.before.peaks["db"]), max(result.after.peaks["db"])) == (12, 2)
    assert len(result.delays) == 10
    assert 1.8 < result.bound <= 2


def test_jobs_on_different_machines_or_days_do_not_move():
    apart = [nightly(name, [10], HOUR, machine=name) for name in "ab"]
    weekly = [nightly(str(at), [10], HOUR, fires=[at], starts=[at]) for at in (120, 120 + DAY)]
    assert not plan(apart + weekly).delays


def test_a_small_gain_gives_no_plan():
    assert not plan([nightly("large", [5], demands=[20]), *alike(1)]).delays


def test_dependents_are_spread_out_after_their_upstream():
    result = plan([nightly("load", [30]), *alike(3, upstream=("load",))])
    assert sorted(run.start for run in result.after.runs[0]) == [120, 150, 160, 170]
    assert (max(result.before.peaks["db"]), len(result.delays)) == (3, 2)


def test_chains_move_as_a_whole():
    jobs = [nightly(f"{name}1", [10], HOUR) for name in "abcdef"]
    jobs += [nightly(f"{name}2", [10], HOUR, upstream=(f"{name}1",)) for name in "abcdef"]
    result = plan(jobs)
    assert (max(result.before.peaks["db"]), max(result.after.peaks["db"])) == (6, 2)


@pytest.mark.parametrize("seed", range(12))
def test_no_dependent_fires_before_its_upstream(seed):
    rng, jobs = Random(seed), []
    for number in range(10):
        upstream = tuple(job.name for job in jobs if rng.random() < 0.2)
        delays = rng.choice([(), HOUR, range(-30, 90, 15)])
        jobs.append(nightly(str(number), rng.sample(range(1, 20), 3), delays, upstream=upstream))
    result = plan(jobs, seconds=0.2)
    assert not result.conflicts
    for job in jobs:
        assert all(
            result.delays.get(name, 0) <= result.delays.get(job.name, 0) for name in job.upstream
        )


def test_a_deadline_holds_for_slow_runs():
    urgent = nightly("urgent", [5, 5, 5, 25], HOUR, deadlines=done_by(30))
    result = plan([nightly("fixed", [20]), urgent, *alike(3)])
    assert result.delays
    assert "urgent" not in result.delays
    assert result.after.deadlines == {"morning": 1}


def test_a_semaphore_is_shared_out_so_that_a_deadline_is_met():
    urgent = nightly("urgent", [10], HOUR, deadlines=done_by(10), semaphores=("lock",))
    result = plan([*alike(3, semaphores=("lock",)), urgent], permits={"lock": 1})
    assert (result.before.deadlines["morning"], result.after.deadlines["morning"]) == (0, 1)


def test_the_night_ends_earliest_below_a_given_peak():
    lengths = [30, 30, 20, 20, 20]  # placing the longest first ends ten minutes later
    result = plan([nightly(str(n), [length], HOUR) for n, length in enumerate(lengths)], peak=2)
    assert (max(result.after.peaks["db"]), max(result.after.ends)) == (2, 180)


@pytest.mark.parametrize("times", [(120, 840), (10, 120)])
def test_the_night_ends_with_the_run_of_a_job_that_is_nearest_to_the_others(times):
    fires = [at + day * DAY for day in range(7) for at in times]
    result = plan([*alike(3), nightly("twice", [30], [0], fires=fires, starts=fires)], peak=2)
    assert (max(result.before.ends), max(result.after.ends)) == (150, 150)


def test_conflicting_constraints_are_named():
    (conflict,) = plan(alike(7, deadlines=done_by(30)), peak=2).conflicts
    assert conflict.startswith("No plan keeps db at or below 2")
    assert "the deadline morning" in conflict
    (conflict,) = plan(alike(1, deadlines=done_by(5))).conflicts
    assert "job-0 cannot start early enough for the deadline morning" in conflict


def test_a_limit_holds_for_each_nights_own_demand_and_duration():
    sundays = [8, *[1] * 6] * 4
    jobs = [nightly(name, [*[10] * 27, 15], HOUR, demands=sundays) for name in "abc"]
    result = plan(jobs, peak=8)
    assert (max(result.before.peaks["db"]), max(result.after.peaks["db"])) == (24, 8)
    result = plan([nightly(name, [*[10] * 27, 15], HOUR) for name in "abc"], peak=1)
    assert (max(result.after.peaks["db"]), result.nights_above) == (1, 0)


def test_a_fixed_dependent_keeps_its_deadline():
    fires = [170 + day * DAY for day in range(7)]
    report = nightly(
        "report", [5], fires=fires, starts=fires, upstream=("load",), deadlines=done_by(55)
    )
    result = plan([nightly("fixed", [40]), nightly("load", [10, 10, 30], HOUR), report, *alike(2)])
    assert result.delays
    assert result.after.deadlines == {"morning": 1}


def test_jobs_that_have_to_queue_do_not_block_the_plan():
    queued = [nightly(name, [50], HOUR, semaphores=("lock",)) for name in "abc"]
    result = plan([*queued, *alike(4)], permits={"lock": 1})
    assert (result.queued, max(result.after.peaks["db"])) == (["a", "b", "c"], 2)


def test_consecutive_steps_in_one_minute_do_not_add_up():
    steps = [
        nightly(
            f"step-{number}",
            [1 / 16] * 7,
            starts=[100 + number / 16 + day * DAY for day in range(7)],
            is_observed=True,
        )
        for number in range(10)
    ]
    result = plan([*steps, *alike(4)])
    assert (max(result.before.peaks["db"]), max(result.after.peaks["db"])) == (4, 1)


def test_long_jobs_do_not_start_last_for_a_slightly_lower_peak():
    rng = Random(0)
    jobs = [nightly(str(n), [6 * 22 ** rng.random()], range(0, 240, 5)) for n in range(60)]
    night = Night(jobs=jobs, seconds=0)
    peak, length = peak_and_length(night, plan_night(night).delays)
    greedy_peak, greedy_length = peak_and_length(night, greedy(night))
    assert peak <= greedy_peak
    assert length <= 1.05 * greedy_length


def test_one_very_long_job_does_not_let_the_others_end_late():
    rng = Random(0)
    jobs = [nightly(str(n), [6 * 22 ** rng.random()], range(0, 240, 5)) for n in range(60)]
    night = Night(jobs=[*jobs, nightly("backup", [600], range(0, 240, 5))], seconds=0)
    length, greedy_length = (
        peak_and_length(Night(jobs=jobs), delays)[1]
        for delays in (plan_night(night).delays, greedy(night))
    )
    assert length <= 1.05 * greedy_length


def test_spare_hours_are_not_used():
    result = plan([nightly(name, [10], range(0, 240, 5)) for name in "abc"])
    assert (max(result.after.peaks["db"]), max(result.after.ends)) == (1, 150)


def test_a_deadline_of_a_follower_limits_its_upstream():
    follower = nightly("report", [20], upstream=("load",), is_follower=True, deadlines=done_by(40))
    result = plan([*alike(3), nightly("load", [10], HOUR), follower])
    assert result.delays.get("load", 0) <= 10
    assert (max(result.after.peaks["db"]), result.after.deadlines) == (1, {"morning": 1})
