"""A pytest plugin that gives tests of browsers and third-party servers a second try.

After the extended suite, each such test that failed runs again alone, and must then pass twice.
It is listed as flaky. `groups.may_retry` decides which tests this applies to.
"""

from __future__ import annotations

import subprocess
import sys

import pytest

from tests.kit.groups import may_retry

PASSES = 2
RETRIED_MAX = 10
"""More failures than this are not chance."""
PASSED_AGAIN = pytest.StashKey[set[str]]()
"""The IDs of the tests that failed, and passed their second try."""


def pytest_configure(config):
    if config.getoption("suite") == "extended":
        config.pluginmanager.register(SecondTry(config))


class SecondTry:
    def __init__(self, config: pytest.Config):
        self._config = config
        self._failed: set[str] = set()
        self._has_final_failure = False
        self._passed_again: dict[str, bool] = {}

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item):
        report = yield
        report.may_retry = may_retry(item)
        return report

    def pytest_collectreport(self, report):
        self._has_final_failure |= report.failed

    def pytest_runtest_logreport(self, report):
        if report.failed:
            # A teardown also reports what other tests left behind, which a retry would not repeat.
            if report.when == "teardown" or not getattr(report, "may_retry", False):
                self._has_final_failure = True
            self._failed.add(report.nodeid)

    @pytest.hookimpl(trylast=True)
    def pytest_sessionfinish(self, session, exitstatus):
        is_complete = exitstatus == pytest.ExitCode.TESTS_FAILED and not session.shouldfail
        if hasattr(self._config, "workerinput") or not is_complete or self._has_final_failure:
            return
        if 0 < len(self._failed) <= RETRIED_MAX:
            for test in sorted(self._failed):
                self._passed_again[test] = all(self._passes(test) for _ in range(PASSES))
            self._config.stash[PASSED_AGAIN] = {*filter(self._passed_again.get, self._failed)}
            if all(self._passed_again.values()):
                session.exitstatus = pytest.ExitCode.OK

    def _passes(self, test: str) -> bool:
        command = [sys.executable, "-m", "pytest", "--no-skips", test]
        return subprocess.run(command, cwd=self._config.rootpath, check=False).returncode == 0

    def pytest_unconfigure(self):
        """List the results last, below the summary that counts these tests as failed."""
        for test, passed in self._passed_again.items():
            verdict = "FLAKY (passed twice when run alone)" if passed else "FAILED AGAIN"
            sys.stdout.write(f"{verdict} {test}\n")
