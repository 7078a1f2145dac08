"""The recordings of past releases, which `tests/recorders/release` writes."""

import json
import subprocess

import pytest

from tests.kit.cluster import ROOT

FOLDER = ROOT / "tests" / "data" / "released"
PREVIOUS_RELEASE = "0.2.0"
"""The release from which upgrades are tested, and with which benchmarks compare."""


def recorded(release, part):
    return json.loads((FOLDER / release / f"{part}.json").read_text(encoding="utf-8"))


def check_out(release, folder):
    """Write a release's source from the Git history to a new folder, and return that folder."""
    commit = (FOLDER / release / "commit").read_text().strip()
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f"release {release} is not in this checkout's Git history")
    folder.mkdir()
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=folder, check=True)
    return folder
