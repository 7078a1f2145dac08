"""A dependent never succeeds without files that its upstream job has stored."""

from app.features.files.upstream import upstream_files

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
    assert latest["execution_id"] in pipeline.api_node.history.held_locally().open_runs
