"""Tests that former members count neither as peers nor for the log format level."""

from __future__ import annotations

from contextlib import nullcontext

from app.node.peers import Peers
from engine.core.version import LEVEL
from engine.state.messages.cluster import NodeRegistered
from engine.state.state import State
from engine.state.view import View
from engine.state.view.cluster import Roster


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
