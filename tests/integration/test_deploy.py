"""Tests that the Helm chart, Compose file and systemd units are valid."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest
import yaml

from app.config.load import Config, load_config
from tests.kit.cluster import ROOT
from tests.kit.programs import require_program
from tests.kit.servers.helm import ALL, compose, helm, of_kind, rendered

pytestmark = pytest.mark.external

DEPLOY = ROOT / "data" / "deploy"


@pytest.fixture
def secret(tmp_path: Path) -> str:
    (tmp_path / "raft").write_text("at least 16 random characters")
    return str(tmp_path / "raft")


def settings(
    monkeypatch: pytest.MonkeyPatch, environment: Mapping[str, str], file: Path | None = None
) -> Config:
    with monkeypatch.context() as patch:
        for name, value in environment.items():
            patch.setenv(name, value)
        return load_config(file)


@pytest.mark.parametrize("values", [{"nodez": 3}, {"nodes": "3"}, {"storage": {"size": 5}}])
def test_the_chart_rejects_invalid_values(values: dict[str, Any]) -> None:
    assert "don't meet the specifications" in helm("template", values).stderr


@pytest.mark.parametrize("values", [{}, ALL])
def test_the_chart_configures_each_node_separately(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, secret: str, values: dict[str, Any]
) -> None:
    assert helm("lint", values).returncode == 0
    documents = rendered(values)
    file = tmp_path / "chronos.yaml"
    file.write_text(of_kind(documents, "ConfigMap", "chronos")["data"]["chronos.yaml"])
    (tmp_path / "peers").write_text(of_kind(documents, "ConfigMap", "chronos")["data"]["peers"])
    (node,) = of_kind(documents, "StatefulSet")["spec"]["template"]["spec"]["containers"]

    def of_pod(name: str) -> Config:
        environment = {
            variable["name"]: variable.get("value", name).replace("$(POD)", name)
            for variable in node["env"]
        }
        environment["CHRONOS_CLUSTER__RAFT__SECRET_FILE"] = secret
        environment["CHRONOS_CLUSTER__RAFT__PEERS_FILE"] = str(tmp_path / "peers")
        for part in ("CERT", "KEY"):  # these files do not exist here
            environment.pop(f"CHRONOS_SERVER__HTTP__TLS__{part}_FILE", None)
        return settings(monkeypatch, environment, file)

    first, last = of_pod("chronos-0"), of_pod("chronos-2")
    assert (first.cluster.node_id, last.cluster.node_id) == ("chronos-0", "chronos-2")
    assert first.cluster.raft.address in last.cluster.raft.peers
    assert len(last.cluster.raft.peers) == values.get("nodes", 3) - 1
    assert last.history.retention.keep_days == (90 if values else None)
    assert last.auth.type == "api_key"


def test_scaling_restarts_no_pod() -> None:
    one, five = (of_kind(rendered({"nodes": count}), "StatefulSet")["spec"] for count in (1, 5))
    assert one["template"] == five["template"]


def test_reused_values_of_an_older_chart_need_no_new_defaults() -> None:
    added = ("workers", "ingress", "restore", "envFrom", "affinity", "podLabels", "podAnnotations")
    missing = dict.fromkeys((*added, "podSecurityContext", "terminationGracePeriodSeconds"))
    assert rendered({"raftSecret": "given", **missing}) == rendered({"raftSecret": "given"})


def test_autoscaled_workers_get_no_count_and_none_of_the_nodes_credentials() -> None:
    workers = of_kind(rendered(ALL), "Deployment", "workers")["spec"]
    assert "replicas" not in workers
    pod = workers["template"]["spec"]
    key, tls = (volume["secret"] for volume in pod["volumes"] if "secret" in volume)
    assert (key["secretName"], [item["key"] for item in tls["items"]]) == ("worker", ["ca.crt"])
    assert not pod["automountServiceAccountToken"]


def test_the_manual_restores_a_snapshot_into_the_volume_that_a_single_node_mounts():
    manual = (ROOT / "docs/operations/backup-and-restore.md").read_text()
    claim = yaml.safe_load(re.findall(r"```yaml\n(apiVersion.*?)```", manual, re.DOTALL)[0])
    documents = rendered({"nodes": 1, "backup": {"schedule": "@daily"}})
    nodes = of_kind(documents, "StatefulSet")
    name, (template,) = nodes["metadata"]["name"], nodes["spec"]["volumeClaimTemplates"]
    assert claim["metadata"]["name"] == f"{template['metadata']['name']}-{name}-0"
    assert template["spec"].items() <= claim["spec"].items()
    pod = of_kind(documents, "CronJob")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    variables = {entry["name"]: entry["value"] for entry in pod["containers"][0]["env"]}
    assert variables["CLAIM"] == claim["metadata"]["name"]
    assert f"--selector chronos-backup-of={variables['OWNER']}\n" in manual


def test_the_alerts_and_the_dashboard_come_with_the_chart() -> None:
    documents = rendered(ALL)
    alerts = yaml.safe_load((DEPLOY / "prometheus" / "alerts.yaml").read_text())
    assert of_kind(documents, "PrometheusRule")["spec"] == alerts
    dashboard = of_kind(documents, "ConfigMap", "dashboard")["data"]["chronos.json"]
    assert dashboard.strip() == (DEPLOY / "grafana" / "chronos.json").read_text().strip()


def test_compose_configures_each_node_separately(
    monkeypatch: pytest.MonkeyPatch, secret: str
) -> None:
    file = DEPLOY / "compose" / "compose.yaml"
    arguments = [compose(), "--file", file, "--profile", "*", "config", "--format", "json"]
    services = json.loads(subprocess.run(arguments, check=True, capture_output=True).stdout)[
        "services"
    ]
    nodes = {name: service for name, service in services.items() if name.startswith("chronos-")}
    for name, node in nodes.items():
        assert node["read_only"]
        assert node["cap_drop"] == ["ALL"]
        command, *flags = node["command"]
        options = dict(zip(flags[::2], flags[1::2], strict=True))
        assert command == "serve"
        config = settings(
            monkeypatch,
            node["environment"]
            | {
                "CHRONOS_CLUSTER__RAFT__SECRET_FILE": secret,
                "CHRONOS_CLUSTER__NODE_ID": options["--node-id"],
                "CHRONOS_CLUSTER__RAFT__ADDRESS": options["--raft"],
                "CHRONOS_SERVER__HTTP__ADDRESS": options["--http"],
            },
        )
        assert config.cluster.node_id == node["hostname"] == name
        assert {peer.split(":")[0] for peer in config.cluster.raft.peers} == set(nodes) - {name}


@pytest.mark.parametrize("unit", sorted(path.name for path in DEPLOY.glob("systemd/*")))
def test_systemd_verifies_the_units(tmp_path: Path, unit: str) -> None:
    text = (DEPLOY / "systemd" / unit).read_text()
    (tmp_path / unit).write_text(text.replace("/opt/chronos/bin/chronos", sys.executable))
    command = [
        require_program("systemd-analyze", "systemd"),
        "verify",
        "--man=no",
        str(tmp_path / unit),
    ]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert unit not in done.stderr, done.stderr
    assert done.returncode == 0, done.stderr
