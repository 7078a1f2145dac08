"""Tests `--resume`, using real pytest runs on small trees of tests."""

import pytest

from tests.kit import cpu_record, results
from tests.kit.fingerprints import Fingerprints
from tests.kit.scratch_tree import names_run, run_pytest, write_files, write_tree

pytestmark = pytest.mark.slow

TREE = {
    "tests/test_a.py": "def test_a(): pass\ndef test_a2(): pass\n",
    "tests/test_b.py": "def test_b(): pass\n",
    "tests/test_slow.py": "import pytest\n@pytest.mark.slow\ndef test_slow(): pass\n",
}
ONCE = """
import os, pathlib, pytest

def test_before(): pass

{marker}
def test_once():
    if not (seen := pathlib.Path("data/var/seen")).exists():
        seen.touch()
        {action}
"""


def first_try(action, marker=""):
    return {"tests/test_b.py": ONCE.format(action=action, marker=marker)}


def resume(root, *options):
    return run_pytest(root, "--suite=quick", "--resume", *options)


def failures(root):
    return [*results.describe_failures(root)]


@pytest.mark.parametrize("workers", [(), ("-n2", "--dist=loadfile")], ids=["serial", "parallel"])
def test_only_failed_and_changed_modules_run_again(tmp_path, workers):
    write_tree(tmp_path, TREE | first_try("assert False") | {"tests/test_c.py": "import absent"})
    first = resume(tmp_path, *workers)
    assert (first.returncode, names_run(first)) == (1, {"a", "a2", "before", "once"}), first.stdout
    assert failures(tmp_path) == [
        "FAILED (quick) tests/test_b.py::test_once",
        "FAILED (quick) tests/test_c.py",
    ]

    write_files(tmp_path, {"tests/test_c.py": "def test_c(): pass"})
    second = resume(tmp_path, *workers)
    assert (second.returncode, names_run(second)) == (0, {"before", "once", "c"}), second.stdout
    third = resume(tmp_path, *workers)
    assert (third.returncode, names_run(third)) == (0, set()), third.stdout
    assert failures(tmp_path) == [
        "FAILED, THEN PASSED UNCHANGED (quick) tests/test_b.py::test_once",
        "FAILED, THEN PASSED AFTER A CHANGE (quick) tests/test_c.py",
    ]


@pytest.mark.parametrize("action", ["os._exit(9)", "raise KeyboardInterrupt", "pytest.skip()"])
def test_a_module_that_did_not_run_in_full_is_the_only_one_repeated(tmp_path, action):
    write_tree(tmp_path, TREE | first_try(action))
    resume(tmp_path)
    assert names_run(resume(tmp_path)) == {"before", "once"}
    assert failures(tmp_path) == []


def test_a_crashed_worker_fails_its_module(tmp_path):
    write_tree(tmp_path, TREE | first_try("os._exit(9)"))
    assert resume(tmp_path, "-n1", "--dist=loadfile", "--max-worker-restart=0").returncode != 0
    assert failures(tmp_path) == ["FAILED (quick) tests/test_b.py::test_once"]


def test_a_module_that_passes_its_second_try_is_listed_and_not_repeated(tmp_path):
    write_tree(tmp_path, first_try("assert False", "@pytest.mark.browser"))
    assert run_pytest(tmp_path, "--suite=extended", "--resume").returncode == 0
    assert names_run(run_pytest(tmp_path, "--suite=extended", "--resume")) == set()
    assert failures(tmp_path) == [
        "FAILED, THEN PASSED UNCHANGED (extended) tests/test_b.py::test_once"
    ]


def test_another_source_or_suite_or_no_resume_runs_everything(tmp_path):
    write_tree(tmp_path, TREE)
    everything = names_run(resume(tmp_path))
    assert names_run(run_pytest(tmp_path, "--suite=quick")) == everything == {"a", "a2", "b"}
    assert names_run(run_pytest(tmp_path, "--suite=extended", "--resume")) == {"slow"}
    write_files(tmp_path, {"engine/new.py": ""})
    assert names_run(resume(tmp_path)) == everything


def test_the_record_gets_the_times_of_earlier_runs_and_invalidates_nothing(tmp_path):
    outdated = {"tests/test_slow.py": {"quick": 70, "extended": 90}}
    write_tree(tmp_path, TREE | first_try("assert False"), outdated)
    resume(tmp_path, "-n1")
    assert names_run(resume(tmp_path, "--record-cpu")) == {"before", "once"}
    record = cpu_record.read(tmp_path)
    assert record["tests/test_a.py"].keys() == record["tests/test_b.py"].keys() == {"quick"}
    assert record["tests/test_slow.py"] == {"extended": 90}

    cpu_record.write(tmp_path, outdated)
    assert names_run(resume(tmp_path, "--record-cpu")) == set()
    assert cpu_record.read(tmp_path) == record


def test_a_part_of_a_module_is_refused(tmp_path):
    write_tree(tmp_path, TREE)
    assert "whole modules" in resume(tmp_path, "-k", "a2").stdout
    assert results.read(tmp_path) == []


def test_failures_are_remembered_until_the_source_changes_after_a_complete_run(tmp_path):
    write_tree(tmp_path, TREE)
    entry = {"suite": "quick", "module": "tests/test_a.py", "fingerprint": "1"}
    results.begin(tmp_path, "first")
    results.append(tmp_path, **entry, failed="tests/test_a.py::test_a")
    with (tmp_path / results.FILE).open("a") as file:
        file.write('\n{"suite": "qu')
    results.append(tmp_path, leaked="['sleep']")
    for source, remembered in (("second", 2), ("second", 2), ("third", 0)):
        results.begin(tmp_path, source)
        assert len(failures(tmp_path)) == remembered
        results.append(tmp_path, complete=True)


def test_stored_times_are_scaled_to_the_machine_of_the_record(tmp_path):
    write_tree(tmp_path, TREE)
    entry = {
        "module": "tests/test_a.py",
        "fingerprint": Fingerprints(tmp_path).of("tests/test_a.py"),
    }
    results.append(tmp_path, suite="quick", **entry, seconds={"quick": 9})
    resume(tmp_path, "--record-cpu", "--slowdown=2")
    assert cpu_record.read(tmp_path)["tests/test_a.py"] == {"quick": 4.5}
