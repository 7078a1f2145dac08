"""Raft log replication that never loses acknowledged entries.

This fixes the following defects in PySyncObj:

- R1: the library drops everything after `prevLogIdx` on every message, even matching entries. Here
  only a real conflict truncates the log, starting at the first entry that differs.
- R2: acknowledgements now carry the term, and those from an earlier term are not counted.
- R13: a reset responds to one message in flight and now carries its sequence number. A reset older
  than the last one applied is ignored, so `nextIndex` no longer jumps back and forth forever.
- R17: a snapshot chunk carries the leader's commit index but compares no entry. The library then
  commits whatever tail the follower has, even one that was never agreed.
- The library acknowledges entries before they are durable. Here acknowledgements wait for the
  journal's flush, once per tick.
"""

from __future__ import annotations

import secrets
from typing import Any

from engine.raft.pysync.library import LEADER, SyncObj, now

Message = dict[str, Any]


class Append(SyncObj):  # type: ignore[misc]  # the library has no type hints
    """Raft mixin that appends entries on a follower and counts acknowledgements on a leader."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self._seq = 0  # sequence number of the last message sent as leader
        self._reset_seq: dict[Any, int] = {}  # per follower: `_seq` at the last applied reset
        self._echo = (0, 0.0)  # sequence number and send time of the current leader message
        self._acked_at: dict[Any, tuple[int, float]] = {}  # term and send time last acknowledged
        self._acks: list[tuple[Any, Message]] = []
        super().__init__(*args, **kwargs)

    @property
    def journal(self) -> Any:
        """The Raft log, as stored by PySyncObj."""
        return self._SyncObj__raftLog

    def _onTick(self, timeToWait: float = 0.0) -> None:  # noqa: N802, N803  # the library's name
        self.journal.sync()  # the leader counts itself in this tick, so its entries must be durable
        super()._onTick(timeToWait)
        if self._acks:
            self.journal.sync()
            acks, self._acks = self._acks, []
            for node, message in acks:
                if message["term"] == self.raftCurrentTerm:
                    self._SyncObj__transport.send(node, self.add_stamp(node, message))

    def _SyncObj__onBecomeLeader(self) -> None:  # noqa: N802  # the library's name
        """Tag the term's first entry, and announce it before any follower gets an entry."""
        with self.deferred_sending():
            super()._SyncObj__onBecomeLeader()
            no_op, index, term = self.journal[-1]
            self.journal.deleteEntriesFrom(len(self.journal) - 1)
            self.journal.add(no_op + secrets.token_bytes(4), index, term)
            self._send_hellos()
        self.journal.sync()  # a single node commits its no-op in this same tick

    def _SyncObj__sendNextNodeIdx(  # noqa: N802  # the library's name
        self,
        node: Any,
        reset: bool = False,
        nextNodeIdx: int | None = None,  # noqa: N803  # the library's name
        success: bool = False,
    ) -> None:
        following = self._SyncObj__getCurrentLogIndex() + 1 if nextNodeIdx is None else nextNodeIdx
        seq, sent = self._echo
        message = {
            "type": "next_node_idx",
            "next_node_idx": following,
            "reset": reset,
            "success": success,
            "term": self.raftCurrentTerm,
            "seq": seq,
            "t": sent,
        }
        self._acks.append((node, message))

    def _SyncObj__onMessageReceived(self, node: Any, message: Message) -> None:  # noqa: N802  # the library's name
        kind = message["type"]
        if kind == "next_node_idx":
            self._on_append_response(node, message)
        elif kind == "append_entries" and message["term"] >= self.raftCurrentTerm:
            self._echo = (message["seq"], message["t"])
            if "prevLogIdx" in message:
                self._on_append_entries(node, message)
            else:
                # A snapshot chunk compares no entries, so it must not commit the local ones.
                message["commit_index"] = self.raftCommitIndex
                super()._SyncObj__onMessageReceived(node, message)
        else:
            super()._SyncObj__onMessageReceived(node, message)

    def _on_append_response(self, node: Any, message: Message) -> None:
        """Handle a follower's acknowledgement or rejection of Raft entries on the leader."""
        term = self.raftCurrentTerm
        if message["term"] != term or self._SyncObj__raftState != LEADER:
            return
        if node not in self._SyncObj__raftMatchIndex:
            return
        old_term, old_time = self._acked_at.get(node, (0, 0.0))
        self._acked_at[node] = (term, max(message["t"], old_time if old_term == term else 0.0))
        if message["reset"]:
            if message["seq"] <= self._reset_seq.get(node, 0):
                message["reset"] = False
            else:
                self._reset_seq[node] = self._seq
        before = self._SyncObj__raftNextIndex[node]
        super()._SyncObj__onMessageReceived(node, message)
        if not message["reset"]:  # do not resend entries that are in flight
            after = self._SyncObj__raftNextIndex[node]
            self._SyncObj__raftNextIndex[node] = max(before, after)

    def _on_append_entries(self, node: Any, message: Message) -> None:
        """Append entries on a follower, skipping known ones and truncating only at a conflict."""
        base = super()._SyncObj__onMessageReceived
        entries_at = self._SyncObj__getEntries
        index, term = message["prevLogIdx"], message["prevLogTerm"]
        entries = message.get("entries") or []
        head = {
            "type": "append_entries",
            "term": message["term"],
            "commit_index": self.raftCommitIndex,
        }
        before = entries_at(index, 1)
        if not before or before[0][2] != term:
            # A gap or a conflict. Entries up to our commit index are certain to match.
            base(node, head)
            after = self.raftCommitIndex + 1 if before else None
            self._SyncObj__sendNextNodeIdx(node, reset=True, nextNodeIdx=after)
            return
        matched = 0
        for entry in entries:
            local_entry = entries_at(entry[1], 1)
            if not local_entry or local_entry[0][2] != entry[2]:
                break
            index, term = entry[1], entry[2]
            matched += 1
        new_entries = entries[matched:]
        if new_entries or index == self._SyncObj__getCurrentLogIndex():
            base(
                node,
                head
                | {
                    "commit_index": message["commit_index"],
                    "prevLogIdx": index,
                    "prevLogTerm": term,
                    "entries": new_entries,
                },
            )
            return
        # Nothing is new: do not truncate, and acknowledge and commit only what was compared.
        base(node, head | {"commit_index": min(message["commit_index"], index)})
        self._SyncObj__sendNextNodeIdx(node, nextNodeIdx=index + 1, success=True)

    def sent_mark(self) -> Message:
        """Return the leader's next Raft message number and time, which the follower echoes."""
        self._seq += 1
        return {"seq": self._seq, "t": now()}
