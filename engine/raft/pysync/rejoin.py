"""Lets a node that lost its Raft state rejoin the cluster safely.

A node that forgets its votes and entries, through a damaged file or a replaced disk, could vote
twice in a term, acknowledge an old leader's entries over newer ones, or elect a node that lacks an
entry that it had acknowledged. Such a node therefore rejoins in two steps.

First, it asks *all* peers for their term, using a pre-vote for term 0, which every version responds
to, and ignores other messages until they have. Each of its earlier promises was made to one of
them, so none can be from a later term than their latest; in that term, its vote counts as cast. A
peer that also lost its state responds with what it knows, since promises made to that peer were
lost with it.

Second, it accepts entries and snapshots, but neither votes nor stands for election until it has
everything that a leader of its term has committed, including an entry of that term. Everything that
it once acknowledged comes before that entry.

A node rejoins if its files were quarantined, or if it is blank and learns of an existing log,
because it cannot know that it is new. In a brand-new cluster there is no existing log, so no node
rejoins.

In a cluster of two, the node takes part in elections after the first step, or there could never be
a leader. That is safe because a majority of two is both nodes, so the peer has every committed
entry.

A learner has made no promises. It needs responses only from a majority of the voters, none of which
counts it as a voter, so a dead node does not block its own replacement.
"""

from __future__ import annotations

from typing import Any

from engine.raft.pysync.append import Message
from engine.raft.pysync.library import SyncObj, log, now

_TERM_QUERY: Message = {"type": "pre_vote", "term": 0, "last_log_index": 0, "last_log_term": 0}
_VOTE_REQUESTS = ("pre_vote", "request_vote")
_FIRST_INDEX = 1  # the index at which every log starts, before any real entry


class Rejoin(SyncObj):  # type: ignore[misc]  # the library has no type hints
    """Raft mixin that filters messages while a node recovers from losing its state."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self._responders: set[Any] = set()
        self._next_term_query_at = 0.0
        self.has_caught_up = False
        """Whether this process has once applied everything that a leader had committed."""
        self._leader_commit = (0, 0)  # the leader's term, and the commit index to reach
        super().__init__(*args, **kwargs)

    @property
    def rejoining(self) -> bool:
        """Whether this node lost its Raft state and must not vote yet."""
        return bool(self.journal.rejoining)

    @property
    def pending_peers(self) -> list[str]:
        """The peers that must still report their term before this node takes part again."""
        if not self.rejoining:
            return []
        voters = self._possible_voters()
        pending = voters - {self.selfNode.id, *(node.id for node in self._responders)}
        is_new = self.selfNode.id not in voters and 2 * len(pending) < len(voters)
        return [] if is_new else sorted(pending)

    def _possible_voters(self) -> set[str]:
        """Return the voters, with any that a peer has appended but this node has not."""
        voters: set[str] = self.committed.voters | self.latest.voters
        for hello in self.heard.values():
            if hello.log_id == self.latest.log_id and hello.latest.version > self.committed.version:
                voters |= hello.latest.voters
        return voters

    @property
    def _has_one_peer(self) -> bool:
        return len(self._possible_voters()) == 2

    def begin_rejoin(self, reason: str) -> None:
        """Durably mark this node as having lost its Raft state, and start rejoining."""
        log.warning(
            "this node has no raft state and will not vote until it has caught up: %s", reason
        )
        self._responders.clear()
        self.journal.set_rejoining(True)

    def _onTick(self, timeToWait: float = 0.0) -> None:  # noqa: N802, N803  # the library's name
        if self.rejoining:
            if self.pending_peers or self.journal.is_empty or not self._has_one_peer:
                self._stand_at(now() + self.conf.raftMaxTimeout)
            self._query_terms()
        super()._onTick(timeToWait)

    def _SyncObj__applyLogEntries(self) -> bool:  # noqa: N802  # the library's name
        has_applied: bool = super()._SyncObj__applyLogEntries()
        if not self.has_caught_up:
            self._check_caught_up()
        return has_applied

    def _query_terms(self) -> None:
        if not self.pending_peers or now() < self._next_term_query_at:
            return
        self._next_term_query_at = now() + self.conf.raftMinTimeout / 2
        for node in self._SyncObj__connectedNodes.copy():
            if node not in self._responders:
                self._SyncObj__transport.send(node, dict(_TERM_QUERY))

    def _check_caught_up(self) -> None:
        """Note when this node has every entry that was ever acknowledged, and finish rejoining."""
        term, commit = (self.raftCurrentTerm, 0) if self._isLeader() else self._leader_commit
        applied = self._SyncObj__getEntries(self.raftLastApplied, 1)
        if self.pending_peers or not term or term != self.raftCurrentTerm or not applied:
            return
        self.has_caught_up = self.raftLastApplied >= commit and applied[0][2] == term
        if self.has_caught_up and self.rejoining:
            self.journal.set_rejoining(False)
            log.warning("this node has caught up to entry %d", commit)

    def _SyncObj__onMessageReceived(self, node: Any, message: Message) -> None:  # noqa: N802  # the library's name
        if self.journal.blank and not self.rejoining and _shows_existing_log(message):
            self.begin_rejoin(f"{node} reports an existing log")
        kind = message["type"]
        if kind == "append_entries" and not self.has_caught_up:
            position = message["term"], message["commit_index"]
            # A busy node may never reach the very latest index, but a rejoining one has to.
            if self.rejoining or position[0] > self._leader_commit[0]:
                self._leader_commit = max(self._leader_commit, position)
        if not self.rejoining:
            super()._SyncObj__onMessageReceived(node, message)
            return
        if kind == "pre_vote" and message["term"] == 0:
            # Another rejoining node is asking; respond, or the two would wait for each other
            # forever. What this node forgot does not matter: any node that remembers a promise
            # reports its term.
            super()._SyncObj__onMessageReceived(node, message)
        elif self.pending_peers:
            if kind == "pre_vote_no":
                self._note_term(node, message["cur"])
        elif (
            (kind == "append_entries" and message["term"] >= self.raftCurrentTerm)
            or kind == "apply_command_response"
            or self._has_one_peer
        ):
            super()._SyncObj__onMessageReceived(node, message)

    def _note_term(self, node: Any, term: int) -> None:
        self._responders.add(node)
        # Treat the vote in that term as cast, because it may have been.
        self._SyncObj__setCurrentTerm(max(term, self.raftCurrentTerm), self.selfNode.id)


def _shows_existing_log(message: Message) -> bool:
    kind = message["type"]
    if kind in _VOTE_REQUESTS:
        return bool(message["last_log_index"] > _FIRST_INDEX)
    if kind == "append_entries":
        later = (
            message.get("prevLogIdx", 0) > _FIRST_INDEX or message["commit_index"] > _FIRST_INDEX
        )
        return bool(later or message.get("serialized"))
    return False
