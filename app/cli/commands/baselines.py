"""`chronosctl baseline`: what clusters of the fleet have in common."""

from __future__ import annotations

from typing import Annotated, Any, Final

import typer

from app.cli.commands.resources import commands_of
from app.cli.output import Form, Output, rows, show, write
from app.cli.session import connected, refuse

app = commands_of(
    "baseline",
    "baselines",
    ("clusters", "drift", "updated_by"),
    "Baselines: what clusters of the fleet have in common.",
)
Name = Annotated[str, typer.Argument(help="Of the baseline.")]
PLANNED: Final = ("cluster", "result", "thing")
KEPT: Final = ("cluster", "state", "why", "drifted")


@app.command()
def plan(context: typer.Context, name: Name, output: Form = Output.TABLE) -> None:
    """Show what a push would change on each cluster; exit code 1 if one would refuse it."""
    with connected(context) as client:
        found = client.baseline_plan(name)
    show(found, output, _table(found))
    if refusing := _refusing(found):
        refuse(f"{name} would be refused by {refusing}")


@app.command()
def push(
    context: typer.Context,
    name: Name,
    yes: Annotated[bool, typer.Option("--yes", "-y", help="Do not ask.")] = False,
    force: Annotated[
        bool, typer.Option("--force", help="Push even if a cluster would refuse it.")
    ] = False,
) -> None:
    """Show the plan, ask, and enforce the baseline on the clusters in the plan."""
    with connected(context) as client:
        found = client.baseline_plan(name)
        for line in _table(found):
            write(line)
        if (refusing := _refusing(found)) and not force:
            refuse(f"{name} was not pushed: {refusing} would refuse it. Fix that, or use --force")
        if not yes:
            typer.confirm(f"Push {name} to {len(found['clusters'])} clusters?", abort=True)
        client.push_baseline(name, found["version"], plan_id=found.get("plan_id"))
    write(f"{name} pushed; see how far it is: chronosctl baseline status {name}")


@app.command()
def status(context: typer.Context, name: Name, output: Form = Output.TABLE) -> None:
    """Show whether each cluster matches the last push."""
    with connected(context) as client:
        found = client.baseline_status(name)
    lines = [one | {"drifted": ", ".join(one["drifted"])} for one in found["clusters"]]
    show(found, output, rows(lines, KEPT, whole=["why", "drifted"]))


def _refusing(found: dict[str, Any]) -> str:
    """The names of the clusters that refuse a plan. An older node does not report them."""
    return ", ".join(one["cluster"] for one in found["clusters"] if one.get("refused"))


def _table(found: dict[str, Any]) -> list[str]:
    """A line for each change, and for each cluster without one."""
    lines = []
    for one in found["clusters"]:
        if one["fault"]:
            result = "refused" if one.get("refused") else "unknown"
            lines.append({"cluster": one["cluster"], "result": result, "thing": one["fault"]})
        elif not one["changes"]:
            lines.append({"cluster": one["cluster"], "result": "unchanged"})
        lines += [{"cluster": one["cluster"], **change} for change in one["changes"]]
    return rows(lines, PLANNED, whole=["thing"])
