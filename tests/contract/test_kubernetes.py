"""Kubernetes Jobs, autoscaling and the Helm chart against a real API server."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from app.features.autoscaling.applier import scale_request
from app.features.autoscaling.decisions import Decision
from engine.dispatch.guards.guard import target_error_of
from engine.model.kinds.scaler import ScalerSpec
from engine.model.resource import Resource
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from tests.contract.targets import SECRET
from tests.contract.targets.kubernetes import KubernetesTarget, target
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatchers import DispatchHarness
from tests.kit.imports import plan
from tests.kit.jobs import SECOND
from tests.kit.servers.helm import ALL, CHART, helm, of_kind, rendered
from tests.kit.servers.kubernetes import CRONJOBS, Cluster

pytestmark = pytest.mark.external

QUOTAS = "api/v1/namespaces/default/resourcequotas"
RIGHTS = "apis/rbac.authorization.k8s.io/v1/namespaces/default"
DEPLOYMENTS = "apis/apps/v1/namespaces/default/deployments"
ROLES = "apis/rbac.authorization.k8s.io/v1/namespaces/ops"
SNAPSHOTS = "apis/snapshot.storage.k8s.io/v1/namespaces/ops/volumesnapshots"
OPERATOR = "monitoring.coreos.com/v1"
"""API version of the Prometheus Operator's kinds, which a plain cluster lacks."""


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[KubernetesTarget]:
    with target(tmp_path_factory.mktemp("kubernetes")) as instance:
        yield instance


@pytest.fixture
def bench(server: KubernetesTarget) -> Iterator[DispatchHarness]:
    server.seen.clear()
    server.logs.clear()
    instance = DispatchHarness(server)
    yield instance
    instance.worker.stop(SECOND)


def test_a_cronjob_with_the_servers_defaults_is_imported_as_equal(server: KubernetesTarget) -> None:
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "busybox"}]}
    spec = {"schedule": "0 3 * * *", "jobTemplate": {"spec": {"template": {"spec": pod}}}}
    cluster = server.cluster
    cluster.ask("POST", CRONJOBS, {"metadata": {"name": "defaulted"}, "spec": spec})
    try:
        exports = [cluster.ask("GET", path).text for path in (CRONJOBS, f"{CRONJOBS}/defaulted")]
    finally:
        cluster.ask("DELETE", f"{CRONJOBS}/defaulted")
    for export in exports:
        items = {item.source_job.name: item for item in plan("kubernetes", export)}
        assert "managedFields" in export
        assert (items["default/defaulted"].outcome, items["default/defaulted"].differs) == (
            "equal",
            (),
        )


@pytest.mark.delivery
def test_the_next_leader_reattaches_to_a_running_job(
    bench: DispatchHarness, server: KubernetesTarget
) -> None:
    job = server.job("sh", "-c", "echo one; sleep 2; echo two")
    bench.send("exe_1", job)
    wait_for(lambda: "one\n" in server.logs.text)
    bench.worker.stop(1)
    assert not bench.results
    successor = DispatchHarness(server)
    successor.send("exe_1", job, attempt=2)
    wait_for(lambda: successor.results)
    successor.worker.stop(SECOND)
    assert successor.results[0].error == ""
    assert successor.results[0].response == "one\ntwo\n"
    assert server.seen == ["exe_1"]


@pytest.mark.parametrize("how", ["timeout", "cancel"])
def test_a_job_is_deleted_on_timeout_or_cancellation(
    bench: DispatchHarness, server: KubernetesTarget, how: str
) -> None:
    job = server.job("sh", "-c", "echo begun; sleep 60")
    bench.send("exe_1", job | ({"timeout": "1500ms"} if how == "timeout" else {}))
    wait_for(lambda: server.logs.text)
    if how == "cancel":
        bench.worker.cancel("exe_1")
    else:
        wait_for(lambda: bench.results)
        assert bench.results[0].outcome is AttemptOutcome.TIMEOUT
        assert bench.results[0].response == "begun\n"
        assert not target_error_of(bench.results[0]), "others may use the cluster"
    wait_for(lambda: not server.cluster.jobs())


