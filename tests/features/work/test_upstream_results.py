"""A dependent never succeeds without files that its upstream job has stored."""

import asyncio

from app.features.files.upstream import upstream_files
from app.features.logs.recorded_runs import held_runs_among
from engine.logs.store import LogId

READER = {"command": 'ls "$CHRONOS_UPSTREAM"', "dependencies": ["prices"], "enabled": True}


async def start_reader_after_its_upstream(pipeline):
    """Let `prices` succeed on the 11th, and return the open run of `report` on the 12th."""
    await pipeline.call("jobs", {"name": "prices", "schedule": "0 2 11 * *", "command": "true"})
    await pipeline.call("jobs", READER | {"name": "report", "schedule": "0 3 12 * *"})
    pipeline.run_until("12 02:00")
    pipeline.responds = False
    pipeline.run_until("12 03:01")
    assert pipeline.api_node.history.wait_for(pipeline.view.applied_index, 10)
    (run,) = pipeline.view.open_executions()
    return run


async def test_a_success_that_the_history_has_lost_fails_its_dependent(pipeline):
    run, node = await start_reader_after_its_upstream(pipeline), pipeline.api_node

    def problems():
        files = upstream_files(pipeline.view, node.history, run, node.clock.now_us())
        return [file.problem for file in files if not file.is_absent]

    assert problems() == []
    with node.history.cursor() as db:
        db.execute("DELETE FROM executions")
    assert problems() == ["a restore or retention has removed its run from the history"]


async def test_retention_keeps_the_latest_run_whose_files_are_read(pipeline):
    await start_reader_after_its_upstream(pipeline)
    (latest,) = (await pipeline.call("work?job=prices"))["work"]
    run, node = latest["execution_id"], pipeline.api_node
    assert run in (await asyncio.to_thread(node.history.held)).open_runs
    assert not held_runs_among(node.context, [LogId(run, 1)]), "a redaction may delete its files"


async def test_a_run_by_hand_does_not_replace_its_result_after_a_wrong_upstream_day(pipeline):
    daily = {"schedule": "0 2 * * *", "covers": "previous-day", "command": "true"}
    await pipeline.call("jobs", daily | {"name": "prices"})
    await pipeline.call("jobs", READER | {"name": "report"})
    pipeline.run_until("11 09:00")
    await pipeline.repair("prices", since="2027-03-10", mark_wrong=True, note="no rows")
    pipeline.responds = False
    await pipeline.call("jobs/default/report/trigger", {})
    node, (run,) = pipeline.api_node, pipeline.view.open_executions()
    assert node.history.wait_for(pipeline.view.applied_index, 10)
    (file,) = upstream_files(pipeline.view, node.history, run, node.clock.now_us())
    assert (file.problem, file.is_absent) == ("its period is marked as wrong", False)
