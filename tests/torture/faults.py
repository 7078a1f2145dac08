"""The injectable faults. Each can begin and heal, and returns a one-line description.

A fault chooses its node when it begins, by the nodes' roles at that time. All randomness comes from
the `FaultContext`, so a seed reproduces the order and size of the faults.
"""

from __future__ import annotations

import random
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field

from engine.raft.cluster_time import OFFSET_US_MAX
from tests.kit.cluster import wait_for
from tests.torture.network import NodeNetwork
from tests.torture.nodes import PATIENCE_S, Group, Node, Refused


@dataclass
class FaultContext:
    """The cluster that faults act on, and the facts that they record for the verdict.

    `hurt` lists the nodes that are currently faulty. A second fault affects the same node or none,
    so that a majority remains.
    """

    group: Group
    ground: NodeNetwork
    random: random.Random
    hurt: list[Node] = field(default_factory=list)
    leader_kills: list[float] = field(default_factory=list)
    skew_us: int = 0
    """Maximum difference between the times that the nodes use."""

    def leader(self) -> Node:
        """Wait for a leader and return it."""
        node: Node = wait_for(self.group.leader, PATIENCE_S, "a leader to hurt")
        return node

    def follower(self) -> Node:
        leader = self.leader()
        others = [node for node in self.group.nodes if node is not leader and node.running]
        return self.random.choice(others)

    def spared(self, preferred: Node) -> Node:
        """Return the node that is already faulty if there is one, or else the given node."""
        running = [node for node in self.hurt if node.running]
        return running[0] if running and preferred not in self.hurt else preferred


class Fault:
    """A fault that is injected once and healed once.

    `holds_s` is the range of its duration. `breaks` says whether it removes a node from the
    majority.
    """

    kind = ""
    holds_s = (1.0, 8.0)
    breaks = True
    needs: tuple[str, ...] = ()

    def begin(self, field: FaultContext) -> str:
        raise NotImplementedError

    def heal(self, field: FaultContext) -> str:
        raise NotImplementedError


REGISTRY: dict[str, type[Fault]] = {}


def fault(kind: str, *needs: str) -> Callable[[type[Fault]], type[Fault]]:
    """Register a fault by kind. `needs` can include "network", "clock" and "disk"."""

    def register(cls: type[Fault]) -> type[Fault]:
        cls.kind, cls.needs = kind, needs
        REGISTRY[kind] = cls
        return cls

    return register


# ---- processes ----------------------------------------------------------------------------------


class _Kill(Fault):
    """Kills a node with SIGKILL and restarts it some seconds later."""

    def chosen(self, field: FaultContext) -> Node:
        raise NotImplementedError

    def begin(self, field: FaultContext) -> str:
        self._node = self.chosen(field)
        field.hurt.append(self._node)
        was_leader = self._node is field.group.leader()
        self._node.kill()
        if was_leader:
            field.leader_kills.append(time.time())
        return f"killed {self._node.name}{', the leader' * was_leader}"

    def heal(self, field: FaultContext) -> str:
        self._node.start()
        wait_for(self._node.status, PATIENCE_S, f"{self._node.name} answers again")
        field.hurt.remove(self._node)
        return f"started {self._node.name}"


@fault("kill-leader")
class KillLeader(_Kill):
    def chosen(self, field: FaultContext) -> Node:
        return field.spared(field.leader())


@fault("kill-follower")
class KillFollower(_Kill):
    def chosen(self, field: FaultContext) -> Node:
        return field.spared(field.follower())


@fault("restart-all")
class RestartAll(Fault):
    """Kills all nodes at once, like a power failure, and restarts them one by one."""

    holds_s = (0.5, 4.0)

    def begin(self, field: FaultContext) -> str:
        killed = [node for node in field.group.nodes if node.process is not None]
        for node in killed:
            node.kill()
        self._killed = field.random.sample(killed, len(killed))
        return f"killed all: {', '.join(node.name for node in killed)}"

    def heal(self, field: FaultContext) -> str:
        for node in self._killed:
            if node.process is None:
                node.start()
        for node in self._killed:
            wait_for(node.status, PATIENCE_S, f"{node.name} answers again")
        return f"started {', '.join(node.name for node in self._killed)}"


