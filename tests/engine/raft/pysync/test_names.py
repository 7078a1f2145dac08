"""Raft peers addressed by host name, with changing addresses and DNS failures."""

from __future__ import annotations

import socket
import threading
from collections import Counter
from pathlib import Path

import pytest

from engine.raft.pysync import node, resolver
from tests.engine.raft.pysync.group import Member, leader, stop, until
from tests.kit.cluster import free_ports

SECRET = "thirty-two random characters !!!"
ESTABLISHED, SYN_SENT = "01", "02"
"""TCP state codes in `/proc/net/tcp`."""


def test_a_peer_that_comes_back_at_another_address_is_found(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    hosts = {"a.test": "127.0.0.1", "b.test": "127.0.0.2"}
    monkeypatch.setattr(resolver, "look_up", hosts.__getitem__)
    a, b = (f"{name}:{port}" for name, port in zip(hosts, free_ports(2), strict=True))
    first, second = (
        Member(tmp_path / address, address, (peer,), secret=SECRET)
        for address, peer in ((a, b), (b, a))
    )
    leader([first, second]).call(b"one")
    stop([first])  # the node that b.test dials

    hosts["a.test"] = "127.0.0.3"
    first = Member(tmp_path / a, a, (b,), secret=SECRET)

    leader([first, second]).call(b"two")
    until(lambda: first.machine.commands() == second.machine.commands() == [b"one", b"two"])
    stop([first, second])


@pytest.mark.parametrize("taken", [False, True])
def test_a_hanging_connection_attempt_does_not_block_the_link(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, taken: bool
) -> None:
    hosts = {"a.test": "127.0.0.2", "b.test": "127.0.0.1"}
    monkeypatch.setattr(resolver, "look_up", hosts.__getitem__)
    a, b = (f"{name}:{port}" for name, port in zip(hosts, free_ports(2), strict=True))
    old_address = ("127.0.0.2", int(a.rpartition(":")[2]))
    with socket.socket() as silent, socket.socket() as first, socket.socket() as next_:
        silent.bind(old_address)
        silent.listen(0)
        for caller in () if taken else (first, next_):
            caller.setblocking(False)
            caller.connect_ex(old_address)  # fills the backlog, so further connections hang
        hasty = {"heartbeat_timeout_us": 250_000, "election_timeout_us": 500_000}
        second = Member(tmp_path / b, b, (a,), secret=SECRET, **hasty)
        until(lambda: _has_connection(old_address, ESTABLISHED if taken else SYN_SENT))
        hosts["a.test"] = "127.0.0.1"
        member = Member(tmp_path / a, a, (b,), secret=SECRET)
        leader([member, second])
        stop([member, second])


def test_a_name_that_points_to_another_member_does_not_disturb_that_member(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    hosts = {"a.test": "127.0.0.2", "b.test": "127.0.0.2", "c.test": "127.0.0.3"}
    dials: Counter[str] = Counter()

    def look_up(host: str) -> str:
        dials[host] += 1
        if host == "a.test" and dials["b.test"] < 5:
            raise OSError("unknown")
        return hosts[host]

    monkeypatch.setattr(resolver, "look_up", look_up)
    (port,) = free_ports(1)
    a, b, c = (f"{name}:{port}" for name in hosts)
    monkeypatch.setattr(
        node, "resolve_bind_address", lambda address: f"{hosts[address.partition(':')[0]]}:{port}"
    )
    members = [Member(tmp_path / a, a, (b, c), secret=SECRET)]
    members.append(Member(tmp_path / c, c, (a, b), secret=SECRET))
    last = members[1].node  # dials both peers, and reaches a.test under either name
    until(lambda: "another node answers" in caplog.text)
    leader(members)
    until(lambda: [peer.connected for peer in last.status().peers] == [True, False])

    def stays_quiet() -> bool:
        lookups, dropped = dials["b.test"], caplog.text.count("another node answers")
        until(lambda: dials["b.test"] > lookups + 5)
        return caplog.text.count("another node answers") == dropped

    until(stays_quiet)  # a call that began before a.test resolved may still be answered

    hosts["b.test"] = "127.0.0.4"
    members.append(Member(tmp_path / b, b, (a, c), secret=SECRET))
    until(lambda: [peer.connected for peer in last.status().peers] == [True, True])
    stop(members)


def _has_connection(address: tuple[str, int], state: str) -> bool:
    """Return whether a TCP connection to `address` is in the given state."""
    packed = bytes(reversed(socket.inet_aton(address[0]))).hex().upper()
    rows = Path("/proc/self/net/tcp").read_text().splitlines()
    return any(f"{packed}:{address[1]:04X} {state}" in row for row in rows)


def test_a_hanging_dns_lookup_does_not_block_resolution(monkeypatch: pytest.MonkeyPatch) -> None:
    release = threading.Event()
    peer_resolver = resolver.PeerResolver()
    monkeypatch.setattr(resolver, "look_up", lambda _: "10.0.0.1")
    until(lambda: peer_resolver.resolve("peer"))

    def silent(_host: str) -> str:
        release.wait()
        return "10.0.0.2"

    monkeypatch.setattr(resolver, "look_up", silent)
    assert peer_resolver.resolve("peer") == "10.0.0.1"
    release.set()
    until(lambda: peer_resolver.resolve("peer") == "10.0.0.2")


def test_an_ip_address_needs_no_dns_lookup(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(resolver, "look_up")
    assert resolver.PeerResolver().resolve("127.0.0.1") == "127.0.0.1"
    assert resolver.PeerResolver().resolve("[::1]") == "::1"


def test_a_failed_lookup_is_retried(monkeypatch: pytest.MonkeyPatch) -> None:
    hosts: dict[str, str] = {}

    def look_up(host: str) -> str:
        if host not in hosts:
            raise OSError("unknown")
        return hosts[host]

    monkeypatch.setattr(resolver, "look_up", look_up)
    peer_resolver = resolver.PeerResolver()
    assert peer_resolver.resolve("peer") is None
    hosts["peer"] = "10.0.0.1"
    until(lambda: peer_resolver.resolve("peer") == "10.0.0.1")
