"""Run benchmarks and print the results as a Markdown table.

Usage: `python -m tests.bench [name ...] [--quick]`. Each benchmark is bounded, uses loopback and
cleans up after itself. Results from different machines are not comparable, but ratios within one
run are. `tests.bench.compare` has the comparisons with the previous release and with baselines.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable, Iterator
from functools import partial
from importlib.util import find_spec
from itertools import chain

from tests.bench.add import batch_creation
from tests.bench.airflow import airflow_executable, compare_with_airflow
from tests.bench.anomalies import anomalies
from tests.bench.baselines import baselines
from tests.bench.brokers import messages
from tests.bench.canaries import canaries
from tests.bench.capacity import capacity
from tests.bench.charts import charts
from tests.bench.claims import claims
from tests.bench.claims_and_trials import claims_and_trials
from tests.bench.cold_storage import cold_storage_queries
from tests.bench.console import console
from tests.bench.cron import next_fires
from tests.bench.demo import demo
from tests.bench.differences import differences
from tests.bench.dispatch import dispatch
from tests.bench.events import events
from tests.bench.failover import failover
from tests.bench.files import files
from tests.bench.forecast_coverage import forecast_coverage
from tests.bench.forecasts import forecasts
from tests.bench.gitops import gitops_sync
from tests.bench.growth import growth
from tests.bench.guards import guards
from tests.bench.history import history
from tests.bench.history_import import history_import
from tests.bench.job_histories import FOLDER as JOB_HISTORIES
from tests.bench.kubernetes import kubernetes_jobs
from tests.bench.large_response import large_response
from tests.bench.logs import logs
from tests.bench.memory import memory, peer
from tests.bench.metric_anomalies import metric_anomalies
from tests.bench.metric_histories import PACKAGES
from tests.bench.notebooks import notebooks
from tests.bench.notifications import notification_latency
from tests.bench.pipeline_tools import TOOLS
from tests.bench.pipelines import pipelines
from tests.bench.plugin_examples import plugin_examples
from tests.bench.plugins import plugins
from tests.bench.questions import questions
from tests.bench.reads import reads
from tests.bench.recommendations import recommendations, recommendations_at_scale
from tests.bench.replay import replay
from tests.bench.scale import scale
from tests.bench.search import search
from tests.bench.shares import shares
from tests.bench.soak import soak
from tests.bench.sources import sources
from tests.bench.table import Row
from tests.bench.trace_export import trace_export_overhead
from tests.bench.webhooks import webhooks
from tests.bench.workers import workers
from tests.bench.workflows import workflows

SINGLE_TOOLS = {f"pipelines-{tool}": partial(pipelines, [tool]) for tool in TOOLS}
"""The parts of `pipelines`, which run only when they are named."""
BENCHES: dict[str, Callable[[bool], Iterator[Row]]] = {
    "cron": lambda _quick: next_fires(),
    "claims": lambda quick: claims(1.5 if quick else 4.0),
    "history": lambda quick: history(20 if quick else 100),
    "dispatch": lambda quick: dispatch(2_000 if quick else 10_000),
    "large-response": lambda quick: large_response(100 if quick else 1_000),
    "logs": lambda quick: logs(100_000 if quick else 1_000_000),
    "files": lambda quick: files(100, 1_000) if quick else files(1_024, 50_000),
    "brokers": lambda quick: messages(2_000, is_quick=True) if quick else messages(10_000),
    "shares": lambda quick: shares(2_000, 1) if quick else shares(10_000, 5),
    "workflows": lambda quick: workflows(50, 500) if quick else workflows(1_000, 10_000),
    "airflow": lambda quick: (
        compare_with_airflow(50, 500, 5, 10)
        if quick
        else compare_with_airflow(1_000, 10_000, 50, 100)
    ),
    "pipelines": partial(pipelines, TOOLS),
    **SINGLE_TOOLS,
    "guards": lambda quick: guards(300, 5, 1) if quick else guards(1_000, 4, 5),
    "anomalies": lambda _quick: anomalies(held_out=True),
    "anomalies-tuning": lambda _quick: anomalies(held_out=False),
    "metrics": lambda _quick: metric_anomalies(held_out=True),
    "metrics-tuning": lambda _quick: metric_anomalies(held_out=False),
    "recommendations": lambda _quick: recommendations(held_out=True),
    "recommendations-tuning": lambda _quick: recommendations(held_out=False),
    "recommendations-trials": lambda quick: claims_and_trials(20 if quick else 200),
    "recommendations-scale": lambda quick: recommendations_at_scale(500 if quick else 10_000),
    "import": lambda quick: history_import(20_000 if quick else 1_000_000),
    "baselines": lambda _quick: baselines(),
    "capacity": lambda _quick: capacity(),
    "canaries": lambda quick: canaries(20 if quick else 300),
    "charts": lambda quick: charts(200_000 if quick else 10_000_000),
    "differences": lambda quick: differences(30 if quick else 300),
    "demo": lambda _quick: demo(),
    "depots": lambda quick: cold_storage_queries(1_000_000 if quick else 100_000_000),
    "forecasts": lambda _quick: forecasts(),
    "forecast-coverage": lambda _quick: forecast_coverage(held_out=True),
    "forecast-tuning": lambda _quick: forecast_coverage(held_out=False),
    "exporting": lambda quick: trace_export_overhead(1 if quick else 3),
    "replay": lambda quick: replay(200, 10) if quick else replay(),
    "events": lambda quick: events(1_000, 5, 500) if quick else events(10_000, 60, 10_000),
    "sources": lambda quick: sources(2_000 if quick else 30_000),
    "kubernetes": lambda quick: kubernetes_jobs(100, 15) if quick else kubernetes_jobs(1_000, 60),
    "failover": lambda _quick: failover(),
    "gitops": lambda quick: gitops_sync(1_000 if quick else 10_000),
    "add": lambda quick: batch_creation(1) if quick else batch_creation(1, 3),
    "plugin-examples": lambda _quick: plugin_examples(),
    "plugins": lambda quick: plugins(100, 2_000) if quick else plugins(1_000, 20_000),
    "reads": lambda _quick: reads(),
    "memory": lambda quick: memory(10_000) if quick else chain(memory(10_000, 100_000), peer()),
    "soak": lambda quick: soak(50_000 if quick else 1_000_000),
    "growth": lambda _quick: growth((100, 1_000, 10_000, 100_000, 1_000_000)),
    "scale": lambda _quick: scale(),
    "console": lambda _quick: console(),
    "search": lambda quick: search(10_000 if quick else 100_000),
    "questions": lambda _quick: questions(10_000, 1_000_000),
    "notebooks": lambda quick: notebooks(1_000_000 if quick else 4_000_000),
    "notifications": lambda quick: (
        notification_latency(1_000, 100) if quick else notification_latency(100_000, 1_000)
    ),
    "webhooks": lambda quick: webhooks(1_000 if quick else 10_000),
    "workers": lambda quick: workers(300, 300, 10) if quick else workers(1_000, 1_000, 60),
}
SLOW = {
    "files",
    "airflow",
    "anomalies",
    "anomalies-tuning",
    "metrics",
    "metrics-tuning",
    "baselines",
    "brokers",
    "canaries",
    "demo",
    "depots",
    "exporting",
    "failover",
    "forecast-coverage",
    "forecast-tuning",
    "forecasts",
    "gitops",
    "growth",
    "guards",
    "import",
    "kubernetes",
    "large-response",
    "logs",
    "memory",
    "notebooks",
    "pipelines",
    "reads",
    "plugin-examples",
    "recommendations",
    "recommendations-scale",
    "recommendations-tuning",
    "replay",
    "scale",
    "console",
    "search",
    "questions",
    "shares",
    "soak",
    "sources",
    "notifications",
    "workers",
}
"""Benchmarks that --quick skips unless they are named."""


def main(arguments: list[str]) -> int:
    """Print each result as it is measured. Exit with status 2 for an unknown name."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="name", help=f"of {', '.join(BENCHES)}")
    parser.add_argument("--quick", action="store_true", help="smaller, under a minute")
    options = parser.parse_args(arguments)
    if unknown := [name for name in options.names if name not in BENCHES]:
        parser.error(f"unknown: {', '.join(unknown)}; known: {', '.join(BENCHES)}")
    unavailable = {"airflow": airflow_executable() is None}
    unavailable |= dict.fromkeys(("anomalies", "anomalies-tuning"), not JOB_HISTORIES.exists())
    unavailable |= dict.fromkeys(
        ("recommendations", "recommendations-tuning"), not JOB_HISTORIES.exists()
    )
    unavailable |= dict.fromkeys(("metrics", "metrics-tuning"), not all(map(find_spec, PACKAGES)))
    able = [name for name in BENCHES if not unavailable.get(name) and name not in SINGLE_TOOLS]
    names = options.names or [n for n in able if not (options.quick and n in SLOW)]
    sys.stdout.write("| what | figure | command |\n| --- | ---: | --- |\n")
    for name in names:
        for row in BENCHES[name](options.quick):
            command = f"`python -m tests.bench {name}{' --quick' * options.quick}`"
            sys.stdout.write(f"| {row.what} | {row.figure} | {command} |\n")
            sys.stdout.flush()
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
