"""A job knows which of its versions set each secret."""

import pytest
from msgspec.structs import replace

from engine.model.credentials.secret_versions import secret_versions_after, version_that_set
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import unsaved_job

URL = "http://127.0.0.1:9"


def job_after(*webhooks):
    first, *edits = (
        parse_job({"name": "a", "schedule": "@daily", "webhook": {"url": URL} | webhook})[0]
        for webhook in webhooks
    )
    job = replace(unsaved_job(first), version=1)
    for spec in edits:
        record = secret_versions_after(job, spec.webhook)
        job = replace(job, spec=spec, version=job.version + 1, secret_versions=record)
    return job


def header(value, **others):
    return {"headers": {"Authorization": value, **others}}


@pytest.mark.parametrize(
    ("webhooks", "version"),
    [
        ([header("k-42"), header("k-42", Accept="*/*")], 1),
        ([header("k-41"), header("k-42"), header("k-42")], 2),
        ([header("k-42"), header("k-43"), header("k-42")], 3),
        ([header("olga:k-42"), header("ann:k-42")], 1),
        ([header("k-42", Cookie="a"), header("k-42", Cookie="b")], 1),
        ([{}, header("Bearer k-42"), {"auth": {"type": "bearer", "token": "k-42"}}], 2),
        ([{"url": f"{URL}?token=k-41x"}, {"url": f"{URL}?token=k-42x"}], 2),
        ([{"url": f"{URL}/k-42"}], None),
        ([{"method": "POST", "body": "k-42"}], None),
        ([{}], 1),
    ],
)
def test_only_an_edit_that_changes_a_secret_sets_it(webhooks, version):
    assert version_that_set(job_after(*webhooks), ["k-42"]) == version


def test_the_record_does_not_grow_with_edits():
    job = job_after(*(header(f"key{number}") for number in range(20)))
    assert [version for _, version in job.secret_versions] == [20]


def test_a_secret_may_be_only_partly_hidden():
    job = job_after({"url": f"{URL}?v=1&sig=old"}, {"url": f"{URL}?v=1&sig=new"})
    assert version_that_set(job, ["v=1&sig=new"]) == 2
