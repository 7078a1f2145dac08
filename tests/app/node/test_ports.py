"""Which ports a node takes where nobody chose any."""

from __future__ import annotations

import socket

from app.node.ports import free_ports, listen_error
from tests.kit.cluster import free_ports as unused


def test_the_usual_port_is_taken_while_it_is_free_and_passed_over_else() -> None:
    (port,) = unused(1)
    usual = f"127.0.0.1:{port}"
    assert free_ports(usual) == [usual]
    with socket.create_server(("127.0.0.1", port)):
        (chosen,) = free_ports(usual)
        assert not listen_error(chosen)
        assert chosen != usual


def test_the_ports_of_a_cluster_are_neighbours() -> None:
    (port,) = unused(1)
    with socket.create_server(("127.0.0.1", port + 1)):
        found = [int(one.rpartition(":")[2]) for one in free_ports(f"127.0.0.1:{port}", 3)]
    assert found == list(range(found[0], found[0] + 3))
    assert found[0] > port + 1
