"""A renamed job keeps its history, its outstanding work and its dependents."""

import pytest

from tests.kit.pipeline import TARGET, days


def document(name, target=None, **fields):
    return {"name": name, "url": TARGET + (target or name) + "/${{ run.date }}", **fields}


async def test_a_rename_keeps_outstanding_days_and_waiting_dependents(pipeline):
    await pipeline.add_chain()
    pipeline.failing, pipeline.slow = {"extract/11"}, {"extract/12"}
    pipeline.run_until("12 04:00")
    await pipeline.edit("extract", name="fetch")
    assert (await pipeline.call("jobs/default/load"))["dependencies"]["depends_on"] == ["fetch"]
    pipeline.failing, pipeline.slow = set(), set()
    pipeline.settle()
    pipeline.run_until("12 09:00")
    assert pipeline.done == days(12)
    await pipeline.repair("fetch", downstream=True)
    assert pipeline.done == days(11)


@pytest.mark.parametrize("name", ["fetch", "fetch-orders"])
@pytest.mark.parametrize("reference", [".extract", '["extract"]', "['extract']"])
async def test_a_dependent_still_reads_the_outputs(pipeline, name, reference):
    await pipeline.add("extract", "0 2 * * *")
    await pipeline.add(
        "load", None, f"run.upstream{reference}.outputs.file", dependencies=["extract"]
    )
    await pipeline.edit("extract", name=name)
    pipeline.run_until("11 09:00")
    assert pipeline.done == ["extract/11", "load/extract_11"]


async def test_a_file_renames_a_job_once(pipeline):
    before = [document("extract", schedule="0 2 * * *"), document("load", dependencies=["extract"])]
    first = (await pipeline.call("jobs/apply", {"jobs": before}))["jobs"][0]
    after = [
        document("report", dependencies=["fetch"]),
        document("load", dependencies=["fetch"]),
        document("fetch", "extract", renamed_from="extract", schedule="0 3 * * *"),
    ]
    assert "still exists" in str(await pipeline.call("jobs", after[2], status=400))
    for expected in (["created", "updated", "updated"], ["unchanged"] * 3):
        applied = (await pipeline.call("jobs/apply", {"jobs": after}))["jobs"]
        assert [job["result"] for job in applied] == expected
        assert applied[2]["id"] == first["id"]
    pipeline.run_until("11 09:00")
    assert sorted(pipeline.done) == days(11)


async def test_a_file_cannot_rename_a_job_and_keep_it(pipeline):
    old = document("extract", schedule="@daily")
    await pipeline.call("jobs", old)
    jobs = [old, old | {"name": "fetch", "renamed_from": "extract"}]
    assert "apply the rename first" in str(
        await pipeline.call("jobs/apply", {"jobs": jobs}, status=400)
    )


async def test_a_rename_cannot_hide_a_cycle(pipeline):
    await pipeline.add_chain()
    patch = {"name": "fetch", "dependencies": ["report"]}
    error = await pipeline.call("jobs/default/extract", patch, method="PATCH", status=409)
    assert "wait for each other" in error["message"]


async def test_an_export_under_another_name_warns_that_it_is_a_second_job(pipeline):
    exported = await pipeline.add("extract", "0 2 * * *")
    await pipeline.call("jobs/apply", {"jobs": [exported | {"name": "fetch"}]})
    assert "write renamed_from: extract" in pipeline.warnings
