"""Queries on cluster members and the log format levels that they support."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from engine.core.version import LEVEL, RELEASED_LEVEL
from engine.state.levels import Rules, rules_at
from engine.state.messages.cluster import NodeRegistered
from engine.state.view.position import BaseView

MEMBERSHIP_LEVEL: Final = 5
"""The level of the first release that can be a member of a cluster with an ID."""


class Roster(NamedTuple):
    """The cluster's current members, as Raft reports them.

    Attributes:
        voters: the Raft addresses of the members that count towards the quorum.
        names: the node IDs of voters and learners by address, once the cluster has an ID.
    """

    voters: Collection[str] = ()
    names: Mapping[str, str] = {}


class ClusterView(BaseView):
    roster = Roster()

    def nodes(self) -> list[NodeRegistered]:
        """Return every node that has registered, including those that are no longer members."""
        return list(self._state.nodes.values())  # no lock: the snapshot's process calls this

    def members(self) -> list[NodeRegistered]:
        """Return the registrations of the current members."""
        voters, names = self.roster
        if names:
            return [node for node in self.nodes() if names.get(node.raft_address) == node.node]
        return [node for node in self.nodes() if not voters or node.raft_address in voters]

    def voter_ids(self) -> list[str]:
        voters = self.roster.voters
        return [node.node for node in self.members() if not voters or node.raft_address in voters]

    def voter_count(self) -> int:
        return len(self.roster.voters) or 1

    def level(self) -> int:
        """Return the highest log format level that all nodes support."""
        return min(self._levels().values(), default=LEVEL)

    def rules(self) -> Rules:
        """Return the rules that all nodes support."""
        return rules_at(self.level())

    def older_than(self, level: int) -> list[str]:
        """Return the members that may not support a log format level."""
        return [node for node, supported in self._levels().items() if supported < level]

    def _levels(self) -> dict[str, int]:
        """Return the level of each member, assuming the oldest possible for unregistered ones."""
        (voters, names), members = self.roster, self.members()
        unregistered = sorted(set(voters).difference(node.raft_address for node in members))
        if not unregistered or len(voters) == 1:
            return {node.node: node.level for node in members}
        if not names:  # it may have registered under another form of its address
            members = self.nodes()
        assumed = dict.fromkeys(unregistered, MEMBERSHIP_LEVEL if names else RELEASED_LEVEL)
        return {node.node: node.level for node in members} | assumed
