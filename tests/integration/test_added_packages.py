"""Tests for Python plugin packages on a real node, including broken packages."""

from __future__ import annotations

import csv
import json
import os
import socketserver
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from engine.core.clock import rfc3339
from engine.core.version import VERSION
from tests.kit.cluster import HTTP, ROOT, Cluster, Node, wait_for
from tests.kit.event_receiver import EventReceiver

pytestmark = pytest.mark.external

EXAMPLE = ROOT / "data" / "plugins" / "python"
BROKEN = {
    "ends": ("chronos.kinds", "ends", "raise SystemExit(3)"),
    "lacks": ("chronos.dispatchers", "lacks", "import a_library_that_nobody_has"),
    "taken": ("chronos.dispatchers", "kafka", "def taken(*_): ..."),
    "other": ("chronos.detectors", "other", "other = 7"),
    "plain": ("chronos.protocols", "plain", "class plain: ..."),
    "lost": ("chronos.recipes", "lost", ""),
    "twin": ("chronos.detectors", "tenfold", "def twin(): ..."),
    "odd": (
        "chronos.kinds",
        "odd",
        "from engine.model.kinds import Spec, kind\n"
        "@kind('odd', plural='odd/{s}')\nclass odd(Spec):\n    pass",
    ),
    "older": ("chronos.vaults", "older", "older = print"),
}
"""Broken packages by name: entry-point group, entry name and module source."""


def install(folder: Path) -> None:
    """Install the example package with pip, and add the broken packages next to it."""
    command = [sys.executable, "-m", "uv", "pip", "install", "--quiet", "--no-deps"]
    subprocess.run([*command, "--target", str(folder), str(EXAMPLE)], check=True)
    for name, (group, entry, code) in BROKEN.items():
        (folder / f"{name}_package.py").write_text(f"{code}\n")
        about = folder / f"{name}-2.0.dist-info"
        about.mkdir()
        needs = "Requires-Dist: chronos-cron<0.1\n" if name == "older" else ""
        metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: 2.0\n{needs}"
        (about / "METADATA").write_text(metadata)
        (about / "entry_points.txt").write_text(f"[{group}]\n{entry} = {name}_package:{name}\n")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("added")


@pytest.fixture(scope="module")
def node(folder: Path) -> Iterator[Node]:
    install(folder / "packages")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Node, "forks", None)  # packages are discovered at process start
        patch.setenv("PYTHONPATH", str(folder / "packages"))
        node = Cluster(folder, 1).start().nodes[0]
    yield node
    node.stop()


def test_a_plugin_protocol_dispatches_runs(node: Node) -> None:
    lines: list[str] = []

    class Graphite(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            lines.extend(line.decode() for line in self.rfile)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Graphite) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"graphite://127.0.0.1:{server.server_address[1]}"
        dispatch = {"type": "graphite", "graphite": {"url": url, "metric": "shop.runs"}}
        job = {"name": "beat", "schedule": "@yearly", "dispatch": dispatch}
        job["retry_policy"] = {"max_attempts": 1}
        node.request("POST", "/api/v1/jobs", json=job)
        path = "/api/v1/jobs/default/beat/trigger"
        run = node.request("POST", path, params={"wait": "60s"})
        assert run["status"] == "success", run["error"]
        wait_for(lambda: lines, what="the line")
        server.shutdown()
    assert lines[0].startswith("shop.runs 1 ")
    dispatch["graphite"] = {"url": url, "metric": "a b"}
    response = HTTP.post(f"{node.url}/api/v1/jobs", json=job | {"name": "faulty"}).json()
    assert response["error"]["details"][0]["field"] == "dispatch.graphite.metric"


def test_a_plugin_kind_works_in_the_api_and_cli(node: Node, folder: Path) -> None:
    contact = {"kind": "contact", "name": "ann", "phone": "+49 30 1234", "services": ["shop"]}
    node.request("POST", "/api/v1/contacts", json=contact)
    command = [sys.executable, "-m", "app.cli.main", "--url", node.url, "get", "contact", "ann"]
    environment = {**os.environ, "PYTHONPATH": str(folder / "packages")}
    result = subprocess.run(
        command, cwd=ROOT, env=environment, check=True, capture_output=True, text=True
    )
    assert "phone: +49 30 1234" in result.stdout


