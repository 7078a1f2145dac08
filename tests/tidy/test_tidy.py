"""Checks the names of modules and of the repository's top-level entries."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from tests.kit.programs import require, require_program

ROOT = Path(__file__).parents[2]
PACKAGES = ("analytics", "app", "engine", "pages")
VAGUE = frozenset({"base", "common", "helper", "helpers", "manager", "misc", "util", "utils"})
TOP = frozenset(
    {
        *("analytics", "app", "data", "docs", "engine", "pages", "tests"),
        *("CHANGELOG.md", "LICENSE", "Makefile", "README.md", "SECURITY.md"),
        *("pyproject.toml", "uv.lock"),
    }
)


def _modules(*folders: str) -> list[Path]:
    return [path for folder in folders for path in sorted((ROOT / folder).rglob("*.py"))]


def test_no_module_is_named_for_nothing_in_particular() -> None:
    modules = _modules(*PACKAGES, "tests")
    vague = [path for path in modules if path.stem in VAGUE or path.parent.name in VAGUE]
    assert vague == []


@pytest.mark.external
def test_only_known_entries_stand_at_the_top() -> None:
    git = require_program("git")
    require((ROOT / ".git").exists(), "a Git checkout")
    listed = subprocess.run([git, "ls-files"], cwd=ROOT, check=True, capture_output=True, text=True)
    top = {line.split("/")[0] for line in listed.stdout.splitlines()}
    assert {entry for entry in top if not entry.startswith(".")} - TOP == set()
