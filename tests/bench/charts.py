"""Times the views of Explore over 90 days, beside their queries in plain DuckDB."""

import tempfile
from functools import partial
from pathlib import Path
from timeit import repeat

import duckdb
import orjson

from analytics.charts.period import Period
from analytics.charts.view_chart import view_chart
from engine.core.clock import DAY_US, SystemClock, rfc3339
from engine.history.sandbox.result_formats import encode
from engine.history.storage.views import VIEWS
from engine.model.run_view import RunView
from tests.bench.load import wait_until_idle
from tests.bench.synthetic_history import write_history
from tests.bench.table import Row
from tests.kit.cluster import cluster, job, wait_for

ZONE = "Europe/Berlin"
CHARTS = {
    "one job": {"jobs": ["job-7"]},
    "durations": {},
    "failures by job": {"measure": "failures", "by": "job"},
    "durations by job": {"by": "job"},
    "previous period": {"previous": True},
    "bars": {"kind": "bars"},
    "distribution": {"kind": "distribution"},
    "heatmap": {"kind": "heatmap"},
    "scatter": {"kind": "scatter", "against": "lateness"},
}


def charts(rows):
    """Measure on a history of `rows` runs of 200 jobs in one year."""
    with tempfile.TemporaryDirectory() as folder, cluster(Path(folder), 1) as nodes:
        node, now_us = nodes.leader(), SystemClock().now_us()
        documents = (job(f"job-{number}", node.url, enabled=False) for number in range(200))
        jobs = [node.request("POST", "/api/v1/jobs", json=document) for document in documents]
        node.stop()
        write_history(node.data_dir, jobs, rows, now_us)
        wait_for(node.start().healthy, 300, what="the node is back")
        wait_until_idle(node)  # it rebuilds its derived tables
        yield from measure(node, now_us)


def measure(node, now_us):
    with duckdb.connect() as db:
        for table in ("executions", "job_versions"):
            files = f"{node.data_dir}/export/{table}/*/*.parquet"
            db.read_parquet(files, hive_partitioning=True).create_view(table)
        for view in ("runs", "named_runs"):
            db.execute(f"CREATE VIEW {view} AS {VIEWS[view].definition}")
        for name, view in CHARTS.items():
            body = {"view": view, "since": rfc3339(now_us - 90 * DAY_US), "zone": ZONE}
            draw = partial(node.request, "POST", "/api/v1/explore/chart", json=body)
            drawn = draw()
            ours = fastest(draw)
            plain = sum(
                fastest(db.sql(sql).to_arrow_table) for sql in drawn_queries(db, node, view, now_us)
            )
            yield Row(
                f"{name}, {drawn['runs']:,} runs", f"{ours:.2f} s, {ours / plain:.1f}x DuckDB"
            )


def fastest(call):
    return min(repeat(call, number=1, repeat=3))


def drawn_queries(db, node, view, now_us):
    """Return the queries for a view's lines, bars and dots, without its summary and annotations."""
    queries = []

    def run(sql):
        if not sql.startswith("WITH points"):
            return []
        queries.append(sql)
        return orjson.loads(encode(db.sql(sql).to_arrow_table(), "json"))

    jobs = [
        node.request("GET", f"/api/v1/jobs/default/{name}")["id"] for name in view.get("jobs", ())
    ]
    view_chart(run, RunView(**view | {"jobs": jobs}), Period(now_us - 90 * DAY_US, now_us, ZONE))
    return queries[1:]
