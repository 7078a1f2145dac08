"""Links between nodes that are cut or slow on purpose, as experiments want it.

One end does it for both: a cut link is hung up and not taken again, a slow one holds back what goes
and what comes.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any, NamedTuple

from pysyncobj.tcp_connection import CONNECTION_STATE

from engine.core.lasting import Lasting
from engine.raft.pysync.library import now
from engine.raft.pysync.wire import PeerTransport


class Disturbed(NamedTuple):
    """The links to these Raft addresses: slow by so many seconds each way, or cut (None)."""

    peers: frozenset[str]
    delay_s: float | None = None


Links = Lasting[Disturbed]


class DisturbedTransport(PeerTransport):
    """`PeerTransport` over links that may be disturbed."""

    def __init__(self, links: Links, *args: Any) -> None:
        self._links = links
        self._late: deque[tuple[float, Any, Callable[[], Any]]] = deque()
        """What a slow link holds back: until when, of which node, and what passes it on."""
        super().__init__(*args)

    def _is_cut(self, node: Any) -> bool:
        found = self._links.value
        if found is None or found.delay_s is not None or node.id not in found.peers:
            return False
        self._links.hits += 1
        return True

    def _holds_back(self, node: Any, act: Callable[[], Any]) -> bool:
        """Whether a message waits, for its link, or behind others: none overtakes another."""
        found = self._links.value
        if found is None and not self._late:
            return False
        is_slow = found is not None and node.id in found.peers
        if not is_slow and not any(late[1] is node for late in self._late):
            return False
        delay_s = (found.delay_s or 0.0) if found is not None and is_slow else 0.0
        self._links.hits += delay_s > 0
        self._late.append((now() + delay_s, node, act))
        return True

    def _onTick(self) -> None:  # noqa: N802  # the library's name
        while self._late and (self._links.value is None or self._late[0][0] <= now()):
            self._late.popleft()[2]()
        for node in self._nodes:
            connection = self._connections.get(node)
            is_up = connection is not None and connection.state != CONNECTION_STATE.DISCONNECTED
            if is_up and self._is_cut(node):
                connection.disconnect()
        super()._onTick()

    def send(self, node: Any, message: Any) -> bool:
        """As in `PeerTransport`; what a slow link holds back is taken for sent."""
        if self._is_cut(node):
            return False
        send = super().send
        return self._holds_back(node, lambda: send(node, message)) or send(node, message)

    def _onMessageReceived(self, node: Any, message: Any) -> None:  # noqa: N802  # the library's name
        take = super()._onMessageReceived
        if not self._is_cut(node) and not self._holds_back(node, lambda: take(node, message)):
            take(node, message)

    def _onNodeDisconnected(self, node: Any) -> None:  # noqa: N802  # the library's name
        self._late = deque(late for late in self._late if late[1] is not node)  # lost with its link
        super()._onNodeDisconnected(node)

    def _connectIfNecessarySingle(self, node: Any) -> bool:  # noqa: N802  # the library's name
        return not self._is_cut(node) and super()._connectIfNecessarySingle(node)

    def _onIncomingMessageReceived(self, conn: Any, message: Any) -> None:  # noqa: N802  # the library's name
        if self._nodes and all(map(self._is_cut, self._nodes)):
            conn.disconnect()  # before it says who it is: it hears nothing at all
        else:
            super()._onIncomingMessageReceived(conn, message)

    def _onNodeConnected(self, node: Any) -> None:  # noqa: N802  # the library's name
        if self._is_cut(node):
            self._connections[node].disconnect()
        else:
            super()._onNodeConnected(node)
