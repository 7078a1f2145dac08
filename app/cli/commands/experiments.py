"""`chronosctl experiment`: faults on purpose, and what held all the same."""

from __future__ import annotations

import time
from typing import Annotated, Final

import typer

from app.cli.commands.resources import add_status, commands_of
from app.cli.output import Form, Output, fields, rows, show
from app.cli.session import REFUSED, connected, refuse
from app.client.client import Client
from app.client.errors import ApiError, Unreachable
from app.client.transport import Json

app = commands_of(
    "experiment",
    "experiments",
    ("fault", "duration", "schedule", "enabled"),
    "Experiments: faults on purpose, and whether jobs do well all the same.",
)
COLUMNS: Final = ("experiment", "state", "begun_at", "ended_at")
POLL_S: Final = 1.0
OUTAGE_S: Final = 3_900.0
"""How long `--wait` tolerates a node that does not serve: longer than any fault lasts."""
Name = Annotated[str, typer.Argument(help="Of the experiment.")]


def _lines(one: Json) -> list[str]:
    """One of them, for people."""
    known = {
        **{column: one[column] for column in (*COLUMNS[:3], "ends_at", *COLUMNS[3:])},
        "before": _words(one["before"]),
        "during": _words(one["during"]),
    }
    return [*fields(known), "", *rows(one["notes"], ("at", "text"))]


add_status(app, "experiment", COLUMNS, "Say how experiments went.", _lines)


@app.command()
def run(
    context: typer.Context,
    name: Name,
    wait: Annotated[
        bool, typer.Option("--wait", help="Wait for the result; exit code 1 unless it is held.")
    ] = False,
    output: Form = Output.TABLE,
) -> None:
    """Start an experiment."""
    if not wait:
        with connected(context) as client:
            answer = client.run_experiment(name)
        show(answer, output, [f"{name} begins; chronosctl experiment stop ends it"])
        return
    # Confirmed, because a node that the experiment cuts off or restarts has an earlier result.
    with connected(context, confirmed=True) as client:
        previous = client.experiment_status(name)["begun_at"]
        client.run_experiment(name)
        result = _wait_for_result(client, name)
    if result["begun_at"] == previous:
        refuse(f"{name} did not start: it was stopped first")
    show(result, output, _lines(result))
    if result["state"] != "held":
        raise typer.Exit(REFUSED)


def _wait_for_result(client: Client, name: str) -> Json:
    """Poll until the experiment has ended. Its fault may affect the node that is asked."""
    answered = time.monotonic()
    while True:
        try:
            status = client.experiment_status(name)
        except (Unreachable, ApiError) as error:
            is_refused = isinstance(error, ApiError) and error.status < 500
            if is_refused or time.monotonic() - answered > OUTAGE_S:
                raise
        else:
            if status["state"] not in ("begins", "running"):
                return status
            answered = time.monotonic()
        time.sleep(POLL_S)


@app.command()
def stop(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Of one; without it, all end.")] = "",
    output: Form = Output.TABLE,
) -> None:
    """End an experiment at once, or all."""
    with connected(context) as client:
        answer = client.stop_experiment(name)
    show(answer, output, [f"{name or 'every experiment'} ends"])


def _words(found: dict[str, float]) -> str:
    """The counts of a period in one line. A node of an earlier release lacks some of them."""
    names = ("skipped", "unrecorded", "open", "excluded")
    others = "".join(f"{found[name]} {name}, " for name in names if found.get(name))
    return (
        f"{found['runs']} runs, {found['failed']} failed, {found['retried']} tried again, "
        f"{found['missed']} missed, {others}99 % within {found['late_ms']:.0f} ms"
    )
