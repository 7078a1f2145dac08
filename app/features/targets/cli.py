"""The `chronosctl config target` commands, for the health and circuit breakers of targets."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final, Literal

import typer

from app.cli.listing import Listing, list_command
from app.cli.output import Output, OutputOption, fields, show, write
from app.cli.session import connected
from app.cli.times import DURATION, FUTURE_TIME, local_time

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Show the health of the targets that jobs call, and control their circuit breakers.",
    no_args_is_help=True,
)
COLUMNS: Final = (
    *("target", "state", "calls", "error_rate", "p50_ms", "p99_ms"),
    *("running", "waiting", "jobs_total", "reason"),
)
Name = Annotated[
    str,
    typer.Argument(metavar="TARGET", help="Name of the target, as listed by `config target list`."),
]
Length = Annotated[
    str,
    typer.Option(
        "--for",
        help="How long the circuit breaker stays in this state, such as 2h. Defaults to 1h.",
        **DURATION,
    ),
]
Until = Annotated[str, typer.Option(help="When the manual override ends.", **FUTURE_TIME)]
Reason = Annotated[
    str, typer.Option(help="Reason for the change, shown to everyone whose runs are waiting.")
]


@app.command("list")
@list_command(name="target")
def list_targets(listing: Listing) -> None:
    """List the targets called in the last 15 minutes, first those that runs are waiting for."""
    listing.show(listing.client.targets.usage(), "targets", COLUMNS)


@app.command("show")
def show_target(context: typer.Context, target: Name, output: OutputOption = Output.YAML) -> None:
    """Show one target with all of the jobs that call it."""
    with connected(context) as client:
        (data,) = client.targets.usage(target=target)["targets"]
    show(data, output, fields(data))


@app.command("open")
def open_target(
    context: typer.Context,
    target: Name,
    length: Length = "",
    until: Until = "",
    reason: Reason = "",
) -> None:
    """Open a target's circuit breaker for a while. Its runs wait until that ends."""
    _switch(context, "open", target, length, until, reason)


@app.command("close")
def close_target(
    context: typer.Context,
    target: Name,
    length: Length = "",
    until: Until = "",
    reason: Reason = "",
) -> None:
    """Close a target's circuit breaker for a while, so that runs are sent even if they fail."""
    _switch(context, "close", target, length, until, reason)


def _switch(
    context: typer.Context,
    action: Literal["open", "close"],
    target: str,
    length: str,
    until: str,
    reason: str,
) -> None:
    document: types.SwitchRequest = {"target": target, "reason": reason}
    if length:
        document["for"] = length
    if until:
        document["until"] = until
    with connected(context) as client:
        done = client.targets.switch(action, document)
    write(f"{done['target']} is {done['state']} until {local_time(done['until'])}")
