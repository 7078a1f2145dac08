"""A pytest plugin that chooses the tests whose nodes start their workers as forks.

The others, such as those in `integration` and `limits`, start them as a node normally does.
"""

from __future__ import annotations

import os
from contextlib import closing
from tempfile import TemporaryDirectory

import pytest

from tests.kit.cluster import Node
from tests.kit.forks import Forks
from tests.kit.worker_forks import MODULES, STARTERS, ForkedWorker, Relay, subprocess_with

IN_PROCESS_NODES = ("tests/app/api/", "tests/app/cli/", "tests/app/pages/", "tests/features/")
REAL_NODES = ("tests/browser/", "tests/cluster/test_two_teams.py", "tests/docs/", "tests/features/")
_forks = Forks(*MODULES)


def pytest_sessionfinish():
    _forks.close()


@pytest.fixture(scope="session")
def worker_relay(pytestconfig):
    """None in the quick suite, whose nodes import their modules themselves."""
    with TemporaryDirectory() as folder, closing(Relay(_forks, f"{folder}/relay")) as relay:
        yield None if pytestconfig.getoption("suite") == "quick" else relay


@pytest.fixture(scope="module", autouse=True)
def forked_workers(request, worker_relay):
    def popen(command, **options):
        return ForkedWorker(_forks.server(0), os.devnull, command, **options)

    with pytest.MonkeyPatch.context() as patch:
        if request.node.nodeid.startswith(IN_PROCESS_NODES):
            for module in STARTERS:
                patch.setattr(module, "subprocess", subprocess_with(popen))
        if request.node.nodeid.startswith(REAL_NODES):
            patch.setattr(Node, "worker_relay", worker_relay)
        yield
