"""The `chronosctl cluster worker` commands, which list the cluster's workers."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Final

import typer

from app.cli.listing import Listing, list_command
from app.cli.output import rows
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Inspect workers, the machines that run commands. Start one with `chronos worker`.",
    no_args_is_help=True,
)

COLUMNS: Final = ("name", "state", "labels", "running", "last_heard", "version")


@app.callback()
def workers() -> None:
    """Do nothing. Without this callback, Typer would not make `list` a subcommand."""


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
                "running": f"{worker['running']} of {worker['places']}",
            }
            for worker in workers
        ]
        return [*rows(lines, COLUMNS), *_missing(page["missing"])]

    listing.show(page, "workers", table, as_object=True)


def labels_text(worker: types.Worker) -> str:
    """Format a worker's labels on one line, in the syntax that `--labels` accepts."""
    return ",".join(f"{name}={value}" for name, value in worker["labels"].items())


def _missing(missing: list[types.MissingWorker]) -> Iterator[str]:
    for demand in missing:
        runs = counted(demand["runs"], "run waits", "runs wait")
        yield (
            f"{runs} since {demand['since']} for a worker with {demand['labels']}, but none is "
            "available"
        )
