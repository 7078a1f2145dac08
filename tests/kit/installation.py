"""Runs installers and the programs that they install."""

import subprocess
import sys
from pathlib import Path

from tests.kit.forks import ROOT


def run(
    *command: str | Path, code: int = 0, cwd: Path = ROOT, env: dict[str, str] | None = None
) -> str:
    """Run a command, assert its exit code and return its output."""
    done = subprocess.run(command, cwd=cwd, env=env, capture_output=True, text=True, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def uv(*arguments: str | Path) -> None:
    run(sys.executable, "-m", "uv", "--quiet", *arguments)
