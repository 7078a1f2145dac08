"""Tests which modules of the extended suite the gate adds after a change."""

import pytest

from tests.kit import cpu_record
from tests.kit.gate import fill_gate
from tests.kit.scratch_tree import write_files

SECONDS = {
    "tests/features/jobs/test_cheap.py": 0.5,
    "tests/features/jobs/test_cluster.py": 30,
    "tests/features/sql/test_cluster.py": 60,
    "tests/engine/raft/test_log.py": 50,
    "tests/cluster/test_year.py": 80,
}
CHEAP, JOBS, SQL, RAFT, YEAR = SECONDS


@pytest.fixture
def root(tmp_path):
    """Return a checkout whose gate has 100 seconds to spare."""
    write_files(tmp_path, dict.fromkeys([*SECONDS, "tests/test_quick.py", cpu_record.FILE], ""))
    record = {module: {"extended": seconds} for module, seconds in SECONDS.items()}
    record["tests/test_quick.py"] = {"quick": cpu_record.GATE_BUDGET_S - 100}
    cpu_record.write(tmp_path, record)
    return tmp_path


@pytest.mark.parametrize(
    ("changed", "added"),
    [
        ("README.md", {CHEAP, JOBS, RAFT}),
        ("app/features/sql/api.py", {CHEAP, SQL, JOBS}),
        ("pages/sql/sql.py", {CHEAP, SQL, JOBS}),
        ("engine/raft/log.py", {CHEAP, RAFT, JOBS}),
        (YEAR, {CHEAP, YEAR}),
    ],
)
def test_the_tests_of_the_changed_code_go_before_cheaper_ones(root, changed, added):
    assert fill_gate(root, [changed]) == (added, [])


def test_a_wide_change_keeps_the_cheap_modules_and_names_what_does_not_fit(root):
    changed = ["app/features/sql/api.py", "engine/raft/log.py", YEAR]
    assert fill_gate(root, changed) == ({CHEAP, RAFT, JOBS}, [SQL, YEAR])


def test_a_new_module_of_a_changed_feature_is_added(root):
    write_files(root, {"tests/features/sql/test_new.py": "", "tests/features/jobs/test_new.py": ""})
    added = fill_gate(root, ["app/features/sql/api.py"]).modules
    assert {module for module in added if "new" in module} == {"tests/features/sql/test_new.py"}
