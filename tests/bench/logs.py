"""Measures the disk space of many small logs, and the memory that their maintenance needs."""

import json
import re
import shutil
import sqlite3
import tempfile
import time
from contextlib import closing
from hashlib import md5
from pathlib import Path

import duckdb

from engine.core.clock import DAY_US, SystemClock
from engine.logs.archive import Archive
from engine.logs.frames import END, Stream, encode_text
from engine.logs.store import FOLDER
from tests.bench.load import wait_until_idle
from tests.bench.table import Row
from tests.kit.cluster import cluster, wait_for

PATIENCE_S = 1800
INDEX = f"{FOLDER}/archive/index.sqlite"
DAYS = 365
_REPORTS = """
INSERT INTO attempt_reports BY NAME
SELECT 1 AS raft_index, range AS raft_pos, 1 AS attempt,
    make_timestamp($until - $span // $count * ($count - range)) AS recorded_at,
    'exe_' || left(md5(range::VARCHAR), 20) AS execution_id
FROM range($count)
"""


def logs(count):
    """Measure two nodes that each have the logs and attempt reports of `count` runs in a year."""
    with tempfile.TemporaryDirectory() as name, cluster(Path(name), 2) as nodes:
        folder, node, now_us = Path(name), nodes.leader(), SystemClock().now_us() - DAY_US
        nodes.stop()
        for each in nodes.nodes:
            with duckdb.connect(each.data_dir / "history.duckdb") as db:
                db.execute(_REPORTS, {"until": now_us, "span": DAYS * DAY_US, "count": count})
        yield Row(f"{count:,} runs without logs", run_until(nodes, lambda _: True))

        stored = count + count // 100
        compressed = write_logs(folder, count, stored, now_us)
        size = (folder / INDEX).stat().st_size
        yield Row("one log", f"{size / stored:.0f} bytes, of which {compressed:.0f} are its file")
        for each in nodes.nodes:
            shutil.copytree(folder / FOLDER, each.data_dir / FOLDER)
        compared = "SELECT count(*) FROM notes WHERE name LIKE 'compared with %'"
        yield Row("retention and comparison", run_until(nodes, lambda n: query(n, compared)))
        assert query(node, "SELECT count(*) FROM entries") == count

        (folder / "limit.yaml").write_text(
            json.dumps({"history": {"logs": {"disk_max": size // 2}}})
        )
        for each in nodes.nodes:
            each.flags = ("--config", str(folder / "limit.yaml"))
        yield Row("deleting half", run_until(nodes, lambda n: "oldest logs deleted" in n.log()))


def write_logs(folder, with_run, count, until_us):
    """Fill an archive, whose oldest logs have lost their runs. Return the mean size of a log."""
    Archive((folder / INDEX).parent).set_note("created", 1)

    def entries():
        for number in range(with_run - count, with_run):
            content = encode_text(b"exported %d rows in 12 seconds\n" % number, 1, Stream.STDOUT)
            modified_us = until_us - DAYS * DAY_US // with_run * (with_run - number)
            name = f"exe_{md5(b'%d' % number).hexdigest()[:20]}.1"
            yield modified_us, name, len(content + END), content + END

    with closing(sqlite3.connect(folder / INDEX)) as db, db:
        db.executemany("INSERT INTO entries VALUES (?, ?, ?, ?)", entries())
        return db.execute("SELECT avg(size) FROM entries").fetchone()[0]


def query(node, sql):
    with closing(sqlite3.connect(node.data_dir / INDEX, timeout=60)) as db:
        return db.execute(sql).fetchone()[0]


def run_until(nodes, is_done):
    """Run the nodes until each is done and idle, and describe the peak memory of the larger."""
    started = time.monotonic()
    nodes.start()
    wait_for(lambda: all(map(is_done, nodes.nodes)), PATIENCE_S, what="the end of maintenance")
    seconds, peak_kib = time.monotonic() - started, 0
    for node in nodes.nodes:
        wait_until_idle(node)
        status = Path(f"/proc/{node.pid}/status").read_text()
        peak_kib = max(peak_kib, int(re.search(r"VmHWM:\s+(\d+)", status)[1]))
    nodes.stop()
    return f"{peak_kib / 1024:.0f} MiB, {seconds:.0f} s"
