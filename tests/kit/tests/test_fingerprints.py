"""Tests which modules lose their stored results when a file changes."""

import pytest

from tests.kit.fingerprints import Fingerprints
from tests.kit.scratch_tree import write_files

TREE = {
    "tests/conftest.py": 'pytest_plugins = ["tests.kit.plugin"]',
    "tests/kit/plugin.py": "from tests.shared.test_base import helper\nLAST = 'tests/one/'",
    "tests/shared/test_base.py": "",
    "tests/one/test_a.py": "",
    "tests/one/test_b.py": "from tests.one.test_a import helper",
    "tests/two/test_c.py": "from tests.one import (\n    test_b,\n)",
    "tests/features/x/test_d.py": 'PAGE = ROOT / "docs" / "index.md"',
    "tests/features/y/test_e.py": 'PROGRAM = ["-m", "tests.tool"]',
    "tests/tool/__main__.py": "",
}
ALL = "a b base c d e"


@pytest.mark.parametrize(
    ("changed", "affected"),
    [
        ("engine/state.py", ALL),
        ("uv.lock", ALL),
        ("docs/reference/openapi.json", ALL),
        ("tests/conftest.py", ALL),
        ("tests/kit/api_node.py", ALL),
        ("tests/data/released/commit", ALL),
        ("tests/features/x/cases.py", ALL),
        ("tests/shared/test_base.py", ALL),
        ("tests/one/test_a.py", "a b c"),
        ("tests/one/conftest.py", "a b c"),
        ("tests/two/test_c.py", "c"),
        ("tests/features/x/sample.yaml", "d"),
        ("tests/tool/part.py", "e"),
        ("docs/index.md", "d"),
        ("CHANGELOG.md", "d"),
        ("tests/budgets/cpu_seconds.csv", ""),
        ("data/var/test-results.jsonl", ""),
        ("engine/__pycache__/state.pyc", ""),
        (".mypy_cache/state.json", ""),
    ],
)
def test_a_change_affects_the_modules_that_depend_on_the_file(tmp_path, changed, affected):
    write_files(tmp_path, TREE)
    tree = Fingerprints(tmp_path)
    before = {module: tree.of(module) for module in tree.modules}
    write_files(tmp_path, {changed: TREE.get(changed, "") + "\n# changed"})
    after = Fingerprints(tmp_path)
    modules = [module for module in before if before[module] != after.of(module)]
    names = [module.rpartition("test_")[2].removesuffix(".py") for module in modules]
    assert " ".join(sorted(names)) == affected
