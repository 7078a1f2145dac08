"""Tests that a gap in the history closes the API, but not forever."""

from __future__ import annotations

import asyncio
from pathlib import Path
from types import SimpleNamespace

import pytest

from app.node import catch_up
from app.node.history_feed import HistoryFeed
from app.node.keyring import Keyring
from engine.core.clock import SystemClock
from engine.core.supervisor import Supervisor
from engine.history.store import History
from tests.kit.features.workers import wait_until


@pytest.mark.slow
async def test_a_gap_that_no_peer_fills_ends_in_an_alarm(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(catch_up, "HISTORY_POLL_S", 0.01)
    monkeypatch.setattr(catch_up, "STALL_US", 0)
    history = History(tmp_path, node="a", clock=SystemClock())
    raft = SimpleNamespace(has_caught_up=True, last_log_index=1, obstacle="", peers=("b",))
    node = SimpleNamespace(
        id="a",
        clock=SystemClock(),
        history=history,
        feed=HistoryFeed(history, peers=list),
        keyring=Keyring(tmp_path / "keys"),
        view=SimpleNamespace(applied_index=0, is_migrated=True),
        raft=SimpleNamespace(status=lambda: raft),
    )
    state = catch_up.CatchUp(node, Supervisor())
    history.start()
    task = asyncio.create_task(state.run())
    try:
        await wait_until(lambda: state.is_serving)
        node.view.applied_index = 9
        node.feed.gap(0, 9)
        assert not state.is_serving
        assert state.progress() == "copying the history, at entry 0 of 9"
        await wait_until(lambda: state.is_serving)
        assert "serves an incomplete history" in next(state.alarms()).message
        assert not state.is_complete
        raft.obstacle = "this node was removed"
        assert not state.is_serving
    finally:
        task.cancel()
        await asyncio.wait([task])
        node.feed.stop()
        history.stop()
