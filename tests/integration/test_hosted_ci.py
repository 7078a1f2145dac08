"""Tests that the GitHub Actions workflows are valid."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from tests.kit.servers.conda import program

WORKFLOWS = Path(__file__).parents[2] / ".github" / "workflows"


@pytest.mark.external
def test_actionlint_accepts_the_workflows() -> None:
    files = sorted(WORKFLOWS.iterdir())
    assert files
    actionlint = program("actionlint", "actionlint=1.7.12")
    result = subprocess.run([actionlint, *files], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
