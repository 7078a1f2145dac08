"""The Raft wire protocol: size-limited msgpack frames, encrypted with a shared secret.

This fixes the following defects in PySyncObj:

- S1: nothing is unpickled. A frame is msgpack of plain values, decoded only after authentication.
- S2: there are no observers or admin messages. Only well-formed messages from configured peers are
  accepted.
- S3: frames have size limits, which are small until the peer is authenticated, and buffering takes
  linear time.
- S4: if `accept` fails for lack of descriptors, that connection is dropped and the listener stays
  open.
- A restarted peer's old socket is closed; the library lets it keep delivering.
- The remainder of a partial send goes out when the socket is writable, not at the next heartbeat.
- S5: the library sends as soon as TCP connects. A message sent during the key exchange, such as a
  pre-vote, cannot be decrypted, and the peer drops the link. Here nothing is sent before it ends.
- A dial to a dead address, such as that of a removed container, blocks its link for minutes, and
  one that is accepted but gets no response blocks it forever. Here both time out.
- The library assumes that the node that responds is the one dialed, but addresses, such as those of
  pods, are reused. Each message names its sender, so that one node is never counted as two.

Without a secret, all nodes are on one machine, and the kernel names the user of each peer.
"""

from __future__ import annotations

import collections
import errno
import os
import socket
import struct
from typing import Any, Final, cast

import msgspec
import pysyncobj.tcp_connection
import pysyncobj.tcp_server
import pysyncobj.transport
from isal import isal_zlib
from pysyncobj.poller import POLL_EVENT_TYPE
from pysyncobj.tcp_connection import CONNECTION_STATE
from pysyncobj.transport import TCPTransport

from engine.core.system.socket_owner import peer_uid
from engine.raft.pysync.library import log, now
from engine.raft.pysync.messages import well_formed
from engine.raft.pysync.seal import Session

FRAME_BYTES_MAX = 64 << 20
STRANGER_BYTES_MAX = 4096
READ_BYTES_MAX = 4 << 20  # per event, so that one peer cannot starve the others
RANDOM_BYTES = 32  # each side of an encrypted link sends these first
COMPRESS_FROM = 1024
# The type stub wrongly declares this class as an instance.
_DECOMPRESSION_ERROR: Final = cast("type[Exception]", isal_zlib.error)
HANDSHAKE_TIMEOUT_FACTOR = 4  # handshake timeout, in connection timeouts
STRANGERS_MAX, ADDRESS_CHARS_MAX = 16, 260
STRANGER_S = 30.0  # how long an unknown node is remembered after its last connection
_LENGTH = struct.Struct("<I")
_ALL_EVENTS: Final = POLL_EVENT_TYPE.READ | POLL_EVENT_TYPE.WRITE | POLL_EVENT_TYPE.ERROR
_WOULD_BLOCK: Final = (errno.EAGAIN, errno.EWOULDBLOCK)


def pack(message: Any) -> bytes:
    """Encode a Raft message, compressing it if it is large and not a snapshot chunk."""
    raw = msgspec.msgpack.encode(message)
    shipped = isinstance(message, dict) and message.get("serialized")
    if len(raw) < COMPRESS_FROM or shipped:
        return b"\x00" + raw
    return b"\x01" + isal_zlib.compress(raw, 1)


def unpack(data: bytes) -> Any:
    """Decode a Raft message that `pack` encoded.

    Raises:
        ValueError: the data is invalid, or decompresses to more than the frame size limit.
    """
    try:
        if data[:1] == b"\x01":
            inflate = isal_zlib.decompressobj()
            raw = inflate.decompress(data[1:], FRAME_BYTES_MAX)
            if not inflate.eof:
                raise ValueError("a Raft message frame decompresses to more than the size limit")
        else:
            raw = data[1:]
        return msgspec.msgpack.decode(raw)
    except (_DECOMPRESSION_ERROR, msgspec.DecodeError, UnicodeDecodeError) as error:
        raise ValueError(f"cannot decode a Raft message frame: {error}") from error


