"""The `chronosctl cluster worker` commands, which list workers and release their names."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated, Any, Final
from urllib.parse import quote

import typer

from app.cli.listing import Listing, list_command
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import connected
from app.cli.times import local_time
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Inspect workers, the machines that run commands. Start one with `chronos worker`.",
    no_args_is_help=True,
)

COLUMNS: Final = (
    *("name", "state", "labels", "running", "last_seen", "version"),
    *("users", "modes", "timezone", "booted_at"),
)


@app.command("list")
@list_command()
def list_workers(listing: Listing) -> None:
    """List workers, and the runs that are waiting because no worker matches them."""
    page = listing.client.list_workers()

    def table(workers: list[Any]) -> list[str]:
        lines = [
            {
                **worker,
                "labels": labels_text(worker),
                "running": f"{worker['running']} of {worker['slots']}",
            }
            for worker in workers
        ]
        return [*rows(lines, COLUMNS), *_missing(page["missing"])]

    listing.show(page, "workers", table, as_object=True)


@app.command()
def release(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Name of the worker.")],
    output: OutputOption = Output.TABLE,
) -> None:
    """Release the name of a worker that has stopped or no longer responds, for any key to use."""
    with connected(context) as client:
        data = client.request("DELETE", f"/api/v1/workers/{quote(name, safe='')}")
    show(data, output, [f"the name {name} was released"])


def labels_text(worker: types.Worker) -> str:
    """Format a worker's labels on one line, in the syntax that `--labels` accepts."""
    return ",".join(f"{name}={value}" for name, value in worker["labels"].items())


def _missing(missing: list[types.MissingWorker]) -> Iterator[str]:
    for demand in missing:
        runs = counted(demand["runs"], "run waits", "runs wait")
        yield (
            f"{runs} since {local_time(demand['since'])} for a worker with {demand['labels']}, "
            "but none is available"
        )
