"""Tests the group `core` and the shards, using real pytest runs on small trees of tests."""

from collections import Counter

import pytest

from tests.kit.scratch_tree import names_run, run_pytest, write_tree
from tests.kit.shards import assign_shards
from tests.kit.suites import batch_of

SIZES = """
import pytest
{}
@pytest.mark.parametrize("size", [1, pytest.param(9, marks=pytest.mark.slow)])
def test_sizes(size): assert size == 1
""".format("@pytest.mark.main_path")
MAIN_PATH = "import pytest\n{}\n@pytest.mark.main_path\ndef test_{}(): pass\ndef test_{}(): pass\n"


@pytest.mark.slow
@pytest.mark.parametrize("speed", [1, 10])
def test_the_core_has_main_paths_and_cheap_and_new_modules_and_imports_no_other(tmp_path, speed):
    files = {
        "tests/test_cheap.py": "def test_cheap(): pass",
        "tests/test_new.py": "def test_new(): pass",
        "tests/test_expensive.py": "print('imported')\ndef test_expensive(): pass",
        "tests/test_marked.py": MAIN_PATH.format("", "marked", "unmarked"),
        "tests/test_slow.py": MAIN_PATH.format("pytestmark = pytest.mark.slow", "main", "slow"),
        "tests/features/a/test_api.py": "def test_api(): pass",
    }
    record = {name: {"quick": 10 * speed} for name in files if "new" not in name}
    write_tree(tmp_path, files, record | {"tests/test_cheap.py": {"quick": speed}})
    core = run_pytest(tmp_path, "--suite=quick", "--group=core", "-s")
    assert names_run(core) == {"cheap", "new", "marked", "main", "api"}
    assert "imported" not in core.stdout
    if speed == 1:
        quick = names_run(run_pytest(tmp_path, "--suite=quick"))
        assert quick == names_run(core) | {"expensive", "unmarked"}
        assert names_run(run_pytest(tmp_path, "--suite=extended")) == {"slow"}


@pytest.mark.slow
def test_the_full_size_of_a_main_path_stays_in_the_extended_suite(tmp_path):
    write_tree(tmp_path, {"tests/test_sizes.py": SIZES})
    assert "1 passed, 1 deselected" in run_pytest(tmp_path, "--suite=quick").stdout


@pytest.mark.slow
def test_each_module_runs_in_exactly_one_shard(tmp_path):
    files = {f"tests/test_{name}.py": f"def test_{name}(): pass" for name in "abcde"}
    write_tree(tmp_path, files, {"tests/test_a.py": {"quick": 100}})
    shards = [run_pytest(tmp_path, "--suite=quick", f"--shard={number}/2") for number in (1, 2)]
    assert [*map(names_run, shards)] == [{"a"}, {*"bcde"}]
    assert "such as 2/6" in run_pytest(tmp_path, "--shard=3/2").stdout


def test_shards_have_equal_times_and_keep_a_batch_together(tmp_path):
    seconds = {f"tests/test_{number}.py": number for number in range(1, 25)}
    batch = ["tests/browser/test_console.py", "tests/features/chaos/test_browser.py"]
    seconds |= dict.fromkeys(batch, 15)
    record = {module: {"extended": time} for module, time in seconds.items()}
    write_tree(tmp_path, dict.fromkeys(seconds, ""), record)
    shards, loads = assign_shards(tmp_path, "extended", 6, batch_of), Counter()
    for module, shard in shards.items():
        loads[shard] += seconds[module]
    assert shards[batch[0]] == shards[batch[1]]
    assert (len(loads), max(loads.values()) - min(loads.values()) <= 3) == (6, True)
