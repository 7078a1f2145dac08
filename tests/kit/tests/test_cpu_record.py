"""Tests the record of CPU times, using real pytest runs on a small tree of tests."""

import os
import subprocess
import sys

import pytest

from tests.kit import cpu_record
from tests.kit.forks import ROOT

MARKER = "delivery"  # written out in full, the decorator would put this module in the gate
PLAIN = "def test_plain(): pass\n"
GUARANTEE = f"""
import time
import pytest

def compute(seconds):
    end = time.process_time() + seconds
    while time.process_time() < end: pass

@pytest.mark.slow
@pytest.mark.{MARKER}
def test_guarantee(): compute(0.2)

@pytest.mark.slow
def test_other(): compute(0.2)
"""
FAILING = "import pytest\n@pytest.mark.slow\ndef test_failing(): assert False\n"


def tree(root, modules, record):
    (root / cpu_record.FILE).parent.mkdir(parents=True)
    (root / "pytest.ini").touch()
    for name, source in modules.items():
        (root / name).write_text(source)
    cpu_record.write(root, record)


def record_with(root, *options):
    plugins = ["-p", "tests.kit.suites", "-p", "tests.kit.cpu_report", "-p", "xdist.plugin"]
    environment = {
        "PYTHONPATH": str(ROOT),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "PYTEST_ADDOPTS": "",
    }
    command = [sys.executable, "-m", "pytest", *plugins, "--record-cpu", *options]
    result = subprocess.run(
        command, cwd=root, env=os.environ | environment, capture_output=True, text=True, check=False
    )
    return result.stdout + result.stderr


def test_the_gate_counts_quick_tests_its_own_tests_and_new_modules(tmp_path):
    record = {
        "tests/test_a.py": {"quick": 1, "extended": 500, "gate": 30},
        "tests/test_deleted.py": {"quick": 100},
    }
    tree(tmp_path, {"tests/test_a.py": GUARANTEE, "tests/test_new.py": PLAIN}, record)
    assert cpu_record.gate_seconds(tmp_path) == 31 + cpu_record.UNRECORDED_MODULE_S
    assert cpu_record.unrecorded_gate_modules(tmp_path) == []


@pytest.mark.parametrize("record", [{}, {"tests/test_a.py": {"extended": 5}}])
def test_a_module_that_joins_the_gate_needs_a_record(tmp_path, record):
    tree(tmp_path, {"tests/test_a.py": GUARANTEE}, record)
    assert cpu_record.unrecorded_gate_modules(tmp_path) == ["tests/test_a.py"]


@pytest.mark.slow
def test_a_run_refreshes_its_own_columns_of_the_modules_that_pass(tmp_path):
    earlier = {"quick": 70, "extended": 90}
    modules = {"tests/test_a.py": GUARANTEE, "tests/test_b.py": FAILING}
    tree(tmp_path, modules, dict.fromkeys(modules, earlier))
    output = record_with(tmp_path, "--suite=extended", "-n", "1")
    record = cpu_record.read(tmp_path)
    assert record["tests/test_b.py"] == earlier, output
    row = record["tests/test_a.py"]
    assert row["quick"] == earlier["quick"]
    assert 0 < row["gate"] < row["extended"] != earlier["extended"]


@pytest.mark.slow
def test_the_gate_runs_only_its_tests_and_imports_only_their_modules(tmp_path):
    tree(tmp_path, {"tests/test_a.py": GUARANTEE, "tests/test_b.py": "raise ImportError"}, {})
    assert "1 passed, 1 deselected" in record_with(tmp_path, "--suite=extended", "--group=gate")
    assert cpu_record.read(tmp_path)["tests/test_a.py"].keys() == {"gate"}


@pytest.mark.slow
def test_a_part_of_a_module_is_not_recorded(tmp_path):
    tree(tmp_path, {"tests/test_a.py": GUARANTEE}, {})
    assert "No CPU time was recorded" in record_with(tmp_path, "--suite=extended", "-k", "other")
    assert cpu_record.read(tmp_path) == {}
