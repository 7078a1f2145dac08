"""The Raft simulation with an operator who adds and removes nodes during the faults."""

from __future__ import annotations

import contextlib
import shutil

from engine.raft.membership import (
    Member,
    Membership,
    MembershipError,
    StoredMembership,
    write_membership,
)
from tests.simulation.raft_sim.world import Broken, World


class ChangingWorld(World):
    """Five machines, of which one, three or all found the cluster. Removed ones keep running."""

    def __init__(self, seed, folder, clock, disks, names):
        self.founders = ("A", "ABC", "ABCDE")[seed % 3]
        self.versions: dict[int, Membership] = {}
        self.terms: dict[int, int] = {}  # of committed entries, by index
        super().__init__(seed, folder, clock, disks, "ABCDE")
        self.wrong_clocks = []  # a node that is alone cannot know the true time
        self.harshness /= 2  # changes need a leader

    @property
    def membership(self) -> Membership:
        return self.versions[max(self.versions)] if self.versions else Membership()

    def peers_of(self, name):
        return tuple(self.founders.replace(name, "")) if name in self.founders else ()

    def start(self, name):
        """Start a machine. One without data first stores the membership, as a join does."""
        if not (self.folder / name).exists():
            if name in self.membership.addresses:
                write_membership(self.folder / name, StoredMembership(self.membership, name))
            elif name not in self.founders or self.versions:
                return
        super().start(name)

    def lose_disk(self, name):
        """Erase a machine that is not a voter, or a voter whose data all other voters have."""
        voters = self.membership.voters
        others = [self.replicas.get(voter) for voter in voters - {name}]
        commit = max(self.terms, default=0)
        if self.membership.is_confirmed and others and self.replicas[name].latest.voters != {name}:
            has_copies = all(
                r and not r.rejoining and r.raftCommitIndex >= commit and r.latest.voters == voters
                for r in others
            )
            if has_copies:
                self.crash(name, power=False)
                shutil.rmtree(self.folder / name)
                self.lost_disks += 1

    def hurt(self):
        super().hurt()
        for name in sorted(self.membership.addresses - self.replicas.keys()):
            if self.rng.random() < 0.03:
                self.start(name)
        leaders = [name for name, replica in self.replicas.items() if replica._isLeader()]
        if not leaders or self.rng.random() > 0.06:
            return
        leader = self.rng.choice(leaders)
        nodes = self.rng.sample(self.names, self.rng.choice((1, 1, 2, 3)))
        if splits := self.rng.random() < 0.2:
            others = sorted(self.replicas[leader].latest.voters - {leader})
            nodes = self.rng.sample(others, self.rng.randint(len(others) // 2, len(others)))
        for node in nodes:
            with contextlib.suppress(MembershipError):
                self.replicas[leader].change_members(lambda m, node=node: _toggled(m, node))
        for a, b in self.pairs() if splits else ():  # before the changes reach the other side
            if (a in nodes) != (b in nodes):
                self.blocked.add(frozenset((a, b)))
                self.links.cut(a, b)

    def check_majority(self):
        """Check that no committed membership or entry is ever replaced or missing on a leader."""
        for name, replica in self.replicas.items():
            committed, first = replica.committed, replica.journal[0][1]
            if (
                committed.version
                and self.versions.setdefault(committed.version, committed) != committed
            ):
                raise Broken(f"two different memberships of version {committed.version}")
            if replica.stored.exclusion:
                raise Broken(f"{name} has diverged")
            index = replica.raftCommitIndex
            if index >= first:
                term = replica.journal[index - first][2]
                if self.terms.setdefault(index, term) != term:
                    raise Broken(f"{name} committed another entry {index}")
        index = max(self.terms, default=0)
        for name, replica in self.replicas.items():
            first = replica.journal[0][1]
            if replica.lease_ok() and index >= first:
                held = replica.journal[index - first : index - first + 1]
                if [entry[2] for entry in held] != [self.terms[index]]:
                    raise Broken(f"the leader {name} lacks the committed entry {index}")

    def heal(self, calm):
        """Check that every member becomes a voter with all acknowledged entries."""
        self.blocked.clear()
        end, acked = self.clock[0] + calm, len(self.acked)
        while self.clock[0] < end:
            for name in self.names:
                self.replace_if_foreign(name)
                if name not in self.replicas:
                    self.start(name)
            for name, replica in self.replicas.items():
                if replica.lease_ok() and len(self.acked) == acked:
                    self.propose(name)
            self.step(0.05, smooth=True)
            if len(self.acked) > acked and self.well():
                return
        raise Broken(f"stuck after healing: {[r.hello() for r in self.replicas.values()]}")

    def replace_if_foreign(self, name):
        """Erase a learner that was removed before it got the ID, as `join --replace` does."""
        replica, membership = self.replicas.get(name), self.membership
        is_learner = name in membership.addresses - membership.voters
        if replica and is_learner and replica.latest.log_id != membership.log_id:
            self.crash(name, power=False)
            shutil.rmtree(self.folder / name)

    def well(self):
        members = self.membership.addresses
        return (
            self.membership.is_confirmed
            and self.membership.voters == members <= self.machines.keys()
            and all(self.acked.items() <= set(self.machines[name].log) for name in members)
        )


def _toggled(membership: Membership, name: str) -> Membership:
    if name in membership.addresses:
        return membership.without(name)
    return membership.with_member(Member(name, name, is_voter=False, is_static=False))
