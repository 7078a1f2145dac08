"""`make test` runs the main path of every feature, whatever the recorded times are."""

import ast
import re
from collections import Counter

import pytest

from app.feature import builtin_features
from tests.kit.core import MAIN_PATH_MODULE
from tests.kit.forks import ROOT
from tests.kit.suites import EXTENDED, EXTERNAL, MAIN_PATH

FEATURES = sorted(path.parent.name for path in ROOT.glob("app/features/*/__init__.py"))


def markers_in(nodes):
    return set(re.findall(r"pytest\.mark\.(\w+)", " ".join(map(ast.unparse, nodes))))


def has_main_path(path):
    source, is_main = path.read_text(), MAIN_PATH_MODULE.fullmatch(str(path.relative_to(ROOT)))
    if not (is_main or MAIN_PATH.search(source)):
        return False
    body = ast.parse(source).body
    of_module = markers_in(
        node
        for node in body
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "pytestmark"
    )
    tests = [
        (markers_in(node.decorator_list), of_module)
        for node in body
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
        if node.name.startswith("test_")
    ]
    return any(
        not inherited & EXTERNAL if "main_path" in own else is_main and not inherited & EXTENDED
        for own, inherited in tests
        if not own & EXTENDED
    )


@pytest.mark.parametrize("feature", FEATURES)
def test_every_feature_has_a_main_path(feature):
    assert any(map(has_main_path, ROOT.glob(f"tests/features/{feature}/test_*.py"))), (
        f"Add a quick test to tests/features/{feature}/test_api.py, or mark a test in that folder "
        "that needs only Python with @pytest.mark.main_path."
    )


def test_no_two_features_declare_the_same_command():
    commands = (command for feature in builtin_features() for command in feature.commands)
    names = Counter(command.name for command in commands)
    assert [name for name, count in names.items() if count > 1] == []
