"""Checks the layout: the names of modules, imports between tests, and the top-level entries."""

from __future__ import annotations

import re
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


def test_no_test_module_imports_another() -> None:
    """What several modules need belongs in `tests/kit`."""
    importing = re.compile(r"^\s*from tests[\w.]*(\.| import )test_", re.MULTILINE)
    modules = [path for path in _modules("tests") if ROOT / "tests/kit/tests" not in path.parents]
    assert [path for path in modules if importing.search(path.read_text(encoding="utf-8"))] == []


@pytest.mark.external
def test_only_known_entries_stand_at_the_top() -> None:
    git = require_program("git")
    require((ROOT / ".git").exists(), "a Git checkout")
    listed = subprocess.run([git, "ls-files"], cwd=ROOT, check=True, capture_output=True, text=True)
    top = {line.split("/")[0] for line in listed.stdout.splitlines()}
    assert {entry for entry in top if not entry.startswith(".")} - TOP == set()
