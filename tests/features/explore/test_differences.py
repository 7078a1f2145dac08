"""Tests for the comparison of selected runs. `tests/bench/differences.py` measures its rates."""

import json

import numpy as np
import pandas as pd
import pytest

from analytics.charts.view_chart import view_chart
from app.features.explore.schemas import RunSelection
from app.features.explore.selection import selected_runs
from engine.model.run_view import RunView
from tests.bench.differences import CAUSES, first_difference
from tests.kit.chart_history import ChartHistory, period_of

PERIOD = period_of("2026-09-04", "2027-01-02")
NIGHTS = pd.date_range("2026-09-04 02:00", periods=120)
SINCE = NIGHTS >= "2026-12-08"
SLOW = RunSelection(value=[1_200_000, 1e12])


def nights(job, minutes, times=NIGHTS, **columns):
    """Return the runs of a command that takes about this long."""
    durations = np.round(60_000 * minutes * np.random.default_rng(1).uniform(0.9, 1.1, len(times)))
    usual = {"namespace": "shop", "job_version": 1, "node_id": "n1", "method": "RUN", "url": ""}
    return pd.DataFrame(
        {
            "id": [f"{job}-{number}" for number in range(len(times))],
            "job_id": job,
            "job_name": job,
            "status": "success",
            "trigger": "schedule",
            "reason": "",
            "attempts": 1,
            "started_at": times,
            "completed_at": times + pd.to_timedelta(durations, unit="ms"),
            "duration_ms": durations,
            "d": times.date,
        }
        | usual
        | columns
    )


def load(is_slow, **columns):
    return nights("load", np.where(is_slow, 30, 10), **columns)


def scattered(seed=2):
    return np.random.default_rng(seed).random(len(NIGHTS)) < 0.25


def of_runs(runs, **columns):
    return pd.DataFrame({"execution_id": runs.id, "d": runs.d} | columns)


def outputs(runs, name, texts):
    return of_runs(runs, attempt=1, outputs=[json.dumps({name: text}) for text in texts])


def inputs(runs, name, values):
    return of_runs(runs, data=[json.dumps({"inputs": {name: value}}) for value in values])


def versions(*digests):
    configs = [json.dumps({"code": {"digest": digest * 16}}) for digest in digests]
    job = {"job_id": "load", "job_name": "load", "namespace": "shop", "raft_index": 1}
    return pd.DataFrame(job | {"version": range(1, len(digests) + 1), "config": configs})


def leads(*runs, jobs=("load",), packages=None, selection=SLOW, **tables):
    """Return the statements of each lead for the slow runs."""
    history = ChartHistory().fill(executions=pd.concat(runs), **tables)

    def read_packages(codes):
        return {code: packages[code.digest[:4]] for code in codes if packages}

    found = selected_runs(history.run, RunView(jobs=[*jobs]), PERIOD, selection, read_packages)
    return [[lead["text"], *lead["same_runs"]] for lead in found["differences"]]


@pytest.mark.parametrize("cause", [*CAUSES, None])
@pytest.mark.main_path
def test_the_planted_cause_is_first(cause):
    assert first_difference(ChartHistory(), 4, cause) == cause


@pytest.mark.parametrize(
    ("is_slow", "text"),
    [
        (SINCE, "since 8 December 2026"),
        (NIGHTS < "2026-10-01", "before 1 October 2026"),
        (
            (NIGHTS > "2026-11-10") & (NIGHTS < "2026-11-17"),
            "from 10 November 2026 to 16 November 2026",
        ),
        (NIGHTS.day <= 3, "on days 1 to 3 of the month"),
        (NIGHTS.is_month_end, "on the last day of the month"),
        (NIGHTS.day_of_week.isin([0, 4]), "weekday is Monday or Friday"),
    ],
)
def test_a_time_is_the_only_lead(is_slow, text):
    assert leads(load(is_slow)) == [[text]]


