"""Checks the gate against the recorded CPU times. Nothing is timed here."""

import pytest

from tests.kit import cpu_record
from tests.kit.forks import ROOT
from tests.kit.groups import GATE


def test_the_gate_is_within_its_budget():
    seconds = cpu_record.gate_seconds(ROOT)
    assert seconds <= cpu_record.GATE_BUDGET_S, (
        f"The gate's tests take {seconds:.0f} s of CPU time. Shrink the expensive modules in "
        f"{cpu_record.FILE}, or mark tests as slow. Then run `.ci/run --record`."
    )


def test_every_module_of_the_gate_has_a_recorded_time():
    modules = " ".join(cpu_record.unrecorded_gate_modules(ROOT))
    assert not modules, (
        f"Run `.venv/bin/python -m pytest --suite=extended --record-cpu {modules}`, and commit "
        f"{cpu_record.FILE}. If the module has only quick tests, use --suite=quick."
    )


@pytest.mark.parametrize("prefix", GATE)
def test_the_tests_that_the_gate_names_exist(prefix):
    path, _, test = prefix.partition("::")
    modules = ROOT.glob(path.removesuffix(".py") + "*.py")
    assert any(f"def {test}" in module.read_text() for module in modules)
