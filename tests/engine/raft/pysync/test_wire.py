"""Tests for the Raft transport: authentication, encryption, framing and the listener."""

from __future__ import annotations

import contextlib
import os
import pickle
import resource
import socket
import struct
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import msgspec
import pysyncobj.pickle
import pytest

from engine.raft.pysync import wire
from engine.raft.pysync.messages import well_formed
from engine.raft.pysync.seal import Sealer, Session
from engine.raft.pysync.wire import STRANGER_BYTES_MAX, pack, unpack
from tests.engine.raft.pysync.group import Member, free_addresses, group, leader, stop, until

SECRET = "thirty-two random characters !!!"


@pytest.fixture
def sealed(tmp_path: Path) -> Iterator[Member]:
    """One running node of a three-node group that has a secret. Its peers are down."""
    addresses = free_addresses(3)
    member = Member(tmp_path, addresses[0], tuple(addresses[1:]), secret=SECRET)
    until(lambda: _port_open(addresses[0]))
    yield member
    stop([member])


def _port_open(address: str) -> bool:
    host, _, port = address.rpartition(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


def _dial(address: str) -> socket.socket:
    host, _, port = address.rpartition(":")
    link = socket.create_connection((host, int(port)), timeout=10)
    link.settimeout(10)
    return link


def _hung_up(link: socket.socket) -> bool:
    """Return whether the node closed the connection without sending anything."""
    try:
        return link.recv(1) == b""
    except ConnectionResetError:
        return True
    finally:
        link.close()


def _frame(data: bytes) -> bytes:
    return struct.pack("<I", len(data)) + data


class _Bomb:
    def __reduce__(self) -> tuple[Any, tuple[str]]:
        return (os.system, ("touch /nonexistent/owned",))


def _stock_frames(address: str) -> list[bytes]:
    return [
        _frame(zlib.compress(pickle.dumps(_Bomb()))),
        _frame(zlib.compress(pickle.dumps("readonly"))),
        _frame(zlib.compress(pickle.dumps(["status"]))),
        _frame(pack("readonly")),
        _frame(pack(["add", "127.0.0.1:1"])),
        _frame(pack(address)),
        _frame(pack({"type": "apply_command", "command": b"\x00evil"})),
        _frame(os.urandom(100)),
    ]


def test_s1_s2_frames_from_a_peer_without_the_secret_are_not_decoded(
    sealed: Member, monkeypatch: pytest.MonkeyPatch
) -> None:
    decoded: list[bytes] = []
    monkeypatch.setattr(wire, "unpack", decoded.append)
    peer = sealed.node.config.peers[0]
    for frame in _stock_frames(peer):
        link = _dial(sealed.node.config.address)
        link.sendall(frame)
        assert _hung_up(link)
    assert decoded == []
    assert not sealed.fatal


def test_s1_s2_unknown_peers_are_rejected_on_loopback_without_a_secret(tmp_path: Path) -> None:
    (address,) = free_addresses(1)
    member = Member(tmp_path, address)
    member.must(b"mine")
    for frame in _stock_frames("127.0.0.1:1"):
        link = _dial(address)
        link.sendall(frame)
        assert _hung_up(link)
    member.must(b"mine too")
    assert member.machine.commands() == [b"mine", b"mine too"]
    stop([member])


def test_s1_unpickling_rejects_globals() -> None:
    assert pysyncobj.pickle.loads(pickle.dumps({"plain": [1, b"x"]})) == {"plain": [1, b"x"]}
    with pytest.raises(pickle.UnpicklingError, match="forbidden"):
        pysyncobj.pickle.loads(pickle.dumps(_Bomb()))


def test_s3_oversized_frame_from_an_unknown_peer_is_rejected_by_its_header(sealed: Member) -> None:
    link = _dial(sealed.node.config.address)
    link.sendall(struct.pack("<I", STRANGER_BYTES_MAX + 1))
    assert _hung_up(link)


def test_s3_decompression_bomb_is_rejected() -> None:
    with pytest.raises(ValueError, match="decompresses to more than"):
        unpack(b"\x01" + zlib.compress(bytes(wire.FRAME_BYTES_MAX + 1), 1))


def test_frames_use_standard_zlib_compression() -> None:
    message = {"type": "append_entries", "entries": [["x" * 2000, 1, 1]]}
    packed = pack(message)
    assert packed[:1] == b"\x01"
    assert msgspec.msgpack.decode(zlib.decompress(packed[1:])) == message
    assert unpack(b"\x01" + zlib.compress(msgspec.msgpack.encode(message), 1)) == message


def test_s4_the_listener_survives_a_shortage_of_descriptors(tmp_path: Path) -> None:
    (address,) = free_addresses(1)
    member = Member(tmp_path, address)
    member.must(b"x")
    until(lambda: _port_open(address))
    host, _, port = address.rpartition(":")
    links = [socket.socket() for _ in range(5)]
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    descriptors: list[int] = []
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, hard))
    try:
        # Another thread may free a descriptor, with which the node then accepts the link.
        for link in links:
            # uses them all up
            with pytest.raises(OSError, match="Too many open files"):  # noqa: PT012
                while True:
                    descriptors.append(os.open(os.devnull, os.O_RDONLY))
            link.settimeout(3)
            link.connect((host, int(port)))
            with contextlib.suppress(TimeoutError):
                assert _hung_up(link)
                break
        else:
            pytest.fail("the node turned no link away")
    finally:
        for link in links:
            link.close()
        for fd in descriptors:
            os.close(fd)
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
    later = _dial(address)
    later.sendall(_frame(b"nonsense"))
    assert _hung_up(later), "the listener must still take callers"
    member.must(b"y")
    stop([member])


