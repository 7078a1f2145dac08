"""Settings for all tests. No test may fail because the machine is slow."""

from __future__ import annotations

import gc
import os
import socketserver
import threading
from collections.abc import Iterator

import pytest
import structlog
from hypothesis.internal.conjecture import providers

from app.config.data_home import FORMER_FOLDER
from engine.core.authorities import CA_BUNDLE_VARIABLES, CA_DIR_VARIABLE
from engine.core.program import ROOT
from tests.kit.certificates import Authority
from tests.kit.cloud_isolation import isolate_cloud_credentials
from tests.kit.cluster import Node
from tests.kit.console import CONSOLE_MODULES, Console
from tests.kit.forks import NODE_MODULES, ONE_THREAD, Forks

pytest_plugins = [
    "tests.kit.suites",
    "tests.kit.sizes",
    "tests.kit.flaky",
    "tests.kit.cpu_report",
    "tests.kit.resume",
    "tests.kit.leftovers",
    "tests.kit.forked_workers",
    "tests.kit.fixtures.api",
    "tests.kit.fixtures.browser",
    "tests.kit.fixtures.cli",
    "tests.kit.fixtures.pages",
]

# Hypothesis would parse every imported module for constants to try. That is slow, and any edit of
# the source would change the seeded examples.
providers.is_local_module_file = lambda _: False

# The default renders each logged traceback with its local variables, which takes about a second.
structlog.get_config()["processors"][-1].exception_formatter = structlog.dev.plain_traceback

# Also for tests that import ONNX Runtime without `app.features.search.embedding_worker`.
os.environ["ORT_DISABLE_TELEMETRY"] = "1"

# Idle threads of numeric libraries spin, and the test workers already use every core.
os.environ.update(ONE_THREAD)

isolate_cloud_credentials()

# With Python's 5, some connections of a burst are not accepted for 30 s on a busy machine.
socketserver.TCPServer.request_queue_size = 1024
# With Python's polling interval, each server takes up to half a second to stop.
socketserver.BaseServer.serve_forever.__defaults__ = (0.05,)


def pytest_configure(config):
    """Give each parallel worker a session of its own, and with it an equal share of the CPU.

    Linux shares the CPU between sessions first. Within one session, the low-priority processes of
    a node (reports, analysis) would starve for as long as any other worker is busy.
    """
    if hasattr(config, "workerinput"):
        os.setsid()


@pytest.fixture(scope="session", autouse=True)
def one_fork_at_a_time():
    """Let the Raft members that share a test's process take turns to fork for their snapshots.

    Once any test has used `filelock`, its audit hook refuses two forks that overlap.
    """
    fork, turn = os.fork, threading.Lock()

    def fork_in_turn():
        with turn:
            return fork()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "fork", fork_in_turn)
        yield


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Keep the garbage collector away from what is imported, and run it less often afterwards."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.set_threshold(50_000)
        gc.enable()


def pytest_xdist_auto_num_workers(config) -> int:
    """Use more workers than cores: tests of real nodes wait for fire times and elections."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count()
    if config.getoption("group") == "core":  # few of its tests wait, and each worker imports all
        return min(cores, 4)
    return cores + (1 if config.getoption("suite") == "quick" else 2)


@pytest.fixture(scope="session", autouse=True)
def forks(pytestconfig) -> Iterator[None]:
    """Start nodes and consoles as forks of a process that has already imported their modules."""
    is_quick = pytestconfig.getoption("suite") == "quick"  # it starts too few nodes to gain
    Node.forks = Forks() if is_quick else Forks(*NODE_MODULES)
    Console.forks = Forks(*CONSOLE_MODULES, servers=1)
    yield
    Node.forks.close()
    Console.forks.close()
    Node.forks = Console.forks = None


@pytest.fixture(scope="session", autouse=True)
def small_trust_store(pytestconfig, tmp_path_factory) -> None:
    """Trust one unused authority. The quick suite downloads nothing, and all take long to load."""
    if pytestconfig.getoption("suite") == "quick":
        file = Authority(tmp_path_factory.mktemp("trust"), "unused").file
        for name in (*CA_BUNDLE_VARIABLES, CA_DIR_VARIABLE):
            os.environ.pop(name, None)
        os.environ["SSL_CERT_FILE"] = str(file)


@pytest.fixture(scope="module", autouse=True)
def background_analytics(request: pytest.FixtureRequest) -> None:
    """Turn anomaly detection and training off, except in modules marked `analytics`.

    Their processes take ten times as much CPU to start as the node does.
    """
    is_needed = request.node.get_closest_marker("analytics")
    Node.environment = {} if is_needed else {"CHRONOS_ANALYTICS__ENABLED": "false"}


@pytest.fixture(scope="session", autouse=True)
def isolated_client_settings(tmp_path_factory):
    """Keep `chronosctl` away from the developer's own default cluster and logins."""
    os.environ["XDG_CONFIG_HOME"] = str(tmp_path_factory.mktemp("config"))
    os.environ["XDG_DATA_HOME"] = str(tmp_path_factory.mktemp("data"))  # for sessions' fixtures


@pytest.fixture(scope="module", autouse=True)
def isolated_data_home(tmp_path_factory):
    """Give each module its own default data directories, away from the developer's."""
    for former in ("chronos-1", "worker", "cluster-1", "cluster-2", "cluster-3"):
        if (folder := ROOT / FORMER_FOLDER / former).is_dir():
            pytest.exit(f"a test would move {folder} away; start Chronos once, which moves it")
    os.environ["XDG_DATA_HOME"] = str(tmp_path_factory.mktemp("data"))
