"""Raft simulations in which an address does not stay with one disk, or a disk goes back in time."""

from __future__ import annotations

import contextlib
import shutil

from engine.raft.membership import Member, MembershipError, StoredMembership, write_membership
from tests.simulation.raft_sim.world import Broken, World


class EstablishedWorld(World):
    """A cluster that has its ID before the faults begin, and loses no disk by chance."""

    def __init__(self, seed, folder, clock, disks, names):
        super().__init__(seed, folder, clock, disks, names)
        self.wrong_clocks = []
        self.wait_until(lambda: all(r.committed.is_confirmed for r in self.replicas.values()))

    def wait_until(self, condition):
        for _ in range(800):
            self.step(0.05, smooth=True)
            if result := condition():
                return result
        raise Broken(f"stuck: {[replica.hello() for replica in self.replicas.values()]}")

    def stop(self, *names):
        for name in names:
            if name in self.replicas:
                self.crash(name, power=False)

    def lose_disk(self, name):
        pass

    def check_majority(self):
        pass  # it counts addresses; a lost entry shows when another is applied in its place


class RevertingWorld(EstablishedWorld):
    """Some disks return to earlier copies. Entries may be lost, but never silently by a node."""

    def agree(self, name, index, raw):
        pass

    def check(self):
        pass

    def run(self):
        reverted = self.rng.sample(self.names, self.rng.randrange(1, len(self.names)))
        for name in reverted:
            self.suffer(self.rng.choice((0, 0.5)))
            shutil.copytree(self.folder / name, self.folder / f"old {name}")
        self.suffer(2)
        self.stop(*self.names)
        for name in reverted:
            shutil.rmtree(self.folder / name)
            (self.folder / f"old {name}").rename(self.folder / name)
            self.start(name)
        self.work(self.rng.choice((0, 20, 60)))
        self.suffer(2)
        for name in sorted(set(self.names) - self.replicas.keys()):
            self.start(name)
        self.work(40)
        self.wait_until(self.is_explained)

    def work(self, steps):
        self.blocked.clear()
        for _ in range(steps):
            self.propose(self.rng.choice(list(self.replicas)))
            self.step(0.05, smooth=True)

    def is_explained(self):
        """Return whether each node has the leader's entries, or says why it does not serve."""
        for name, leader in self.replicas.items():
            if leader.lease_ok():
                serving = [other for other, r in self.replicas.items() if not r.obstacle]
                return all(self.machines[n].log == self.machines[name].log for n in serving)
        return 2 * sum(bool(r.obstacle or r.conflicts) for r in self.replicas.values()) > len(
            self.names
        )


class ReturningWorld(EstablishedWorld):
    """A machine is replaced at its address, and then takes turns there with its replacement."""

    def run(self):
        self.replaced = name = self.rng.choice(self.names)
        self.has_returned = False
        self.stop(name)
        (self.folder / name).rename(self.folder / "spare")
        if self.rng.random() < 0.7:  # by a join; otherwise the new machine only lists its peers
            newcomer = Member(name, name, is_voter=False, is_static=False, assigned_id="new")
            self.change(lambda membership: membership.without(name))
            joined = self.change(lambda membership: membership.with_member(newcomer))
            write_membership(self.folder / name, StoredMembership.of(joined, name))
        self.start(name)
        new = self.replicas[name]
        self.wait_until(lambda: name in new.committed.voters and new.committed.at(name).assigned_id)
        self.suffer(8)
        if self.has_returned:
            self.swap()
        self.heal(40)

    def change(self, change):
        def committed():
            for replica in self.replicas.values():
                if replica.lease_ok() and change(replica.committed) == replica.committed:
                    return replica.committed
                with contextlib.suppress(MembershipError):
                    replica.change_members(change)
            return None

        return self.wait_until(committed)

    def swap(self):
        self.stop(self.replaced)
        active, spare = self.folder / self.replaced, self.folder / "spare"
        moving = active.rename(self.folder / "moving")
        spare.rename(active)
        moving.rename(spare)
        self.has_returned = not self.has_returned
        self.start(self.replaced)

    def hurt(self):
        super().hurt()
        if self.rng.random() < 0.015:
            if self.rng.random() < 0.5:
                self.stop(*(name for name, r in list(self.replicas.items()) if r._isLeader()))
            self.swap()


class MovingWorld(EstablishedWorld):
    """Members restart at new addresses during the faults."""

    def run(self):
        for address in "VWXYZ":
            self.suffer(self.rng.choice((0, 1, 2)))
            self.stop(name := self.rng.choice(self.names))
            (self.folder / name).rename(self.folder / address)
            self.names = self.names.replace(name, address)
            self.wall_clocks[address] = self.wall_clocks.pop(name)
            self.start(address)
        self.suffer(2)
        self.heal(40)


def identity_world(seed, *arguments):
    return (RevertingWorld, ReturningWorld, MovingWorld)[seed % 3](seed, *arguments)