def test_s5_nothing_is_sent_to_a_peer_before_the_handshake_completes(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(60)
        peer = f"127.0.0.1:{silent.getsockname()[1]}"
        own_address = free_addresses(1)[0].replace("127.0.0.1", "localhost")
        member = Member(tmp_path, own_address, (peer,), secret=SECRET)
        link, _ = silent.accept()  # "localhost" sorts last, so the member opens the connection
        node = member.node._replica
        until(lambda: node._prevote_term is not None, "it wants to be elected")
        stop([member])
        received = b""
        with link:
            while piece := link.recv(1 << 16):
                received += piece
    (size,) = struct.unpack_from("<I", received)
    assert len(received) == 4 + size, "the hello, and nothing behind it"


def test_member_with_a_different_secret_is_excluded(tmp_path: Path) -> None:
    addresses = free_addresses(3)
    insiders = [
        Member(tmp_path / a[-5:], a, tuple(b for b in addresses if b != a), secret=SECRET)
        for a in addresses[:2]
    ]
    outsider = Member(tmp_path / "out", addresses[2], tuple(addresses[:2]), secret=SECRET[::-1])
    leader(insiders).must(b"secret")
    until(lambda: all(m.machine.commands() == [b"secret"] for m in insiders))
    assert outsider.machine.log == []
    assert not any(p.connected for p in outsider.node.status().peers)
    stop([*insiders, outsider])


def test_secret_is_rotated_node_by_node_without_losing_the_majority(tmp_path: Path) -> None:
    new = SECRET[::-1]
    members = group(tmp_path, free_addresses(3), secret=SECRET)
    rounds = ({"secret": new, "previous_secret": SECRET}, {"secret": new})
    sent = []
    for secrets in rounds:
        for index in range(3):
            config = members[index].node.config
            stop([members[index]])
            remaining = [member for member in members if member is not members[index]]
            leader(remaining).must(b"%d" % len(sent))
            sent.append(b"%d" % len(sent))
            members[index] = Member(config.data_dir, config.address, config.peers, **secrets)
            until(lambda again=members[index]: again.machine.commands() == sent)
    stop(members)


def test_frames_are_encrypted_and_cannot_be_replayed() -> None:
    sealer = Sealer([SECRET])
    dialler, acceptor = sealer.session(dialled=True), sealer.session(dialled=False)
    a, b = os.urandom(32), os.urandom(32)
    assert acceptor.open(dialler.seal(a, mine=a, theirs=None), mine=None, theirs=None) == a
    assert dialler.open(acceptor.seal(b, mine=b, theirs=a), mine=a, theirs=None) == b
    frame = dialler.seal(b"command", mine=a, theirs=b)
    assert b"command" not in frame
    assert acceptor.open(frame, mine=b, theirs=a) == b"command"
    back = acceptor.seal(b"answer", mine=b, theirs=a)
    assert dialler.open(back, mine=a, theirs=b) == b"answer"
    for replayed in (frame, back):
        with pytest.raises(ValueError, match="failed authentication"):
            acceptor.open(replayed, mine=b, theirs=a)


def test_flipped_bit_fails_authentication() -> None:
    session = Session(SECRET.encode(), dialled=True)
    frame = bytearray(session.seal(b"x" * 32, mine=b"r" * 32, theirs=None))
    frame[-1] ^= 1
    with pytest.raises(ValueError, match="failed authentication"):
        Session(SECRET.encode(), dialled=False).open(bytes(frame), mine=None, theirs=None)


@pytest.mark.parametrize(
    "message",
    [
        None,
        [],
        {},
        {"type": ["append_entries"]},
        {"type": "unknown"},
        {"type": "pre_vote", "term": "9"},
        {"type": "append_entries", "term": 1, "commit_index": 1, "seq": 1},
        {
            "type": "append_entries",
            "term": 1,
            "commit_index": 1,
            "seq": 1,
            "t": 0.0,
            "prevLogIdx": 4,
            "prevLogTerm": 1,
            "entries": [[b"x", 6, 1]],
        },
        {"type": "apply_command", "command": "text"},
        {"type": "apply_command_response", "request_id": 1},
    ],
)
def test_malformed_message_is_detected(message: Any) -> None:
    assert not well_formed(message)


def test_a_message_survives_packing_whatever_its_length() -> None:
    for size in (0, 10, 5000, 200_000):
        message = {"type": "apply_command", "command": b"ab" * size}
        assert unpack(pack(message)) == message
        assert well_formed(msgspec.msgpack.decode(msgspec.msgpack.encode(message)))


def test_restarted_member_reconnects(tmp_path: Path) -> None:
    members = group(tmp_path, free_addresses(3), secret=SECRET)
    head = leader(members)
    head.must(b"x")
    other = next(m for m in members if m is not head)
    config = other.node.config
    stop([other])
    restarted = Member(config.data_dir, config.address, config.peers, secret=SECRET)
    head.must(b"y")
    until(lambda: restarted.machine.commands() == [b"x", b"y"])
    stop([m for m in members if m is not other] + [restarted])


def test_inet_ntop_keeps_its_standard_format() -> None:
    assert socket.inet_ntop(socket.AF_INET, bytes([127, 0, 0, 1])) == "127.0.0.1"


def test_a_listener_whose_port_is_taken_closes_its_socket() -> None:
    with socket.create_server(("127.0.0.1", 0)) as occupied:
        server = wire.Server(None, *occupied.getsockname(), onNewConnection=None)
        with pytest.raises(OSError, match="in use"):
            server.bind()
    assert server._TcpServer__socket.fileno() == -1
    server.unbind()
