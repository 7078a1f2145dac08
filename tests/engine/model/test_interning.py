"""Interning shares equal values between jobs, and never changes what a job means or encodes to."""

import msgspec

from engine.model.jobs import interning
from engine.model.jobs.interning import intern_jobs
from engine.model.jobs.job import JobSpec, unsaved_job


def decoded(**fields):
    document = {"name": "a", "schedule": "@daily"} | fields
    return unsaved_job(msgspec.json.decode(msgspec.json.encode(document), type=JobSpec))


def test_a_batch_of_different_jobs_gives_the_same_result_as_one_job_at_a_time():
    variants = [{}, {"namespace": "default"}, {"namespace": "etl"}, {"tags": {"team": "data"}}]
    batch, singles = ([decoded(**fields) for fields in variants] for _ in range(2))
    intern_jobs(batch)
    for job in singles:
        intern_jobs([job])
    assert batch == singles == [decoded(**fields) for fields in variants]
    assert msgspec.json.encode(batch) == msgspec.json.encode(singles)
    assert batch[3].spec.tags is singles[3].spec.tags


def test_a_default_is_still_omitted_after_the_cache_was_cleared(monkeypatch):
    monkeypatch.setattr(interning, "INTERNED_VALUES_MAX", 2)
    for namespace in ("one", "two", "default", "three", "default"):
        job = decoded(namespace=namespace)
        intern_jobs([job])
        assert (b'"namespace"' in msgspec.json.encode(job)) == (namespace != "default")
