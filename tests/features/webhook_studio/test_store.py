"""Tests for the capture store: retention limits and recovery from a corrupt file."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from app.features.webhook_studio import store as stores
from app.features.webhook_studio.capture import Capture
from app.features.webhook_studio.store import BinRetention, CaptureStore
from engine.core.clock import SystemClock
from tests.kit.cluster import wait_for


class Bench:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.limits: dict[str, BinRetention] | None = None
        self.open()

    def open(self) -> None:
        self.store = CaptureStore(self.folder, "n", SystemClock(), lambda: self.limits)
        self.store.start()

    def again(self) -> None:
        self.store.stop()
        self.open()

    def put(self, bin_: str, *bodies: bytes) -> list[int]:
        """Store one capture per body and return their IDs."""
        futures = [
            self.store.put(Capture(at_us=0, node="n", bin=bin_, head=b"GET / HTTP/1.1", body=body))
            for body in bodies
        ]
        return [future.result(30).at_us for future in futures]

    def ids(self, bin_: str) -> list[int]:
        return [capture.at_us for capture in self.store.latest(bin_, 100)][::-1]


@pytest.fixture
def bench(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Bench]:
    monkeypatch.setattr(stores, "PRUNE_INTERVAL_US", 10_000)
    bench = Bench(tmp_path / "captures")
    yield bench
    bench.store.stop()


def test_the_oldest_captures_are_pruned_first(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    bodies = [b"x"] * 5
    few, old, gone, large = (bench.put(name, *bodies) for name in ("few", "old", "gone", "large"))
    assert bench.ids("gone") == gone
    bench.limits = {
        "few": BinRetention(2, 0),
        "old": BinRetention(9, old[3]),
        "large": BinRetention(9, 0),
    }
    monkeypatch.setattr(stores, "BIN_BYTES_MAX", 3 * len(b"GET / HTTP/1.1x"))
    bench.again()
    bench.store.stop()
    assert bench.ids("few") == few[3:]
    assert bench.ids("old") == old[3:]
    assert bench.ids("gone") == []
    assert bench.ids("large") == large[2:]


def test_nothing_is_pruned_while_the_list_of_bins_is_unknown(bench: Bench) -> None:
    ids = bench.put("a", b"1", b"2")
    bench.again()
    assert bench.put("a", b"3")[0] > ids[1]
    assert bench.ids("a")[:2] == ids


def test_a_corrupt_file_is_quarantined(bench: Bench) -> None:
    bench.put("a", b"1")
    bench.store.stop()
    file = bench.folder / stores.FILE
    file.write_bytes(b"no database " * 1000)
    bench.open()
    (later,) = bench.put("a", b"2")
    assert bench.ids("a") == [later]
    assert file.with_suffix(".damaged").exists()


def test_captures_are_refused_while_the_writer_fails_and_stored_after_that(bench: Bench) -> None:
    bench.folder.write_text("a file is in the way")
    with pytest.raises(stores.CaptureNotStored):
        bench.put("a", b"1")
    bench.folder.unlink()

    def stored() -> list[int]:
        with suppress(stores.CaptureNotStored):
            return bench.put("a", b"2")
        return []

    assert wait_for(stored) == bench.ids("a")
