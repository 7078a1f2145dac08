"""A mark as wrong is not a run, so it changes none of a job's statistics."""

from app.node.run_metrics import RunMetrics


async def test_a_mark_as_wrong_is_not_counted(pipeline):
    job = await pipeline.add("load", "0 2 * * *")
    view, api_node = pipeline.view, pipeline.api_node
    metrics = RunMetrics(view, api_node.clock, epoch=lambda: view.epoch, jobs_max=10)
    api_node.store.subscribe(metrics.on_committed)
    pipeline.failing = {"load/11"}
    pipeline.run_until("12 09:00")

    async def statistics():
        assert api_node.history.wait_for(view.applied_index, 10)
        stats = await pipeline.call(f"jobs/{job['id']}/stats?window=7d")
        return stats, [family.samples for family in metrics.collect()]

    before = await statistics()
    await pipeline.repair(job["id"], since="1d", mark_wrong=True, note="no rows")
    assert await pipeline.outstanding() == ["load/11", "load/12"]
    assert await statistics() == before
