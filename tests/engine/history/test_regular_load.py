"""Only the runs that are likely to recur count as future load."""

import pandas as pd

from engine.history.storage.sqlfiles import expand
from tests.kit.chart_history import ChartHistory

ENDED = {"completed_at": pd.Timestamp("2027-03-10")}


def test_steps_count_only_below_a_scheduled_run_or_an_event():
    triggers = ("schedule", "event", "manual", "replay", "backfill")
    runs = {trigger: trigger for trigger in triggers}
    steps = {f"{parent}/step": parent for parent in (*triggers, "open")}
    steps |= {f"{parent}/nested": parent for parent in steps}
    runs |= dict.fromkeys(steps, "workflow")
    ran = {"status": "success", "duration_ms": 1, "node_id": "n1"}
    history = ChartHistory().fill(
        executions=pd.DataFrame({"id": [*runs], "trigger": [*runs.values()]} | ran | ENDED),
        workflow_steps=pd.DataFrame(
            {"execution_id": [*steps], "run_id": [*steps.values()]} | ENDED
        ),
    )
    regular = history.run(expand("SELECT id FROM {regular_runs}").replace("$since", "0"))
    assert {run for (run,) in regular} == {
        f"{trigger}{path}" for trigger in triggers[:2] for path in ("", "/step", "/step/nested")
    }


def test_anomalies_leave_out_the_steps_of_a_backfill_but_not_those_of_the_original_run():
    night, noon = pd.Timestamp("2027-03-10"), pd.Timestamp("2027-03-10 12:00")
    runs = [
        ("original", "job_1", "schedule", night),
        ("original/step", "job_1.load", "workflow", night),
        ("backfill", "job_1", "backfill", noon),
        ("backfill/step", "job_1.load", "workflow", noon),
    ]
    table = pd.DataFrame(runs, columns=["id", "job_id", "trigger", "started_at"])
    table = table.assign(completed_at=table.started_at, scheduled_time=night, status="success")
    analyzed = ChartHistory().fill(executions=table).run(expand("SELECT id FROM {analyzed_runs}"))
    assert {run for (run,) in analyzed} == {"original", "original/step"}
