"""Clock checks in Raft: timestamps on messages, and which nodes may lead.

A node whose clock is off the cluster time does not stand for election while others can, and hands
leadership to a node whose clock agrees. It still follows the cluster time, so it can lead if no
other node can, such as when only it has the newest entries.
"""

from __future__ import annotations

from typing import Any

from engine.raft.cluster_time import ClusterTime, Stamp
from engine.raft.pysync.append import Message
from engine.raft.pysync.library import LEADER, SyncObj, log, now

UNFIT_CANDIDATE_TIMEOUTS = (
    5.0  # election timeouts without a leader before an unfit node stands anyway
)
CLOCK_CHECK_INTERVAL_S = 0.02
HANDOVER_RETRY_S = 10.0  # delay between handovers, since a failed one briefly costs the lease


class Clocks(SyncObj):  # type: ignore[misc]  # the library has no type hints
    """Raft mixin that exchanges timestamps and keeps nodes with wrong clocks from leading."""

    time: ClusterTime  # set before the library is initialized

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self._next_check_at = self._lay_down_at = 0.0
        super().__init__(*args, **kwargs)

    def add_stamp(self, node: Any, message: Message) -> Message:
        """Return a Raft message with this node's current clock readings attached."""
        return message | {"clock": self.time.stamp(node.id)}

    def _SyncObj__onMessageReceived(self, node: Any, message: Message) -> None:  # noqa: N802  # the library's name
        stamp = message.pop("clock", None)
        if stamp is not None:
            self.time.record_stamp(node.id, Stamp(*stamp))
        elif message["type"] == "append_entries":
            self.time.do_without()
        super()._SyncObj__onMessageReceived(node, message)

    def _onTick(self, timeToWait: float = 0.0) -> None:  # noqa: N802, N803  # the library's name
        if now() >= self._next_check_at:
            self._next_check_at = now() + CLOCK_CHECK_INTERVAL_S
            self._update_cluster_time()
        super()._onTick(timeToWait)
        if self.time.is_off and self._SyncObj__raftState == LEADER:
            self._hand_over_for_clock()

    def _update_cluster_time(self) -> None:
        leader = self._getLeader()
        self.time.recompute(None if leader is None else leader.id)

    def _may_stand(self) -> bool:
        """Return whether this node's clock currently allows it to stand for election."""
        self._update_cluster_time()
        silence = now() - self._last_contact
        return self.time.is_fit or silence > UNFIT_CANDIDATE_TIMEOUTS * self.conf.raftMaxTimeout

    def _hand_over_for_clock(self) -> None:
        """Hand leadership to a peer whose clock agrees, if there is one."""
        heir = self._best_successor()
        if heir is not None and now() >= self._lay_down_at and self.lease_ok():
            self._lay_down_at = now() + HANDOVER_RETRY_S
            log.warning("handing leadership to %s because this node's clock is off", heir.id)
            self.transferLeadership(heir)

    def _best_successor(self) -> Any:
        """Return the connected peer with the most complete log among those whose clock agrees."""
        match = self._SyncObj__raftMatchIndex
        fit = [node for node in self.connected_voters if self.time.agrees(node.id)]
        return max(fit, key=lambda node: (match.get(node, 0), node.id), default=None)

    def transferLeadership(self, node: Any = None, callback: Any = None) -> None:  # noqa: N802  # the library's name
        """Transfer leadership to `node`, or by default to a peer whose clock agrees."""
        super().transferLeadership(self._best_successor() if node is None else node, callback)
