"""Commands show the date of the work for jobs with `covers`, and only for those."""

import json

import pytest

from app.cli.times import local_time
from tests.kit.clocks import SetClock
from tests.kit.fixtures.cli import server
from tests.kit.pipeline import Pipeline, at


@pytest.fixture
def served(tmp_path):
    clock = SetClock()
    clock.wall = at("10 12:00")
    with server(tmp_path / "node", clock=clock) as node:
        yield node


@pytest.fixture
def nights(run, served_api_node):
    """Run the nights of 11 and 12 March. Only `plain` has no `covers`."""
    jobs = {
        "extract": {"schedule": "0 2 * * *", "covers": "previous-day"},
        "load": {"dependencies": ["extract"]},
        "plain": {"schedule": "0 2 * * *"},
    }
    for name, fields in jobs.items():
        document = {"name": name, "url": "http://127.0.0.1:9/", **fields}
        assert run("apply", "-f", "-", stdin=json.dumps(document)).exit_code == 0
    pipeline = Pipeline(served_api_node, None)
    pipeline.run_until("12 09:00")
    return pipeline


def test_run_list_shows_dates(run, nights):
    header, latest, first = run("run", "list", "--job", "load").stdout.splitlines()
    assert "FOR DATE" in header
    assert " 2027-03-11 " in latest
    assert " 2027-03-10 " in first
    assert "FOR DATE" not in run("run", "list", "--job", "plain").stdout
    assert '"date"' not in run("run", "list", "--job", "plain", "-o", "json").stdout


async def test_open_runs_repeats_and_ranges_have_their_dates(pipeline):
    await pipeline.add_periods(
        "extract", "0 2 * * *", covers="previous-day", missed_run_policy="ignore"
    )
    pipeline.down_until("13 09:00")
    (skip,) = (await pipeline.call("jobs/default/extract/executions"))["executions"]
    assert (skip["date"], skip["last_date"]) == ("2027-03-10", "2027-03-12")
    await pipeline.run_date("extract", 10)
    pipeline.slow = {"extract/13"}
    pipeline.run_until("14 02:00")
    runs = (await pipeline.call("jobs/default/extract/executions"))["executions"]
    assert [(run["status"], run["date"]) for run in runs[:2]] == [
        ("running", "2027-03-13"),
        ("success", "2027-03-10"),
    ]


def test_status_shows_dates(run, nights):
    header, *table = run("status").stdout.partition("\n\n")[0].splitlines()
    assert "FOR DATE" in header
    assert [" 2027-03-11 " in line for line in table] == [True, True, False]
    jobs = json.loads(run("status", "-o", "json").stdout)["jobs"]
    assert [job.get("for_date") for job in jobs] == ["2027-03-11", "2027-03-11", None]
    assert " 2027-03-10 " in run("status", "extract").stdout.splitlines()[-1]
    assert "FOR DATE" not in run("status", "plain").stdout


def test_why_shows_the_date_of_a_fire_time(run, nights):
    fire_time = local_time("2027-03-12T02:00:00Z")
    assert run("job", "why", "load").stdout.startswith(f"{fire_time} (for 2027-03-11): ")
    assert "(for 2027-03-19)" in run("job", "why", "extract", "2027-03-20T02:00:00Z").stdout
    assert "(for " not in run("job", "why", "extract", "2027-03-12T05:00:00Z").stdout
    assert "(for " not in run("job", "why", "plain").stdout


async def test_earlier_runs_keep_their_dates_when_covers_is_removed(pipeline):
    await pipeline.add_periods("extract", "0 2 * * *", covers="previous-day")
    pipeline.run_until("11 09:00")
    await pipeline.edit("extract", covers=None)
    pipeline.run_until("12 09:00")
    runs = (await pipeline.call("jobs/default/extract/executions"))["executions"]
    assert [run["date"] for run in runs] == ["2027-03-12", "2027-03-10"]
