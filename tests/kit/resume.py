"""A pytest plugin for `--resume`, which runs only the modules that have not passed as they are.

A failure is stored at once, and a pass as soon as the module's last test has ended.
"""

from __future__ import annotations

from collections import Counter, defaultdict

import pytest

from tests.kit import results
from tests.kit.cpu_report import measured_columns, report_seconds, store_times
from tests.kit.fingerprints import Fingerprints
from tests.kit.flaky import PASSED_AGAIN


def pytest_addoption(parser):
    parser.addoption(
        "--resume",
        action="store_true",
        help=f"leave out the modules that have passed according to {results.FILE}",
    )


def pytest_configure(config):
    if not config.getoption("resume"):
        return
    if not measured_columns(config) or config.getoption("group"):
        raise pytest.UsageError(
            "--resume stores the results of whole modules. Give it --suite=quick or "
            "--suite=extended, and no option that selects tests."
        )
    config.option.continue_on_collection_errors = True
    config.pluginmanager.register(Resumption(config))


def _module_of(nodeid: str) -> str:
    return nodeid.partition("::")[0]


class Resumption:
    """Runs in the main process, which stores the results, and in each parallel worker."""

    def __init__(self, config: pytest.Config):
        self._config, self._root, self._suite = config, config.rootpath, config.getoption("suite")
        worker_input = getattr(config, "workerinput", {})
        self._worker = worker_input.get("workerid")
        if self._worker:
            self._fingerprints, self._passed = worker_input["resume"]
        else:
            tree = Fingerprints(self._root)
            results.begin(self._root, tree.source)
            self._fingerprints = {module: tree.of(module) for module in tree.modules}
            self._passed = results.passed(self._root, self._suite, self._fingerprints)
        self._imported: set[str] = set()
        self._remaining: Counter[str] = Counter()
        self._seconds: defaultdict[str, Counter[str]] = defaultdict(Counter)
        self._not_passed: defaultdict[str, set[str]] = defaultdict(set)

    def _store(self, module: str, **result) -> None:
        if fingerprint := self._fingerprints.get(module):
            entry = {"suite": self._suite, "module": module, "fingerprint": fingerprint}
            results.append(self._root, **entry, **result)

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node):
        node.workerinput["resume"] = self._fingerprints, self._passed

    def pytest_ignore_collect(self, collection_path):
        is_inside = collection_path.is_relative_to(self._root)
        module = is_inside and collection_path.relative_to(self._root).as_posix()
        return module in self._passed or None

    def pytest_collectreport(self, report):
        if report.passed:
            self._imported.add(report.nodeid)
        else:
            self._note_problem(report)

    def pytest_collection_finish(self, session):
        self._remaining = Counter(_module_of(item.nodeid) for item in session.items)
        if self._worker in (None, "gw0"):  # these have no tests in this suite
            for module in sorted(self._imported - {*self._remaining, *self._not_passed}):
                self._store(module, seconds={})

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_node_collection_finished(self, ids):
        self._remaining = self._remaining or Counter(map(_module_of, ids))

    def _note_problem(self, report) -> None:
        module = _module_of(report.nodeid)
        self._not_passed[module].add(report.nodeid)
        if report.failed and not self._worker:
            self._store(module, failed=report.nodeid)

    def pytest_runtest_logreport(self, report):
        if self._worker:
            return
        module = _module_of(report.nodeid)
        if report.failed or (report.skipped and not hasattr(report, "wasxfail")):
            self._note_problem(report)
        if report.when == "teardown":
            self._seconds[module].update(report_seconds(report, measured_columns(self._config)))
            self._remaining[module] -= 1
            if self._remaining[module] == 0 and module not in self._not_passed:
                self._store(module, seconds=self._seconds[module])

    @pytest.hookimpl(trylast=True)
    def pytest_sessionfinish(self, session, exitstatus):
        if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and self._passed:
            session.exitstatus = pytest.ExitCode.OK

    def pytest_terminal_summary(self, terminalreporter):
        if self._worker:
            return
        passed_again = self._config.stash.get(PASSED_AGAIN, set())
        for module, tests in self._not_passed.items():
            if tests <= passed_again and self._remaining[module] == 0:
                self._store(module, seconds=self._seconds[module])
        if earlier := sum(map(bool, self._passed.values())):
            terminalreporter.line(f"Left out {earlier} modules that had already passed.")
        if self._config.getoption("record_cpu"):
            times = results.passed(self._root, self._suite, self._fingerprints)
            terminalreporter.line(store_times(self._config, times))
