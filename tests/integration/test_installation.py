"""Tests the wheel in its own environment, next to user modules with clashing names."""

from __future__ import annotations

import os
import re
import socket
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from dataclasses import dataclass
from importlib.util import cache_from_source
from pathlib import Path

import pytest
from playwright.sync_api import sync_playwright

from tests.kit.cluster import PATIENCE_S, ROOT, free_ports, wait_for
from tests.kit.console import launch_chromium
from tests.kit.installation import run, uv
from tests.kit.machines import open_site

pytestmark = pytest.mark.external

USER_MODULES = ("analytics", "app", "data", "engine", "streamlit_app")
USER_MODULE_SOURCE = "raise SystemExit('this is the module of a user')\n"
PLAIN_BYTES_MAX = 55_000_000
"""The size of the libraries, without the program uv."""
SERVICE_TEST_SCRIPT = """
from chronos_client import Service
from chronos_client.testing import Clock
service = Service("a", key="whsec_c2VjcmV0")
elsewhere = {"calendar": "de", "dependencies": {"depends_on": ["c"]}}
service.job(schedule="@daily", name="b", **elsewhere)(lambda: None)
with Clock(service) as clock:
    print(len(clock.advance(days=3)))
"""
"""A service's test script, which needs the base installation as well as the client."""


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("dist")
    uv("build", "--wheel", "--out-dir", folder, ROOT)
    (built,) = folder.glob("*.whl")
    return built


def installed(folder: Path, wheel: Path, *extras: str) -> Path:
    """Install the wheel with the locked dependencies of `extras`; return the bin directory."""
    requirements = folder / "requirements.txt"
    chosen = [argument for extra in extras for argument in ("--extra", extra)]
    shape = ("--frozen", "--no-dev", "--no-emit-project", "--no-hashes")
    uv("export", "--project", ROOT, *shape, *chosen, "--output-file", requirements)
    uv("venv", "--python", sys.executable, folder / "env")
    uv("pip", "install", "--python", folder / "env", "--no-deps", "-r", requirements, wheel)
    reuse_bytecode(*(folder / "env").glob("lib/python*/site-packages"))
    return folder / "env" / "bin"


def reuse_bytecode(packages: Path) -> None:
    """Link the bytecode that the tests' environment has for the same dependencies.

    Compiling them takes longer than the tests. Python ignores bytecode of a different source file.
    """
    compiled = Path(sysconfig.get_path("purelib"))
    for source in packages.rglob("*.py"):
        link = Path(cache_from_source(source))
        original = compiled / link.relative_to(packages)
        if original.exists():
            link.parent.mkdir(exist_ok=True)
            link.symlink_to(original)


@dataclass(frozen=True)
class Installation:
    """A running installation: its programs, working directory and URLs."""

    programs: Path
    folder: Path
    environment: dict[str, str]
    console: str
    output: str

    def chronosctl(self, *arguments: str) -> str:
        program = self.programs / "chronosctl"
        return run(program, *arguments, cwd=self.folder, env=self.environment)


@pytest.fixture(scope="module")
def used(tmp_path_factory: pytest.TempPathFactory, wheel: Path) -> Iterator[Installation]:
    """Run `chronos console` next to user modules, with its configured ports already taken."""
    folder = tmp_path_factory.mktemp("used")
    programs = installed(folder, wheel, "console", "reports")
    (packages,) = (folder / "env").glob("lib/python*/site-packages")
    for directory in (folder, packages):
        for name in USER_MODULES:
            (directory / f"{name}.py").write_text(USER_MODULE_SOURCE)
    (folder / "pages").mkdir()
    (folder / "pages" / "__init__.py").write_text(USER_MODULE_SOURCE)
    (port,) = free_ports(1)
    with (
        socket.create_server(("127.0.0.1", 0)) as http,
        socket.create_server(("127.0.0.1", 0)) as raft,
    ):
        environment = {name: value for name, value in os.environ.items() if "CHRONOS" not in name}
        environment |= {
            "PYTHONPATH": str(folder),
            "XDG_DATA_HOME": str(folder / "share"),
            "CHRONOS_SERVER__HTTP__ADDRESS": f"127.0.0.1:{http.getsockname()[1]}",
            "CHRONOS_CLUSTER__RAFT__ADDRESS": f"127.0.0.1:{raft.getsockname()[1]}",
        }
        log_file = folder / "console.log"
        command = [programs / "chronos", "console", "--http", f"127.0.0.1:{port}"]
        with log_file.open("wb") as log:
            process = subprocess.Popen(command, cwd=folder, env=environment, stdout=log, stderr=log)

        def node() -> re.Match[str] | None:
            assert process.poll() is None, log_file.read_text()
            return re.search(r"CHRONOS_URL=(\S+)", log_file.read_text())

        try:
            match = wait_for(node, what=f"the console names its node: {log_file}")
            environment["CHRONOS_URL"] = match[1]
            console = f"http://127.0.0.1:{port}"
            yield Installation(programs, folder, environment, console, log_file.read_text())
        finally:
            process.terminate()
            process.wait(PATIENCE_S)


