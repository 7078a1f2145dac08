"""Short connections that only exchange hellos, between nodes that have no link.

Of two nodes, the one with the higher address opens their link, and only if it knows the other. A
visit reaches a node that was down while its peers were replaced, and tells a removed or foreign
node why it gets no link.
"""

from __future__ import annotations

import os
from functools import partial
from typing import Any, Final

from engine.raft.pysync.library import now
from engine.raft.pysync.messages import hello_message, well_formed
from engine.raft.pysync.wire import RANDOM_BYTES, Connection, PeerTransport

VISITS_MAX: Final = 64


class VisitingTransport(PeerTransport):
    """A transport that also visits the peers that should connect to it but do not."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self._visits: dict[Connection, float] = {}
        """Incoming and outgoing visits, with the times at which they are closed."""
        self._next_visits_at = 0.0
        super().__init__(*args, **kwargs)

    def _onTick(self) -> None:  # noqa: N802  # the library's name
        super()._onTick()
        if now() < self._next_visits_at:
            return
        self._next_visits_at = now() + self._syncObj.conf.raftMinTimeout
        for connection in [c for c, until in self._visits.items() if until <= now()]:
            del self._visits[connection]
            connection.disconnect()
        for node in self._nodes:
            link = self._connections.get(node)
            if not self._shouldConnect(node) and (link is None or not link.proven):
                self._visit(node)

    def _visit(self, node: Any) -> None:
        connection = Connection(poller=self._syncObj._poller)
        connection.encryptor, connection.peer_uids = self._syncObj.encryptor, self._peer_uids
        connection.setOnConnectedCallback(partial(self._introduce, connection))
        connection.connect(node.ip, node.port)
        self._begin_visit(connection)

    def _introduce(self, connection: Connection) -> None:
        """Send the visitor's next part of the handshake, which begins like that of a link."""
        if connection.encryptor and not connection.recvRandKey:
            connection.recvRandKey = os.urandom(RANDOM_BYTES)
            connection.send(connection.recvRandKey)
        else:
            connection.send(self._selfNode.id)
            connection.send(hello_message(self._syncObj.hello()))

    def _on_visitor(self, connection: Connection) -> None:
        if len(self._visits) < VISITS_MAX:
            self._begin_visit(connection)
        else:
            connection.disconnect()

    def _begin_visit(self, connection: Connection) -> None:
        self._visits[connection] = now() + self._syncObj.conf.raftMaxTimeout
        connection.setOnMessageReceivedCallback(partial(self._on_visit_message, connection))

    def _on_visit_message(self, connection: Connection, message: Any) -> None:
        if isinstance(message, bytes) and connection.encryptor and not connection.sendRandKey:
            connection.sendRandKey = message
            self._introduce(connection)
        elif well_formed(message) and "hello" in message:
            self._syncObj.receive_visit(message["hello"])
            if not connection.is_outgoing:
                connection.send(hello_message(self._syncObj.hello()) | {"from": self._selfNode.id})

    def destroy(self) -> None:
        """Close all links and visits."""
        for connection in self._visits:
            connection.disconnect()
        super().destroy()
