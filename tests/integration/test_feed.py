"""Tests that a node fills gaps in its history from a peer, over a real connection."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest

from app.node.history_feed import HistoryFeed
from engine.core.clock import SystemClock
from engine.history.store import History
from engine.raft.replica import Replica
from tests.engine.history.events import story
from tests.kit.cluster import wait_for
from tests.kit.history_hash import content_hash
from tests.kit.lazy_history import migrated

PIECE = 3


@pytest.fixture
def histories(tmp_path: Path) -> Iterator[tuple[History, History]]:
    pair = [
        History(migrated(tmp_path / n), node=n, clock=SystemClock(), export_every_s=0) for n in "ab"
    ]
    for history in pair:
        history.start()
    yield pair[0], pair[1]
    for history in pair:
        history.stop()


class Peer:
    """A peer that serves history in chunks and simulates the given failures."""

    def __init__(self, source: History, failures: list[str]):
        self.asked: list[int] = []

        class Handler(BaseHTTPRequestHandler):
            def do_GET(handler) -> None:  # noqa: N805  # the outer self is the peer
                query = parse_qs(urlsplit(handler.path).query)
                after, upto = int(query["after"][0]), int(query["upto"][0])
                self.asked.append(after)
                failure = failures.pop(0) if failures else ""
                body = source.export_range(after, upto, rows_max=PIECE)
                if failure == "damaged":
                    body = body[:-5] + b"xxxxx"
                handler.send_response(503 if failure == "unready" else 200)
                handler.send_header("Content-Length", str(len(body)))
                handler.end_headers()
                handler.wfile.write(body)

            def log_message(self, *_: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server.server_address[1]}"

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()


@pytest.mark.slow
@pytest.mark.parametrize("failures", [[], ["unready"], ["", "damaged", "", "unready"]])
def test_a_gap_is_filled_in_chunks_despite_failures(
    histories: tuple[History, History], failures: list[str]
) -> None:
    source, behind = histories
    for entry in story():
        source.project(entry)
    assert source.wait_for(12, 120)
    peer = Peer(source, failures)
    feed = HistoryFeed(behind, peers=lambda: [peer.url])
    for entry in story()[:2]:
        feed.on_committed(entry)
    feed.gap(2, 9)
    for entry in story()[9:]:
        feed.on_committed(entry)  # buffered until the gap is filled
    wait_for(lambda: not feed.is_filling_gap)
    assert behind.wait_for(12, 120)
    assert content_hash(behind, 12) == content_hash(source, 12)
    assert len(set(peer.asked)) > 1
    assert peer.asked == sorted(peer.asked), "it goes on where it stood"
    peer.close()


def test_a_gap_that_grows_during_filling_is_filled_to_its_new_end(
    histories: tuple[History, History],
) -> None:
    source, behind = histories
    for entry in story():
        source.project(entry)
    assert source.wait_for(12, 120)
    peer = Peer(source, ["unready"])
    feed = HistoryFeed(behind, peers=lambda: [peer.url])
    feed.gap(0, 4)
    feed.gap(0, 10)  # another snapshot arrives meanwhile
    for entry in story()[10:]:
        feed.on_committed(entry)
    assert behind.wait_for(12, 120)
    assert content_hash(behind, 12) == content_hash(source, 12)
    peer.close()


def test_a_snapshot_taken_during_gap_filling_records_the_end_of_the_gap() -> None:
    gaps: list[tuple[int, int]] = []
    peer = Replica(watermark=lambda: 40, on_gap=lambda *_: None)
    filling = Replica(watermark=lambda: 7, on_gap=lambda *gap: gaps.append(gap))
    filling.restore(peer.snapshot(), 40)
    restored = Replica(watermark=lambda: 7, on_gap=lambda *gap: gaps.append(gap))
    restored.restore(filling.snapshot(), 40)
    assert gaps == [(7, 40), (7, 40)]


def test_stop_waits_for_the_range_that_is_being_written(histories, monkeypatch):
    source, behind = histories
    for entry in story():
        source.project(entry)
    assert source.wait_for(12, 120)
    peer, import_range = Peer(source, []), behind.import_range
    feed = HistoryFeed(behind, peers=lambda: [peer.url])
    stopping = threading.Thread(target=feed.stop)
    was_waiting = []

    def import_while_stopping(data):
        if not was_waiting:
            stopping.start()
            stopping.join(0.2)
            was_waiting.append(stopping.is_alive())
        import_range(data)

    monkeypatch.setattr(behind, "import_range", import_while_stopping)
    feed.gap(0, 12)
    wait_for(lambda: was_waiting and not stopping.is_alive())
    peer.close()
    assert was_waiting == [True]
    assert behind.watermark > 0
