"""Commands and events about the cluster: leadership, startup and node addresses."""

from __future__ import annotations

from engine.core.ids import Instant, JobId
from engine.model.jobs.job import Document
from engine.state.event_documents import EventContext, summary
from engine.state.messages import Command, Event


class ClaimLeadership(Command, frozen=True, kw_only=True):
    """Claim scheduling for a newly elected leader. The entry's index becomes its epoch."""

    ABOUT = "node"
    IS_AUTOMATIC = True

    node: str
    nonce: str


class RegisterNode(Command, frozen=True, kw_only=True):
    """Register a node's addresses and the highest log format level that it supports.

    `certificate` is the PEM certificate of the node's REST API. If it is empty, the API uses plain
    HTTP. `timezone` is that of the node's machine, if it is known.
    """

    ABOUT = "node"
    IS_AUTOMATIC = True

    node: str
    raft_address: str
    http_address: str
    version: str
    level: int = 0
    certificate: str = ""
    timezone: str = ""


class ReportNodeStart(Command, frozen=True, kw_only=True):
    """Report that a node which started at `started_us` has joined the cluster.

    `jobs` are the `@reboot` jobs; the command is only sent if there are any. `quorum` is the size
    of a majority of the nodes.
    """

    ABOUT = "node"
    LEVEL = 4
    IS_AUTOMATIC = True

    node: str
    started_us: Instant
    quorum: int
    jobs: tuple[JobId, ...]


class Barrier(Command, frozen=True, kw_only=True):
    """A no-op command whose result proves that all earlier log entries have been applied."""

    IS_AUTOMATIC = True


class LeadershipClaimed(Event, frozen=True, kw_only=True):
    """A node became the leader, and schedules jobs from now on under `epoch`."""

    KINDS = ("leader",)

    node: str
    epoch: int

    def to_document(self, reading: EventContext) -> Document:
        description = f"{self.node} leads, epoch {self.epoch}"
        return summary("leader", description) | {"node_id": self.node}


class NodeRegistered(Event, frozen=True, kw_only=True):
    """A node registered its addresses and the highest log format level that it supports."""

    KINDS = ("node",)

    node: str
    raft_address: str
    http_address: str
    version: str
    level: int = 0
    certificate: str = ""
    timezone: str = ""

    def to_document(self, reading: EventContext) -> Document:
        description = f"{self.node} is reached at {self.http_address}, version {self.version}"
        return summary("node", description) | {"node_id": self.node}


class NodeStarted(Event, frozen=True, kw_only=True):
    """A node joined the cluster. It was starting, not serving, from `started_us` to `joined_us`."""

    node: str
    started_us: Instant
    joined_us: Instant


class ClusterStarted(Event, frozen=True, kw_only=True):
    """The cluster has started, and `at` is the next fire time of the `@reboot` jobs in `jobs`."""

    LISTS_JOBS = True
    RESCHEDULES = True

    at: Instant
    jobs: tuple[JobId, ...]
