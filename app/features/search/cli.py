"""The `chronosctl search` and `chronosctl docs` commands."""

from __future__ import annotations

from typing import Annotated, Final
from urllib.parse import quote

import typer

from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.session import connected, refuse
from app.client.errors import ApiError

COLUMNS: Final = ("kind", "title", "detail", "id")


def search(
    context: typer.Context,
    words: Annotated[
        list[str],
        typer.Argument(
            help=(
                "Search terms such as `failing nightly backups of team shop`, or the ID of a run."
            )
        ),
    ],
    limit: Annotated[
        int, typer.Option(min=1, max=50, help="Maximum number of results to list.")
    ] = 20,
    output: OutputOption = Output.TABLE,
) -> None:
    """Search jobs, runs, anomalies, templates, pages and actions, best match first."""
    with connected(context) as client:
        response = client.search(q=" ".join(words), limit=limit)
    results = response["results"]
    table = [{**result, "id": result["params"].get("id", "")} for result in results]
    show(results, output, rows(table, COLUMNS))
    if output is Output.TABLE:
        if filters := ", ".join(entry["text"] for entry in response["filters"]):
            typer.echo(f"only: {filters}", err=True)
        if note := response["note"]:
            typer.echo(note, err=True)
    for hint in response["hints"]:
        typer.echo(hint, err=True)


def manual(
    context: typer.Context,
    name: Annotated[
        str,
        typer.Argument(
            help=(
                "Name of the manual page as shown by `search`, such as getting-started/install. "
                "To print one section, add its anchor, as in getting-started/install#extras."
            )
        ),
    ],
) -> None:
    """Print a page of the manual as Markdown."""
    from app.features.search.manual import read_page, section_text

    name, _, anchor = name.partition("#")
    # The installed copy comes first, because help is also needed without a node or a login.
    if bundled := read_page(name):
        _, text = bundled
    else:
        with connected(context) as client:
            try:
                text = client.read_manual(quote(name))["text"]
            except ApiError as error:
                if error.code != "NOT_FOUND":
                    raise
                refuse(
                    f"the manual has no page named {name!r}; "
                    "to find one, run: chronosctl search kind:manual WORDS"
                )
    if anchor and not (text := section_text(text, anchor)):
        refuse(f"the page {name} has no section {anchor}; leave out #{anchor} to read all of it")
    write(text)
