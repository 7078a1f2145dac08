"""A pytest plugin that divides the tests into suites and applies the rules for skips."""

from __future__ import annotations

import os
import random
import re

import pytest
from xdist.scheduler import LoadFileScheduling

from tests.kit import programs
from tests.kit.core import is_core_module
from tests.kit.gate import changed_files, fill_gate
from tests.kit.groups import GROUPS, SERVERS, has_gate_tests, is_in_group
from tests.kit.shards import assign_shards, parse_shard

EXTERNAL = frozenset({"browser", "external"})
EXTENDED = EXTERNAL | {"slow"}
"""A test with one of these markers is in the extended suite. See also `_suites`."""
MAIN_PATH = re.compile(r"^@pytest\.mark\.main_path\b", re.M)
EXTENDED_MODULE = re.compile(rf"^pytestmark = .*pytest\.mark\.({'|'.join(EXTENDED)})\b", re.M)
WAITING = ("tests/cluster/", "tests/contract/", "tests/integration/")
"""These tests spend much of their time waiting for fire times, elections and servers."""
SHORT = ("tests/analytics/", "tests/app/", "tests/engine/", "tests/features/", "tests/kit/")
"""These modules are short. They run last, so that the workers finish together."""
WAITING_DONE_AT = 0.67
"""After this share of the others, only the short modules remain."""
LONGEST_WAITS = ("test_real_cron_month.py", "test_backups_integration.py")
"""These wait for many minutes. They start first, so that the run does not end with idle cores."""
CHANGES_NETWORK = {"test_torture.py": 1, "test_containers.py": 2}
"""These add network interfaces, which makes Chromium abort its requests. They run after the
browser tests, the longest first."""
BROWSER_BATCHES = (
    ("collaboration", "console", "chaos", "time", "work"),
    ("imports", "journeys", "advice"),
    ("navigation", "notifications", "palette", "replay", "reports", "tables"),
)
"""Browser modules that one worker runs in a row, with the same console, browser and tab.

A name stands for `browser/test_NAME.py` or `features/NAME/test_browser.py`.
A batch starts at the position of its first module. Its modules must not override those fixtures.
"""
BATCH_CONTINUES = pytest.StashKey[bool]()
"""Whether the next test is in the same batch as the one that is being torn down."""
SHARDS = pytest.StashKey[dict[str, int]]()
GATE_FILLING = pytest.StashKey[set[str]]()


def batch_of(nodeid):
    """Return the name of a test's batch. Most modules are a batch of their own."""
    path = nodeid.partition("::")[0]
    match = re.fullmatch(r"tests/(?:browser/test_|features/)(\w+)(?:/test_browser)?\.py", path)
    return next((batch[0] for batch in BROWSER_BATCHES if match and match[1] in batch), path)


class BatchScheduling(LoadFileScheduling):
    def _split_scope(self, nodeid):
        return batch_of(nodeid)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config, log):
    return BatchScheduling(config, log) if config.getoption("dist") == "loadfile" else None


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item, nextitem):
    continues = nextitem is not None and batch_of(nextitem.nodeid) == batch_of(item.nodeid)
    item.config.stash[BATCH_CONTINUES] = continues


@pytest.hookimpl(tryfirst=True)
def pytest_sessionfinish(session):
    session.config.stash[BATCH_CONTINUES] = False  # an interrupted run tears down its fixtures now


def pytest_addoption(parser):
    parser.addoption(
        "--suite",
        choices=("check", "quick", "extended"),
        help="run only the tests of `make check`, `make test-quick` or `make test-extended`",
    )
    parser.addoption(
        "--group",
        choices=[*GROUPS, *SERVERS, "gate", "core", "rest"],
        help="run one group of the extended suite, or the core or the rest of the quick suite",
    )
    parser.addoption(
        "--shard", type=parse_shard, metavar="K/N", help="run one of N equal parts of a suite"
    )
    parser.addoption(
        "--changed-since",
        metavar="COMMIT",
        help="fill the budget of the group `gate` with cheap modules and those of the changed code",
    )
    parser.addoption("--shuffle", type=int, metavar="SEED", help="run a suite in a random order")
    parser.addoption("--no-skips", action="store_true", help="fail tests that would be skipped")


