"""Fault injection for chaos experiments: cuts or slows the Raft links between nodes.

One end affects both directions. A cut link is closed and not accepted again, and a slow link delays
both outgoing and incoming messages.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any, NamedTuple

from pysyncobj.tcp_connection import CONNECTION_STATE

from engine.core.expiring import ExpiringValue
from engine.raft.pysync.library import now
from engine.raft.pysync.visits import VisitingTransport


class LinkFault(NamedTuple):
    """A fault on the links to some Raft peers: a one-way delay in seconds, or None for a cut."""

    peers: frozenset[str]
    delay_s: float | None = None


Links = ExpiringValue[LinkFault]


class FaultInjectingTransport(VisitingTransport):
    """A transport whose links can be cut or slowed by chaos experiments."""

    def __init__(self, links: Links, *args: Any, **kwargs: Any) -> None:
        self._links = links
        self._delayed: deque[tuple[float, Any, Callable[[], Any]]] = deque()
        """The delayed messages, each as (release time, peer, function that delivers it)."""
        super().__init__(*args, **kwargs)

    def _is_cut(self, node: Any) -> bool:
        link_fault = self._links.value
        if link_fault is None or link_fault.delay_s is not None or node.id not in link_fault.peers:
            return False
        self._links.hits += 1
        return True

    def _delay_if_needed(self, node: Any, act: Callable[[], Any]) -> bool:
        """Queue a message if its link is slow or has delayed messages, and return whether it was.

        Messages on one link never overtake each other.
        """
        link_fault = self._links.value
        if link_fault is None and not self._delayed:
            return False
        is_slow = link_fault is not None and node.id in link_fault.peers
        if not is_slow and not any(late[1] == node for late in self._delayed):
            return False
        delay_s = (link_fault.delay_s or 0.0) if link_fault is not None and is_slow else 0.0
        self._links.hits += delay_s > 0
        self._delayed.append((now() + delay_s, node, act))
        return True

    def _onTick(self) -> None:  # noqa: N802  # the library's name
        while self._delayed and (self._links.value is None or self._delayed[0][0] <= now()):
            self._delayed.popleft()[2]()
        for node in self._nodes:
            connection = self._connections.get(node)
            is_up = connection is not None and connection.state != CONNECTION_STATE.DISCONNECTED
            if is_up and self._is_cut(node):
                connection.disconnect()
        super()._onTick()

    def send(self, node: Any, message: Any) -> bool:
        """Send a message to a peer. One that a slow link delays counts as sent."""
        if self._is_cut(node):
            return False
        send = super().send
        return self._delay_if_needed(node, lambda: send(node, message)) or send(node, message)

    def _onMessageReceived(self, node: Any, message: Any) -> None:  # noqa: N802  # the library's name
        take = super()._onMessageReceived
        if not self._is_cut(node) and not self._delay_if_needed(node, lambda: take(node, message)):
            take(node, message)

    def _onNodeDisconnected(self, node: Any) -> None:  # noqa: N802  # the library's name
        self._delayed = deque(
            late for late in self._delayed if late[1] != node
        )  # lost with the link
        super()._onNodeDisconnected(node)

    def _connectIfNecessarySingle(self, node: Any) -> bool:  # noqa: N802  # the library's name
        return not self._is_cut(node) and super()._connectIfNecessarySingle(node)

    def _visit(self, node: Any) -> None:
        if not self._is_cut(node):
            super()._visit(node)

    def _onIncomingMessageReceived(self, conn: Any, message: Any) -> None:  # noqa: N802  # the library's name
        if self._nodes and all(map(self._is_cut, self._nodes)):
            conn.disconnect()  # before the peer identifies itself, so that it receives nothing
        else:
            super()._onIncomingMessageReceived(conn, message)

    def _onNodeConnected(self, node: Any) -> None:  # noqa: N802  # the library's name
        if self._is_cut(node):
            self._connections[node].disconnect()
        else:
            super()._onNodeConnected(node)
