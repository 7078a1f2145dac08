"""The table of workers, and the page of one machine with its jobs and load."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.table import Cell, Column, Link, badge, lines, table, text, when
from app.console.widgets.format import plain
from app.console.widgets.layout import header, section
from app.console.widgets.time_range import time_range_control
from app.console.widgets.view_chart import PeriodView, view_chart
from engine.model.run_view import RunView
from pages.jobs.job_columns import JobList, identify_job

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CHARTED_JOBS_MAX: Final = 100


def show_host(console: Console, host: str) -> None:
    with header(host, console.times):
        console.link("All workers", "cluster", tab="workers")
    workers = console.client.list_workers()["workers"]
    if own := [worker for worker in workers if worker["labels"].get("host") == host]:
        worker_table(console, own)
        if running := Counter(run["job_name"] for worker in own for run in worker["runs"]):
            names = ", ".join(f"{name} ({count})" for name, count in running.most_common())
            more = ", and more" * (running.total() < sum(worker["running"] for worker in own))
            st.markdown(f"**Running now:** {plain(names)}{more}")
    else:
        st.warning("No worker of this host is connected, so its jobs cannot run.")
    listed = console.client.jobs.list(
        host=host, namespace=console.namespace or None, limit=CHARTED_JOBS_MAX
    ).first()
    if (ids := [job["id"] for job in listed["jobs"]]) and console.may("execution:read"):
        part = f" of the first {len(ids)} jobs" if len(ids) < listed["total"] else ""
        with section("Load", f"finished runs{part}", key="host_load"):
            period = time_range_control(console, "24h")
            for column, measure in zip(st.columns(2), ("duration", "cpu"), strict=True):
                with column:
                    view = RunView(
                        jobs=ids,
                        measure=measure,
                        statistic="total",
                        by="job" if measure == "duration" else "",
                    )
                    view_chart(console, PeriodView(view, period), key=f"host_{measure}")
    jobs = JobList(console, {"host": host})
    table(
        console,
        jobs.fetch,
        jobs.columns(),
        key="host_jobs",
        noun="job",
        identify=identify_job,
        filters=host,
        empty="No job runs on this host.",
    )


def worker_table(console: Console, workers: list[types.Worker]) -> None:
    columns: list[Column[types.Worker]] = [
        Column("Worker", _name),
        Column(
            "State",
            lambda worker: (
                badge("ready", "green")
                if worker["state"] == "ready"
                else badge("not responding", "red")
            ),
        ),
        Column("Running", lambda worker: lines(str(worker["running"]), f"{worker['slots']} slots")),
        Column(
            "Runs as",
            lambda worker: lines(
                ", ".join(worker.get("users", ())).replace("*", "any user"),
                ", ".join(f"{mode} mode" for mode in worker.get("modes", ())),
            ),
            is_minor=True,
        ),
        Column("Time zone", lambda worker: worker.get("timezone"), is_minor=True),
        Column("Booted", lambda worker: when(worker.get("booted_at"), console.zone), is_minor=True),
        Column("Last seen", lambda worker: when(worker["last_seen"], console.zone)),
        Column("Version", lambda worker: worker["version"], is_minor=True),
    ]
    table(
        console,
        workers,
        columns,
        key="workers",
        noun="worker",
        identify=lambda worker: (worker["name"], worker["name"]),
    )


def _name(worker: types.Worker) -> Cell:
    labels = worker["labels"]
    link = Link("cluster", {"tab": "workers", "host": labels["host"]}) if "host" in labels else None
    return lines(text(worker["name"], link), ", ".join(map("=".join, labels.items())))