def test_the_reason_why_a_job_is_pending_is_shown_live(
    bench: DispatchHarness, server: KubernetesTarget
) -> None:
    quota = {"metadata": {"name": "none"}, "spec": {"hard": {"pods": "0"}}}
    server.cluster.ask("POST", QUOTAS, quota)
    try:
        wait_for(lambda: server.cluster.ask("GET", f"{QUOTAS}/none").json()["status"])
        bench.send("exe_1", server.good())
        wait_for(lambda: "exceeded quota" in server.logs.text)
    finally:
        server.cluster.ask("DELETE", f"{QUOTAS}/none")


def test_a_finished_job_is_deleted_after_its_ttl(
    bench: DispatchHarness, server: KubernetesTarget
) -> None:
    assert bench.one(server.job("true", keep="1s")).error == ""
    wait_for(lambda: not server.cluster.jobs())


def test_an_autoscaler_scales_a_deployment(
    bench: DispatchHarness, server: KubernetesTarget
) -> None:
    labels = {"app": "worker"}
    pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "it", "image": "any"}]}}
    spec = {"replicas": 1, "selector": {"matchLabels": labels}, "template": pod}
    server.cluster.ask("POST", DEPLOYMENTS, {"metadata": {"name": "worker"}, "spec": spec})
    scaler = Resource(
        kind="scaler",
        namespace="ops",
        name="workers",
        body={"connection": "cluster", "workload": "default/deployments/worker"},
        version=1,
        created_us=1,
        updated_us=1,
        updated_by="a",
    )
    _, bench.connection = server.connected()

    def scale(workers: int) -> AttemptResult:
        bench.results.clear()
        spec = ScalerSpec.model_validate(scaler.body)
        bench.worker.submit([scale_request(scaler, spec, Decision(1, workers, workers, 0), 1)])
        wait_for(lambda: bench.results)
        return bench.results[0]

    assert "deployments/scale" in scale(7).response, "nobody has allowed it yet"
    rule = {"apiGroups": ["apps"], "resources": ["deployments/scale"], "verbs": ["patch"]}
    server.cluster.ask("POST", f"{RIGHTS}/roles", {"metadata": {"name": "scaler"}, "rules": [rule]})
    binding = {
        "metadata": {"name": "scaler"},
        "subjects": [{"kind": "User", "name": "chronos"}],
        "roleRef": {"apiGroup": RIGHTS.split("/")[1], "kind": "Role", "name": "scaler"},
    }
    server.cluster.ask("POST", f"{RIGHTS}/rolebindings", binding)
    wait_for(lambda: scale(7).outcome is AttemptOutcome.SUCCESS)
    deployment = server.cluster.ask("GET", f"{DEPLOYMENTS}/worker").json()
    assert deployment["spec"]["replicas"] == 7


@pytest.fixture(scope="module")
def cluster(server: KubernetesTarget) -> Cluster:
    """The cluster, with a namespace that warns about violations of Pod Security."""
    labels = {"pod-security.kubernetes.io/warn": "restricted"}
    server.cluster.ask("POST", "api/v1/namespaces", {"metadata": {"name": "ops", "labels": labels}})
    return server.cluster


@pytest.mark.parametrize("values", [{}, {"nodes": 1, "console": {"enabled": False}}, ALL])
def test_the_api_server_accepts_the_chart(cluster: Cluster, values: dict[str, Any]) -> None:
    for document in rendered(values):
        version, kind = document["apiVersion"], document["kind"].lower()
        if version == OPERATOR:
            continue
        root = f"apis/{version}" if "/" in version else f"api/{version}"
        plural = {"networkpolicy": "networkpolicies", "ingress": "ingresses"}.get(kind, f"{kind}s")
        path = f"{root}/namespaces/ops/{plural}"
        response = cluster.ask("POST", path, document, dryRun="All", fieldValidation="Strict")
        assert "warning" not in response.headers, response.headers["warning"]


