"""Real nodes that share a wall clock which the test steps through March 2027."""

import time
from contextlib import contextmanager

import pytest

from engine.core.clock import SECOND_US
from tests.kit.cluster import Cluster, Node
from tests.kit.pipeline import at
from tests.kit.programs import require
from tests.torture.network import find_libfaketime
from tests.torture.nodes import faketime_environment


class SteppedCluster(Cluster):
    def __init__(self, folder, count):
        super().__init__(folder, count)
        self.clock_file = folder / "clock"

    def step_to(self, moment):
        """Set the clock to a day and time such as "12 09:00", from which it runs on."""
        spare = self.clock_file.with_suffix(".next")
        spare.write_text(f"{at(moment) // SECOND_US - int(time.time()):+d}\n")
        spare.replace(self.clock_file)

    def call(self, path, body=None):
        method = "GET" if body is None else "POST"
        return self.leader().request(method, f"/api/v1/{path}", json=body)


@contextmanager
def stepped_cluster(folder, count):
    """Yield a cluster at noon on 10 March. All processes that start meanwhile get its clock."""
    library = find_libfaketime()
    require(library is not None, "libfaketime (apt-get install libfaketime)")
    nodes = SteppedCluster(folder, count)
    nodes.step_to("10 12:00")
    for node in nodes.nodes:
        node.forks = None
    with pytest.MonkeyPatch.context() as patch:
        for name, value in faketime_environment(library, nodes.clock_file).items():
            patch.setenv(name, value)
        for name, value in Node.environment.items():
            patch.setenv(name, value)
        try:
            yield nodes.start()
        finally:
            nodes.stop()
