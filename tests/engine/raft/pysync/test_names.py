"""Peers that are known by name: they move, and whoever tells where they are may be away."""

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
"""As the kernel's table has them."""


def test_a_peer_that_comes_back_at_another_address_is_found(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    known = {"a.test": "127.0.0.1", "b.test": "127.0.0.2"}
    monkeypatch.setattr(resolver, "look_up", known.__getitem__)
    a, b = (f"{name}:{port}" for name, port in zip(known, free_ports(2), strict=True))
    first, second = (
        Member(tmp_path / own, own, (other,), secret=SECRET) for own, other in ((a, b), (b, a))
    )
    leader([first, second]).call(b"one")
    stop([first])  # whom b.test dials

    known["a.test"] = "127.0.0.3"
    first = Member(tmp_path / a, a, (b,), secret=SECRET)

    leader([first, second]).call(b"two")
    until(lambda: first.machine.commands() == second.machine.commands() == [b"one", b"two"])
    stop([first, second])


@pytest.mark.parametrize("taken", [False, True])
def test_a_dial_that_nobody_answers_does_not_hold_the_link(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, taken: bool
) -> None:
    known = {"a.test": "127.0.0.2", "b.test": "127.0.0.1"}
    monkeypatch.setattr(resolver, "look_up", known.__getitem__)
    a, b = (f"{name}:{port}" for name, port in zip(known, free_ports(2), strict=True))
    gone = ("127.0.0.2", int(a.rpartition(":")[2]))
    with socket.socket() as silent, socket.socket() as first, socket.socket() as next_:
        silent.bind(gone)
        silent.check_silence(0)
        for caller in () if taken else (first, next_):
            caller.setblocking(False)
            caller.connect_ex(gone)  # then the queue is full: whoever calls now hears nothing
        hasty = {"heartbeat_timeout_us": 250_000, "election_timeout_us": 500_000}
        second = Member(tmp_path / b, b, (a,), secret=SECRET, **hasty)
        until(lambda: _calls(gone, ESTABLISHED if taken else SYN_SENT))
        known["a.test"] = "127.0.0.1"
        member = Member(tmp_path / a, a, (b,), secret=SECRET)
        leader([member, second])
        stop([member, second])


def test_a_name_that_points_to_another_member_does_not_disturb_that_member(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    known = {"a.test": "127.0.0.2", "b.test": "127.0.0.2", "c.test": "127.0.0.3"}
    dials: Counter[str] = Counter()

    def look_up(host: str) -> str:
        dials[host] += 1
        if host == "a.test" and dials["b.test"] < 5:
            raise OSError("unknown")
        return known[host]

    monkeypatch.setattr(resolver, "look_up", look_up)
    (port,) = free_ports(1)
    a, b, c = (f"{name}:{port}" for name in known)
    monkeypatch.setattr(
        node, "resolve_bind_address", lambda own: f"{known[own.partition(':')[0]]}:{port}"
    )
    members = [Member(tmp_path / a, a, (b, c), secret=SECRET)]
    members.append(Member(tmp_path / c, c, (a, b), secret=SECRET))
    last = members[1].node  # dials both others, and finds a.test at either address
    until(lambda: "another node answers" in caplog.text)
    leader(members)
    until(lambda: [peer.connected for peer in last.status().peers] == [True, False])

    lookups, dropped = dials["b.test"], caplog.text.count("another node answers")
    until(lambda: dials["b.test"] > lookups + 3)
    assert caplog.text.count("another node answers") == dropped

    known["b.test"] = "127.0.0.4"
    members.append(Member(tmp_path / b, b, (a, c), secret=SECRET))
    until(lambda: [peer.connected for peer in last.status().peers] == [True, True])
    stop(members)


def _calls(address: tuple[str, int], state: str) -> bool:
    """Whether somebody has a connection of this state to there."""
    packed = bytes(reversed(socket.inet_aton(address[0]))).hex().upper()
    rows = Path("/proc/self/net/tcp").read_text().splitlines()
    return any(f"{packed}:{address[1]:04X} {state}" in row for row in rows)


def test_a_name_server_that_is_silent_holds_nobody(monkeypatch: pytest.MonkeyPatch) -> None:
    answers = threading.Event()
    found = resolver.PeerResolver()
    monkeypatch.setattr(resolver, "look_up", lambda _: "10.0.0.1")
    until(lambda: found.resolve("peer"))

    def silent(_host: str) -> str:
        answers.wait()
        return "10.0.0.2"

    monkeypatch.setattr(resolver, "look_up", silent)
    assert found.resolve("peer") == "10.0.0.1"
    answers.set()
    until(lambda: found.resolve("peer") == "10.0.0.2")


def test_an_address_needs_no_name_server(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(resolver, "look_up")
    assert resolver.PeerResolver().resolve("127.0.0.1") == "127.0.0.1"
    assert resolver.PeerResolver().resolve("[::1]") == "::1"


def test_a_name_that_nobody_knows_is_asked_for_again(monkeypatch: pytest.MonkeyPatch) -> None:
    known: dict[str, str] = {}

    def look_up(host: str) -> str:
        if host not in known:
            raise OSError("unknown")
        return known[host]

    monkeypatch.setattr(resolver, "look_up", look_up)
    found = resolver.PeerResolver()
    assert found.resolve("peer") is None
    known["peer"] = "10.0.0.1"
    until(lambda: found.resolve("peer") == "10.0.0.1")