def test_helm_refuses_unsafe_upgrades(cluster: Cluster) -> None:
    flags = (f"--kubeconfig={cluster.kubeconfig}", "--namespace=scaled", "--create-namespace")
    assert helm("install", {"nodes": 5}, *flags).returncode == 0
    assert "lose the quorum" in helm("upgrade", {"nodes": 2}, *flags).stderr
    assert "whole cluster" in helm("upgrade", {"restore": {"snapshot": "a"}}, *flags).stderr
    assert helm("upgrade", {"nodes": 3}, *flags).returncode == 0
    path = "apis/apps/v1/namespaces/scaled/statefulsets/chronos/status"
    two_have_left = {"status": {"replicas": 3, "readyReplicas": 1}}
    cluster.ask("PUT", path, cluster.ask("GET", path).json() | two_have_left)
    assert helm("upgrade", {"nodes": 1}, *flags).returncode == 0


def test_the_chart_backup_takes_snapshots_and_prunes_old_ones(
    cluster: Cluster, tmp_path: Path
) -> None:
    _install_snapshot_crd(cluster)
    documents = rendered({"backup": {"schedule": "@daily", "keep": 1}})
    binding = of_kind(documents, "RoleBinding") | {
        "subjects": [{"kind": "User", "name": "chronos"}]
    }
    cluster.ask("POST", f"{ROLES}/roles", of_kind(documents, "Role"))
    cluster.ask("POST", f"{ROLES}/rolebindings", binding)
    for name, text in {"namespace": "ops", "token": SECRET}.items():
        (tmp_path / name).write_text(text)
    (tmp_path / "ca.crt").write_bytes(cluster.authority.file.read_bytes())
    pod = of_kind(documents, "CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    variables = {variable["name"]: variable["value"] for variable in pod["containers"][0]["env"]}
    environment = os.environ | variables | {"API": cluster.url, "ACCOUNT": str(tmp_path)}

    def back_up(*, is_usable: bool) -> str:
        script = [sys.executable, str(CHART / "files" / "snapshot.py")]
        done = subprocess.run(script, env=environment, capture_output=True, text=True, check=True)
        path = f"{SNAPSHOTS}/{done.stdout.strip()}"
        snapshot = cluster.ask("GET", path).json()
        assert snapshot["spec"]["source"] == {"persistentVolumeClaimName": "data-chronos-0"}
        cluster.ask("PUT", path, snapshot | {"status": {"readyToUse": is_usable}})
        return done.stdout.strip()

    back_up(is_usable=True)
    back_up(is_usable=False)
    time.sleep(1)  # creation times have a resolution of one second
    newest = {back_up(is_usable=True), back_up(is_usable=False)}
    remaining = cluster.ask("GET", SNAPSHOTS).json()["items"]
    assert {snapshot["metadata"]["name"] for snapshot in remaining} == newest


def _install_snapshot_crd(cluster: Cluster) -> None:
    """Install the VolumeSnapshot CRD, as the snapshot controller would."""
    names = {"plural": "volumesnapshots", "singular": "volumesnapshot", "kind": "VolumeSnapshot"}
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    group = "snapshot.storage.k8s.io"
    note = {"api-approved.kubernetes.io": "unapproved, for a test"}
    definition = {
        "metadata": {"name": f"volumesnapshots.{group}", "annotations": note},
        "spec": {"group": group, "scope": "Namespaced", "names": names, "versions": [version]},
    }
    definitions = "apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    cluster.ask("POST", definitions, definition)
    wait_for(lambda: cluster.ask("GET", SNAPSHOTS, fails=True).is_success)
