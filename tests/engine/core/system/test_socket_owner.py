"""Tests for identifying the user at the other end of a real connection."""

import os
import select
import socket
import struct
from contextlib import contextmanager

import pytest

from engine.core.system import socket_owner
from engine.core.system.socket_owner import peer_uid


@pytest.fixture(autouse=True, params=["sock_diag", "proc"])
def source(request, monkeypatch):
    if request.param == "proc":
        monkeypatch.setattr(socket_owner, "_NETLINK_SOCK_DIAG", 999)  # no such protocol


@contextmanager
def connected(listen="127.0.0.1", connect="127.0.0.1"):
    if ":" in listen + connect and not socket.has_dualstack_ipv6():
        pytest.skip("needs IPv6")
    with socket.socket(socket.AF_INET6 if ":" in listen else socket.AF_INET) as listener:
        listener.bind((listen, 0))
        listener.listen()
        client = socket.create_connection((connect, listener.getsockname()[1]))
        with client, listener.accept()[0] as accepted:
            yield client, accepted


@pytest.mark.parametrize(
    ("listen", "connect"),
    [
        ("127.0.0.1", "127.0.0.1"),
        ("127.0.0.2", "127.0.0.2"),
        ("::1", "::1"),
        ("127.0.0.1", "::ffff:127.0.0.1"),
        ("::ffff:127.0.0.1", "127.0.0.1"),
    ],
)
def test_the_owner_of_an_open_connection_is_found(listen, connect):
    with connected(listen, connect) as (client, accepted):
        assert peer_uid(accepted) == os.geteuid()
        client.shutdown(socket.SHUT_WR)
        assert peer_uid(accepted) == os.geteuid()


def test_a_closed_socket_is_not_mistaken_for_root():
    with connected() as (client, accepted):
        client.close()
        assert accepted.recv(1) == b""
        assert peer_uid(accepted) is None


def test_a_reset_connection_has_no_owner():
    with connected() as (client, accepted):
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.close()
        select.select([accepted], [], [])
        assert peer_uid(accepted) is None


def test_a_listener_on_the_port_of_a_remote_peer_is_not_its_owner():
    with connected() as (_, accepted), socket.create_server(("127.0.0.1", 0)) as listener:

        class FromElsewhere:
            family, getsockname = accepted.family, accepted.getsockname
            getpeername = listener.getsockname

        assert peer_uid(FromElsewhere()) is None