class _Stop(Fault):
    """Freezes a node with SIGSTOP and continues it some seconds later."""

    def chosen(self, field: FaultContext) -> Node:
        raise NotImplementedError

    def begin(self, field: FaultContext) -> str:
        self._node = self.chosen(field)
        field.hurt.append(self._node)
        self._node.halt()
        return f"stopped {self._node.name}"

    def heal(self, field: FaultContext) -> str:
        field.hurt.remove(self._node)
        if not self._node.stopped:
            return f"{self._node.name} was killed meanwhile"
        self._node.go_on()
        return f"continued {self._node.name}"


@fault("stop-leader")
class StopLeader(_Stop):
    def chosen(self, field: FaultContext) -> Node:
        return field.spared(field.leader())


@fault("stop-follower")
class StopFollower(_Stop):
    def chosen(self, field: FaultContext) -> Node:
        return field.spared(field.follower())


@fault("transfer")
class Transfer(Fault):
    """Transfers leadership, as an operator does before maintenance."""

    holds_s = (0.5, 2.0)
    breaks = False

    def begin(self, field: FaultContext) -> str:
        to, receiver = field.follower(), field.random.choice(field.group.nodes)
        try:
            receiver.ask("POST", "/api/v1/cluster/transfer", json={"to": to.name})
        except Refused as refusal:
            return f"asked {receiver.name} to make {to.name} the leader: {type(refusal).__name__}"
        return f"asked {receiver.name} to make {to.name} the leader"

    def heal(self, field: FaultContext) -> str:
        leader = field.group.leader()
        return f"the leader is {leader.name if leader else 'not known'}"


# ---- links --------------------------------------------------------------------------------------


class _Cuts(Fault):
    """Cuts some directions of the links between one node and the others."""

    def pairs(self, field: FaultContext, node: Node) -> list[tuple[int, int]]:
        raise NotImplementedError

    def begin(self, field: FaultContext) -> str:
        preferred = field.leader() if field.random.random() < 0.6 else field.follower()
        node = self._node = field.spared(preferred)
        leads = node is field.group.leader()
        field.hurt.append(node)
        self._pairs = self.pairs(field, node)
        for sender, receiver in self._pairs:
            field.ground.cut(sender, receiver)
        ways = ", ".join(f"n{sender + 1}>n{receiver + 1}" for sender, receiver in self._pairs)
        return f"cut {node.name}{', the leader' * leads}: {ways}"

    def heal(self, field: FaultContext) -> str:
        for sender, receiver in self._pairs:
            field.ground.join(sender, receiver)
        field.hurt.remove(self._node)
        return f"joined {self._node.name}"


def _others(field: FaultContext, node: Node) -> list[int]:
    return [other.number for other in field.group.nodes if other is not node]


@fault("partition", "network")
class Partition(_Cuts):
    holds_s = (2.0, 12.0)

    def pairs(self, field: FaultContext, node: Node) -> list[tuple[int, int]]:
        others, number = _others(field, node), node.number
        return [(number, other) for other in others] + [(other, number) for other in others]


@fault("one-way", "network")
class OneWay(_Cuts):
    """An asymmetric partition: a node cannot receive from, or send to, some or all peers."""

    holds_s = (2.0, 12.0)

    def pairs(self, field: FaultContext, node: Node) -> list[tuple[int, int]]:
        others, number = _others(field, node), node.number
        deaf = field.random.random() < 0.5
        directions = [(other, number) if deaf else (number, other) for other in others]
        return directions if field.random.random() < 0.6 else [field.random.choice(directions)]


