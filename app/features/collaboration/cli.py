"""The `chronosctl job comment` commands, for comments on jobs, runs and anomalies."""

from __future__ import annotations

import sys
from typing import Annotated, Final

import typer

from app.cli.listing import Listing, list_command
from app.cli.output import write
from app.cli.parameter_marks import names_resource
from app.cli.session import connected

app = typer.Typer(help="Read and write comments on jobs, runs and anomalies.", no_args_is_help=True)

COLUMNS: Final = ("id", "at", "by", "text")
_KINDS_BY_ID_PREFIX: Final = {"exe_": "run", "fin_": "finding"}
About = Annotated[
    str,
    typer.Argument(
        metavar="THING",
        help="A job's namespace/name, or the ID of a job, run or anomaly.",
        callback=names_resource,
    ),
]


def subject_reference(thing: str) -> str:
    """Convert a job name or an ID into the reference that the comments API expects.

    >>> subject_reference("etl/nightly")
    'job/etl/nightly'
    >>> subject_reference("exe_1")
    'run/exe_1'
    >>> subject_reference("finding/fin_1")
    'finding/fin_1'
    """
    if thing.partition("/")[0] in ("job", "run", "finding"):
        return thing
    return f"{_KINDS_BY_ID_PREFIX.get(thing[:4], 'job')}/{thing}"


@app.command("list")
@list_command(name="id")
def list_comments(listing: Listing, thing: About) -> None:
    """List the comments on a job, run or anomaly, oldest first."""
    listing.show(listing.client.comments.list(about=subject_reference(thing)), "comments", COLUMNS)


@app.command("add")
def add_comment(
    context: typer.Context,
    thing: About,
    text: Annotated[
        str,
        typer.Argument(
            help=(
                "Text of the comment, or - for standard input. @NAME notifies that channel or "
                "on-call schedule."
            )
        ),
    ],
) -> None:
    """Add a comment to a job, run or anomaly, and notify those mentioned in it."""
    content = sys.stdin.read() if text == "-" else text
    with connected(context) as client:
        response = client.comments.add({"about": subject_reference(thing), "text": content})
    write(f"comment added to {response['about']}: {response['comments'][-1]['id']}")
    for name in response["not_reached"]:
        write(f"@{name} was not notified: there is no channel or on-call schedule with that name")


@app.command("remove")
def remove_comment(
    context: typer.Context,
    thing: About,
    identity: Annotated[str, typer.Argument(metavar="COMMENT", help="ID of the comment.")],
) -> None:
    """Delete a comment from a job, run or anomaly."""
    with connected(context) as client:
        client.comments.remove(identity, about=subject_reference(thing))
    write(f"removed {identity}")