class Connection(pysyncobj.tcp_connection.TcpConnection):  # type: ignore[misc]  # untyped library
    """One TCP link between Raft peers, with size limits, encryption and zero-copy buffers.

    Attributes:
        peer_uids: the local users from whom it accepts messages, or None for any.
    """

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self.is_outgoing = False
        self.peer_uids: frozenset[int] | None = None
        self._secret_index = 0
        self._reset()
        super().__init__(*args, **kwargs)

    def _reset(self) -> None:
        self._out: collections.deque[memoryview] = collections.deque()
        self._out_bytes = 0
        self._in = bytearray()
        self._proven = self._has_checked_user = False
        self._session: Session | None = None

    def connect(self, host: str, port: int) -> bool:
        """Dial a peer, starting with empty buffers and a new encryption session."""
        self._reset()
        self.is_outgoing = True
        return bool(super().connect(host, port))

    def disconnect(self) -> None:
        """Close the link and discard all buffered data."""
        if self.is_outgoing and self._session is not None and not self._proven:
            self._secret_index += 1  # the peer may know another of our secrets, so try the next
        self._reset()
        super().disconnect()

    def getSendBufferSize(self) -> int:  # noqa: N802  # the library's name
        """Return the number of bytes waiting to be sent."""
        return self._out_bytes

    def _seal(self) -> Session | None:
        if self.encryptor and self._session is None:
            self._session = self.encryptor.session(
                dialled=self.is_outgoing, turn=self._secret_index
            )
        return self._session

    def send(self, message: Any) -> None:
        """Queue a message and send as much as the socket accepts now."""
        if self.state == CONNECTION_STATE.DISCONNECTED:
            return
        data = pack(message)
        session = self._seal()
        if session is not None:
            data = session.seal(data, mine=self.recvRandKey, theirs=self.sendRandKey)
        self._out.append(memoryview(_LENGTH.pack(len(data)) + data))
        self._out_bytes += _LENGTH.size + len(data)
        self._TcpConnection__trySendBuffer()
        if self._out and self.fileno() is not None:
            self._TcpConnection__poller.subscribe(
                self.fileno(), self._TcpConnection__processConnection, _ALL_EVENTS
            )

    def _TcpConnection__processSend(self) -> bool:  # noqa: N802  # the library's name
        # The library only checks whether its own buffer is empty.
        self._TcpConnection__writeBuffer = b"x" if self._out else b""
        if not self._out:
            return False
        try:
            sent = self._TcpConnection__socket.send(self._out[0])
        except OSError as error:
            if error.errno not in _WOULD_BLOCK:
                self.disconnect()
            return False
        self._out_bytes -= sent
        if sent == len(self._out[0]):
            self._out.popleft()
        else:
            self._out[0] = self._out[0][sent:]
        self._TcpConnection__writeBuffer = b"x" if self._out else b""
        return True

    def _TcpConnection__tryReadBuffer(self) -> None:  # noqa: N802  # the library's name
        received = 0
        while received < READ_BYTES_MAX:
            try:
                piece = self._TcpConnection__socket.recv(1 << 18)
            except OSError as error:
                if error.errno not in _WOULD_BLOCK:
                    self.disconnect()
                    return
                break
            if not piece:
                self.disconnect()
                return
            self._in += piece
            received += len(piece)
        self._TcpConnection__lastReadTime = pysyncobj.tcp_connection.monotonicTime()

    def _TcpConnection__processParseMessage(self) -> Any:  # noqa: N802  # the library's name
        if len(self._in) < _LENGTH.size:
            return None
        if problem := self._check_user():
            return self._refuse(problem)
        (size,) = _LENGTH.unpack_from(self._in)
        if size > (FRAME_BYTES_MAX if self._proven else STRANGER_BYTES_MAX):
            return self._refuse("frame too long")
        if len(self._in) < _LENGTH.size + size:
            return None
        data = bytes(self._in[_LENGTH.size : _LENGTH.size + size])
        del self._in[: _LENGTH.size + size]
        try:
            session = self._seal()
            if session is not None:
                data = session.open(data, mine=self.recvRandKey, theirs=self.sendRandKey)
            message = unpack(data)
        except ValueError as error:
            if self.encryptor and not self._proven:
                self.encryptor.rejected_at.append(now())
            return self._refuse(str(error))
        if message is None:
            return self._refuse("empty message")
        return message

    def _check_user(self) -> str:
        """Return why the peer's user is refused, if it is.

        This waits for the first message, because a socket has no user until it is accepted. Until
        then, a peer receives nothing from the log.
        """
        if self.peer_uids is None or self._has_checked_user:
            return ""
        uid = peer_uid(self._TcpConnection__socket)
        if uid in self.peer_uids:
            self._has_checked_user = True
            return ""
        user = "an unidentified user" if uid is None else f"another user (uid {uid})"
        return (
            f"the peer belongs to {user}; set cluster.raft.secret on all nodes, or add the user to "
            "auth.trusted_users"
        )

    @property
    def proven(self) -> bool:
        """Whether the peer has identified itself."""
        return self._proven

    def is_dial_timed_out(self) -> bool:
        """Return whether connecting to the peer has timed out.

        A connected but busy peer is given longer.
        """
        if self._proven or self.state == CONNECTION_STATE.DISCONNECTED:
            return False
        factor = 1 if self.state == CONNECTION_STATE.CONNECTING else HANDSHAKE_TIMEOUT_FACTOR
        return bool(
            now() - self._TcpConnection__lastReadTime > factor * self._TcpConnection__timeout
        )

    def trust(self) -> None:
        """Mark the peer as authenticated, which allows it to send large frames."""
        self._proven = True
        if self.state == CONNECTION_STATE.CONNECTING:  # the library sets this after its callback
            self._TcpConnection__state = CONNECTION_STATE.CONNECTED

    def _refuse(self, reason: str) -> None:
        log.warning("peer link dropped: %s", reason)
        self.disconnect()


