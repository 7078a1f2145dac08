"""Queries on cluster members and the log format levels that they support."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import NamedTuple

from engine.core.ids import Instant
from engine.core.version import LEVEL, OLDEST_LEVEL
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.job import Document, Job, JobSpec
from engine.state.levels import LiveRules, rules_at
from engine.state.messages.cluster import NodeRegistered
from engine.state.migrations.former_defaults import with_former_defaults, with_former_defaults_in
from engine.state.view.position import BaseView


class Roster(NamedTuple):
    """The cluster's current members, as Raft reports them.

    Attributes:
        voters: the Raft addresses of the members that count towards the quorum.
        names: the node IDs of voters and learners by address, once the cluster has an ID.
        own_address: the Raft address of this node.
    """

    voters: Collection[str] = ()
    names: Mapping[str, str] = {}
    own_address: str = ""


class ClusterView(BaseView):
    roster = Roster()

    def nodes(self) -> list[NodeRegistered]:
        """Return every node that has registered, including those that are no longer members."""
        return list(self._state.nodes.values())  # no lock: the snapshot's process calls this

    def members(self) -> list[NodeRegistered]:
        """Return the registrations of the current members."""
        voters, names, _ = self.roster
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

    def rules(self) -> LiveRules:
        """Return the rules that all nodes support."""
        return rules_at(self.level())

    def older_than(self, level: int) -> list[str]:
        """Return the members that may not support a log format level."""
        return [node for node, supported in self._levels().items() if supported < level]

    @property
    def is_migrated(self) -> bool:
        """Whether the log has reached `OLDEST_LEVEL`. Until then, a node must not serve."""
        return self._state.has_converted_jobs

    @property
    def has_explicit_defaults(self) -> bool:
        """Whether stored jobs mean what they say. They may not, until every node is upgraded."""
        return self._state.has_explicit_defaults

    def holds_events(self, job: Job) -> bool:
        """Return whether events wait for a job to be enabled. They do once the upgrade is done."""
        return not job.enabled and self._state.has_explicit_defaults

    def as_upgraded(self, job: Job) -> Job:
        """Return a job as it will be stored once every node is upgraded."""
        return job if self._state.has_explicit_defaults else with_former_defaults(job)

    def version_as_upgraded(
        self, version: Document, recorded_us: Instant, current: JobSpec | None, settings: Defaults
    ) -> Document:
        """Return a job's recorded document, converted if it is from before the upgrade."""
        if recorded_us >= self._state.former_defaults_until_us:
            return version
        return with_former_defaults_in(version, current, settings)

    @property
    def timezone(self) -> str:
        """The time zone that the cluster took from its first machine."""
        return self._state.timezone

    @property
    def awaits_migration(self) -> bool:
        """Whether the next entry will be the first of its level, and convert the state to that."""
        return self._state.level < self.level()

    def _levels(self) -> dict[str, int]:
        """Return the level of each member, assuming the oldest possible for unregistered ones."""
        (voters, names, own_address), members = self.roster, self.members()
        registered = {node.raft_address for node in members}
        unregistered = sorted(set(voters) - registered) if len(voters) > 1 else []
        if unregistered and not names:  # it may have registered under another form of its address
            members = self.nodes()
        # A member that registered below the oldest level is refused until it has been upgraded.
        levels = {node.node: max(node.level, OLDEST_LEVEL) for node in members}
        own = (node.node for node in members if own_address and node.raft_address == own_address)
        return levels | dict.fromkeys(own, LEVEL) | dict.fromkeys(unregistered, OLDEST_LEVEL)
