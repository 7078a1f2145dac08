"""The `chronosctl cluster experiment` commands, which run chaos experiments."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final

import typer

from app.cli.output import Output, OutputOption, fields, rows, show
from app.cli.parameter_marks import names_resource
from app.cli.resources import add_status, commands_of
from app.cli.session import REFUSED, connected, refuse
from app.sdk.chronos_client.waiting import wait_until

app = commands_of(
    "experiment",
    "experiments",
    ("fault", "duration", "schedule", "enabled"),
    "Manage chaos experiments, which inject faults to check that jobs still succeed.",
)
COLUMNS: Final = ("experiment", "state", "begun_at", "ended_at")
OUTAGE_S: Final = 3_900.0
"""Seconds for which `--wait` tolerates an unavailable node: longer than any fault lasts."""
Name = Annotated[
    str,
    typer.Argument(
        help="The chaos experiment, by name or as namespace/name.", callback=names_resource
    ),
]


def _lines(status: Mapping[str, Any]) -> list[str]:
    """Format the status of one chaos experiment for display."""
    summary = {
        **{column: status[column] for column in (*COLUMNS[:3], "ends_at", *COLUMNS[3:])},
        "before": _format_counts(status["before"]),
        "during": _format_counts(status["during"]),
    }
    return [*fields(summary), "", *rows(status["notes"], ("at", "text"))]


add_status(app, "experiment", COLUMNS, "Show the status and results of chaos experiments.", _lines)


@app.command()
def run(
    context: typer.Context,
    name: Name,
    wait: Annotated[
        bool,
        typer.Option(
            "--wait",
            help="Wait for the result, and exit with code 1 unless it is `held` (passed).",
        ),
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Start a chaos experiment."""
    if not wait:
        with connected(context) as client:
            response = client.experiments.run(name)
        show(
            response,
            output,
            [f"{name} is starting; to end it, run: chronosctl cluster experiment stop"],
        )
        return
    # Use linearizable reads, because a node that the experiment isolates or restarts may still have
    # an earlier result.
    with connected(context, confirmed=True) as client:
        previous = client.experiments.status(name)["begun_at"]
        client.experiments.run(name)
        result = wait_until(
            lambda: client.experiments.status(name),
            lambda status: status["state"] not in ("begins", "running"),
            outage_s=OUTAGE_S,
        )
    if result["begun_at"] == previous:
        refuse(f"{name} did not start: it was stopped first")
    show(result, output, _lines(result))
    if result["state"] != "held":
        raise typer.Exit(REFUSED)


@app.command()
def stop(
    context: typer.Context,
    name: Annotated[
        str,
        typer.Argument(
            help="The experiment, by name or as namespace/name. By default, all are stopped.",
            callback=names_resource,
        ),
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Stop one chaos experiment, or all of them, immediately."""
    with connected(context) as client:
        response = client.experiments.stop(name) if name else client.experiments.stop_all()
    show(response, output, [f"{name or 'every experiment'} ends"])


def _format_counts(counts: dict[str, float]) -> str:
    """Summarize a period's run counts in one line. Stored results may lack some counts."""
    names = ("skipped", "unrecorded", "open", "excluded")
    extra = "".join(f"{counts[name]} {name}, " for name in names if counts.get(name))
    return (
        f"{counts['runs']} runs, {counts['failed']} failed, {counts['retried']} tried again, "
        f"{counts['missed']} missed, {extra}99 % within {counts['late_ms']:.0f} ms"
    )
