"""Raft elections that do not disrupt a healthy leader, and a leader lease.

This fixes the following defects in PySyncObj:

- R7, no pre-vote: a node asks whether it *would* be elected before it raises the term, and nodes in
  contact with a leader refuse. A returning node therefore cannot depose the leader.
- Stalls: a thread that slept past its deadline reads the waiting heartbeats before it stands for
  election. If every tick is late, as on a machine short of CPU, the election is not postponed
  forever, and one that a pre-vote approved is not postponed at all.
- R18: a candidate may sleep between its pre-vote and its election, while the nodes that agreed hear
  from the leader again and renew its lease. The vote itself is therefore also refused while in
  contact with a leader, except in a transfer, which the candidate announces on the same link first.
- T1: a transfer is refused while the successor lacks an entry, which under load is always. Here the
  leader stops appending until the successor has caught up, for at most one election timeout.
- Votes are counted by sender. The library counts responses, so one voter could count twice.
- A node with a slow disk hands over leadership, and stands for election only if no other node does.
- A node that is stopping declines a transfer, and likewise stands only if no other node does.
- Lease: leadership is certain for 0.8 of the minimum timeout after sending the last heartbeat that
  a majority acknowledged, because no pre-vote can succeed before then.
"""

from __future__ import annotations

from typing import Any

from engine.raft.pysync.append import Message
from engine.raft.pysync.library import LEADER, SyncObj, log, now

LEASE_SHARE = 0.8  # of the minimum timeout; the rest allows for clock drift
SLOW_DISK_HANDOVER_INTERVAL_S = 10.0  # between handover attempts by a leader with a slow disk
LAST_RESORT_TIMEOUTS = 4  # maximum timeouts without a leader before a slow or stopping node stands
STALL_GRACE_TIMEOUTS_MAX = 3.0  # maximum timeouts since the first late tick without leader contact
QUIET_SHARE = 0.9  # of the minimum timeout without leader contact, before granting votes
_NEVER = 1 << 62


