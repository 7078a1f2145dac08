"""A pytest plugin that divides the tests into two suites and applies the rules for skips."""

from __future__ import annotations

import pytest

from tests.kit import programs

EXTERNAL = frozenset({"browser", "external"})
EXTENDED = EXTERNAL | {"slow"}
"""A test with one of these markers is in the extended suite. All others are in the quick suite."""


def pytest_addoption(parser):
    parser.addoption(
        "--suite",
        choices=("quick", "extended"),
        help="run only the tests of `make test`, or only those that `make test-all` adds",
    )
    parser.addoption("--no-skips", action="store_true", help="fail tests that would be skipped")


def _has_marker(item, names):
    return any(marker.name in names for marker in item.iter_markers())


def pytest_collection_modifyitems(config, items):
    suite = config.getoption("suite")
    if suite is None:
        return
    suites = {"quick": [], "extended": []}
    for item in items:
        suites["extended" if _has_marker(item, EXTENDED) else "quick"].append(item)
    items[:] = suites.pop(suite)
    config.hook.pytest_deselected(items=suites.popitem()[1])


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    programs.external_allowed = _has_marker(item, EXTERNAL)


def _fail_if_skipped(report, config):
    if report.skipped and not hasattr(report, "wasxfail") and config.getoption("no_skips"):
        report.outcome = "failed"
        report.longrepr = f"--no-skips does not allow this skip. {report.longrepr[2]}"
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    return _fail_if_skipped((yield), item.config)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    return _fail_if_skipped((yield), collector.config)
