"""The cluster: its leader, its starts, and how each node is reached."""

from __future__ import annotations

from typing import Final

from engine.core.ids import Instant, JobId
from engine.model.job import Document
from engine.state.messages import Command, Event
from engine.state.reading import Reading, summary

CERTIFICATE_LEVEL: Final = 3
"""From this level on nodes keep each other's certificates."""


class ClaimLeadership(Command, frozen=True, kw_only=True):
    """The elected node asks to be the owner; the entry's index becomes its epoch."""

    ABOUT = "node"
    IS_AUTOMATIC = True

    node: str
    nonce: str


class RegisterNode(Command, frozen=True, kw_only=True):
    """A node tells how it is reached, and up to which level it understands the log.

    `certificate` is what its REST API shows, as PEM; where there is none, that speaks plain HTTP.
    """

    ABOUT = "node"
    IS_AUTOMATIC = True

    node: str
    raft_address: str
    http_address: str
    version: str
    level: int = 0
    certificate: str = ""


class ReportNodeStart(Command, frozen=True, kw_only=True):
    """A node that started at `started_us` has joined the cluster; sent only if `jobs` has any.

    `jobs` are the `@reboot` jobs, and `quorum` is the size of a majority of the nodes.
    """

    ABOUT = "node"
    LEVEL = 4
    FEATURE = "the schedule @reboot"
    IS_AUTOMATIC = True

    node: str
    started_us: Instant
    quorum: int
    jobs: tuple[JobId, ...]


class Barrier(Command, frozen=True, kw_only=True):
    """Changes nothing; its answer proves that everything before it is applied."""

    IS_AUTOMATIC = True


class LeadershipClaimed(Event, frozen=True, kw_only=True):
    """`node` owns scheduling from here on, under `epoch`."""

    KINDS = ("leader",)

    node: str
    epoch: int

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        said = f"{self.node} leads, epoch {self.epoch}"
        return summary("leader", said) | {"node_id": self.node}


class NodeRegistered(Event, frozen=True, kw_only=True):
    """`node` is reached at these addresses and understands the log up to this level."""

    KINDS = ("node",)

    node: str
    raft_address: str
    http_address: str
    version: str
    level: int = 0
    certificate: str = ""

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        said = f"{self.node} is reached at {self.http_address}, version {self.version}"
        return summary("node", said) | {"node_id": self.node}


class NodeStarted(Event, frozen=True, kw_only=True):
    """`node` was starting, and not yet serving, from `started_us` to `joined_us`."""

    node: str
    started_us: Instant
    joined_us: Instant


class ClusterStarted(Event, frozen=True, kw_only=True):
    """The cluster has started, and `at` is the next fire time of the `@reboot` jobs in `jobs`."""

    LISTS_JOBS = True
    RESCHEDULES = True

    at: Instant
    jobs: tuple[JobId, ...]
