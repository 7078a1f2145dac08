"""The `chronosctl insight capacity` and `cluster autoscaler` commands, for worker counts."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.output import Output, OutputOption, rows, show, table_of
from app.cli.parameter_marks import names_resource
from app.cli.resources import add_status, commands_of
from app.cli.session import connected
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(help="Plan how many workers are needed over the next day.", no_args_is_help=True)
scalers = commands_of(
    "scaler",
    "scalers",
    ("strategy", "min_workers", "max_workers", "enabled"),
    "Manage autoscalers, which adjust the number of workers to what jobs need.",
)
COLUMNS: Final = ("scaler", "state", "strategy", "workers", "planned", "needed", "applied", "error")
RESULTS: Final = {
    "worker_hours": "worker-hours",
    "wait_mean_s": "mean wait, s",
    "wait_p95_s": "95th percentile wait, s",
    "late": "share of late runs",
    "changes": "changes",
}
JOBS_SHOWN: Final = 3
Scaler = Annotated[
    str | None,
    typer.Argument(
        help="Autoscaler to plan for, by name or as namespace/name. Defaults to all jobs.",
        callback=names_resource,
    ),
]
Namespace = Annotated[
    list[str] | None,
    typer.Option("--namespace", "-n", help="Only jobs in this namespace. Can be repeated."),
]
Tag = Annotated[
    list[str] | None,
    typer.Option(
        help="Only jobs with this tag, given as key:value. If repeated, any tag may match."
    ),
]
Size = Annotated[
    int | None,
    typer.Option(min=1, help="Number of runs that one worker can execute concurrently."),
]

add_status(scalers, "scaler", COLUMNS, "Show how many workers each autoscaler requests.")


@app.command()
def plan(
    context: typer.Context,
    scaler: Scaler = None,
    namespace: Namespace = None,
    tag: Tag = None,
    runs_per_worker: Size = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show how many workers are needed in the next 24 hours, and which jobs run when."""
    with connected(context) as client:
        capacity = client.capacity.plan(
            scaler=scaler, namespace=namespace, tag=tag, runs_per_worker=runs_per_worker
        )
    cost = f", {capacity['cost']:.2f}" if capacity["cost"] is not None else ""
    lines = [
        f"{counted(capacity['runs'], 'run')} "
        f"of {counted(capacity['jobs'], 'job')}: "
        f"{capacity['worker_hours']:.1f} worker-hours{cost}, {capacity['most']} workers at most",
        *_missing_history(capacity["unlearned"]),
        *_level_shifts(capacity.get("shifted", 0)),
        "",
        *table_of([["FROM", "WORKERS", "RUNS", "MOST WORK"], *map(_hour, capacity["hours"])]),
    ]
    show(capacity, output, lines)


def _missing_history(jobs: int) -> list[str]:
    if not jobs:
        return []
    return [
        f"No run history for {counted(jobs, 'job')}. The plan assumes that such a job "
        "takes as long as the other jobs, or a minute if no job has run."
    ]


def _level_shifts(jobs: int) -> list[str]:
    if not jobs:
        return []
    return [
        f"The durations of {counted(jobs, 'job')} changed in the last 28 days. The plan "
        "uses the new level."
    ]


def _hour(hour: types.CapacityHour) -> list[str]:
    names = [f"{job['namespace']}/{job['job_name']}" for job in hour["jobs"][:JOBS_SHOWN]]
    return [hour["at"], str(hour["workers"]), str(hour["runs"]), ", ".join(names) or "-"]


@app.command()
def backtest(
    context: typer.Context,
    scaler: Scaler = None,
    namespace: Namespace = None,
    tag: Tag = None,
    runs_per_worker: Size = None,
    days: Annotated[
        int, typer.Option(min=1, max=14, help="Maximum number of complete days to simulate.")
    ] = 7,
    output: OutputOption = Output.TABLE,
) -> None:
    """Simulate recent days to compare planned scaling with reactive scaling."""
    with connected(context) as client:
        result = client.capacity.backtest(
            scaler=scaler, namespace=namespace, tag=tag, runs_per_worker=runs_per_worker, days=days
        )
    lines = [result["why"]]
    reactive, planned = result["reactive"], result["planned"]
    if reactive and planned:
        compared = [
            {"measure": label, "reactive": reactive.get(name), "planned": planned.get(name)}
            for name, label in RESULTS.items()
        ]
        lines += ["", *rows(compared, ("measure", "reactive", "planned"))]
    show(result, output, lines)
