"""Tests that neither former members nor the programs of other local users count as peers."""

from __future__ import annotations

import os
from contextlib import nullcontext

import httpx
import pytest

from app.node.peers import Peers, request_peer
from engine.core.version import LEVEL
from engine.state.messages.cluster import NodeRegistered
from engine.state.state import State
from engine.state.view import View
from engine.state.view.cluster import Roster
from tests.kit.cluster import target


def test_only_configured_members_count():
    state = State()
    for name, level in {"own": LEVEL, "peer": LEVEL, "former": 2}.items():
        state.nodes[name] = NodeRegistered(
            node=name, raft_address=f"{name}:7000", http_address=name, version="1", level=level
        )
    view = View(state, nullcontext())
    view.roster = Roster(("own:7000", "peer:7000"))
    assert view.level() == LEVEL
    assert Peers(view.members, "own:7000").urls() == ["http://peer"]
    view.roster = Roster(view.roster.voters, {"own:7000": "own", "peer:7000": "successor"})
    assert Peers(view.members, "own:7000").urls() == []


async def test_nothing_is_sent_to_another_user_at_the_port_of_a_peer():
    with target() as listener:
        address = listener.url.removeprefix("http://")
        peer = NodeRegistered(
            node="peer", raft_address="peer:7000", http_address=address, version="1", level=LEVEL
        )

        async def send(trusted_uid):
            url = Peers(list, "own:7000", uids=frozenset({trusted_uid})).url(peer)
            await request_peer(url, ["token"], "POST", "/logs", timeout_s=60, content=b"a log")

        with pytest.raises(httpx.ConnectError, match="belongs to another user"):
            await send(os.geteuid() + 1)
        assert not listener.arrivals
        await send(os.geteuid())
        assert len(listener.arrivals) == 1
