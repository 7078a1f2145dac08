"""A command gets its grace period on a node and over SSH."""

import shlex

import pytest

from tests.contract.targets import target_of
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatchers import DispatchHarness
from tests.kit.jobs import SECOND

pytestmark = pytest.mark.external


@pytest.mark.parametrize("protocol", ["command", "ssh"])
def test_a_successor_waits_for_a_cleanup_that_outlasts_the_default(protocol, tmp_path):
    events = tmp_path / "events"
    child = (
        "trap 'sleep 4; echo cleaned >> events; exit' TERM; : > events; while sleep 1; do :; done"
    )
    with target_of(protocol, tmp_path) as target:
        bench, job = DispatchHarness(target), target.good()
        options = job["dispatch"][protocol]
        options |= {"directory": str(tmp_path), "grace_period": "5m"}
        try:
            options["run"] = f"sh -c {shlex.quote(child)}; true"
            bench.send("exe_1", job | {"semaphores": ["mutex"]})
            wait_for(events.exists)
            bench.worker.cancel("exe_1")
            options["run"] = "echo next >> events"
            bench.send("exe_2", job | {"semaphores": ["mutex"]})
            wait_for(lambda: bench.results)
        finally:
            bench.worker.stop(SECOND)
    assert events.read_text().split() == ["cleaned", "next"]
