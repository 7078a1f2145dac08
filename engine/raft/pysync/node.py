"""One node of the Raft cluster: the facade that the rest of the engine uses.

The node owns the tick thread, in which all PySyncObj code runs. `propose`, `status` and the lease
may be used from any thread.
"""

from __future__ import annotations

import heapq
import itertools
import threading
from collections import deque
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from dataclasses import replace
from functools import partial
from pathlib import Path

from engine.core import limits
from engine.core.expiring import ExpiringValue
from engine.core.quarantine import quarantine_files
from engine.core.supervisor import critical_thread
from engine.raft.cluster_time import ClusterTime
from engine.raft.membership import Membership, MembershipError, read_membership
from engine.raft.older_nodes import LoggedLevels
from engine.raft.pysync.config import RaftConfig
from engine.raft.pysync.library import ROLES, Damaged, DiskFault, Fatal, Node, log, now
from engine.raft.pysync.links import FaultInjectingTransport, Links
from engine.raft.pysync.proposals import Done, Failure, Proposal
from engine.raft.pysync.replica import Machine, Replica
from engine.raft.pysync.resolver import resolve_bind_address
from engine.raft.pysync.snapshots import open_snapshot
from engine.raft.pysync.status import PeerStatus, RaftStatus, observe

__all__ = [
    "Done",
    "Failure",
    "Machine",
    "PeerStatus",
    "RaftConfig",
    "RaftNode",
    "RaftStatus",
]

TICK_S = 0.05
"""The longest wait for a message while something is changing. The status is published after it."""
SETTLED_TICK_S = 0.5
"""The longest wait otherwise. Messages, proposals, heartbeats and elections end it earlier."""
PROPOSE_TIMEOUT_S = 5.0
SUBMIT_MAX = 1000  # commands submitted per tick
_US = 1_000_000


