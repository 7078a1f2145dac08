"""Moving old attempts to cold storage in a three-node cluster."""

from __future__ import annotations

import re
import shutil
from pathlib import Path
from typing import Any

import duckdb
import pytest

from tests.cluster.job_load import start_jobs, stop_jobs
from tests.kit.certificates import Authority
from tests.kit.cluster import ROOT, Cluster, Node, cluster, target, wait_for
from tests.kit.servers import engines
from tests.kit.servers.ministack import KEY, SECRET, Ministack

pytestmark = [pytest.mark.cluster, pytest.mark.external]
REGION = "us-east-1"  # for any other, the server redirects ClickHouse to the real S3
TIMES = ("recorded_at", "scheduled_time", "started_at", "completed_at")


def test_every_node_still_shows_attempts_moved_to_cold_storage(tmp_path: Path) -> None:
    stack = Ministack(tmp_path, Authority(tmp_path / "tls").issue("aws")).start()
    stack.client("s3", REGION).create_bucket(Bucket="old")
    s3 = {"name": "s3", "url": f"http://127.0.0.1:{stack.port}", "scope": f"{REGION}/s3"}
    login = {"auth": "aws", "username": KEY, "password": SECRET}
    depot = {"name": "old", "connection": "s3", "place": "old/runs"}
    try:
        with target() as sink, cluster(tmp_path, 3) as nodes:
            start_jobs(nodes, sink.url, 1)
            wait_for(lambda: len(nodes.leader().executions()) > 2, what="some runs")
            stop_jobs(nodes, 1)
            wait_for(nodes.settled, what="the others at the same index")
            backdate_history(nodes)
            run = nodes.leader().executions()[0]["id"]
            before = detail(nodes.leader(), run)
            assert before[0]["steps"]
            nodes.leader().request("POST", "/api/v1/connections", json=s3 | login)
            nodes.leader().request("POST", "/api/v1/depots", json=depot)
            # An election may change which node uploads. The edit makes the others check at once.
            wait_for(lambda: any(map(has_moved, nodes.up())), what="the attempts in the depot")
            leader = nodes.leader()
            leader.request("PUT", "/api/v1/depots/old", json=depot | {"description": "look"})
            for node in nodes.up():
                wait_for(lambda node=node: has_moved(node), what=f"those of {node.name}")
                assert detail(node, run) == before
                assert node.status()["alarms"] == []
            totals = "SELECT count(*) FILTER (is_run), count(*) FILTER (is_failure) FROM runs"
            (expected,) = leader.request("POST", "/api/v1/sql", json={"sql": totals})["rows"]
            assert expected[0] > 2
            assert read_with_other_engines(stack, tmp_path) == [expected, expected]
    finally:
        stack.stop()


def backdate_history(nodes: Cluster) -> None:
    """Move all runs and attempts 40 days into the past."""
    nodes.stop()
    for node in nodes.nodes:
        with duckdb.connect(node.data_dir / "history.duckdb") as db:
            for table in ("executions", "attempts"):
                names = [name for name in TIMES if name in columns(db, table)]
                changes = ", ".join(f"{name} = {name} - INTERVAL 40 DAY" for name in names)
                db.execute(f"UPDATE {table} SET {changes}")
        shutil.rmtree(node.data_dir / "export")
    nodes.start()


def read_with_other_engines(stack: Ministack, folder: Path) -> Any:
    """Return the runs and failures that the manual's recipes count with chDB and PyIceberg."""
    manual = (ROOT / "docs/operations/scaling.md").read_text()
    clickhouse, _, iceberg = re.findall(r"```\w+\n(.*?)```", manual, re.DOTALL)
    url = f"http://127.0.0.1:{stack.port}"
    clickhouse = clickhouse.replace(
        "https://s3.example.com/company-history/chronos", f"{url}/old/runs"
    )
    clickhouse = clickhouse.replace("'KEY', 'SECRET'", f"'{KEY}', '{SECRET}'")
    objects = stack.client("s3", REGION).list_objects_v2(Bucket="old", Prefix="runs/executions/")
    access = {"endpoint": url, "access-key-id": KEY, "secret-access-key": SECRET, "region": REGION}
    program = f"""
import json
import chdb, pyarrow.fs
from pyiceberg.catalog.sql import SqlCatalog
options = {{f"s3.{{name}}": value for name, value in {access!r}.items()}}
catalog = SqlCatalog("local", uri="sqlite:///catalog.db", warehouse="s3://old/iceberg", **options)
catalog.create_namespace("chronos")
s3 = pyarrow.fs.S3FileSystem(
    endpoint_override={url!r}, access_key={KEY!r}, secret_key={SECRET!r}, region={REGION!r}
)
files = {[f"s3://old/{entry['Key']}" for entry in objects["Contents"]]!r}
{iceberg}
statuses = table.scan(row_filter="status != 'skipped'").to_arrow()["status"].to_pylist()
counted = [*map(int, str(chdb.query({clickhouse!r}, "CSV")).split(","))]
print(json.dumps([counted, [len(statuses), statuses.count("failed")]]))
"""
    return engines.run(program, folder)


def columns(db: duckdb.DuckDBPyConnection, table: str) -> list[str]:
    return [row[0] for row in db.execute(f"DESCRIBE {table}").fetchall()]


def has_moved(node: Node) -> bool:
    """Return whether a node lists attempts in cold storage and has no local export of them."""
    state = node.request("GET", "/api/v1/depots/old/-/status")
    assert state["error"] == "", state
    return state["attempts"] > 0 and not [*(node.data_dir / "export").glob("attempts/d=*")]


def detail(node: Node, run: str) -> Any:
    return node.request("GET", f"/api/v1/executions/{run}")["attempts_detail"]