def test_a_host_is_not_hidden_by_the_cpu_time_that_follows_from_it():
    is_slow = scattered()
    runs = load(is_slow, node_id=np.where(is_slow, "old", "new"))
    [[first, second]] = leads(runs.assign(cpu_ms=runs.duration_ms))
    assert (first, second[:20]) == ("host is old", "CPU time is at least")


def test_new_code_its_package_its_version_and_its_date_are_one_lead():
    packages = {"aaaa": {"pandas": "2.2", "six": "1"}, "bbbb": {"pandas": "3.0", "six": "1"}}
    runs = load(SINCE, job_version=1 + SINCE)
    assert leads(runs, job_versions=versions("aaaa", "bbbb"), packages=packages) == [
        ["code is bbbb", "package pandas is 3.0", "version is 2", "since 8 December 2026"]
    ]


def test_the_first_of_many_deployments_is_named():
    runs = load(SINCE, job_version=1 + np.arange(120) // 5)
    found = leads(runs, job_versions=versions(*(f"{number:04}" for number in range(1, 25))))
    assert found == [["code is 0020 or later", "version is 20 or later", "since 8 December 2026"]]


def test_a_package_is_named_if_the_code_also_changed_for_other_reasons():
    numbers = 1 + np.arange(120) // 5
    packages = {f"{n:04}": {"numpy": "2" if n % 4 == 0 else "1"} for n in range(1, 25)}
    runs = load(numbers % 4 == 0, job_version=numbers)
    found = leads(runs, job_versions=versions(*packages), packages=packages)
    assert found == [["package numpy is 2"]]


def test_an_output_an_input_and_a_metric_are_named():
    is_slow = scattered()
    runs, texts = load(is_slow), np.where(is_slow, "b7e91fa", "a41c0de")
    assert leads(runs, attempt_reports=outputs(runs, "commit", texts)) == [["commit is b7e91fa"]]
    assert leads(runs, run_contexts=inputs(runs, "ref", texts)) == [["input ref is b7e91fa"]]
    rows = of_runs(runs, name="rows", value=np.where(is_slow, 900, 300))
    assert leads(runs, run_metrics=rows) == [["rows is at least 900"]]


def test_two_causes_are_two_leads():
    is_old = scattered()
    runs = load(is_old | SINCE, node_id=np.where(is_old, "old", "new"))
    assert sorted(leads(runs)) == [["host is old"], ["since 8 December 2026"]]


@pytest.mark.parametrize(
    ("own", "other", "is_blamed"),
    [
        ({}, {}, True),
        ({}, {"node_id": "n2"}, False),
        ({}, {"method": "GET", "url": "https://db/x"}, False),
        ({"method": "GET", "url": "https://db/a"}, {"method": "PUT", "url": "https://db/b"}, True),
        ({"method": "GET", "url": "https://db/a"}, {"method": "GET", "url": "https://mq/"}, False),
    ],
)
def test_a_neighbor_must_share_the_machine_or_the_target(own, other, is_blamed):
    is_slow = scattered()
    found = leads(load(is_slow, **own), nights("rival", 5, NIGHTS[is_slow], **other))
    assert found == [["shop/rival is running at the same time"]] * is_blamed


@pytest.mark.parametrize("added", ["2026-11-18", "2026-12-03", "2026-12-08"])
def test_a_job_that_was_added_near_the_date_is_not_blamed(added):
    newcomer = nights("ping", 0.03, NIGHTS[added <= NIGHTS])
    assert leads(load(SINCE), newcomer) == [["since 8 December 2026"]]


@pytest.mark.parametrize("shortest_minutes", [20, 60])
def test_the_slowest_job_is_one_lead(shortest_minutes):
    big = nights("big", 60, NIGHTS + pd.Timedelta(hours=3), node_id="large", cpu_ms=1e6)
    small = [nights(f"small-{number}", 2, cpu_ms=1e3) for number in range(3)]
    selection = RunSelection(value=[60_000 * shortest_minutes, 1e12])
    assert leads(big, *small, jobs=(), selection=selection) == [["job is shop/big"]]


def test_a_run_is_compared_with_its_own_job_among_many_others():
    times = pd.date_range("2026-09-04", "2027-01-01", freq="10min")
    found = leads(load(SINCE), nights("poll", 0.1, times, node_id="n2"), jobs=())
    assert found == [["job is shop/load"], ["since 8 December 2026"]]


def test_random_selections_have_no_lead():
    assert sum(bool(leads(load(scattered(seed)))) for seed in range(10)) == 0


@pytest.mark.parametrize(
    ("by", "table", "rows"),
    [("output:a/b'", "attempt_reports", outputs), ("input:a/b'", "run_contexts", inputs)],
)
def test_runs_are_grouped_by_an_output_or_input(by, table, rows):
    runs = load(SINCE)
    values = rows(runs, "a/b'", np.where(SINCE, "new", "old"))[1:]
    history, view = (
        ChartHistory().fill(executions=runs, **{table: values}),
        RunView(kind="bars", by=by),
    )
    assert set(view_chart(history.run, view, PERIOD).content.labels) == {"new", "old", "(none)"}
    found = selected_runs(history.run, view, PERIOD, RunSelection(groups=["new"]), dict.fromkeys)
    assert found["total"] == 25
    assert not any("a/b" in str(lead) for lead in found["differences"])


def test_a_sensitive_input_is_no_group():
    runs = load(SINCE)
    sealed = inputs(runs, "token", [{"sealed": "abc"}] * len(runs))
    history = ChartHistory().fill(executions=runs, run_contexts=sealed)
    chart = view_chart(history.run, RunView(kind="bars", by="input:token"), PERIOD).content
    assert chart.labels == ("(none)",)


@pytest.mark.parametrize(
    ("rows", "expected"),
    [(80_000, [["rows is at least 80000"]]), (0, [["rows is at most 0"]]), (10_400, [])],
)
def test_a_single_run_is_explained_by_a_metric_far_outside_the_usual_range(rows, expected):
    is_slow = np.arange(len(NIGHTS)) == 100
    runs, usual = load(is_slow), np.random.default_rng(1).integers(9_700, 10_300, len(NIGHTS))
    metrics = of_runs(runs, name="rows", value=np.where(is_slow, rows, usual))
    assert leads(runs, run_metrics=metrics) == expected


def test_the_cause_is_no_lead_if_all_failed_runs_were_selected():
    has_failed = scattered()
    status, cause = np.where(has_failed, "failed", "success"), np.where(has_failed, "boom", None)
    history = ChartHistory().fill(executions=nights("load", 10, status=status, failure_cause=cause))
    view = RunView(jobs=["load"], kind="bars", by="status")
    found = selected_runs(history.run, view, PERIOD, RunSelection(groups=["failed"]), lambda _: {})
    assert (found["total"], found["differences"]) == (has_failed.sum(), [])


def test_office_hours_and_a_night_are_ranges():
    hours = pd.date_range("2026-12-01", periods=24 * 28, freq="h")
    is_office = (hours.hour >= 9) & (hours.hour <= 17) & (hours.day_of_week < 5)
    assert leads(load(is_office, times=hours)) == [
        ["hour is from 09:00 to 17:00"],
        ["weekday is from Monday to Friday"],
    ]
    is_night = (hours.hour >= 22) | (hours.hour <= 4)
    assert leads(load(is_night, times=hours)) == [["hour is from 22:00 to 04:00"]]


def test_a_running_total_is_no_lead_for_a_range_of_dates():
    runs, dates = load(SINCE), RunSelection(time=["2026-12-08T00:00", "2027-01-02T00:00"])
    total = of_runs(runs, name="total", value=np.arange(len(NIGHTS)) * 100)
    rows = of_runs(runs, name="rows", value=np.where(SINCE, 900, 300))
    metrics = pd.concat([total, rows])
    [[first, second]] = leads(runs, selection=dates, run_metrics=metrics)
    assert (first, second[:8]) == ("rows is at least 900", "Duration")