class Votes(SyncObj):  # type: ignore[misc]  # the library has no type hints
    """Raft mixin for pre-votes, vote counting, stall handling, leader transfer and the lease."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self._last_tick = self._last_contact = now()
        self._prevotes: set[Any] = set()
        self._prevote_term: int | None = None
        self._voters: set[tuple[int, Any]] = set()
        self._late_since: float | None = None
        self._forced = False  # a pre-vote or the leader has approved the next election
        self._released: tuple[Any, int] | None = None  # the chosen successor and its term
        # successor, deadline, already requested
        self._handover: tuple[Any, float, bool] | None = None
        self._no_lease_before = self._give_way_at = 0.0
        self.lease_until = 0.0  # seconds on the library's clock; read by other threads
        self.is_stopping = False  # set by another thread
        super().__init__(*args, **kwargs)

    def _onTick(self, timeToWait: float = 0.0) -> None:  # noqa: N802, N803  # the library's name
        tick_time = now()
        if tick_time - self._last_tick > self.conf.raftMinTimeout / 2:
            self._postpone_election(tick_time)
        self._last_tick = tick_time
        self._start_pre_vote_if_due(tick_time)
        self._hand_over_if_disk_slow(tick_time)
        super()._onTick(timeToWait)
        self._hand_over()
        self.lease_until = self._lease_end()

    def _postpone_election(self, tick_time: float) -> None:
        """Postpone the election after a late tick, within a limit, to read waiting messages."""
        if self._forced or not self._SyncObj__otherNodes:
            return
        if self._late_since is None:
            self._late_since = tick_time
        if tick_time - self._late_since < STALL_GRACE_TIMEOUTS_MAX * self.conf.raftMaxTimeout:
            grace = tick_time + self._SyncObj__generateRaftTimeout() / 2
            self._stand_at(max(self._SyncObj__raftElectionDeadline, grace))

    def _start_pre_vote_if_due(self, tick_time: float) -> None:
        peers = self._SyncObj__otherNodes
        if self._SyncObj__raftState == LEADER or not peers:
            return
        if self._SyncObj__raftElectionDeadline >= tick_time or self._forced:
            self._forced = False
            return
        self._stand_at(tick_time + self._SyncObj__generateRaftTimeout() / 2)
        is_needed = (
            tick_time - self._last_contact >= LAST_RESORT_TIMEOUTS * self.conf.raftMaxTimeout
        )
        if (self.is_stopping or self._disk_slow()) and not is_needed:
            return  # any other node would be a better leader
        self._prevote_term = self.raftCurrentTerm + 1
        self._prevotes = {self.selfNode}
        question = {
            "type": "pre_vote",
            "term": self._prevote_term,
            "last_log_index": self._SyncObj__getCurrentLogIndex(),
            "last_log_term": self._SyncObj__getCurrentLogTerm(),
        }
        for node in peers:
            self._SyncObj__transport.send(node, self.add_stamp(node, question))

    def _disk_slow(self) -> bool:
        return bool(self._SyncObj__raftLog.flushes.slow)

    def _hand_over_if_disk_slow(self, tick_time: float) -> None:
        """Hand over leadership if this leader's disk is slow, because it delays every write."""
        leads = self._SyncObj__raftState == LEADER and self._SyncObj__otherNodes
        if leads and self._disk_slow() and tick_time >= self._give_way_at:
            self._give_way_at = tick_time + SLOW_DISK_HANDOVER_INTERVAL_S
            log.error("the leader's disk is slow; offering leadership to another node")
            self.transferLeadership()

    def _stand_at(self, deadline: float) -> None:
        setattr(self, "_SyncObj__raftElectionDeadline", deadline)  # noqa: B010  # keeps it untyped

    @property
    def connected_voters(self) -> list[Any]:
        return [node for node in self._SyncObj__otherNodes if self.isNodeConnected(node)]

    def _majority(self, count: int) -> bool:
        return count > (len(self._SyncObj__otherNodes) + 1) / 2

    def _SyncObj__onMessageReceived(self, node: Any, message: Message) -> None:  # noqa: N802  # the library's name
        kind = message["type"]
        if kind == "pre_vote":
            self._answer_pre_vote(node, message)
        elif kind == "pre_vote_no":
            # The peer has a later term. Without adopting it, this node could never win a pre-vote.
            if message["cur"] > self.raftCurrentTerm and self._SyncObj__raftState != LEADER:
                self._SyncObj__setCurrentTerm(message["cur"], None)
        elif kind == "pre_vote_ok":
            self._count_pre_vote(node, message)
        elif kind == "released":
            self._released = (node, message["term"])
        elif kind == "timeout_now" and self.is_stopping:
            log.info("leadership declined, because this node is stopping")
        else:
            if kind == "timeout_now" and node == self._getLeader():
                # The leader hands over, so the peers may vote although they have just heard from
                # it.
                self._forced, self._voters = True, set()
                released = {"type": "released", "term": self.raftCurrentTerm + 1}
                for peer in self._SyncObj__otherNodes:
                    self._SyncObj__transport.send(peer, dict(released))
            elif kind == "request_vote":
                # A node that was cut off must not depose a working leader.
                if self._has_leader_contact() and self._released != (node, message["term"]):
                    return
            elif kind == "response_vote":
                # PySyncObj counts every response, so a repeated one would count twice.
                if (message["term"], node) in self._voters:
                    return
                self._voters.add((message["term"], node))
            elif kind == "append_entries" and message["term"] >= self.raftCurrentTerm:
                self._last_contact, self._late_since = now(), None
            super()._SyncObj__onMessageReceived(node, message)
            if self._SyncObj__raftState != LEADER:
                self.lease_until = 0.0

    def _has_leader_contact(self) -> bool:
        silence = now() - self._last_contact
        return bool(
            self._SyncObj__raftState != LEADER and silence < self.conf.raftMinTimeout * QUIET_SHARE
        )

    def recent_leader(self) -> Any:
        """Return the leader, or None if it has been silent for longer than an election takes.

        The library forgets the leader only when it stands for election, which pre-votes prevent
        indefinitely in a minority.
        """
        silent = now() - self._last_contact > 2 * self.conf.raftMaxTimeout
        return None if silent and self._SyncObj__raftState != LEADER else self._getLeader()

    def _answer_pre_vote(self, node: Any, message: Message) -> None:
        term = self.raftCurrentTerm
        if message["term"] - 1 > term and self._SyncObj__raftState == LEADER:
            # The peer has a higher term from a lost election and ignores us, so step down.
            self._SyncObj__setCurrentTerm(message["term"] - 1, None)
            self.step_down()
            return
        own_position = (self._SyncObj__getCurrentLogTerm(), self._SyncObj__getCurrentLogIndex())
        current = (message["last_log_term"], message["last_log_index"]) >= own_position
        quiet = self._SyncObj__raftState != LEADER and not self._has_leader_contact()
        send = self._SyncObj__transport.send
        if current and quiet and message["term"] > term:
            send(node, self.add_stamp(node, {"type": "pre_vote_ok", "term": message["term"]}))
        elif message["term"] <= term:
            send(node, {"type": "pre_vote_no", "cur": term})

    def _count_pre_vote(self, node: Any, message: Message) -> None:
        next_term = self.raftCurrentTerm + 1
        if message["term"] != next_term or self._prevote_term != next_term:
            return
        if self._SyncObj__raftState == LEADER:
            return
        self._prevotes.add(node)
        if self._majority(len(self._prevotes)) and self._may_stand():
            self._prevote_term, self._forced, self._voters = None, True, set()
            self._stand_at(0.0)

    def _lease_end(self) -> float:
        """Return the time, on the library's clock, until which no other node can be leader."""
        if self._SyncObj__raftState != LEADER or now() < self._no_lease_before:
            return 0.0
        if self.raftLastApplied < (self._SyncObj__noopIDx or _NEVER):
            return 0.0  # the state is not current until the term's no-op is applied
        peers = self._SyncObj__otherNodes
        if not peers:
            return float("inf")
        term, acked_times = self.raftCurrentTerm, [now()]
        for node in peers:
            acked_term, sent = self._acked_at.get(node, (0, 0.0))
            acked_times.append(sent if acked_term == term else 0.0)
        acked_times.sort(reverse=True)
        return float(acked_times[len(acked_times) // 2] + LEASE_SHARE * self.conf.raftMinTimeout)

    def lease_ok(self) -> bool:
        """Return whether this node holds the leader lease. Cheap, and safe in any thread."""
        return now() < self.lease_until

    def transferLeadership(self, node: Any = None, callback: Any = None) -> None:  # noqa: N802  # the library's name
        """Transfer leadership to `node`, or to any peer, as soon as it has all entries."""
        if self._SyncObj__raftState == LEADER:
            self._handover = (node, now() + self.conf.raftMaxTimeout, False)
            self._hand_over()

    @property
    def handing_over(self) -> bool:
        """Whether appends are paused so that the next leader can catch up."""
        return self._handover is not None

    def _hand_over(self) -> None:
        if self._handover is None:
            return
        successor, until, is_requested = self._handover
        if self._SyncObj__raftState != LEADER or now() > until:
            self._handover = None
            return
        match_indexes, last = self._SyncObj__raftMatchIndex, self._SyncObj__getCurrentLogIndex()
        ready = [n for n in self.connected_voters if match_indexes.get(n, 0) == last]
        if not is_requested and (successor in ready or (successor is None and ready)):
            # End the lease first, because the successor skips the pre-vote.
            self._no_lease_before = now() + 2 * self.conf.raftMaxTimeout
            self.lease_until = 0.0
            super().transferLeadership(successor)
            self._handover = (successor, until, True)