def test_the_embedded_node_stores_data_in_the_users_data_directory(used: Installation) -> None:
    assert str(used.folder / "share" / "chronos" / "chronos-1") in used.output
    assert (used.folder / "share" / "chronos" / "chronos-1" / "raft").is_dir()


def test_templates_queries_and_the_demo_are_packaged(used: Installation) -> None:
    assert "clickhouse-backup" in used.chronosctl("template", "list")
    assert "created in namespace demo" in used.chronosctl("demo", "load")
    assert "failed" in used.chronosctl("query", "run", "runs-by-day")


def test_reports_export_as_pdf_and_as_html_with_charts(used: Installation) -> None:
    used.chronosctl("demo", "load", "--history", "--days", "1")  # a chart needs finished runs
    used.chronosctl("query", "run", "runs-by-day")  # waits until the import is exported
    used.chronosctl("report", "generate", "weekly", "--format", "pdf", "--output", "weekly.pdf")
    assert (used.folder / "weekly.pdf").read_bytes().startswith(b"%PDF-")
    used.chronosctl("report", "generate", "capacity", "--output", "capacity.html")
    assert 'id="plotly"' in (used.folder / "capacity.html").read_text(encoding="utf-8")


def test_the_console_draws_its_pages_with_its_own_fonts_and_logo(used: Installation) -> None:
    with sync_playwright() as playwright:
        browser = launch_chromium(playwright, program="chromium-headless-shell")
        page = browser.new_page()
        page.set_default_timeout(PATIENCE_S * 1000)
        page.goto(f"{used.console}/cluster")
        page.get_by_text("chronos-1").first.wait_for()
        assert page.get_by_test_id("stSidebarLogo").first.evaluate("logo => logo.naturalWidth") > 0
        browser.close()


def test_a_missing_extra_is_named_in_the_log(used: Installation) -> None:
    log = (used.folder / "share" / "chronos" / "chronos-1" / "node.log").read_text()
    assert "chronos-cron[analytics]" in log


def test_a_module_of_the_user_is_found_by_the_users_own_programs(used: Installation) -> None:
    output = run(used.programs / "python", "-c", "import app", cwd=Path(ROOT.anchor), code=1)
    assert "this is the module of a user" in output


def test_the_base_installation_is_small_and_runs_only_chronosctl(
    tmp_path: Path, wheel: Path
) -> None:
    programs = installed(tmp_path, wheel)
    assert "Manage a Chronos cluster" in run(programs / "chronosctl", "--help")
    assert "# Back up" in run(programs / "chronosctl", "docs", "scheduling/backup-jobs")
    files = [path for path in (tmp_path / "env" / "lib").rglob("*") if path.suffix != ".pyc"]
    assert sum(path.stat().st_size for path in files if path.is_file()) < PLAIN_BYTES_MAX
    output = run(programs / "chronos", "serve", cwd=tmp_path, code=1)
    assert "chronos-cron[node]" in output
    assert len(output.splitlines()) == 1
    assert "chronos-cron[mcp]" in run(programs / "chronosctl", "mcp", code=1)
    with open_site(tmp_path) as site:
        token = site.machine("node").init().printed_token("worker")
        output = run(programs / "chronos", "join", token, "--no-start", cwd=tmp_path)
    assert "chronos worker --data-dir" in output
    uv("pip", "install", "--python", tmp_path / "env", ROOT / "app" / "sdk")
    (tmp_path / "nights.py").write_text(SERVICE_TEST_SCRIPT)
    assert run(programs / "python", "nights.py", cwd=tmp_path) == "3\n"


def test_the_client_package_is_typed_and_imports_no_server_code(tmp_path: Path) -> None:
    uv("venv", "--python", sys.executable, tmp_path / "env")
    python = tmp_path / "env" / "bin" / "python"
    uv("pip", "install", "--python", python, ROOT / "app" / "sdk")
    page = (ROOT / "docs" / "integrations" / "python-sdk.md").read_text(encoding="utf-8")
    (jobs,) = re.findall(r"```python\n# jobs.py\n(.*?)```", page, re.DOTALL)
    (tmp_path / "jobs.py").write_text(jobs)
    use = (
        "from chronos_client import Client\nprint(Client(retries=0).jobs.read('a')['name'].upper())"
    )
    (tmp_path / "use.py").write_text(use)
    typed = (sys.executable, "-m", "mypy", "--strict", "--python-executable", python)
    run(*typed, "jobs.py", "use.py", cwd=tmp_path)
    environment = {"BILLING_KEY": "whsec_c2VjcmV0", "CHRONOS_URL": "http://127.0.0.1:9"}
    output = run(python, "use.py", cwd=tmp_path, env=environment, code=1)
    assert "no node answers at http://127.0.0.1:9" in output
    listed = run(
        python, "-c", "import jobs, sys; print(*sys.modules)", cwd=tmp_path, env=environment
    )
    assert not {"engine", "app", "fastapi", "pydantic", "msgspec"} & set(listed.split())
