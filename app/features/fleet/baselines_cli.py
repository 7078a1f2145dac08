"""The `chronosctl cluster baseline` commands, which manage configuration shared across a fleet."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.resources import commands_of
from app.cli.session import connected, refuse

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = commands_of(
    "baseline",
    "baselines",
    ("clusters", "drift", "updated_by"),
    "Manage baselines: configuration shared by the clusters of a fleet.",
)
Name = Annotated[str, typer.Argument(help="Name of the baseline.")]
PLAN_COLUMNS: Final = ("cluster", "result", "resource")
STATUS_COLUMNS: Final = ("cluster", "state", "why", "drifted")


@app.command()
def plan(context: typer.Context, name: Name, output: OutputOption = Output.TABLE) -> None:
    """Show what pushing a baseline would change on each cluster.

    Exits with code 1 if any cluster would refuse it.
    """
    with connected(context) as client:
        planned = client.baselines.plan(name)
    show(planned, output, _table(planned))
    if refusing := _refusing_clusters(planned):
        refuse(f"{name} would be refused by {refusing}")


@app.command()
def push(
    context: typer.Context,
    name: Name,
    yes: Annotated[bool, typer.Option("--yes", "-y", help="Do not ask for confirmation.")] = False,
    force: Annotated[
        bool, typer.Option("--force", help="Push even if a cluster would refuse the baseline.")
    ] = False,
) -> None:
    """Show a baseline's plan and, after confirmation, enforce it on the planned clusters."""
    with connected(context) as client:
        planned = client.baselines.plan(name)
        for line in _table(planned):
            write(line)
        if (refusing := _refusing_clusters(planned)) and not force:
            refuse(f"{name} was not pushed: {refusing} would refuse it. Fix that, or use --force")
        if not yes:
            typer.confirm(f"Push {name} to {len(planned['clusters'])} clusters?", abort=True)
        client.baselines.push(
            name, {"version": planned["version"], "plan_id": planned.get("plan_id")}
        )
    write(f"{name} pushed; check its progress with: chronosctl cluster baseline status {name}")


@app.command()
def status(context: typer.Context, name: Name, output: OutputOption = Output.TABLE) -> None:
    """Show whether each cluster matches the last push of a baseline."""
    with connected(context) as client:
        report = client.baselines.status(name)
    lines = [
        {**cluster, "drifted": ", ".join(cluster["drifted"])} for cluster in report["clusters"]
    ]
    show(report, output, rows(lines, STATUS_COLUMNS, whole=["why", "drifted"]))


def _refusing_clusters(planned: types.BaselinePlan) -> str:
    """Return the names of the clusters that would refuse a baseline's plan."""
    return ", ".join(cluster["cluster"] for cluster in planned["clusters"] if cluster["refused"])


def _table(planned: types.BaselinePlan) -> list[str]:
    """Format a plan with one line per change, and one for each cluster without changes."""
    lines: list[dict[str, object]] = []
    for cluster in planned["clusters"]:
        if cluster["error"]:
            result = "refused" if cluster["refused"] else "unknown"
            lines.append(
                {"cluster": cluster["cluster"], "result": result, "resource": cluster["error"]}
            )
        elif not cluster["changes"]:
            lines.append({"cluster": cluster["cluster"], "result": "unchanged"})
        lines += [{"cluster": cluster["cluster"], **change} for change in cluster["changes"]]
    return rows(lines, PLAN_COLUMNS, whole=["resource"])
