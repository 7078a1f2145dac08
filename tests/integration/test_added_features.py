"""Tests of `chronos_cron.plugin`, and of third-party features on a real node.

The working feature is the one in the manual. It shares the node with the example package and with
features that are broken in every part.
"""

import os
import re
import shutil
import subprocess
import sys
import tomllib
from contextlib import closing

import pytest
from streamlit.testing.v1 import AppTest
from typer.testing import CliRunner

from app import feature
from app.cli.main import app as chronosctl
from app.config.load import config_model, load_config
from app.console.navigation import find_pages
from chronos_cron import plugin
from engine.core.errors import InvalidDocument
from tests.kit.cluster import HTTP, PATIENCE_S, ROOT, Cluster, Node, job, target, wait_for

MANUAL = (ROOT / "docs" / "integrations" / "extensions.md").read_text(encoding="utf-8")
MANUAL_FILES = dict(re.findall(r"```(?:python|toml)\n# (\S+)\n(.*?)```", MANUAL, re.DOTALL))
EXAMPLE = ROOT / "data" / "plugins" / "python"

DECLARATION = """
from chronos_cron.plugin import Command, Feature, Heading, Routes, Service, Settings

FEATURE = Feature(
    settings=(Settings(__name__, "parts:Task"),),
    routes=(
        Routes("parts:router"),
        Routes("parts:router", under=(f"/api/v1/{__name__}", "/api/v1/jobs")),
        Routes("parts:other", when=lambda config: config.missing),
    ),
    commands=(Command(__name__, "parts:command", Heading.BUILD),),
    services=(
        Service(f"{__name__}-early", "parts:Task"),
        Service(f"{__name__}-late", "parts:Task", when=bool),
    ),
    pages=("parts",),
    metrics=("parts:Task",),
    alarms="parts:alarms",
    lifespan="parts:lifespan",
)
"""
RAISING_PARTS = """
from contextlib import contextmanager
from prometheus_client.core import GaugeMetricFamily
from chronos_cron.plugin import ApiRouter, Page

router = ApiRouter(needs="")
PAGE, render = Page("Broken", "not an icon", 1, "Build"), print

@router.get("/api/v1/raising")
async def route():
    raise RuntimeError

class Task:
    def __init__(self, node): ...
    async def run(self):
        raise SystemExit(3)
    def collect(self):
        yield GaugeMetricFamily("raising", "", value="not a number")

def alarms(node, namespaces):
    raise RuntimeError

@contextmanager
def lifespan(node):
    yield
    raise RuntimeError
"""
BROKEN = {
    "unimportable": (DECLARATION, "import a_missing_library"),
    "exiting": (DECLARATION, "raise SystemExit(3)"),
    "raising": (DECLARATION, RAISING_PARTS),
    "malformed": ("from chronos_cron.plugin import Feature\nFEATURE = Feature(pages='parts')", ""),
}
"""The sources of `__init__.py` and `parts.py`, by package name."""
WELL_FORMED = ("unimportable", "exiting", "raising")


def write(path, text):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)


def register(folder, name, entry_points):
    """Write the metadata that installing a distribution would."""
    metadata = folder / f"{name.replace('-', '_')}-1.0.dist-info"
    write(metadata / "METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: 1.0\n")
    lines = []
    for group, entries in entry_points.items():
        lines += [f"[{group}]", *(f"{key} = {value}" for key, value in entries.items())]
    write(metadata / "entry_points.txt", "\n".join(lines))


def python(folder, *arguments):
    """Run Python with the packages in a folder."""
    environment = {**os.environ, "PYTHONPATH": str(folder)}
    command = [sys.executable, *arguments]
    return subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )


@pytest.fixture(scope="module")
def packages(tmp_path_factory):
    folder = tmp_path_factory.mktemp("packages")
    shutil.copytree(EXAMPLE / "chronos_example", folder / "chronos_example")
    for name, text in MANUAL_FILES.items():
        write(folder / name, text)
    for source in (EXAMPLE, folder):
        project = tomllib.loads((source / "pyproject.toml").read_text())["project"]
        register(folder, project["name"], project["entry-points"])
    for name, (declaration, parts) in BROKEN.items():
        write(folder / name / "__init__.py", declaration)
        write(folder / name / "parts.py", parts)
        register(folder, name, {"chronos.features": {name: name}})
    return folder


@pytest.fixture(scope="module")
def node(packages, tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("cluster"), 1)
    (node,) = cluster.nodes
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Node, "forks", None)  # packages are discovered at process start
            patch.setenv("PYTHONPATH", str(packages))
            patch.setenv("CHRONOS_UNIMPORTABLE__ANYTHING", "1")
            cluster.start()
        node.request("POST", "/api/v1/notes", json={"name": "first", "text": "Call Ann."})
        yield node
    finally:
        exit_code = node.stop()
    assert exit_code == 0, node.log()


@pytest.fixture
def in_this_process(packages, monkeypatch):
    """Add the features to this process, which is much cheaper than starting a console."""
    monkeypatch.syspath_prepend(packages)
    declared = [feature._declaration(name) for name in ("chronos_notes", *WELL_FORMED)]
    monkeypatch.setattr(feature, "_installed", lambda: declared)
    monkeypatch.setattr(feature, "_failures", {})
    monkeypatch.setattr(feature, "_builtin_names", lambda: ["overview"])


def test_every_public_name_resolves_and_is_documented():
    assert {*plugin._origins(), "call_api"} == set(plugin.__all__)
    assert all(getattr(plugin, name) is not None for name in plugin.__all__)
    assert set(plugin.__all__) - set(re.findall(r"\w+", MANUAL)) == set()
    assert not hasattr(plugin, "Missing")


