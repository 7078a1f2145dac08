"""Validation of the job options for Kubernetes targets."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.job_document import job_document
from tests.kit.jobs import known, spec

POD = {"spec": {"containers": [{"name": "it", "image": "etl:2"}]}}
JOB = {"kind": "Job", "metadata": {"name": "etl", "namespace": "data"}, "spec": {"template": POD}}
CRONJOB = {"kind": "CronJob", "spec": {"schedule": "@daily", "jobTemplate": JOB}}


def document(**options: Any) -> dict[str, Any]:
    options = {"connection": "cluster", **options}
    return {"webhook": None, "dispatch": {"type": "kubernetes", "kubernetes": options}}


@pytest.mark.parametrize(
    ("options", "address"),
    [
        ({"image": "etl:2", "args": ["-v", "-v"]}, "kubernetes:cluster/default/etl:2"),
        ({"cronjob": "nightly", "namespace": "data"}, "kubernetes:cluster/data/nightly"),
        ({"manifest": JOB}, "kubernetes:cluster/data/etl"),
        ({"manifest": CRONJOB, "namespace": "it"}, "kubernetes:cluster/it/etl:2"),
        ({"manifest": {"kind": "PodTemplate", "template": POD}}, "cluster/default/etl:2"),
        (
            {"connection": "", "url": "https://api:6443/", "image": "a"},
            "https://api:6443/default/a",
        ),
    ],
)
def test_options_round_trip(options: dict[str, Any], address: str) -> None:
    read = spec(**document(**options))
    assert read.url.endswith(address)
    written = job_document(known("job_a", read))["dispatch"]["kubernetes"]
    assert {name: written[name] for name in options} == options


def with_env(**variable: Any) -> dict[str, Any]:
    container = {"name": "it", "env": [variable]}
    return {"kind": "PodTemplate", "template": {"spec": {"containers": [container]}}}


def test_a_manifest_may_refer_to_secrets() -> None:
    reference = {"secretKeyRef": {"name": "db", "key": "password"}}
    spec(**document(manifest=with_env(name="PGPASSWORD", valueFrom=reference)))
    named = spec(**document(manifest=with_env(name="PGPASSWORD", value="${secret:pg}")))
    assert named.secrets == ("default/pg",)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({}, "needs an image, a manifest or a cronjob"),
        ({"manifest": JOB, "cronjob": "nightly"}, "keep only one of them"),
        ({"manifest": {"kind": "Pod"}}, "must have one of the kinds Job, CronJob, PodTemplate"),
        (
            {"manifest": {"kind": "Job", "spec": {}}},
            "does not have a pod template with valid containers",
        ),
        ({"manifest": JOB | {"data": "x" * 65_536}}, "longer than 65536 bytes"),
        ({"manifest": with_env(name="PGPASSWORD", value="x")}, "'PGPASSWORD' holds a secret"),
        ({"image": "a", "env": {"TOKEN": "x"}}, "'TOKEN' holds a secret"),
        ({"image": "a b"}, "has the wrong format"),
        ({"image": "a", "namespace": "Data"}, "has the wrong format"),
        ({"image": "a", "resources": {"limit": {}}}, "'requests' or 'limits'"),
        ({"image": "a", "url": "https://api"}, "exactly one of connection and url"),
    ],
)
def test_invalid_options_are_rejected(options: dict[str, Any], reason: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        spec(**document(**options))
    assert reason in str(refused.value)