def test_a_plugin_channel_receives_notifications(node: Node, folder: Path) -> None:
    file = folder / "ops.log"
    node.request("POST", "/api/v1/channels", json={"name": "ops", "address": f"logfile://{file}"})
    node.request("POST", "/api/v1/channels/default/ops/-/test")
    assert json.loads(file.read_text())["title"] == "Chronos can reach you here"


def test_a_plugin_vault_provides_secrets(node: Node, folder: Path) -> None:
    (folder / "secrets").mkdir()
    (folder / "secrets" / "token").write_text("opensesame\n")
    vault = {"name": "files", "provider": "folder", "mount": str(folder / "secrets")}
    node.request("POST", "/api/v1/vaults", json=vault)
    program = EventReceiver()
    headers = {"X-Token": "${secret:files/token#}"}
    call = {"url": program.url, "method": "POST", "headers": headers, "body": "{}"}
    job = {"name": "secret", "schedule": "@yearly", "webhook": call}
    node.request("POST", "/api/v1/jobs", json=job)
    run = node.request("POST", "/api/v1/jobs/default/secret/trigger", params={"wait": "60s"})
    program.close()
    assert run["status"] == "success", run["error"]
    assert program.headers[0]["X-Token"] == "opensesame"


def test_a_plugin_detector_flags_runs(node: Node, folder: Path) -> None:
    with (folder / "past.csv").open("w", newline="") as file:
        writer = csv.writer(file)
        writer.writerow(["job", "started_at", "duration_ms", "exit_code"])
        for number in range(80):
            started_at = rfc3339(1_769_850_000_000_000 + number * 60_000_000)
            writer.writerow(["old", started_at, 90_000 if number == 50 else 1_000 + number, 0])
    command = [sys.executable, "-m", "app.cli.main", "--url", node.url, "import", "history"]
    command += [str(folder / "past.csv"), "--label", "cron"]
    subprocess.run(command, cwd=ROOT, check=True, capture_output=True)

    def judged() -> Any:
        path = "/api/v1/jobs/default/old/anomalies?detector=tenfold"
        response = HTTP.get(node.url + path)
        data = response.json()["data"]  # None until the rows are written
        return data if response.is_success and len(data["runs"]) == 80 else None

    data = wait_for(judged, what="the past")
    assert [index for index, run in enumerate(data["runs"]) if run["flagged"]] == [50]
    detectors = {detector["name"]: detector for detector in data["detectors"]}
    assert detectors["tenfold"]["watching"]


def test_broken_packages_are_skipped_and_reported(node: Node) -> None:
    installed = node.request("GET", "/api/v1/plugins/-/status")["installed"]
    assert {entry["name"]: entry["problem"] for entry in installed if not entry["nodes"]} == {
        "ends": "cannot be loaded: 3",
        "lacks": "needs a_library_that_nobody_has, which is not installed here",
        "kafka": "cannot be loaded: the protocol kafka already exists",
        "other": "cannot be loaded: it is not a valid detector because it has no signal",
        "plain": (
            "cannot be loaded: the extension does not register an Options class with "
            "@protocol('plain')"
        ),
        "lost": "is in an entry-point group that this process does not load",
        "older": f"requires chronos-cron <0.1, but this is version {VERSION}",
        "tenfold": "cannot be loaded: the detector tenfold already exists",
        "odd": "cannot be loaded: the plural 'odd/{s}' is not valid in a URL",
    }
    works = [entry for entry in installed if entry["nodes"] == ["n1"]]
    assert {entry["package"] for entry in works} == {"chronos-example"}
    assert len(works) == 6
    assert "requires chronos-cron <0.1" in node.log()


def test_a_node_without_the_package_keeps_its_data(node: Node) -> None:
    """Must run last in this module, because it restarts the node without the package."""
    node.stop()
    node.start()
    wait_for(node.healthy, what="the node is back")
    kinds = node.request("GET", "/api/v1/kinds")
    assert {"name": "contact", "total": 1} in kinds["unknown"]
    job = node.request("GET", "/api/v1/jobs/default/beat")
    assert job["dispatch"]["graphite"]["metric"] == "shop.runs"
    run = node.request("POST", "/api/v1/jobs/default/beat/trigger", params={"wait": "60s"})
    assert run["status"] == "failed"
    assert "'graphite' is not a known protocol" in run["error"]
