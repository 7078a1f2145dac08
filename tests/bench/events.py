"""Benchmark of event triggers on three nodes, with the leader killed halfway through."""

from __future__ import annotations

import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from tests.bench.table import Row
from tests.cluster.event_load import CountingTarget, counting_target, create_triggers, send
from tests.kit.cluster import Cluster, Node, cluster, wait_for


def events(rate: int, seconds: float, runs: int) -> Iterator[Row]:
    """Send `rate` mostly batched events per second, then `runs` that each start a run."""
    with (
        tempfile.TemporaryDirectory() as folder,
        counting_target() as sink,
        cluster(Path(folder), 3) as nodes,
    ):
        create_triggers(nodes, sink.url)
        yield from _mixed(nodes, sink, rate, seconds)
    with (
        tempfile.TemporaryDirectory() as folder,
        counting_target() as sink,
        cluster(Path(folder), 3) as nodes,
    ):
        create_triggers(nodes, sink.url)
        yield _one_run_per_event(nodes, sink, runs)


def _mixed(nodes: Cluster, sink: CountingTarget, rate: int, seconds: float) -> Iterator[Row]:
    killing = threading.Timer(seconds / 2, lambda: nodes.leader().kill())
    killing.start()
    sent = send(nodes, rate, seconds)
    killing.join()
    wait_for(lambda: len(sink.counts()) >= sent.total, 60, "all events")
    counts = sink.counts()
    name = f"{rate:,} events a second for {seconds:.0f} s, leader killed"
    twice = sum(times > 1 for times in counts.values())
    yield Row(
        f"{name}: runs / events lost / in two",
        f"{len(sink.runs):,} / {sent.total - len(counts)} / {twice}",
    )
    half, most = sent.waits[len(sent.waits) // 2], sent.waits[len(sent.waits) * 99 // 100]
    yield Row(
        f"{name}: taken after, p50 / p99 / longest",
        f"{half * 1e3:.0f} / {most * 1e3:.0f} / {sent.waits[-1] * 1e3:.0f} ms",
    )
    yield Row(f"{name}: memory of a node at most", f"{max(map(_peak_memory_mib, nodes.up()))} MiB")


def _one_run_per_event(nodes: Cluster, sink: CountingTarget, runs: int) -> Row:
    begun = time.monotonic()
    sent = send(nodes, runs, 1, ("paid",))
    wait_for(lambda: len(sink.runs) >= runs, 120, "all runs")
    took = time.monotonic() - begun
    assert len(sink.counts()) == len(sink.runs) == sent.total
    return Row(
        f"{runs:,} events at once, each of which starts a run: runs a second", f"{runs / took:,.0f}"
    )


def _peak_memory_mib(node: Node) -> int:
    """Return the peak resident memory of a node's process, in MiB."""
    status = Path(f"/proc/{node.pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) >> 10
