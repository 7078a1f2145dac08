"""Tests the plugin that divides tests into suites, using a real pytest run."""

import os
import re
import subprocess
import sys

import pytest

from tests.kit.forks import ROOT

TESTS = """
import pytest
from tests.kit.programs import require_program

def test_plain(): pass

def test_unmarked(): require_program("sh")

@pytest.mark.slow
def test_slow(): pass

@pytest.mark.external
def test_missing(): require_program("no-such-program")
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (["--suite=quick"], {"plain": "PASSED", "unmarked": "FAILED"}),
        (["--suite=extended"], {"slow": "PASSED", "missing": "SKIPPED"}),
        (["--suite=extended", "--no-skips"], {"slow": "PASSED", "missing": "FAILED"}),
    ],
)
def test_each_test_runs_in_one_suite(tmp_path, options, expected):
    (tmp_path / "test_sample.py").write_text(TESTS)
    result = subprocess.run(
        [sys.executable, "-m", "pytest", "-v", "-p", "tests.kit.suites", *options],
        cwd=tmp_path,
        env=os.environ
        | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""},
        capture_output=True,
        text=True,
        check=False,
    )
    assert dict(re.findall(r"::test_(\w+) ([A-Z]+)", result.stdout)) == expected