class Server(pysyncobj.tcp_server.TcpServer):  # type: ignore[misc]  # untyped library
    """A TCP listener that survives running out of file descriptors."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self._spare: int | None = os.open(os.devnull, os.O_RDONLY | os.O_CLOEXEC)
        super().__init__(*args, **kwargs)

    def bind(self) -> None:
        """Start listening. Close the socket on failure, since the library's retry would leak it."""
        try:
            super().bind()
        except OSError:
            if self._TcpServer__socket is not None:
                self._TcpServer__socket.close()
            raise

    def unbind(self) -> None:
        """Close the listener and its spare descriptor."""
        super().unbind()
        if self._spare is not None:
            os.close(self._spare)
            self._spare = None

    def _TcpServer__onNewConnection(self, _descr: int, event: int) -> None:  # noqa: N802  # the library's name
        if not event & POLL_EVENT_TYPE.READ:
            return
        try:
            sock, _ = self._TcpServer__socket.accept()
        except OSError as error:
            if error.errno in (errno.EMFILE, errno.ENFILE):
                self._reject_connection()
            return
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sock.setblocking(False)
        connection = Connection(
            poller=self._TcpServer__poller,
            socket=sock,
            timeout=self._TcpServer__connectionTimeout,
        )
        self._TcpServer__onNewConnectionCallback(connection)

    def _reject_connection(self) -> None:
        """Accept and close one connection using the spare descriptor, so the poller cannot spin."""
        log.warning("no file descriptors left: rejected a peer's connection")
        if self._spare is None:
            return
        os.close(self._spare)
        self._spare = None
        try:
            sock, _ = self._TcpServer__socket.accept()
            sock.close()
        except OSError:
            log.warning("no file descriptor available even to reject the connection")
        try:
            self._spare = os.open(os.devnull, os.O_RDONLY | os.O_CLOEXEC)
        except OSError:
            self._spare = None


