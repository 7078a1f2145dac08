"""Tests that planned changes of leader, however frequent, leave no attempt in doubt."""

from collections import Counter

import pytest

from tests.simulation import targets, world
from tests.simulation.edge import FaultRates

pytestmark = [pytest.mark.simulation, pytest.mark.slow]


class Maintenance(world.World):
    """A cluster whose only faults are handovers and a slow log."""

    SIZES = (3, 5)

    def __init__(self, seed):
        super().__init__(seed)
        self.crashing = self.cutting = self.has_crew = False
        self.group.harm = FaultRates(twice=0.05, slow_s=0.02, lag_s=0.05)

    def _ship(self):
        self.group.elect(self.random.choice(self.group.nodes))


def test_no_attempt_is_lost_in_a_handover(monkeypatch):
    monkeypatch.setattr(targets, "LOST_ATTEMPT_SHARE", 0)
    monkeypatch.setattr(world, "OUTAGE_SHARE", 0)
    monkeypatch.setattr(world, "WRONG_CLOCK_SHARE", 0)
    seen = Counter()
    for seed in range(100):
        cluster = Maintenance(seed)
        cluster.run()
        seen += cluster.referee.seen
        assert not seen["lost in doubt"], f"seed {seed}"
    assert seen["returned unsent"]
    assert seen["finished by a former leader"]
