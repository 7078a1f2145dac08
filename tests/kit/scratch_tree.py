"""Small trees of tests, on which the plugins of this folder run in a real pytest."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

from tests.kit import cpu_record
from tests.kit.forks import ROOT

PLUGINS = ("suites", "flaky", "cpu_report", "resume")


def write_files(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def write_tree(root: Path, files: dict[str, str], record: cpu_record.Record | None = None) -> None:
    plugins = " ".join(f"-p tests.kit.{name}" for name in PLUGINS)
    settings = f"[pytest]\naddopts = --import-mode=importlib -p xdist.plugin {plugins}\n"
    write_files(root, {"pytest.ini": settings, str(cpu_record.FILE): ""} | files)
    cpu_record.write(root, record or {})


def run_pytest(root: Path, *options: str) -> subprocess.CompletedProcess[str]:
    """Run pytest in a tree. `stdout` has all of the output."""
    environment = {
        "PYTHONPATH": str(ROOT),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "PYTEST_ADDOPTS": "",
    }
    return subprocess.run(
        [sys.executable, "-m", "pytest", "-rA", *options],
        cwd=root,
        env=os.environ | environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )


def names_run(result: subprocess.CompletedProcess[str]) -> set[str]:
    """Return the names of the tests that passed or failed, without `test_`."""
    return set(re.findall(r"^(?:PASSED|FAILED) \S+::test_(\w+)", result.stdout, re.M))
