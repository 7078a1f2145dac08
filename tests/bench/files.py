"""Measures code and files on one node, beside the same work without Chronos. It needs `zstd`."""

import os
import re
import subprocess
import sys
import tempfile
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path
from statistics import median

import duckdb

from tests.bench.table import Row
from tests.kit.cluster import HTTP
from tests.kit.projects import Project, nodes_with_commands

REPEATS = 7
QUERY_ROUNDS = 21
"""The two queries take turns, because the machine's speed varies from second to second."""
DAYS = 365
PRINT_TIME = "import time, six; print(time.time())"


def files(result_mb, rows_per_day):
    with (
        tempfile.TemporaryDirectory() as name,
        nodes_with_commands(Path(name) / "nodes", 1) as nodes,
    ):
        folder, node = Path(name), nodes.leader()
        yield from code(Project(folder / "code", node))
        yield from large_result(Project(folder / "large", node), folder, result_mb)
        yield from days(Project(folder / "days", node), folder, rows_per_day)


def seconds(action, repeats=REPEATS):
    def once():
        begun = time.monotonic()
        action()
        return time.monotonic() - begun

    return median(once() for _ in range(repeats))


def job(name, command, **fields):
    return {"name": name, "schedule": "@yearly", "command": command, **fields}


def code(project):
    project.write({f"lib/{n // 50}/m{n}.py": f"NUMBER = {n}\n" * 300 for n in range(1_000)})
    project.write({"requirements.txt": "six", "main.py": PRINT_TIME})
    project.apply(job("code", "python main.py", code="."))
    ctl = [Path(sys.executable).with_name("chronosctl"), "--url", project.node.url]

    def apply():
        project.write({"lib/changed.py": f"# {os.urandom(8).hex()}"})
        arguments = ["apply", "-f", project.folder / "chronos.yaml"]
        subprocess.run([*ctl, *arguments], check=True, capture_output=True)

    yield Row("`apply` of 1,000 files, of which one has changed", f"{seconds(apply):.2f} s")
    small = Project(project.folder.with_name("small"), project.node)
    small.write({"requirements.txt": "six", "main.py": PRINT_TIME})
    small.apply(job("small", "python main.py", code="."))
    bare = median(bare_start() for _ in range(REPEATS))
    for name, size in (("small", "two files"), ("code", "1,000 files")):
        delay = median([run_start(project, name) for _ in range(REPEATS + 1)][1:])
        yield Row(
            f"start of a run with {size}, after the bare interpreter", f"{delay - bare:.2f} s"
        )


def bare_start():
    begun = time.time()  # it is compared with another process's
    return (
        float(
            subprocess.check_output([sys.executable, "-S", "-c", "import time; print(time.time())"])
        )
        - begun
    )


def run_start(project, name):
    run = project.succeed(name)
    return (
        float(run["response"].split()[-1])
        - datetime.fromisoformat(run["scheduled_time"]).timestamp()
    )


def peak_mib(node):
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s+(\d+)", status)[1]) >> 10


def large_result(project, folder, size_mb):
    source = folder / "source"
    with source.open("wb") as file:
        for _ in range(size_mb):
            file.write(os.urandom(1 << 19).hex().encode())
    steps = {
        "make": f'cp {source} "$CHRONOS_FILES/big"',
        "use": 'test -s "$CHRONOS_UPSTREAM/make/big"',
    }
    nodes = {step: {"type": "script", "config": {"run": run}} for step, run in steps.items()}
    edges = [{"source_node": "make", "target_node": "use"}]
    project.apply({"kind": "workflow", "name": "large", "nodes": nodes, "edges": edges})
    before = peak_mib(project.node)
    plain = f"cp {source} {folder}/copy && zstd -1 -q -f {folder}/copy && rm {folder}/copy*"
    baseline = seconds(lambda: subprocess.run(["sh", "-c", plain], check=True), 3)
    took = seconds(lambda: project.succeed("large"), 3)
    yield Row(
        f"{size_mb:,} MiB written, stored and passed on, against `cp` and `zstd -1`",
        f"{took / baseline:.2f} times ({took:.1f} s); the node's peak memory went from {before} "
        f"to {peak_mib(project.node)} MiB",
    )
    source.unlink()


def days(project, folder, rows):
    yesterday = datetime.now(UTC).date() - timedelta(days=1)  # noqa: TID251  # the node's clock
    dates = [yesterday - timedelta(days=ago) for ago in range(DAYS)]
    for date in dates:
        (path := folder / "plain" / f"run_date={date}").mkdir(parents=True)
        values = "range AS id, (random() * 50)::INT AS shop, round(random() * 100, 2) AS amount"
        duckdb.sql(f"SELECT {values} FROM range({rows})").write_parquet(f"{path}/orders.parquet")
    command = f'cp {folder}/plain/run_date=$CHRONOS_DATE/* "$CHRONOS_FILES"'
    project.apply(job("sales", command, schedule="@daily", covers="previous-day"))
    project.ctl("repair", "sales", "--since", dates[-1], "--which", "incomplete", "--yes")
    query = "SELECT run_date, sum(amount), count(DISTINCT shop) FROM {} GROUP BY 1".format

    def on_node():
        body = {"sql": query("run_file('sales', 'orders.parquet')")}
        response = HTTP.post(f"{project.node.url}/api/v1/sql", json=body)
        assert response.json()["data"]["row_count"] == DAYS, response.text

    plain = query(f"read_parquet('{folder}/plain/*/*.parquet', union_by_name = true)")
    actions = on_node, lambda: duckdb.connect().sql(plain).fetchall()
    rounds = [[seconds(action, 1) for action in actions] for _ in range(QUERY_ROUNDS)]
    took, baseline = map(median, zip(*rounds, strict=True))
    yield Row(
        f"a query over {DAYS} files of {rows:,} rows, against plain DuckDB",
        f"{took / baseline:.2f} times ({took:.2f} s)",
    )