def test_the_examples_import_only_from_the_public_module():
    sources = [*MANUAL_FILES.values(), *(path.read_text() for path in EXAMPLE.rglob("*.py"))]
    internal = re.compile(r"^\s*(?:from|import) (?:analytics|app|engine|pages)\b", re.MULTILINE)
    assert [source for source in sources if internal.search(source)] == []


def test_a_declaration_needs_no_library_in_the_layout_of_a_wheel(tmp_path):
    shutil.copytree(ROOT / "app/launcher/chronos_cron", tmp_path / "chronos_cron")
    for package in ("app", "engine"):
        (tmp_path / "chronos_cron" / package).symlink_to(ROOT / package)
    write(tmp_path / "app.py", "raise ImportError('this module belongs to the user')")
    # With -S, neither the installed libraries nor the checkout can be imported.
    result = python(tmp_path, "-S", "-c", MANUAL_FILES["chronos_notes/__init__.py"])
    assert result.returncode == 0, result.stderr


@pytest.mark.slow
def test_only_the_malformed_declaration_is_rejected(node):
    installed = node.request("GET", "/api/v1/plugins/-/status")["installed"]
    assert {entry["name"]: entry["problem"] for entry in installed if entry["problem"]} == {
        "malformed": "must declare pages as a tuple of str"
    }
    assert sum(entry["package"] == "chronos-example" for entry in installed) == 6


def test_the_kind_route_and_service_work(node):
    assert node.request("GET", "/api/v1/notes/default/first")["text"] == "Call Ann."
    assert node.request("GET", "/api/v1/notes/-/count") == {"count": 1}
    wait_for(lambda: "notes counted" in node.log(), what="the service runs")


def test_settings_are_read_and_validated(in_this_process, monkeypatch):
    monkeypatch.setattr("app.config.load.config_model", config_model.__wrapped__)  # not cached
    monkeypatch.setenv("CHRONOS_NOTES__LOG_EVERY", "5")
    config = load_config(None, {"raising": {"password": "hunter2"}})
    assert config.notes.log_every == 5
    assert "hunter2" not in str(config.model_dump())
    assert ("raising", "settings raising") in feature.failed_parts()
    with pytest.raises(InvalidDocument, match="did you mean log_every"):
        load_config(None, {"notes": {"log_evry": 5}})


@pytest.mark.slow
def test_a_broken_settings_module_fails_the_configuration_check(packages):
    result = python(packages, "-m", "app", "check-config")
    assert "log_every: 60" in result.stdout
    assert "a_missing_library" not in result.stdout
    assert "feature failed: unimportable (settings unimportable)" in result.stderr
    assert result.returncode == 2
    assert re.search(r"chronos: the extension unimportable .*a_missing_library", result.stderr)


def test_the_command_works(node, packages):
    result = python(packages, "-m", "app.cli.main", "--url", node.url, "count-notes")
    assert result.stdout == "notes: 1\n", result.stderr


@pytest.mark.usefixtures("in_this_process")
def test_a_broken_command_fails_only_when_it_is_run():
    assert "Show the number of notes" in CliRunner().invoke(chronosctl, ["--help"]).stdout
    broken = CliRunner().invoke(chronosctl, ["unimportable", "list", "--all"])
    assert broken.exit_code == 1
    assert "No module named 'a_missing_library'" in broken.stderr


@pytest.mark.usefixtures("in_this_process")
def test_the_page_works_next_to_broken_ones(node):
    def script(render, client):
        from chronos_cron.plugin import Console

        render(Console(client, {}))

    pages = {entry.path: entry for entry in find_pages()}
    assert "overview" in pages
    assert "parts" not in pages
    assert feature.failed_parts() == [(name, "page parts") for name in sorted(WELL_FORMED)]
    with closing(plugin.ApiClient(node.url)) as client:
        page = AppTest.from_function(script, args=(pages["notes"].render, client))
        assert page.run(timeout=PATIENCE_S).metric[0].value == "1"


def test_jobs_run_although_broken_routes_cover_their_paths(node):
    with target() as server:
        node.request("POST", "/api/v1/jobs", json=job("ping", server.url, schedule="@yearly"))
        run = node.request("POST", "/api/v1/jobs/default/ping/trigger", params={"wait": "60s"})
    assert run["status"] == "success", run["error"]


def test_failures_are_isolated_logged_and_reported(node):
    for name in WELL_FORMED:
        response = HTTP.get(f"{node.url}/api/v1/{name}")
        assert (response.status_code, response.json()["success"]) == (500, False)

    failing = {"unimportable-late", "exiting-late", "raising-early", "raising-late"}
    wait_for(lambda: set(node.request("GET", "/health")["failing_tasks"]) == failing)
    for _ in range(2):
        metrics = HTTP.get(f"{node.url}/metrics").raise_for_status().text
        assert 'chronos_service_failing{task="raising-late"} 1' in metrics

    alarms = "\n".join(node.status()["alarms"])
    reported = re.findall(r"feature (\w+) failed on n1 \((\w+)", alarms)
    parts = ("alarms", "condition", "lifespan", "metrics", "routes", "service", "settings")
    assert set(reported) == {
        *((name, part) for name in ("unimportable", "exiting") for part in parts),
        *(("raising", part) for part in ("alarms", "condition", "metrics", "settings")),
    }
    assert node.log().count("feature failed") == len(reported)
    assert "a_missing_library" in node.log()