@fault("flapping", "network")
class Flapping(Fault):
    """Takes a node's links down and up several times a second."""

    holds_s = (3.0, 10.0)

    def begin(self, field: FaultContext) -> str:
        node = self._node = field.spared(field.leader())
        field.hurt.append(node)
        self._over = threading.Event()
        others = _others(field, node)
        pairs = [(node.number, other) for other in others]
        pairs += [(other, node.number) for other in others]
        times = [field.random.uniform(0.1, 0.9) for _ in range(64)]

        def flap() -> None:
            for pause in times:
                for sender, receiver in pairs:
                    field.ground.cut(sender, receiver)
                self._over.wait(pause)
                for sender, receiver in pairs:
                    field.ground.join(sender, receiver)
                if self._over.wait(pause):
                    return

        self._thread = threading.Thread(target=flap)
        self._thread.start()
        return f"the links of {node.name} flap"

    def heal(self, field: FaultContext) -> str:
        self._over.set()
        self._thread.join()
        field.hurt.remove(self._node)
        return f"the links of {self._node.name} hold"


@fault("slow-links", "network")
class SlowLinks(Fault):
    """Limits a node's outgoing bandwidth to modem speed. Packets queue for up to 3 s."""

    holds_s = (3.0, 12.0)
    breaks = False

    def begin(self, field: FaultContext) -> str:
        node = self._node = field.leader() if field.random.random() < 0.6 else field.follower()
        kilobits = field.random.choice([64, 128, 256, 512])
        field.ground.narrow(node.number, kilobits)
        return f"{node.name} sends {kilobits} kbit/s at most"

    def heal(self, field: FaultContext) -> str:
        field.ground.narrow(self._node.number, None)
        return f"{self._node.name} sends at full speed"


# ---- clocks and disks ---------------------------------------------------------------------------


class _Clocks(Fault):
    """Steps the clocks of some nodes, and later steps them back."""

    breaks = False

    def steps(self, field: FaultContext) -> dict[Node, int]:
        """Return the clock step in seconds for each affected node."""
        raise NotImplementedError

    def begin(self, field: FaultContext) -> str:
        field.skew_us = OFFSET_US_MAX
        leader, self._steps = field.group.leader(), self.steps(field)
        descriptions = []
        for node, step in self._steps.items():
            node.step_clock(step)
            descriptions.append(f"{node.name}{', the leader,' * (node is leader)} by {step:+d} s")
        return f"clocks step: {'; '.join(descriptions)}"

    def heal(self, field: FaultContext) -> str:
        for node in self._steps:
            node.step_clock(0)
        return f"right again: the clocks of {', '.join(node.name for node in self._steps)}"


class _Clock(_Clocks):
    """Steps the clock of one node."""

    seconds: tuple[int, ...] = ()

    def steps(self, field: FaultContext) -> dict[Node, int]:
        node = field.leader() if field.random.random() < 0.6 else field.follower()
        return {node: field.random.choice(self.seconds)}


@fault("clock-little", "clock")
class ClockLittle(_Clock):
    seconds = (-2, 2)


@fault("clock-far", "clock")
class ClockFar(_Clock):
    seconds = (90, -90, 3_600)
    holds_s = (4.0, 12.0)


@fault("clock-apart", "clock")
class ClockApart(_Clocks):
    """Gives every node a different time, so that no majority agrees."""

    holds_s = (4.0, 12.0)

    def steps(self, field: FaultContext) -> dict[Node, int]:
        nodes = field.group.nodes
        return dict(zip(nodes, field.random.sample(range(-90, 91, 10), len(nodes)), strict=True))


@fault("full-disk", "disk")
class FullDisk(Fault):
    """Fills a node's disk. If the node exits, it is restarted once space is freed."""

    holds_s = (3.0, 10.0)

    def begin(self, field: FaultContext) -> str:
        node = self._node = next(
            candidate for candidate in field.group.nodes if candidate.has_small_disk
        )
        field.hurt.append(node)
        return f"filled the disk of {node.name} with {node.fill_disk()} MB"

    def heal(self, field: FaultContext) -> str:
        node = self._node
        node.free_disk()
        ends: list[int] = []

        def answers() -> bool:
            # A node that cannot continue takes some seconds to exit, possibly starting only now.
            code = node.ended_by_itself()
            if code is not None:
                ends.append(code)
                node.start()
            return node.status() is not None

        wait_for(answers, PATIENCE_S, f"{node.name} answers again")
        field.hurt.remove(node)
        outcome = f"it had ended with {ends[0]} and was started" if ends else "it went on"
        return f"freed the disk of {node.name}; {outcome}"
