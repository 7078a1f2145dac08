"""An undone deletion starts no job that a person has stopped."""

from engine.core.clock import rfc3339
from engine.state.deleted_jobs import KEPT_US
from engine.state.snapshot import decode_state, encode_state
from tests.kit.pipeline import at


async def delete_paused_job(pipeline, **pause):
    job = await pipeline.add("extract", "0 2 * * *")
    await pipeline.call("pauses", {"scope": "job:default/extract", **pause})
    await pipeline.call(f"jobs/{job['id']}", method="DELETE")
    assert (await pipeline.call("pauses"))["pauses"] == []
    return job["id"]


async def test_a_restored_job_is_paused_for_as_long_as_it_was(pipeline):
    job_id = await delete_paused_job(pipeline, until=rfc3339(at("12 12:00")))
    state = pipeline.view._state
    assert decode_state(encode_state(state)).deleted_jobs == state.deleted_jobs != {}
    await pipeline.call(f"jobs/{job_id}/restore", {})
    pipeline.run_until("13 09:00")
    assert pipeline.done == ["extract/13"]


async def test_a_new_job_of_the_same_name_is_not_paused(pipeline):
    await delete_paused_job(pipeline)
    await pipeline.add("extract", "0 2 * * *")
    pipeline.run_until("11 09:00")
    assert pipeline.done == ["extract/11"]


async def test_a_job_whose_pauses_are_forgotten_is_restored_disabled(pipeline):
    job_id = await delete_paused_job(pipeline)
    for _ in range(70):  # after a leap, nothing would expire
        pipeline.api_node.clock.pass_(KEPT_US // 60)
        pipeline.settle()
    assert pipeline.view.deleted_spec(job_id) is None
    assert not (await pipeline.call(f"jobs/{job_id}/restore", {}))["enabled"]
    assert "restored disabled" in pipeline.warnings