class RaftNode:
    """A member of the Raft cluster.

    Args:
        config: the addresses, timeouts and files.
        machine: the state machine that the log drives. It is called in the tick thread, and its
            `snapshot` in a child process.
        cluster_time: this node's cluster time, updated from its peers' timestamps.
        on_role: called in the tick thread with "leader", "follower" or "candidate" when the role
            changes. "leader" comes before the state machine is current, so propose something and
            wait for it.
        on_fatal: called last of all, in the tick thread, with the reason if the node stops itself.
        on_membership: called in the tick thread with each newly committed membership.
        logged_levels: called in the tick thread, to recognize the peers of older releases.

    Attributes:
        quarantine_files: the new names of damaged files that were quarantined; peers restore their
            content.
        error: why the node stopped itself; empty if it has not.
        disk_failed: whether a disk error stopped the node, so that it can restart once the disk
            recovers.
        lacks_descriptors: whether that error was the limit of open files.
        links: the faults that chaos experiments inject into the links to peers.
        is_ready: returns whether the node has the data that is not in the log. A learner becomes a
            voter only then. Called in the tick thread.

    Raises:
        Damaged: a file is damaged, and there are no peers to restore its content.
    """

    def __init__(
        self,
        config: RaftConfig,
        machine: Machine,
        cluster_time: ClusterTime,
        *,
        on_role: Callable[[str], None],
        on_fatal: Callable[[str], None],
        on_membership: Callable[[Membership], None] = lambda _: None,
        logged_levels: Callable[[], LoggedLevels] = LoggedLevels,
    ) -> None:
        self.config = config
        self._machine, self._time = machine, cluster_time
        self.links: Links = ExpiringValue(cluster_time.monotonic_us)
        self.quarantined_files: list[str] = []
        self.error = ""
        self.disk_failed = self.lacks_descriptors = False
        self._on_role, self._on_fatal = on_role, on_fatal
        self._on_membership, self._logged_levels = on_membership, logged_levels
        self.is_ready: Callable[[], bool] = lambda: True
        self._inbox: deque[Proposal] = deque()
        self._pending_calls: deque[Callable[[], None]] = deque()
        self._awaiting_leader: deque[Proposal] = deque()  # waiting for a leader
        self._open: list[tuple[float, int, Proposal]] = []  # submitted to the library, by deadline
        self._stopping = threading.Event()
        self._stopped = False
        self._thread: threading.Thread | None = None
        self._serials = itertools.count(1)
        self._leader_wait = 2 * config.election_timeout_us / _US
        self._set_replica(self._open_replica())

    def _open_replica(self) -> Replica:
        """Open the Raft replica from its files, or start empty if they are damaged."""
        try:
            return self._create_replica()
        except Damaged as damage:
            return self._quarantine_and_rejoin(damage)

    def _quarantine_and_rejoin(self, damage: Damaged) -> Replica:
        """Quarantine damaged Raft files and start with an empty log, which peers will refill."""
        folder = self.config.data_dir
        voters = read_membership(folder).membership.voters or set(self.config.peers)
        if voters <= {self.config.address}:
            raise type(damage)(
                f"{damage}. This node has no peers to recover the data from. Restore a "
                "backup (chronos restore), or remove the damaged files to start with "
                "what is left. If it was one of several nodes, use chronos join --replace"
            ) from damage
        self.quarantined_files += quarantine_files(folder, "raft.*", self._time.now_us())
        log.critical("%s. Quarantined files: %s", damage, ", ".join(self.quarantined_files))
        replica = self._create_replica()
        replica.begin_rejoin("its files were damaged")
        return replica

    def _set_replica(self, replica: Replica) -> None:
        self._replica = replica
        self._poller = replica._poller  # our own poller, which can be woken
        self._status, self._ticked = observe(replica), now()

    def _create_replica(self) -> Replica:
        config = self.config
        low, high = config.heartbeat_timeout_us / _US, config.election_timeout_us / _US
        return Replica(
            config.address,
            config.peers,
            config.data_dir,
            self._machine,
            partial(FaultInjectingTransport, self.links, peer_uids=config.peer_uids),
            self._time,
            name=config.name,
            is_standby=config.is_standby,
            is_ready=lambda: self.is_ready(),  # noqa: PLW0108  # the attribute is set later
            on_membership=self._on_membership,
            logged_levels=self._logged_levels,
            password=config.secrets or None,
            bindAddress=resolve_bind_address(config.listen or config.address),
            raftMinTimeout=low,
            raftMaxTimeout=high,
            appendEntriesPeriod=min(0.1, low / 5),
            leaderFallbackTimeout=high,
            connectionTimeout=2 * high,
            connectionRetryTime=0.5,
            bindRetryTime=0.2,
            logCompactionMinTime=config.snapshot_interval_us / _US,
            logCompactionMinEntries=max(2, config.snapshot_threshold),
            appendEntriesBatchSizeBytes=1 << 20,
            commandsQueueSize=0,
            onStateChanged=self._role_changed,
        )

    def _role_changed(self, _old: int, new: int) -> None:
        try:
            self._on_role(ROLES[new])
        except Exception:
            log.exception("raft role callback failed")

    # Methods for any thread

    def start(self, *, least: int = 0) -> None:
        """Restore the state machine from the snapshot in this thread, then start the tick thread.

        Args:
            least: the index of an entry known to have been applied on this node. A log that ends
                before it has lost entries.

        Raises:
            RuntimeError: the node was already started.
            Fatal: the files are damaged and there are no peers, or the state machine rejected the
                snapshot.
        """
        if self._thread is not None:
            raise RuntimeError("a raft node can be started only once")
        try:
            self._replica.load(0 if self.quarantined_files else least)
        except Damaged as damage:
            self._replica.destroy()
            self._stopped = True
            self._set_replica(self._quarantine_and_rejoin(damage))
            self._stopped = False
            self._replica.load(0)
        self._thread = critical_thread("raft", self._run)
        self._thread.start()

    def propose(self, raw: bytes, done: Done, *, timeout: float = PROPOSE_TIMEOUT_S) -> None:
        """Propose a command to the Raft cluster.

        Args:
            raw: the command, at most `limits.LOG_ENTRY` bytes.
            done: called once, in the tick thread, with this node's result of `Machine.apply` or
                with a `Failure`. It must return quickly.
            timeout: the seconds after which `done` gets `UNKNOWN`, or `NOT_READY` if no leader was
                found and the command was never sent.

        Raises:
            ValueError: the command is too long.
        """
        if len(raw) > limits.LOG_ENTRY.maximum:
            raise ValueError(
                f"a command of {len(raw)} bytes is too long for the Raft log, whose limit is "
                f"{limits.LOG_ENTRY.maximum} bytes"
            )
        proposed_at = now()
        proposal = Proposal(
            raw, done, proposed_at + timeout, proposed_at + min(timeout, self._leader_wait)
        )
        self._inbox.append(proposal)
        if self._stopped:
            self._refuse_inbox()
            return
        self._wake()

    def status(self) -> RaftStatus:
        """Return the node's Raft status as of the end of its last tick."""
        return self._status

    def silent_s(self) -> float:
        """Return the seconds since the Raft loop's last tick, which grow if disk or CPU stalls."""
        return 0.0 if self._thread is None or self._stopped else now() - self._ticked

    def flushing_s(self) -> float:
        """Return how many seconds the journal's current disk flush has taken so far."""
        return float(self._replica.journal.flushes.waiting_s())

    def lease_valid(self) -> bool:
        """Return whether this node leads and no other node can have become leader."""
        return not self._stopped and self._replica.lease_ok()

    def withdraw_candidacy(self) -> None:
        """Keep this node from becoming leader while another can, because it is about to stop."""
        self._replica.is_stopping = True

    def transfer(self, to: str | None) -> None:
        """Ask to transfer leadership to `to`, or to the most up-to-date follower; leader only."""
        self._run_in_tick_thread(
            lambda: self._replica.transferLeadership(None if to is None else Node(to))
        )

    @property
    def membership(self) -> Membership:
        """The cluster's identity and members, as last committed."""
        return self._replica.committed

    @property
    def is_redundant_restore(self) -> bool:
        """Whether this restored node's peers run the original cluster, or another restore of it."""
        own, peers = self._replica.sent_hello, list(self._replica.heard.values())
        if own is None or not self._replica.rival:
            return False
        # A cluster without an ID may be an empty one, rather than that of an older release.
        return any(
            peer.log_id and (own.succeeds(peer) or own.shares_origin(peer)) for peer in peers
        )

    def change_members(self, change: Callable[[Membership], Membership]) -> Future[None]:
        """Try to change the members; see `Members.change_members`."""
        outcome: Future[None] = Future()

        def attempt() -> None:
            if not outcome.set_running_or_notify_cancel():
                return
            try:
                self._replica.change_members(change)
            except MembershipError as error:
                outcome.set_exception(error)
            else:
                outcome.set_result(None)

        self._run_in_tick_thread(attempt)
        return outcome

    def set_peers(self, peers: Iterable[str]) -> None:
        """Replace the peers from the settings, as a restart with this list would."""
        self._run_in_tick_thread(lambda: self._replica.set_peers(peers))

    def set_secrets(self, secret: str, other: str = "") -> None:
        """Replace the secret in use and the other accepted one, and close outdated links."""
        self.config = replace(self.config, secret=secret, previous_secret=other)

        def apply() -> None:
            sealer = self._replica.encryptor
            sealer.set_secrets(self.config.secrets)
            for link in list(self._replica._SyncObj__transport._connections.values()):
                if sealer.is_outdated(link._session):
                    link.disconnect()

        self._run_in_tick_thread(apply)

    def release(self) -> None:
        """End standby, so that this node acts as a cluster towards other nodes."""
        self._run_in_tick_thread(self._replica.release)

    def force_snapshot(self) -> None:
        """Take a Raft snapshot soon, regardless of the thresholds."""
        self._run_in_tick_thread(self._replica.forceLogCompaction)

    def copy_snapshot(self, path: Path) -> int:
        """Hard-link the latest snapshot to `path`, and return the index of its last entry.

        Raises:
            OSError: there is no snapshot yet, or `path` already exists.
            SnapshotDamaged: the snapshot cannot be read.
        """
        path.hardlink_to(self._replica._store.path)  # our own class
        with open_snapshot(path) as (_, last, _):
            return last[1]

    def stop(self, timeout: float = 10.0) -> None:
        """Stop the node cleanly: flush the journal, close the sockets and join the thread."""
        self._stopping.set()
        if self._thread is None:
            if not self._stopped:
                self._close()
            return
        self._wake()
        if self._thread is not threading.current_thread():
            self._thread.join(timeout)

    def _run_in_tick_thread(self, act: Callable[[], None]) -> None:
        self._pending_calls.append(act)
        self._wake()

    def _wake(self) -> None:
        try:
            self._poller.wake()
        except OSError:
            self._refuse_inbox()  # the thread ended meanwhile

    # Methods for the tick thread

    def _run(self) -> None:
        try:
            while not self._stopping.is_set():
                self._run_pending_calls()
                self._take_proposals()
                self._replica.doTick(0.0 if self._inbox else self._wait_s())
                self._expire()
                self._status, self._ticked = observe(self._replica), now()
        except Fatal as error:
            self.lacks_descriptors = isinstance(error, DiskFault) and error.lacks_descriptors
            self.disk_failed = isinstance(error, DiskFault)
            self.error = f"{type(error).__name__}: {error}"
            log.critical("raft is stopping: %s", self.error)
        except Exception as error:
            self.error = f"{type(error).__name__}: {error}"
            log.exception("raft is stopping after an error")
        finally:
            self._close()
            if self.error:
                self._on_fatal(self.error)

    def _wait_s(self) -> float:
        """Return how long the next tick may wait for a message."""
        status = self._status
        is_settled = (
            status.leader is not None
            and status.applied_index == status.last_log_index
            and status.lease_valid == (status.role == "leader")
            and not (self._open or self._awaiting_leader)
            and self.links.value is None  # injected delays are timed by ticks
        )
        return self._replica.idle_s(SETTLED_TICK_S if is_settled else TICK_S)

    def _run_pending_calls(self) -> None:
        while self._pending_calls:
            self._pending_calls.popleft()()

    def _take_proposals(self) -> None:
        has_leader = self._replica._getLeader() is not None  # public despite its name
        waiting = not has_leader or self._replica.older_nodes.holds_proposals
        count = 0
        while self._awaiting_leader and not waiting and count < SUBMIT_MAX:
            self._submit(self._awaiting_leader.popleft())
            count += 1
        while self._inbox and count < SUBMIT_MAX:
            proposal = self._inbox.popleft()
            count += 1
            if waiting or self._awaiting_leader:
                self._awaiting_leader.append(proposal)
            else:
                self._submit(proposal)

    def _submit(self, proposal: Proposal) -> None:
        heapq.heappush(self._open, (proposal.deadline, next(self._serials), proposal))
        self._replica.submit(proposal.raw, proposal.on_library_result)

    def _expire(self) -> None:
        current_time = now()
        # The library drops a forwarded command when its link breaks, and never calls back.
        for proposal in [p for p in self._awaiting_leader if p.leader_by <= current_time]:
            self._awaiting_leader.remove(proposal)
            proposal.settle(None, Failure.NOT_READY)
        while self._open and (self._open[0][2].done is None or self._open[0][0] <= current_time):
            heapq.heappop(self._open)[2].settle(None, Failure.UNKNOWN)

    def _close(self) -> None:
        self._stopped = True
        try:
            self._replica.destroy()
        except Exception:
            log.exception("raft could not shut down cleanly")
        self._refuse_inbox()
        for proposal in self._awaiting_leader:
            proposal.settle(None, Failure.NOT_READY)
        for _, _, proposal in self._open:
            proposal.settle(None, Failure.UNKNOWN)

    def _refuse_inbox(self) -> None:
        while True:
            try:
                proposal = self._inbox.popleft()
            except IndexError:
                return
            proposal.settle(None, Failure.NOT_READY)
