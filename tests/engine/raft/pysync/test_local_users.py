"""Without a secret, a node has Raft links only with its own user, root and trusted users."""

import os
import socket
import struct

import pytest

from engine.raft.pysync.messages import hello_message
from engine.raft.pysync.wire import pack, unpack
from tests.engine.raft.pysync.group import Member, free_addresses, until
from tests.kit.cluster import PATIENCE_S
from tests.kit.programs import require_root

pytestmark = pytest.mark.external

OTHER_UID = 65534
SETTINGS = pytest.mark.parametrize(
    ("settings", "is_admitted"),
    [({}, False), ({"trusted_uids": (OTHER_UID,)}, True), ({"trusts_everyone": True}, True)],
)


def of_other_user(link):
    require_root()
    os.fchown(link.fileno(), OTHER_UID, -1)
    link.settimeout(PATIENCE_S)
    return link


def endpoint(address):
    return "127.0.0.1", int(address.rpartition(":")[2])


def send(link, message):
    data = pack(message)
    link.sendall(struct.pack("<I", len(data)) + data)


def receive(link):
    """Return the next message, or None if the node has closed the connection."""
    try:
        length = link.recv(4, socket.MSG_WAITALL)
    except ConnectionResetError:
        return None
    return unpack(link.recv(*struct.unpack("<I", length), socket.MSG_WAITALL)) if length else None


@SETTINGS
def test_another_user_who_connects_gets_a_link_only_if_trusted(tmp_path, settings, is_admitted):
    own, peer = sorted(free_addresses(2))  # the higher address opens the link
    Member(tmp_path, own, (peer,), **settings)
    with of_other_user(socket.socket()) as link:
        until(lambda: link.connect_ex(endpoint(own)) == 0)
        send(link, peer)
        assert (receive(link) is not None) == is_admitted


@SETTINGS
def test_another_user_on_a_peers_port_is_heard_only_if_trusted(
    tmp_path, caplog, settings, is_admitted
):
    peer, own = sorted(free_addresses(2))
    with of_other_user(socket.create_server(endpoint(peer))) as listener:
        heard = Member(tmp_path, own, (peer,), **settings).node._replica.heard
        with of_other_user(listener.accept()[0]) as link:
            assert receive(link) == own
            hello = receive(link)["hello"]
            send(link, hello_message(hello | {"address": peer, "name": peer}))
            until(lambda: peer in heard or "auth.trusted_users" in caplog.text)
    assert (peer in heard) == is_admitted
