"""A node's threads are supervised, including those that only some configurations start."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
OTHER_PROGRAMS = (
    "app/cli/",
    "app/console/",
    "app/sdk/",
    "app/features/heartbeats/cli.py",
    "app/features/replay/debugger/",
)
UNSUPERVISED = {
    "engine/core/supervisor.py": "creates the supervised threads",
    "engine/raft/pysync/resolver.py": "resolves one host name",
    "engine/core/memory_budget.py": "measures memory during one query or report",
    "app/features/reports/report_dispatch.py": "runs one attempt, and passes on its error",
    "app/features/chaos/resource_load.py": "waits for one child process",
    "app/features/advice/analysis.py": "waits for one child process, and passes on its error",
    "app/features/plugins/hooks.py": "runs a list of callbacks once",
    "engine/core/system/limits.py": "runs in a child process",
    "engine/dispatch/protocol_loader.py": "imports one protocol",
    "app/node/worker_main.py": "runs in a child process",
    "app/features/plugins/runtime.py": "runs in a child process",
    "app/features/plugins/sandbox.py": "runs in a child process",
}


def test_threads_are_started_through_the_supervisor():
    starters = {
        path.relative_to(ROOT).as_posix()
        for package in ("engine", "app")
        for path in (ROOT / package).rglob("*.py")
        if re.search(r"\bThread\(", path.read_text())
    }
    expected = set(UNSUPERVISED)
    assert {path for path in starters if not path.startswith(OTHER_PROGRAMS)} == expected
