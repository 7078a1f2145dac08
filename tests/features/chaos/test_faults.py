"""Tests that each node fault takes effect, and expires unless it is renewed."""

from __future__ import annotations

import signal
import time
from pathlib import Path
from typing import Any

import pytest

from app.features.chaos import resource_load as burdens
from app.features.chaos.fault_injector import NodeFaultInjector
from app.features.chaos.faults import FAULT_HANDLERS, FaultHooks, FaultOrder
from app.features.chaos.faults.disk import apply_disk_fault
from app.features.chaos.resource_load import (
    MemoryStatus,
    MemoryStressor,
    StressProcesses,
    read_memory_status,
)
from app.writes.refused import Refused
from engine.core.clock import SECOND_US
from engine.core.errors import InvalidDocument
from engine.core.expiring import FAULT_TTL_US, ExpiringValue
from engine.core.skewed_clock import SkewedClock
from engine.model.faults import FAULTS
from engine.model.kinds import KINDS
from engine.raft.pysync.links import LinkFault
from tests.kit.clocks import SetClock

PEERS = ("10.0.0.2:4000", "10.0.0.3:4000")


class Node:
    """A node's fault injection hooks, with a manual clock."""

    def __init__(self) -> None:
        self.machine = SetClock()
        self.clock = SkewedClock(self.machine)
        now = self.machine.monotonic_us
        self.handed_over = 0
        self.seams = FaultHooks(
            links=ExpiringValue(now),
            silence=ExpiringValue(now),
            ahead_us=self.clock.ahead_us,
            write_s=ExpiringValue(now),
            stress=StressProcesses(),
            hand_over=self._hand_over,
        )
        self.disturbed = NodeFaultInjector(self.seams, self.machine)

    def _hand_over(self) -> None:
        self.handed_over += 1

    def order(self, fault: str, **how: Any) -> None:
        fields = {"delay_us": SECOND_US, "given_us": self.machine.now_us(), "peers": PEERS, **how}
        self.disturbed.apply_order(FaultOrder(experiment="default/e", fault=fault, **fields))

    def state(self) -> dict[str, Any]:
        """Return the current value of each expiring fault."""
        seams = self.seams
        return {
            "links": seams.links.value,
            "silence": seams.silence.value,
            "clock": self.clock.now_us() - self.machine.now_us(),
            "disk": seams.write_s.value,
        }


HEALTHY = {"links": None, "silence": None, "clock": 0, "disk": None}
FAULT_EFFECTS = {
    "partition": {"links": LinkFault(frozenset(PEERS))},
    "latency": {"links": LinkFault(frozenset(PEERS), 1.0)},
    "silence": {"links": LinkFault(frozenset(PEERS)), "silence": True},
    "clock": {"clock": SECOND_US},
    "disk-full": {"disk": float("inf")},
    "disk-slow": {"disk": 1.0},
}


@pytest.mark.parametrize("fault", FAULT_EFFECTS)
def test_fault_lasts_as_long_as_it_is_renewed(fault: str) -> None:
    node = Node()
    for _ in range(10):
        node.order(fault)
        assert node.state() == HEALTHY | FAULT_EFFECTS[fault]
        assert "default/e is injecting a fault into this node" in node.disturbed.alarms()[0].message
        node.machine.pass_(FAULT_TTL_US - 1)
        assert node.state() == HEALTHY | FAULT_EFFECTS[fault]
    node.machine.pass_(1)
    assert node.state() == HEALTHY
    assert not node.disturbed.alarms()
    node.order(fault)
    node.order(fault, ends=True)
    assert node.state() == HEALTHY, "at once, where somebody says so"


def test_delayed_order_expires_sooner() -> None:
    node = Node()
    node.order("clock", given_us=node.machine.now_us() - FAULT_TTL_US + 1)
    assert node.state()["clock"]
    node.machine.pass_(1)
    assert node.state() == HEALTHY
    node.order("clock", given_us=node.machine.now_us() - FAULT_TTL_US)
    assert node.state() == HEALTHY


