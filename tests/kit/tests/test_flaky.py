"""Tests which failures get a second try, using real pytest runs."""

import os
import subprocess
import sys

import pytest

from tests.kit.forks import ROOT

pytestmark = pytest.mark.slow

TEST = """
import pytest

pytestmark = [getattr(pytest.mark, name) for name in {markers!r}.split()]

def test_{name}():
    with open("tries", "a") as file:
        file.write("x")
        assert file.tell() not in {failing}
"""


@pytest.mark.parametrize(
    ("name", "markers", "failing", "options", "tries", "code"),
    [
        ("page", "browser", [1], "--suite=extended -p xdist.plugin -n 1", 3, 0),
        ("page", "browser", [1, 3], "--suite=extended --group=browser", 3, 1),
        ("page", "browser", [1], "--suite=extended --group=kafka", 0, 5),
        ("page", "browser", [1], "--suite=extended -x", 1, 1),
        ("kafka", "external", [1], "--suite=extended --group=kafka", 3, 0),
        ("kafka", "external delivery", [1], "--suite=extended", 1, 1),
        ("kafka", "external cluster", [1], "--suite=extended", 1, 1),
        ("root", "external", [1], "--suite=extended", 1, 1),
        ("long", "slow", [1], "--suite=extended", 1, 1),
        ("plain", "", [1], "--suite=quick", 1, 1),
    ],
)
def test_only_browser_and_server_tests_are_retried(
    tmp_path, name, markers, failing, options, tries, code
):
    (tmp_path / "test_a.py").write_text(TEST.format(name=name, markers=markers, failing=failing))
    (tmp_path / "tries").touch()
    environment = {
        "PYTHONPATH": str(ROOT),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "PYTEST_ADDOPTS": "-p tests.kit.suites -p tests.kit.flaky",
    }
    command = [sys.executable, "-m", "pytest", *options.split()]
    result = subprocess.run(
        command, cwd=tmp_path, env=os.environ | environment, capture_output=True, check=False
    )
    assert (len((tmp_path / "tries").read_text()), result.returncode) == (tries, code)
    assert result.stdout.splitlines()[-1].startswith(b"FLAKY") == (code == 0)
