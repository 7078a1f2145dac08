"""One member of the Raft cluster: PySyncObj with all of our fixes, over any transport."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from pathlib import Path
from typing import IO, Any, Protocol

from pysyncobj import SyncObjConf, SyncObjConsumer

from engine.raft.cluster_time import ClusterTime
from engine.raft.membership import write_membership
from engine.raft.older_nodes import LoggedLevels
from engine.raft.pysync.append import Append
from engine.raft.pysync.apply import Apply
from engine.raft.pysync.clocks import Clocks
from engine.raft.pysync.flow import Flow
from engine.raft.pysync.journal import JournalDamaged
from engine.raft.pysync.library import REGULAR, Fatal, Node, now
from engine.raft.pysync.rejoin import Rejoin
from engine.raft.pysync.snapshots import Snapshots, SnapshotStore
from engine.raft.pysync.votes import Votes

# Imported for their side effects: they replace the library's poller and encryptor.
from engine.raft.pysync import poller, seal  # isort: skip  # noqa: F401
import secrets

from engine.raft.membership import Member, Membership, open_membership
from engine.raft.pysync.handshake import Handshake
from engine.raft.pysync.library import MEMBERSHIP
from engine.raft.pysync.members import Members
from engine.raft.pysync.wire import STRANGER_S


class Machine(Protocol):
    """The deterministic state machine that the Raft log drives."""

    def apply(self, index: int, raw: bytes) -> object:
        """Apply the entry at `index`. Called in log order, once per process; must not raise."""
        ...

    def snapshot(self) -> Iterable[bytes]:
        """Return the canonical state in chunks. It runs in a forked child, so it may be slow."""
        ...

    def restore(self, state: IO[bytes], index: int) -> None:
        """Load the state that `snapshot` produced after the entry at `index`, from one file."""
        ...


class MachineFailed(Fatal):
    """The state machine raised an exception, so continuing would make the nodes diverge."""


class _Snapshotter(SyncObjConsumer):  # type: ignore[misc]  # untyped library
    """Gives PySyncObj a function that produces the state, for the snapshot process to call."""

    def __init__(self, take: Callable[[], Iterable[bytes]]) -> None:
        super().__init__()
        self._take = take

    def _serialize(self) -> Callable[[], Iterable[bytes]]:
        return self._take


class Replica(Handshake, Members, Clocks, Rejoin, Flow, Votes, Append, Apply, Snapshots):
    """PySyncObj with all hardening mixins applied.

    Its only kind of command is bytes for the state machine (R10: no method numbers).

    Raises:
        MembershipError: the folder belongs to another node.
    """

    def __init__(
        self,
        address: str,
        peers: tuple[str, ...],
        folder: Path,
        machine: Machine,
        transport: Callable[..., Any],
        cluster_time: ClusterTime,
        *,
        name: str = "",
        is_standby: bool = False,
        is_ready: Callable[[], bool] = lambda: True,
        logged_levels: Callable[[], LoggedLevels] = LoggedLevels,
        on_membership: Callable[[Membership], None] = lambda _: None,
        fork: bool = True,
        node_class: type = Node,
        **settings: Any,
    ) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self.name = folder, name or address
        self.configured_peers = frozenset({address, *peers})
        self.is_standby, self.is_ready, self.on_membership = is_standby, is_ready, on_membership
        self.logged_levels = logged_levels
        self.stored = open_membership(
            folder, Member(address, self.name), peers, is_standby=is_standby
        )
        self.time = cluster_time
        self._machine = machine
        self.restore = machine.restore
        store = SnapshotStore(folder / "raft.snapshot", fork=fork)
        conf = SyncObjConf(
            autoTick=False,
            appendEntriesUseBatch=False,
            commandsWaitLeader=False,
            journalFile=str(folder / "raft.journal"),
            fullDumpFile=str(store.path),
            **settings,
        )
        self._store = store
        super().__init__(
            node_class(address),
            [],
            conf,
            consumers=[_Snapshotter(machine.snapshot)],
            nodeClass=node_class,
            transportClass=transport,
        )
        self._SyncObj__serializer = store
        # R21: a response to a command that was forwarded before a restart must match no new one.
        self._SyncObj__commandsLocalCounter = secrets.randbits(62)
        self.journal.flushes.slow_s = self.conf.raftMinTimeout
        store.applied = lambda: int(self.raftLastApplied)
        store.shipping = lambda: bool(self._isLeader())
        # R9: the library would continue with a journal whose snapshot is missing, losing that
        # state.
        first, has_snapshot = self.journal[0][1], store.path.exists()
        if has_snapshot and self.journal.blank:
            self.destroy()
            raise JournalDamaged(
                f"the Raft journal {self.journal.path} is missing or empty, although "
                "there is a snapshot"
            )
        if first > 1 and not has_snapshot:
            self.destroy()
            raise JournalDamaged(
                f"the Raft snapshot {store.path} is missing, but the journal begins "
                f"at entry {first}"
            )
        self._poller.urgent = lambda: self.journal.dirty or self.has_unapplied
        self._configure()
        if not self._SyncObj__otherNodes:
            self._stand_at(0.0)  # a single node need not wait
        elif self.committed.version and self.journal.is_empty:
            self.begin_as_member("it is a member of an existing cluster")
            write_membership(folder, self.stored)
            self._update_links()

    def load(self, least: int) -> None:
        """Load the snapshot, if there is one. Call this before the first tick.

        Args:
            least: the index of an entry known to have been applied on this node, which the log must
                reach.

        Raises:
            SnapshotDamaged: the snapshot cannot be read.
            JournalDamaged: entries are missing from the end of the journal.
        """
        if self._store.path.exists():
            self._SyncObj__loadDumpFile(False)
        self._SyncObj__needLoadDumpFile = False
        end = self.journal[-1][1]
        if end < least:
            raise JournalDamaged(
                f"the Raft journal {self.journal.path} has lost entries: it ends at entry {end}, "
                f"but previously reached entry {least}"
            )
        self._configure()

    @property
    def snapshot_error(self) -> str:
        """Why the last snapshot could not be written; empty if it succeeded."""
        return self._store.error

    def unknown_nodes(self) -> list[str]:
        """Return the unknown nodes that recently claimed to be members; needs a real transport."""
        addresses: list[str] = self._SyncObj__transport.recent_strangers()
        if not self.committed.is_confirmed:
            return addresses
        # A node that has sent a hello, such as a removed one, knows why it is refused.
        since = now() - 2 * STRANGER_S
        return [address for address in addresses if self.heard_at.get(address, since) <= since]

    def submit(self, raw: bytes, done: Callable[[object, int], None]) -> None:
        """Queue a command; `done(result, FAIL_REASON)` is called later. Tick thread only."""
        self._applyCommand(REGULAR + raw, done)

    def _SyncObj__doApplyCommand(self, command: bytes) -> object:  # noqa: N802  # the library's name
        # R4: the library retries a failing entry forever, on every node, even after restarts.
        if command[:1] != REGULAR:
            if command[:1] == MEMBERSHIP and (membership := self._newer_membership(command)):
                self._commit_membership(membership)
            return None
        index = self.raftLastApplied + 1
        try:
            return self._machine.apply(index, command[1:])
        except Exception as error:
            raise MachineFailed(
                f"the state machine failed to apply Raft log entry {index}: {error!r}"
            ) from error

    def _doDestroy(self) -> None:  # noqa: N802  # the library's name
        super()._doDestroy()
        self._store.close()
        self._poller.close()
