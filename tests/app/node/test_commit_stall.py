"""A cluster whose nodes are in contact, but store no entries, is unhealthy."""

from types import SimpleNamespace

from app.node.health import COMMIT_STALL_S, find_health_problem
from engine.raft.pysync.replica import Replica
from engine.raft.pysync.status import observe
from tests.simulation.raft_sim.world import SimTransport, simulated


def test_every_node_reports_that_nothing_is_committed(tmp_path, monkeypatch):
    monkeypatch.setattr(Replica, "unknown_nodes", lambda _: [])
    send = SimTransport.send

    def problems():
        for _ in range(int(COMMIT_STALL_S + 2) * 10):
            world.step(0.1, smooth=True)
        for replica in world.replicas.values():
            raft = SimpleNamespace(disk_failed=False, error="", flushing_s=int, silent_s=int)
            raft.status = lambda replica=replica: observe(replica)
            yield find_health_problem(raft, "n")

    with simulated(1, tmp_path, "ABC") as world:
        assert list(problems()) == [None] * 3
        monkeypatch.setattr(
            SimTransport, "send", lambda link, to, sent: send(link, to, sent | {"success": False})
        )
        world.propose("A")
        assert all("no log entry committed" in problem.reason for problem in problems())
