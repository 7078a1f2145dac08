"""Runs the examples in the docstrings of the source."""

import doctest
from importlib import import_module

import pytest

from tests.kit.forks import ROOT

MODULES = sorted(
    ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
    for package in ("analytics", "app", "engine", "pages")
    for path in (ROOT / package).rglob("*.py")
    if b"    >>> " in (source := path.read_bytes()) or b"\n>>> " in source
)


@pytest.mark.parametrize("module", MODULES)
def test_the_examples_are_correct(module):
    result = doctest.testmod(import_module(module), verbose=False)
    assert result.attempted
    assert not result.failed