def pytest_configure(config):
    config.stash[GATE_FILLING] = set()
    if since := config.getoption("changed_since"):
        changed = changed_files(config.rootpath, since)
        config.stash[GATE_FILLING] = fill_gate(config.rootpath, changed).modules
    if shard := config.getoption("shard"):
        if config.getoption("record_cpu", False):
            raise pytest.UsageError("--record-cpu would change the shards: use only one of them")
        suite = config.getoption("suite")
        config.stash[SHARDS] = assign_shards(config.rootpath, suite, shard[1], batch_of)


def _location(item):
    """Return a test's path. A feature's `*_cluster.py` counts as `tests/cluster/`, and so on."""
    match = re.match(r"tests/features/\w+/\w+_(browser|cluster|integration)\.py", item.nodeid)
    return f"tests/{match[1]}/" if match else item.nodeid


def _has_marker(item, names):
    return any(marker.name in names for marker in item.iter_markers())


def pytest_ignore_collect(collection_path, config):
    """Do not import modules that have no test for the suite."""
    if not collection_path.match("test_*.py"):
        return None
    suite, source = config.getoption("suite"), collection_path.read_text()
    module = os.path.relpath(collection_path, config.rootpath)
    shard, group = config.getoption("shard"), config.getoption("group")
    if shard and config.stash[SHARDS].get(module, 1) != shard[0]:
        return True
    if suite == "quick" and not MAIN_PATH.search(source):
        is_core = group in ("core", "rest") and is_core_module(module, config.rootpath)
        is_left_out = not is_core if group == "core" else is_core
        return bool(is_left_out or EXTENDED_MODULE.search(source)) or None
    if group == "gate" and module not in config.stash[GATE_FILLING]:
        return not has_gate_tests(collection_path, config.rootpath) or None
    if suite == "check" and collection_path.parent.name != "tidy":
        return "mark.convention" not in source or None
    return None


def _suites(item):
    is_slow_itself = any(marker.name == "slow" for marker in item.own_markers)  # such as `size`
    is_main_path = _has_marker(item, {"main_path"}) and not is_slow_itself
    if _has_marker(item, EXTERNAL if is_main_path else EXTENDED):
        return {"extended"}
    if item.nodeid.startswith("tests/tidy/") or _has_marker(item, {"convention"}):
        return {"check"}
    # The extended suite repeats property tests with more examples.
    return {"quick", "extended"} if _has_marker(item, {"hypothesis"}) else {"quick"}


def _is_in_group(item, group):
    if group == "rest":
        return not _is_in_group(item, "core")
    module = item.nodeid.partition("::")[0]
    if group == "gate" and module in item.config.stash[GATE_FILLING]:
        return True
    if group != "core":
        return group is None or is_in_group(item, group)
    return _has_marker(item, {"main_path"}) or is_core_module(module, item.config.rootpath)


@pytest.hookimpl(trylast=True)  # after Hypothesis has marked its tests
def pytest_collection_modifyitems(config, items):
    suite, group = config.getoption("suite"), config.getoption("group")
    if suite is None:
        return
    selected, others = [], []
    for item in items:
        is_selected = suite in _suites(item) and _is_in_group(item, group)
        (selected if is_selected else others).append(item)
    items[:] = selected
    config.hook.pytest_deselected(items=others)
    if (seed := config.getoption("shuffle")) is not None:
        random.Random(seed).shuffle(items)
        positions = {item.path: index for index, item in enumerate(items)}
        items.sort(key=lambda item: positions[item.path])
        return
    items.sort(key=lambda item: _location(item).startswith(SHORT))
    if suite == "extended":
        _interleave(items)


def _interleave(items):
    """Alternate modules that wait with modules that compute, keeping the order within each kind.

    In alphabetical order, all workers first compete for the CPU with their browsers, and later
    leave it idle while they all wait for their clusters.
    """
    modules = {item.path: _location(item).startswith(WAITING) for item in items}
    positions = {}
    for waits, end in ((False, 1.0), (True, WAITING_DONE_AT)):
        paths = [path for path in modules if modules[path] == waits]
        paths.sort(key=lambda path: CHANGES_NETWORK.get(path.name, 0))
        positions |= {path: (end * index / len(paths), waits) for index, path in enumerate(paths)}
    items.sort(key=lambda item: (item.path.name not in LONGEST_WAITS, positions[item.path]))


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
