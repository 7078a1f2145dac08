"""Raft flow control: sends entries and snapshots no faster than a follower accepts them.

This fixes the following defects in PySyncObj:

- R16: a snapshot is sent in chunks, with at most `SNAPSHOT_BYTES_MAX` queued on a link. The
  follower acknowledges each chunk, so a long transfer does not make it look dead.
- At most `ENTRY_BYTES_MAX` are queued for a frozen follower, so it does not slow the leader.
- All commands of one tick are sent as one message per follower.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from engine.raft.pysync.append import Message
from engine.raft.pysync.library import SyncObj, now

ENTRY_BYTES_MAX = 8 << 20
SNAPSHOT_BYTES_MAX = 1 << 20
ENTRIES_MAX = 512  # per message
WAIT_SHARE = 0.25  # of the minimum election timeout: more than a heartbeat, less than a late tick


class Flow(SyncObj):  # type: ignore[misc]  # the library has no type hints
    """Raft mixin that sends entries and snapshots from the leader, with flow control."""

    handing_over: bool

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self._defer = self._owed = False
        super().__init__(*args, **kwargs)

    def _checkCommandsToApply(self) -> None:  # noqa: N802  # the library's name
        if self.handing_over:
            return  # commands stay queued, and go to the next leader
        with self.deferred_sending():
            super()._checkCommandsToApply()

    @contextmanager
    def deferred_sending(self) -> Iterator[None]:
        """Send the entries that are appended in this block together, at its end."""
        self._defer = True
        try:
            yield
        finally:
            self._defer = False
        if self._owed:
            self._owed = False
            self._SyncObj__sendAppendEntries()

    def _SyncObj__sendAppendEntries(self) -> None:  # noqa: N802  # the library's name
        if self._defer:
            self._owed = True
            return
        self._SyncObj__newAppendEntriesTime = now() + self.conf.appendEntriesPeriod
        for node in self.followers:
            if node not in self._SyncObj__connectedNodes:
                self._SyncObj__serializer.cancelTransmisstion(node)
            elif self._SyncObj__raftNextIndex[node] <= self.journal[0][1]:
                self._send_snapshot(node)
            else:
                self._send_entries(node)

    def idle_s(self, most: float) -> float:
        """Return how long a tick may wait for messages without delaying heartbeats or timeouts."""
        if not self.followers:
            return most
        most = min(most, self.conf.raftMinTimeout * WAIT_SHARE)
        if self._isLeader():
            return min(most, max(0.0, float(self._SyncObj__newAppendEntriesTime) - now()))
        until_election = float(self._SyncObj__raftElectionDeadline) - now()
        return min(most, until_election) if until_election > 0 else most

    def _head(self) -> Message:
        return {
            "type": "append_entries",
            "term": self.raftCurrentTerm,
            "commit_index": self.raftCommitIndex,
            **self.sent_mark(),
        }

    def _queued_bytes(self, node: Any) -> int:
        """Return the number of bytes queued on the link to `node`."""
        return int(self._SyncObj__transport.queued_bytes(node))

    def _is_connected(self, node: Any) -> bool:
        return node in self._SyncObj__connectedNodes

    def _send_snapshot(self, node: Any) -> None:
        """Send the snapshot, in chunks, to a follower that is behind the compacted log."""
        transport, store = self._SyncObj__transport, self._SyncObj__serializer
        sent = False
        while self._is_connected(node) and (
            not sent or self._queued_bytes(node) < SNAPSHOT_BYTES_MAX
        ):
            if self._queued_bytes(node) >= SNAPSHOT_BYTES_MAX:
                return
            piece = store.getTransmissionData(node)
            transport.send(node, self.add_stamp(node, self._head() | {"serialized": piece}))
            sent = True
            if not piece:
                return  # the snapshot is still being written, so this was only a heartbeat
            if piece[2]:
                self._SyncObj__raftNextIndex[node] = self.journal[1][1] + 1
                return

    def _send_entries(self, node: Any) -> None:
        transport, first = self._SyncObj__transport, self.journal[0][1]
        next_index, last = self._SyncObj__raftNextIndex[node], self.journal[-1][1]
        sent = False
        while (next_index <= last or not sent) and self._queued_bytes(node) < ENTRY_BYTES_MAX:
            before = self.journal[min(next_index, last + 1) - 1 - first]
            entries = []
            if next_index <= last:
                entries = self._SyncObj__getEntries(
                    next_index, ENTRIES_MAX, self.conf.appendEntriesBatchSizeBytes
                )
                next_index = entries[-1][1] + 1
                self._SyncObj__raftNextIndex[node] = next_index
            payload = {"prevLogIdx": before[1], "prevLogTerm": before[2], "entries": entries}
            transport.send(node, self.add_stamp(node, self._head() | payload))
            sent = True
            if not self._is_connected(node):
                return

    def _SyncObj__onMessageReceived(self, node: Any, message: Message) -> None:  # noqa: N802  # the library's name
        super()._SyncObj__onMessageReceived(node, message)
        if message["type"] == "append_entries":
            piece = message.get("serialized")
            if piece and not piece[2]:
                self._SyncObj__sendNextNodeIdx(node)  # show that we are alive during the transfer
