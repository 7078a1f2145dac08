"""Every file that states the version agrees with `engine/core/version.py`.

Earlier releases are known only in the `migrations` packages.
"""

import re
import subprocess
import sys
from pathlib import Path

import pytest
from packaging.version import Version

from engine.core.version import VERSION
from tests.kit.cluster import ROOT
from tests.kit.releases import FOLDER

COPIES = [
    ("pyproject.toml", r'^version = "(.+)"'),
    ("uv.lock", r'^name = "chronos-cron"\nversion = "(.+)"'),
    ("app/sdk/pyproject.toml", r'^version = "(.+)"'),
    ("data/deploy/helm/chronos/Chart.yaml", r'^appVersion: "(.+)"'),
    ("docs/getting-started/install.md", r"/chronos:(\S+)"),
]


@pytest.mark.parametrize(("path", "pattern"), COPIES, ids=[path for path, _ in COPIES])
def test_each_copy_of_the_version_is_current(path, pattern):
    assert set(re.findall(pattern, (ROOT / path).read_text(), re.MULTILINE)) == {VERSION}


def test_the_helm_chart_has_the_version_in_semantic_versioning():
    chart = (ROOT / "data/deploy/helm/chronos/Chart.yaml").read_text()
    assert f"\nversion: {VERSION.replace('.dev', '-dev.')}\n" in chart


def test_only_a_release_has_the_version_of_a_release():
    newest = re.findall(r"^## (\S+)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)[0]
    assert newest == ("Unreleased" if Version(VERSION).is_devrelease else VERSION)


def test_the_version_is_later_than_every_recorded_release():
    releases = [path.parent.name.partition("-")[0] for path in FOLDER.glob("*/commit")]
    assert Version(VERSION) > max(map(Version, releases))


def test_only_migrations_name_an_earlier_release():
    releases = {path.parent.name.partition("-")[0] for path in FOLDER.glob("*/commit")}
    number = re.compile(rf"(?<![\d.])({'|'.join(map(re.escape, releases))})(?!\.?\d)")
    naming = [
        f"{path.relative_to(ROOT)}: {match[0]}"
        for package in ("engine", "analytics", "app", "pages")
        for pattern in ("*.py", "*.sql")
        for path in (ROOT / package).rglob(pattern)
        if "migrations" not in path.relative_to(ROOT).parts
        and (match := number.search(path.read_text()))
    ]
    assert naming == [], "Convert old data once, in a migrations package, instead of at each use."


@pytest.mark.parametrize("program", ["chronos", "chronosctl"])
def test_both_programs_print_the_version(program):
    command = [Path(sys.executable).with_name(program), "--version"]
    assert subprocess.check_output(command, text=True) == f"{program} {VERSION}\n"