class PeerTransport(TCPTransport):  # type: ignore[misc]  # untyped library
    """A TCP transport that connects only the Raft peers that were added to it.

    Attributes:
        unknown_nodes: unknown nodes that claimed to be members, with the time of their last
            connection.

    Args:
        peer_uids: the local users who may run a peer, or None for any.
    """

    def __init__(self, *args: Any, peer_uids: frozenset[int] | None, **kwargs: Any) -> None:
        self._peer_uids = peer_uids
        self.unknown_nodes: dict[str, float] = {}
        self._responders: dict[Any, Any] = {}
        """For each peer whose DNS name is out of date, the member found at its address."""
        super().__init__(*args, **kwargs)

    def queued_bytes(self, node: Any) -> int:
        """Return the number of bytes queued on the link to `node`."""
        connection = self._connections.get(node)
        return connection.getSendBufferSize() if connection is not None else 0

    def send(self, node: Any, message: Any) -> bool:
        """Send a message to a connected and authenticated peer; otherwise drop it."""
        connection = self._connections.get(node)
        if connection is None or not connection.proven:
            return False
        return bool(super().send(node, message | {"from": self._selfNode.id}))

    def _connectIfNecessarySingle(self, node: Any) -> bool:  # noqa: N802  # the library's name
        connection = self._connections.get(node)
        if connection is not None and connection.is_dial_timed_out():
            connection.disconnect()
        if self._points_to_another_member(node):
            return False
        return bool(super()._connectIfNecessarySingle(node))

    def _points_to_another_member(self, node: Any) -> bool:
        """Return whether a peer's name still resolves to another member that responded for it.

        A member keeps one connection per caller. Dialing it under a second name would replace the
        good connection on every retry, and the two could never elect a leader.
        """
        responder = self._responders.get(node)
        if responder is None:
            return False
        last_attempt = self._lastConnectAttempt.get(node, 0.0)
        attempt = pysyncobj.transport.monotonicTime()
        if attempt - last_attempt < self._syncObj.conf.connectionRetryTime:
            return True
        if node.ip == responder.ip:
            self._lastConnectAttempt[node] = attempt
            return True
        del self._responders[node]
        return False

    def _onNewIncomingConnection(self, conn: Connection) -> None:  # noqa: N802  # the library's name
        conn.peer_uids = self._peer_uids
        super()._onNewIncomingConnection(conn)

    def _onOutgoingConnected(self, conn: Connection) -> None:  # noqa: N802  # the library's name
        conn.peer_uids = self._peer_uids
        super()._onOutgoingConnected(conn)

    def _onIncomingMessageReceived(self, conn: Any, message: Any) -> None:  # noqa: N802  # the library's name
        if self._syncObj.encryptor and not conn.sendRandKey:
            if not isinstance(message, bytes) or len(message) != RANDOM_BYTES:
                conn.disconnect()
                return
            super()._onIncomingMessageReceived(conn, message)
            return
        if not isinstance(message, str) or not _is_address(message):
            conn.disconnect()  # reject observers and admins
            return
        node = self._nodeAddrToNode.get(message)
        if node is None:
            self._note_stranger(message)
        if node is None or self._shouldConnect(node):
            self._on_visitor(conn)
            return
        old = self._connections.get(node)
        conn.trust()
        if old is not None and old is not conn:
            old.disconnect()
        super()._onIncomingMessageReceived(conn, message)

    def _on_visitor(self, connection: Connection) -> None:
        """Handle a connection from an unknown node, or from one that this node dials."""
        connection.disconnect()

    def recent_strangers(self) -> list[str]:
        """Return the unknown nodes that recently claimed to be members of the cluster."""
        if not self.unknown_nodes:
            return []
        current_time = now()
        self.unknown_nodes = {
            address: seen_at
            for address, seen_at in self.unknown_nodes.items()
            if current_time - seen_at < STRANGER_S and address not in self._nodeAddrToNode
        }
        return sorted(self.unknown_nodes)

    def _note_stranger(self, name: str) -> None:
        """Record a node that knows the secret but is not a peer, so some peer list is outdated."""
        recent = self.recent_strangers()
        if name not in recent and len(recent) < STRANGERS_MAX:
            log.warning("%s connected, but is not known as a member", name)
        if name in recent or len(recent) < STRANGERS_MAX:
            self.unknown_nodes[name] = now()

    def _onNodeConnected(self, node: Any) -> None:  # noqa: N802  # the library's name
        connection = self._connections.get(node)
        if connection is not None:
            connection.trust()
        super()._onNodeConnected(node)

    def _onMessageReceived(self, node: Any, message: Any) -> None:  # noqa: N802  # the library's name
        connection = self._connections.get(node)
        if not well_formed(message):
            log.warning("ill-formed message from %s: link dropped", node)
            if connection is not None:
                connection.disconnect()
            return
        sender = message.pop("from", node.id)  # older releases do not send it
        if sender != node.id:
            log.warning("another node answers at the address of %s: link dropped", node)
            if isinstance(sender, str) and (responder := self._nodeAddrToNode.get(sender)):
                self._responders[node] = responder
                self._responders.pop(responder, None)
            if connection is not None:
                connection.disconnect()
            return
        super()._onMessageReceived(node, message)

    def _onOutgoingMessageReceived(self, conn: Any, message: Any) -> None:  # noqa: N802  # the library's name
        if not isinstance(message, bytes) or len(message) != RANDOM_BYTES:
            conn.disconnect()
            return
        super()._onOutgoingMessageReceived(conn, message)


def _is_address(text: str) -> bool:
    host, _, port = text.rpartition(":")
    return bool(host) and port.isdigit() and text.isprintable() and len(text) <= ADDRESS_CHARS_MAX


# The library refers to these classes by name, in both modules.
pysyncobj.transport.TcpConnection = Connection
pysyncobj.tcp_server.TcpConnection = Connection
pysyncobj.transport.TcpServer = Server