def test_new_fault_replaces_the_previous_one() -> None:
    node = Node()
    node.order("silence")
    node.order("clock")
    assert node.state() == HEALTHY | FAULT_EFFECTS["clock"]


def test_every_valid_node_fault_has_a_handler() -> None:
    assert {name for name, kind in FAULTS.items() if kind.on_node} == FAULT_HANDLERS.keys()
    with pytest.raises(Refused, match="does not support the fault"):
        Node().order("flood")
    with pytest.raises(InvalidDocument, match="partition"):
        KINDS["experiment"].read({"name": "e", "fault": "flood"})
    with pytest.raises(InvalidDocument, match="1s at most"):
        KINDS["experiment"].read({"name": "e", "fault": "latency"})


def test_the_leader_hands_over_once() -> None:
    node = Node()
    node.order("leader")
    node.order("leader", ends=True)
    assert node.handed_over == 1


def test_full_disk_fails_writes_and_slow_disk_delays_them() -> None:
    write_s: ExpiringValue[float] = ExpiringValue()
    apply_disk_fault(write_s)
    write_s.set_value(float("inf"), SECOND_US)
    with pytest.raises(OSError, match="No space left"):
        apply_disk_fault(write_s)
    write_s.set_value(0.1, SECOND_US)
    began = time.monotonic()
    apply_disk_fault(write_s)
    assert time.monotonic() - began >= 0.1
    write_s.set_value(3600, SECOND_US // 10)
    apply_disk_fault(write_s)
    assert time.monotonic() - began < 60, "the fault is over before the write would be"


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["cpu", "memory"])
def test_stress_process_ends_on_expiry_or_when_its_node_dies(kind: str) -> None:
    burden = StressProcesses()
    try:
        burden.set_load(kind, 1, 1, SECOND_US)
        (process,) = burden._processes
        burden.set_load(kind, 1, 1, SECOND_US)
        assert burden._processes == [process], "it goes on"
        assert process.wait(60) == -signal.SIGALRM, "nobody gave it more time"
        burden.set_load(kind, 1, 1, 3600 * SECOND_US)
        (process,) = burden._processes
        assert process.stdin is not None
        process.stdin.close()  # as the kernel does when a node is killed
        assert process.wait(60) == 0
    finally:
        burden.set_load(kind, 1, 1, 0)


def test_memory_status_respects_cgroup_limits(tmp_path: Path) -> None:
    proc, groups = tmp_path / "proc", tmp_path / "groups"
    service = groups / "system.slice/chronos.service"
    for folder in (proc / "self", service):
        folder.mkdir(parents=True)
    (proc / "meminfo").write_text("MemTotal: 4096 kB\nMemAvailable: 3072 kB\nSwapFree: 8 kB\n")
    (proc / "self/cgroup").write_text("0::/system.slice/chronos.service\n")
    assert read_memory_status(proc, groups) == (3072 << 10, 4096 << 10, 8 << 10)
    (service / "memory.max").write_text("max\n")
    (service.parent / "memory.max").write_text(f"{2048 << 10}\n")
    (service.parent / "memory.current").write_text(f"{1536 << 10}\n")
    assert read_memory_status(proc, groups) == (512 << 10, 2048 << 10, 8 << 10)


def test_memory_stressor_uses_free_memory_and_releases_it_under_pressure(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(burdens, "CHUNK_BYTES", 10)
    monkeypatch.setattr(burdens, "SWAPPED_BYTES", 0)
    used_by_others, swap = 200, 50

    def found() -> MemoryStatus:
        return MemoryStatus(
            1000 - used_by_others - 10 * len(stressor._held if stressor else ()), 1000, swap
        )

    stressor: MemoryStressor | None = None
    monkeypatch.setattr(burdens, "read_memory_status", found)
    stressor = MemoryStressor(50)
    for _ in range(100):
        stressor.adjust()
    assert len(stressor._held) == 32, "half of what may be taken"
    used_by_others = 600
    stressor.adjust()
    assert found().free >= 150
    swap, chunks = 40, len(stressor._held)
    stressor.adjust()
    assert len(stressor._held) == chunks // 2, "others are swapped out"
