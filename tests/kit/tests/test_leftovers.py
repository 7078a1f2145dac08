"""Tests the plugin that attributes a leak to its test module, using a real pytest run."""

import os
import re
import subprocess
import sys

import pytest

from tests.kit.forks import ROOT

LEAKS_A_PROCESS = """
import os, sys

def test():
    os.posix_spawn(sys.executable, [sys.executable, "-c", "import signal; signal.pause()"], {})
"""
LEAKS_A_FILE = """
import pytest

@pytest.fixture
def cycle():
    cycle = [open(__file__)]
    cycle.append(cycle)
    return cycle

def test(cycle): pass
"""


@pytest.mark.slow
def test_a_leak_fails_the_module_that_caused_it(tmp_path):
    (tmp_path / "test_a_file.py").write_text(LEAKS_A_FILE)
    (tmp_path / "test_b_clean.py").write_text("def test(): pass")
    (tmp_path / "test_c_process.py").write_text(LEAKS_A_PROCESS)
    options = ["-p", "tests.kit.leftovers", "-W", "error", "-o", "exit_timeout=0"]
    result = subprocess.run(
        [sys.executable, "-m", "pytest", *options],
        cwd=tmp_path,
        env=os.environ
        | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""},
        capture_output=True,
        text=True,
        check=False,
    )
    failed = re.findall(r"^(?:ERROR|FAILED) test_(\w+)", result.stdout, re.MULTILINE)
    assert failed == ["a_file", "c_process"], result.stdout
    assert "unclosed file" in result.stdout
    assert "signal.pause()" in result.stdout
