"""A pytest plugin that fails the test module that leaves a process or an unclosed resource behind.

The error is reported at the teardown of the last test of the module, or of its batch.
"""

from __future__ import annotations

import contextlib
import gc
import os
import time
from collections.abc import Iterator

import psutil
import pytest

from tests.kit.suites import BATCH_CONTINUES

SHARED = ("tests.kit.forks", "multiprocessing.resource_tracker", "multiprocessing.forkserver")
"""Children that serve the whole session. The processes that they start are not exempt."""


def pytest_addoption(parser):
    parser.addini(
        "exit_timeout",
        "seconds that processes may take to exit after their test module",
        type="float",
        default=60.0,
    )


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item):
    """Release the test's fixture values now. Pytest would keep them until after the check."""
    item.funcargs.clear()


@pytest.fixture(scope="module", autouse=True)
def no_leftovers(pytestconfig: pytest.Config) -> Iterator[None]:
    yield
    gc.collect()  # an unclosed resource warns now, instead of during a later module
    gc.freeze()  # so that the next collection visits only the next module's objects
    if pytestconfig.stash.get(BATCH_CONTINUES, False):
        return
    deadline = time.monotonic() + pytestconfig.getini("exit_timeout")
    while (running := _running()) and time.monotonic() < deadline:
        time.sleep(0.05)
    for process in running:
        with contextlib.suppress(psutil.NoSuchProcess):
            process.kill()  # or every later module would fail too
    if running:
        pytest.fail(f"this module left processes running: {list(running.values())}", pytrace=False)


def _running() -> dict[psutil.Process, str]:
    """Return the live descendant processes that belong to a test, with their commands."""
    commands = {}
    for process in psutil.Process().children(recursive=True):
        with contextlib.suppress(psutil.NoSuchProcess):
            command = " ".join(process.cmdline())
            is_shared = process.ppid() == os.getpid() and any(name in command for name in SHARED)
            if not is_shared and process.status() != psutil.STATUS_ZOMBIE:
                commands[process] = f"{process.pid} {command}"
    return commands
