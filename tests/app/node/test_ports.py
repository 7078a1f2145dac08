"""Tests for choosing ports when none are configured."""

from __future__ import annotations

import socket

from app.node.ports import free_ports, listen_error
from tests.kit.cluster import free_ports as unused


def test_default_port_is_used_only_if_free() -> None:
    (port,) = unused(1)
    usual = f"127.0.0.1:{port}"
    assert free_ports(usual) == [usual]
    with socket.create_server(("127.0.0.1", port)):
        (chosen,) = free_ports(usual)
        assert not listen_error(chosen)
        assert chosen != usual


def test_cluster_ports_are_consecutive() -> None:
    (port,) = unused(1)
    with socket.create_server(("127.0.0.1", port + 1)):
        ports = [int(address.rpartition(":")[2]) for address in free_ports(f"127.0.0.1:{port}", 3)]
    assert ports == list(range(ports[0], ports[0] + 3))
    assert ports[0] > port + 1
