"""Benchmark of workflows against Airflow: a chain of steps, and a fan-out over a list.

Each step is a POST to the same sink, and both systems are timed by arrivals there. Set
`CHRONOS_AIRFLOW` to the Airflow executable: `python -m venv ENV`,
`ENV/bin/pip install apache-airflow`, then `ENV/bin/airflow`.
"""

from __future__ import annotations

import os
import signal
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import Final

from tests.bench.sink import Sink
from tests.bench.table import Row
from tests.bench.workflows import run_workflow
from tests.kit.cluster import cluster, free_ports, wait_for

TIMEOUT_S: Final = 900
_SETTINGS: Final = {
    "AIRFLOW__CORE__LOAD_EXAMPLES": "False",
    "AIRFLOW__CORE__PARALLELISM": "8",  # more processes would only compete for two cores
    "AIRFLOW__SCHEDULER__SCHEDULER_IDLE_SLEEP_TIME": "0.1",
    "AIRFLOW__LOGGING__LOGGING_LEVEL": "WARNING",
    "AIRFLOW__USAGE_DATA_COLLECTION__ENABLED": "False",
}
_DAGS: Final = """
from datetime import datetime, timedelta
from http.client import HTTPConnection
from airflow.sdk import DAG, task

@task(retries=5, retry_delay=timedelta(seconds=1))
def post(item=0):
    connection = HTTPConnection("{address}")
    connection.request("POST", "/", b"")
    connection.getresponse().read()

how = dict(schedule=None, start_date=datetime(2026, 1, 1), is_paused_upon_creation=False)
with DAG("first", **how):
    post()
with DAG("bench", **how):
    before = post.override(task_id="s0")()
    for place in range(1, {steps}):
        step = post.override(task_id=f"s{{place}}")()
        before >> step
        before = step
    before >> post.expand(item=list(range({items})))
"""


def airflow_executable() -> str | None:
    """Return the path of the Airflow executable, or None if it is not configured."""
    return os.environ.get("CHRONOS_AIRFLOW")


def compare_with_airflow(steps: int, items: int, peer_steps: int, peer_items: int) -> Iterator[Row]:
    """Measure Chronos and then Airflow, which gets fewer steps because it is slower."""
    with Sink() as sink:
        chronos_s = _chronos(sink, steps, items)
        with _airflow(sink, peer_steps, peer_items) as run:
            since = sink.count()
            run("bench", peer_steps + peer_items)
            airflow_s = _step_times(sink, since, peer_steps, peer_items)
    name = f"from one step to the next, in chains of {steps:,} and {peer_steps:,}"
    yield Row(f"{name}: Chronos; Airflow", _figure(chronos_s[0], airflow_s[0]))
    name = f"an entry of a list, of {items:,} and {peer_items:,}"
    yield Row(f"{name}: Chronos; Airflow", _figure(chronos_s[1], airflow_s[1]))


def _figure(chronos_s: float, airflow_s: float) -> str:
    return f"{chronos_s * 1e3:.2f}; {airflow_s * 1e3:,.0f} ms: {airflow_s / chronos_s:,.0f}x"


def _chronos(sink: Sink, steps: int, items: int) -> tuple[float, float]:
    """Return the seconds between consecutive steps, and the seconds per list item."""
    http = {"type": "http", "config": {"url": sink.url, "method": "POST"}}
    names = [f"s{index}" for index in range(steps)]
    many = {"type": "transform", "config": {"output": list(range(items))}}
    spread = http | {"each": "steps.many.output", "parallel": 500}
    with tempfile.TemporaryDirectory() as folder, cluster(Path(folder), 1) as nodes:
        (node,) = nodes.nodes
        chain = dict.fromkeys(names, http), [f"{a} -> {b}" for a, b in pairwise(names)]
        run_workflow(node, "chain", *chain)
        run_workflow(node, "wide", {"many": many, "spread": spread}, ["many -> spread"])
    return _step_times(sink, 0, steps, items)


def _step_times(sink: Sink, since: int, steps: int, items: int) -> tuple[float, float]:
    """Return the seconds per chain step and per list item, from arrivals at the sink."""
    moments = [arrived for arrived, _ in sink.arrivals()][since:]
    assert len(moments) == steps + items
    chain, wide = moments[:steps], moments[steps:]
    return median(b - a for a, b in pairwise(chain)), (wide[-1] - wide[0]) / (items - 1)


@contextmanager
def _airflow(sink: Sink, steps: int, items: int) -> Iterator[Callable[[str, int], None]]:
    """Start and warm up Airflow; yield a function that runs a DAG and awaits its POSTs."""
    command = airflow_executable()
    assert command is not None, "set CHRONOS_AIRFLOW to the program airflow"
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        ports = dict(zip(("api", "logs", "triggerer"), free_ports(3), strict=True))
        environment = {
            **os.environ,
            **_SETTINGS,
            "PATH": f"{Path(command).parent}:{os.environ['PATH']}",
            "AIRFLOW_HOME": folder,
            "AIRFLOW__API__HOST": "127.0.0.1",
            "AIRFLOW__API__PORT": str(ports["api"]),
            "AIRFLOW__API__BASE_URL": f"http://127.0.0.1:{ports['api']}",
            "AIRFLOW__CORE__EXECUTION_API_SERVER_URL": f"http://127.0.0.1:{ports['api']}/execution/",
            "AIRFLOW__LOGGING__WORKER_LOG_SERVER_PORT": str(ports["logs"]),
            "AIRFLOW__LOGGING__TRIGGER_LOG_SERVER_PORT": str(ports["triggerer"]),
        }
        dags = Path(folder, "dags")
        dags.mkdir()
        text = _DAGS.format(address=sink.url.removeprefix("http://"), steps=steps, items=items)
        (dags / "bench.py").write_text(text)

        def call(*given: str) -> subprocess.CompletedProcess[str]:
            return subprocess.run(
                [command, *given], env=environment, capture_output=True, text=True, check=False
            )

        def run(name: str, posts: int) -> None:
            since = sink.count()
            done = call("dags", "trigger", name)
            assert not done.returncode, done.stderr
            wait_for(lambda: sink.count() - since >= posts, TIMEOUT_S, f"the end of {name}")

        with Path(folder, "log").open("wb") as log:
            process = subprocess.Popen(
                [command, "standalone"],
                env=environment,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        try:
            wait_for(lambda: "bench" in call("dags", "list").stdout, what="Airflow has its graphs")
            run("first", 1)
            yield run
        finally:
            with suppress(subprocess.TimeoutExpired, ProcessLookupError):
                os.killpg(process.pid, signal.SIGTERM)
                process.wait(20)
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
