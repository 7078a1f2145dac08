"""Tests that injected faults are labelled in the history and excluded from analytics."""

import numpy as np
import pytest

from analytics.models.detectors.cadence import Cadence
from analytics.models.runs import Runs
from app.features.canaries.queries import canary_version_runs
from engine.history.export.exporter import Exporter
from engine.history.export.reader import SegmentReader
from engine.history.queries.recent_failures import recent_failures
from engine.model.jobs.canary import Canary, CanaryRule
from engine.state.messages.executions import CancelExecution, Fire, StartExecutions
from engine.state.messages.jobs import CreateJobs
from tests.kit.faults import EXPERIMENT, report
from tests.kit.jobs import DAY, SECOND, new_job

FAILURE = {"experiment": EXPERIMENT, "effect": "failure"}
DELAY = {"experiment": EXPERIMENT, "effect": "delay"}


def create(api_node, attempts):
    due = api_node.store.now_us() - DAY
    job = new_job("a", next_us=due, concurrency="forbid", retry_policy={"max_attempts": attempts})
    api_node.store.apply(CreateJobs(jobs=(job,)))


def fire(api_node, *attempts):
    """Fire the job, report these attempts, and return the run's id."""
    view = api_node.store.view
    due = view.next_us("job_a")
    claim = Fire("job_a", view.job("job_a").generation, due, due + 60 * SECOND)
    api_node.store.apply(StartExecutions(epoch=view.epoch, fires=(claim,)))
    key = view.open_executions()[0].id
    for outcome in attempts:
        api_node.begin(key)
        api_node.store.apply(report(view, view.execution(key), outcome, api_node.store.now_us()))
    return key


def wait_for_history(api_node):
    assert api_node.history.wait_for(api_node.store.index, 60)


async def test_runs_and_attempts_show_the_label(api_node, client):
    async def labels(key):
        wait_for_history(api_node)
        run = (await client.get(f"/api/v1/executions/{key}")).json()["data"]
        return run["injected"], [attempt["injected"] for attempt in run["attempts_detail"]]

    create(api_node, attempts=2)
    assert await labels(fire(api_node, 503, 503)) == (None, [None, None])
    assert await labels(fire(api_node, "fails", "fails")) == (FAILURE, [FAILURE, FAILURE])
    assert await labels(fire(api_node, "fails", 200)) == (DELAY, [FAILURE, None])
    assert await labels(fire(api_node, "slow")) == (DELAY, [DELAY])
    hung = fire(api_node, "hangs")
    assert await labels(hung) == (FAILURE, [])
    fire(api_node)
    api_node.store.apply(CancelExecution(id=hung))
    assert await labels(hung) == (FAILURE, [FAILURE])
    skipped = (await client.get("/api/v1/executions?status=skipped")).json()["data"]
    assert [run["injected"] for run in skipped["executions"]] == [FAILURE]
    recalled = recent_failures(api_node.history, 0, api_node.store.index)
    assert [failure.experiment for failure in recalled] == ["", EXPERIMENT]


@pytest.mark.slow
async def test_models_and_objectives_exclude_injected_faults(api_node):
    create(api_node, attempts=1)
    real = [fire(api_node, 200) for _ in range(40)]
    for outcome in ("fails", "slow") * 5:
        fire(api_node, outcome)
    real += [fire(api_node, 200), fire(api_node, 500)]
    wait_for_history(api_node)
    Exporter(api_node.history, clock=api_node.clock).run_once()
    reader = SegmentReader(api_node.history.export_dir)
    for table in (api_node.queries.job_runs("job_a", 100), reader.runs(["job_a"], 100)):
        runs = Runs.of_table(table, "UTC")
        assert runs.ids.tolist() == real
        assert np.nanmax(Cadence().judge(runs.only(slice(1, None))).score) < 1
    assert [failure.execution_id for failure in reader.failures(0)] == real[-1:]
    assert sum(hour.runs for hour in api_node.queries.week_profile("job_a")) == len(real)
    canary = Canary(begun_us=(0,), base=1, version=2, rule=CanaryRule(steps=(50,)))
    assert len(canary_version_runs(api_node.history, api_node.store.view, "job_a", canary)) == len(
        real
    )
    assert api_node.queries.tallies(0) == {"job_a": (len(real) + 5, 1)}
    assert len(api_node.queries.runs_of_jobs(["job_a"], 100, with_injected=True)) == len(real) + 10
