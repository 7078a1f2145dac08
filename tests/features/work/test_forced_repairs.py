"""A repair repeats the work of an `at_most_once` job only with force."""

import pytest

from engine.model.jobs.compact_form import compact_document
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.jobs.fields import READ_ONLY
from engine.model.jobs.job import unsaved_job
from engine.model.jobs.job_document import job_document
from engine.model.runs.execution import AttemptOutcome

ALL = {"since": "2027-03-11", "which": "all", "downstream": True}
SHORT = {"name": "a", "schedule": "@daily", "command": "true"}


async def add_chain(pipeline, **load):
    await pipeline.add("extract", "0 2 * * *")
    await pipeline.add("load", "0 3 * * *", dependencies=["extract"], **load)
    await pipeline.add("report", "0 6 * * *", dependencies=["load"])
    pipeline.run_until("11 09:00")


async def test_an_at_least_once_chain_needs_no_force(pipeline):
    await add_chain(pipeline)
    await pipeline.repair("extract", **ALL)
    assert pipeline.done == ["extract/11", "load/11", "report/11"]


async def test_a_job_is_left_out_if_the_work_before_it_is(pipeline):
    await add_chain(pipeline, guarantee="at_most_once")
    repair = await pipeline.repair("extract", **ALL)
    assert pipeline.done == ["extract/11"]
    assert [work["code"] for work in repair["left_out"]] == ["needs_force", "blocked"]
    await pipeline.repair("extract", **ALL, force=True)
    assert pipeline.done == ["extract/11", "load/11", "report/11"]


@pytest.mark.parametrize("outcome", [AttemptOutcome.TIMEOUT, AttemptOutcome.FAILED])
async def test_a_plain_repair_repeats_no_unknown_run(pipeline, outcome):
    await pipeline.add("extract", "0 2 * * *", guarantee="at_most_once")
    pipeline.unanswered["extract/11"] = outcome
    pipeline.run_until("11 09:00")
    pipeline.unanswered.clear()
    repair = await pipeline.repair("extract", since="2027-03-11")
    assert pipeline.done == []
    assert [work["code"] for work in repair["left_out"]] == ["needs_force"]


async def test_a_backfill_of_all_fire_times_repeats_them(pipeline):
    await add_chain(pipeline)
    pipeline.done.clear()
    period = {"from": "2027-03-11T00:00:00Z", "until": "2027-03-11T08:00:00Z"}
    await pipeline.call("jobs/default/extract/backfill", period | {"which": "all"})
    assert pipeline.done == ["extract/11"]


@pytest.mark.parametrize("written", [{}, {"guarantee": "at_most_once"}])
def test_both_forms_of_an_export_keep_the_guarantee(written):
    spec, _ = parse_job(SHORT | written)
    assert spec.guarantee == written.get("guarantee", "at_least_once")
    job = unsaved_job(spec)
    full = {name: value for name, value in job_document(job).items() if name not in READ_ONLY}
    assert parse_job(full)[0].guarantee is spec.guarantee
    assert compact_document(job, Defaults()) == SHORT | {"timezone": "UTC"} | written
