"""Building Kubernetes Job manifests, and interpreting the status of pods."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any

import httpx
import pytest

from engine.dispatch.dispatcher import Request
from engine.dispatch.protocols.kubernetes.api import lines_of
from engine.dispatch.protocols.kubernetes.job import EMPTY, inherited_fields, job_manifest
from engine.dispatch.protocols.kubernetes.pods import pod_of
from engine.dispatch.protocols.kubernetes.run import KubernetesRun
from engine.logs.store import LogId
from engine.logs.writer import LogWriter
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.targets import options_of
from engine.model.targets.kubernetes import Kubernetes, template_in
from tests.kit.jobs import known, spec

POD = {"spec": {"containers": [{"name": "it", "image": "etl:2"}]}}


def request_for(**options: Any) -> Request:
    options = {"connection": "cluster", **options}
    dispatch = {"type": "kubernetes", "kubernetes": options}
    fields = {"dispatch": dispatch, "timeout": "90s"}
    job = known("job_1", spec("etl", webhook=None, **fields))
    run = Execution(
        id="exe_1",
        job_id=job.id,
        job_version=1,
        trigger=Trigger.SCHEDULE,
        scheduled_us=0,
        status=Status.RUNNING,
    )
    assert job.spec.target is not None
    return Request(execution=run, job=job, options=options_of(job.spec.target))


def build_manifest(template: dict[str, Any] = EMPTY, **options: Any) -> dict[str, Any]:
    """Return the Job manifest for a run."""
    request = request_for(**options)
    assert isinstance(request.options, Kubernetes)
    return job_manifest(template, request.options, request, "chronos-exe-1-1")


def first(job: dict[str, Any]) -> dict[str, Any]:
    container: dict[str, Any] = job["spec"]["template"]["spec"]["containers"][0]
    return container


def test_the_retries_of_a_cronjob_do_not_replace_those_of_the_job():
    job = build_manifest({"spec": {"backoffLimit": 2, "template": POD}}, cronjob="old")
    assert "backoffLimit" not in inherited_fields(job)


def test_an_image_becomes_a_job_that_is_tried_once() -> None:
    job = build_manifest(image="etl:2", args=["-v"], env={"A": "b"}, service_account="etl")
    assert job["metadata"]["name"] == "chronos-exe-1-1"
    assert job["metadata"]["labels"]["chronos/execution-id"] == "exe_1"
    assert job["spec"]["backoffLimit"] == 0
    assert 90 < job["spec"]["activeDeadlineSeconds"] <= 120
    pod = job["spec"]["template"]["spec"]
    assert (pod["restartPolicy"], pod["serviceAccountName"]) == ("Never", "etl")
    env = {variable["name"]: variable["value"] for variable in first(job)["env"]}
    assert (env["CHRONOS_JOB"], env["CHRONOS_EXECUTION_ID"], env["A"]) == (
        "default/etl",
        "exe_1",
        "b",
    )


def test_a_manifest_is_preserved_except_for_the_job_overrides() -> None:
    container = {
        "name": "main",
        "image": "etl:1",
        "env": [{"name": "A", "value": "1"}, {"name": "B", "value": "$(CHRONOS_JOB)"}],
    }
    labels = {"team": "data", "controller-uid": "of another Job"}
    template = {
        "metadata": {"labels": labels, "resourceVersion": "7"},
        "spec": {"restartPolicy": "OnFailure", "containers": [container, {"name": "proxy"}]},
    }
    spec = {"backoffLimit": 3, "selector": {"matchLabels": labels}, "template": template}
    manifest = {"kind": "Job", "metadata": {"name": "etl"}, "spec": spec}
    job = build_manifest(template_in(manifest), manifest=manifest, env={"A": "2"})
    assert (job["spec"]["backoffLimit"], "selector" in job["spec"]) == (3, False)
    assert job["spec"]["template"]["spec"]["restartPolicy"] == "OnFailure"
    about = job["spec"]["template"]["metadata"]
    assert "resourceVersion" not in about
    assert "controller-uid" not in about["labels"]
    assert about["labels"]["team"] == "data"
    env = [(variable["name"], variable["value"]) for variable in first(job)["env"]]
    assert env[-2:] == [("B", "$(CHRONOS_JOB)"), ("A", "2")]
    assert env[0][0] == "CHRONOS_EXECUTION_ID"  # later variables may refer to it
    assert container["env"][0]["value"] == "1"


def test_ttl_and_deadline_come_from_the_manifest_or_the_job() -> None:
    spec = {"template": POD, "ttlSecondsAfterFinished": 60, "activeDeadlineSeconds": 30}
    manifest = {"kind": "Job", "spec": spec}
    assert build_manifest(image="etl")["spec"]["ttlSecondsAfterFinished"] == 3600
    job_spec = build_manifest(template_in(manifest), manifest=manifest)["spec"]
    assert (job_spec["ttlSecondsAfterFinished"], job_spec["activeDeadlineSeconds"]) == (60, 30)
    longer = build_manifest(template_in(manifest), manifest=manifest, keep="1d")["spec"]
    assert longer["ttlSecondsAfterFinished"] == 86_400


def test_watch_events_are_split_only_at_line_feeds() -> None:
    async def read() -> list[bytes]:
        response = httpx.Response(200, content=b'{"a": "\xc2\x85"}\n{"b": 1}\n')
        return [line async for line in lines_of(response)]

    assert asyncio.run(read()) == [b'{"a": "\xc2\x85"}', b'{"b": 1}']


def pod(phase: str, state: dict[str, Any] | None = None, **status: Any) -> dict[str, Any]:
    containers = [{"name": "it", "restartCount": 0, "state": state}] if state else []
    return {
        "metadata": {"name": "p", "creationTimestamp": "t"},
        "spec": {"containers": [{"name": "it"}]},
        "status": {"phase": phase, "containerStatuses": containers, **status},
    }


ENDED = {"name": "init", "restartCount": 0, "state": {"terminated": {"exitCode": 1}}}
UNSCHEDULABLE = {
    "type": "PodScheduled",
    "status": "False",
    "reason": "Unschedulable",
    "message": "0/3",
}


@pytest.mark.parametrize(
    ("resource", "logs", "error", "waits_for"),
    [
        (pod("Running", {"running": {}}), ["it"], "", ""),
        (pod("Pending", {"waiting": {"reason": "ContainerCreating"}}), [], "", ""),
        (pod("Pending", {"waiting": {"reason": "E", "message": "a\nb"}}), [], "", "E: a b"),
        (pod("Pending", conditions=[UNSCHEDULABLE]), [], "", "Unschedulable: 0/3"),
        (
            pod("Failed", {"terminated": {"exitCode": 137, "reason": "OOMKilled"}}),
            ["it"],
            "exit status 137, OOMKilled",
            "",
        ),
        (
            pod("Pending", {"waiting": {}}, initContainerStatuses=[ENDED]),
            ["init"],
            "init: exit status 1",
            "",
        ),
        (pod("Failed", reason="Evicted", message="no memory"), [], "Evicted: no memory", ""),
    ],
)
def test_pod_status_is_summarized(resource, logs, error, waits_for) -> None:
    summary = pod_of(resource, "it")
    assert [log.container for log in summary.logs] == logs
    assert (summary.error, summary.waits_for) == (error, waits_for)


def test_a_job_that_retries_each_index_gets_no_limit_for_the_whole_job() -> None:
    template = {"spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "etl"}]}}
    indexed = {"completionMode": "Indexed", "completions": 3, "backoffLimitPerIndex": 2}
    manifest = {"kind": "Job", "spec": indexed | {"template": template}}
    job = build_manifest(template_in(manifest), manifest=manifest)
    assert job["spec"]["backoffLimitPerIndex"] == 2
    assert "backoffLimit" not in job["spec"]


@pytest.mark.parametrize(
    ("message", "values", "error"),
    [("rows=0\n", "rows=0\n", "exit status 1"), ("disk full", "", "exit status 1: disk full")],
)
def test_a_termination_message_holds_values_or_an_error(message, values, error):
    assert {"name": "CHRONOS_OUTPUT", "value": "/dev/termination-log"} in first(
        build_manifest(image="etl:2")
    )["env"]
    state = {"terminated": {"exitCode": 1, "message": message}}
    status = {"containerStatuses": [{"name": "it", "restartCount": 0, "state": state}]}
    metadata = {"name": "a", "creationTimestamp": ""}
    pod = pod_of({"metadata": metadata, **POD, "status": status}, "it")
    assert (pod.values, pod.error) == (values, error)


def test_a_pod_that_is_newer_than_a_list_is_not_taken_for_deleted() -> None:
    """The order of a watch and a list cannot be forced on a real server."""
    job = {"metadata": {"uid": "job"}, "spec": {"template": POD}}
    metadata = {"name": "a", "uid": "pod", "creationTimestamp": ""}
    new_pod = {"metadata": metadata | {"labels": {"controller-uid": "job"}}, **POD}

    async def has_active_pods() -> bool:
        async def list_pods(path: str, **query: str) -> dict[str, Any]:
            run._on_pod(new_pod, False)
            return {"items": []}

        cluster = SimpleNamespace(api=SimpleNamespace(get=list_pods), informer=lambda path: None)
        log = LogWriter(None, LogId("exe_1", 1))
        run = KubernetesRun(cluster, request_for(image="etl:2"), lambda: True, log)
        run._job = job
        await run._read_pods()
        return run._has_active_pods

    assert asyncio.run(has_active_pods())
