"""The Raft log, and the state and history that every node derives from it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from app.auth.audit_events import AccessAuditor, AccessEvent
from app.config.component_settings import peer_tokens, raft_config, retention
from app.config.node import Config
from app.node.datadir import JOIN_FOR_SETTINGS, KEYS
from app.node.event_stream import LiveHub
from app.node.history_feed import HistoryFeed
from app.node.keyring import Keyring
from app.node.leader_calls import LeaderClient
from app.node.leadership_transfer import LeadershipTransfer
from app.node.node_settings import NodeSettings
from app.node.peers import Peers
from app.node.ports import is_listening
from app.node.preload import Preloader
from engine.core.skewed_clock import SkewedClock
from engine.history.queries.history import Queries
from engine.history.retention.policy import retention_of
from engine.history.store import History
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution
from engine.raft.cluster_time import ClusterTime
from engine.raft.membership import (
    FILE,
    Member,
    Membership,
    MembershipError,
    StoredMembership,
    open_membership,
    read_membership,
)
from engine.raft.older_nodes import LoggedLevels
from engine.raft.pysync.node import RaftNode
from engine.raft.replica import Replica
from engine.raft.store import RaftStore
from engine.state.messages import Committed
from engine.state.messages.cluster import NodeRegistered
from engine.state.messages.encryption import StoredJobsSealed
from engine.state.view.cluster import Roster

COMPACTION_BYTES: Final = 64 << 20


def open_node_membership(config: Config) -> StoredMembership:
    """Return the membership with which a node starts.

    Raises:
        MembershipError: the data directory must not be started in this way.
    """
    cluster, folder = config.cluster, config.cluster.data_dir / "raft"
    if (folder / "raft.journal").exists() and not (folder / FILE).exists():
        from app.node.older_data import check_older_data  # only needed during an upgrade

        check_older_data(config)
    node = Member(cluster.raft.address, cluster.node_id)
    return open_membership(
        folder, node, cluster.raft.peers, is_standby=cluster.standby, is_listening=is_listening
    )


def _check_logins(config: Config) -> None:
    """Refuse to serve a cluster of `chronos init` openly just because its settings are missing."""
    data_dir, auth = config.cluster.data_dir, config.auth
    is_open_by_default = auth.type == "none" and "type" not in auth.model_fields_set
    if (
        is_open_by_default
        and (known := read_membership(data_dir / "raft").membership).requires_login
    ):
        init = f"run chronos init --no-start --data-dir {data_dir}"
        raise MembershipError(
            "this data belongs to a cluster with TLS and logins, whose settings are missing; "
            f"{JOIN_FOR_SETTINGS if len(known.members) > 1 else init}, or set auth.type yourself"
        )


class Replication:
    """The replicated parts of a node, on which all other parts are built.

    Args:
        config: this node's settings.
        clock: this machine's clock.
        epoch: returns the epoch of this node's leadership, or 0 if it is not the leader.
        on_role: called in Raft's thread whenever the node's role changes.
        on_fatal: called in any thread if the log fails irrecoverably.
        on_over: called in any thread if the history fails irrecoverably.
    """

    def __init__(
        self,
        config: Config,
        clock: SkewedClock,
        *,
        epoch: Callable[[], int],
        on_role: Callable[[str], None],
        on_fatal: Callable[[str], None],
        on_over: Callable[[], None],
    ):
        cluster, raft = config.cluster, config.cluster.raft
        _check_logins(config)
        membership = open_node_membership(config).membership
        others = membership.voters - {raft.address}
        self.config = config
        self.machine_clock = clock
        self.epoch = epoch
        self.id = cluster.node_id
        self.settings = NodeSettings(config)
        secrets = self.settings.secrets
        self.tokens = tokens = (
            [*peer_tokens(*secrets)] if others or raft.peers or raft.secret else []
        )
        self.export_dir = cluster.data_dir / "export"
        self.clock = ClusterTime(clock, raft.address, others)

        peer_uids = raft_config(config).peer_uids
        self.peers = Peers(self._nodes, raft.address, config.server.http.tls.files, peer_uids)
        self.history = History(
            cluster.data_dir,
            node=self.id,
            clock=self.clock,
            is_single_node=not others,
            retention=retention(config),
        )
        self.history.connection.on_fatal_error = on_over
        self.queries = Queries(self.history)
        self.feed = HistoryFeed(
            self.history,
            peers=self.peers.urls,
            tokens=tokens,
            erased=self._erased_names,
        )
        self.live = LiveHub(self._job, find_run_job=self._run_job)
        self.replica = Replica(
            watermark=lambda: self.history.progress.watermark,
            on_gap=self.feed.gap,
            on_restore=self._on_restore,
        )
        self.view = view = self.replica.view
        self._on_membership(membership)
        self.preloader = Preloader(view)
        self.restore_listeners = [self.preloader.on_restore]
        self.history.bytes_max = view.history_quotas
        self.history.cluster_retention = lambda: retention_of(view.resource("retention//default"))
        self.raft = RaftNode(
            raft_config(config),
            self.replica,
            self.clock,
            on_role=on_role,
            on_fatal=on_fatal,
            on_membership=self._on_membership,
            logged_levels=self._logged_levels,
        )
        self._released_bytes = 0
        self.replica.subscribe(self._release_memory)
        self._has_older_state = False
        self.replica.subscribe(self._snapshot_after_migration)
        self.store = RaftStore(self.raft, self.replica, self.clock)
        self.leader_calls = LeaderClient(
            self.raft, address=raft.address, tokens=tokens, peers=self.peers
        )
        self.hand_over = LeadershipTransfer(self.raft, view, self.leader_calls)

        self.keyring = Keyring(
            cluster.data_dir / KEYS,
            peers=self.peers.urls,
            others=self.peer_count,
            secrets=secrets,
            tokens=tokens,
        )
        view.cipher = self.keyring
        self.attempts = AccessAuditor(self.id, self.store, self.clock)
        self.keyring.active_key = view.active_key
        self.keyring.on_open = self.attempts.use

    def set_secrets(self, secrets: list[str]) -> None:
        """Replace the Raft secrets. The node's parts share both lists, so they change in place."""
        self.raft.set_secrets(*secrets)
        self.settings.secrets[:], self.tokens[:] = secrets, peer_tokens(*secrets)

    def peer_count(self) -> int:
        """Return the number of other voters."""
        return self.view.voter_count() - 1

    def is_alone(self) -> bool:
        """Return whether the cluster has no other member, not even one that is joining."""
        return not self.raft.status().peers

    def _on_membership(self, membership: Membership) -> None:
        names = {member.address: member.name for member in membership.members}
        own_address = self.config.cluster.raft.address
        self.view.roster = Roster(
            membership.voters, names if membership.version else {}, own_address
        )
        self.history.connection.is_single_node = membership.voters == {own_address}

    def _logged_levels(self) -> LoggedLevels:
        levels = {node.raft_address: node.level for node in self.view.members()}
        return LoggedLevels(self.view.is_migrated, levels)

    def _snapshot_after_migration(self, committed: Committed) -> None:
        """Compact the entries of older releases, so that no restart or new peer replays them.

        They also have the credentials of jobs in plain text.
        """
        is_migrated_now = self._has_older_state and self.view.is_migrated
        if is_migrated_now or StoredJobsSealed in committed.event_types:
            self.raft.force_snapshot()
        self._has_older_state = not self.view.is_migrated

    def note_use(self, name: str) -> None:
        """Record in the audit log that a secret stored on this machine was used."""
        self.attempts.note(AccessEvent("use_secret", self.id, target=f"secret/{name}"))

    def _release_memory(self, _committed: Committed) -> None:
        """Compact the log and the live events, whose own limits count entries instead of bytes."""
        if self.replica.tail.added_bytes - self._released_bytes >= COMPACTION_BYTES:
            self._released_bytes = self.replica.tail.added_bytes
            self.live.release_entries()
            self.raft.force_snapshot()

    # Accessors for the parts that are created before the view exists.

    def _on_restore(self, index: int) -> None:
        self._has_older_state = not self.view.is_migrated
        self.live.record_restore(index)
        for listener in self.restore_listeners:
            listener()

    def _nodes(self) -> list[NodeRegistered]:
        return self.view.members()

    def _run_job(self, run: Execution) -> Job | None:
        return self.view.sent_by(run)

    def _job(self, ref: str) -> Job | None:
        return self.view.job(ref)

    def _erased_names(self) -> dict[str, str]:
        return self.view.erased_names()
