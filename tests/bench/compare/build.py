"""Prepares the programs that are compared: the Go program and the source trees of Chronos."""

from __future__ import annotations

import compileall
import shutil
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path

from tests.kit.cluster import ROOT
from tests.kit.releases import PREVIOUS_RELEASE

FOLDER = ROOT / "data" / "var" / "bench"


def scratch_folder() -> tempfile.TemporaryDirectory[str]:
    """Return a temporary folder in the checkout, since /tmp may be in memory and flush for free."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    return tempfile.TemporaryDirectory(dir=FOLDER)


@cache
def go_program() -> Path:
    """Build the program that contains the target and the baseline, and return its path."""
    if shutil.which("go") is None:
        sys.exit("The target and the baseline need Go 1.19 or newer: apt-get install golang-go")
    program = FOLDER / "bench"
    command = ["go", "build", "-buildvcs=false", "-o", str(program)]
    if subprocess.run(command, cwd=Path(__file__).with_name("go"), check=False).returncode:
        sys.exit("Cannot build the target and the baseline. The first build downloads robfig/cron.")
    return program


def release_source() -> Path:
    """Extract the previous release from the Git history, and return its folder."""
    commit = (ROOT / "tests/data/released" / PREVIOUS_RELEASE / "commit").read_text().strip()
    source = FOLDER / commit
    if source.exists():
        return source
    with scratch_folder() as scratch:
        archive, extracted = Path(scratch, "source.tar"), Path(scratch, "source")
        try:
            subprocess.run(["git", "archive", "-o", archive, commit], cwd=ROOT, check=True)
        except OSError, subprocess.CalledProcessError:
            sys.exit(
                f"Release {PREVIOUS_RELEASE} (commit {commit}) is not in the Git history. "
                "Run `git fetch --unshallow`, or leave it out with `--only chronos,baseline`."
            )
        extracted.mkdir()
        subprocess.run(["tar", "-xf", archive], cwd=extracted, check=True)
        return extracted.rename(source)


def compile_source(source: Path) -> None:
    """Write the bytecode of a source tree, so that no round pays for compiling it."""
    for package in ("analytics", "app", "engine"):
        compileall.compile_dir(source / package, quiet=1)
