"""Commands for business calendars, which define when jobs must not run.

They are unrelated to `chronosctl run heatmap`, which shows a year of past runs.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final, cast

import typer

from app.cli.documents import read_documents
from app.cli.files import read_events
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.session import connected
from app.client.errors import ApiError

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Manage business calendars, which define when jobs must not run.", no_args_is_help=True
)

COLUMNS: Final = ("name", "weekend", "country", "subdivision", "through", "version", "jobs")
Name = Annotated[str, typer.Argument(metavar="CALENDAR", help="Name of the business calendar.")]


@app.command("list")
def list_calendars(context: typer.Context, output: OutputOption = Output.TABLE) -> None:
    """List business calendars and the number of jobs that use each one."""
    with connected(context) as client:
        data = client.calendars.list()
    lines = [
        {**calendar, "weekend": " ".join(calendar["weekend"]), "jobs": len(calendar["jobs"])}
        for calendar in data["calendars"]
    ]
    show(data, output, rows(lines, COLUMNS))


@app.command()
def get(
    context: typer.Context,
    name: Name,
    year: Annotated[int | None, typer.Option(help="Only show closures in this year.")] = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show a business calendar and its closed days and times."""
    with connected(context) as client:
        data = client.calendars.read(name)
    closures = [
        {"from": day["from"], "to": day["to"], "label": day["label"]} for day in data["closed"]
    ]
    closures += [
        {"from": span["from"], "to": span["until"], "label": span["label"]}
        for span in data["spans"]
    ]
    closed = [
        closure for closure in closures if year is None or closure["from"].startswith(f"{year:04}-")
    ]
    weekend = " ".join(data["weekend"]) or "none"
    head = f"{data['name']}: weekend {weekend}, known through {data['through']}"
    show(data, output, [head, *rows(sorted(closed, key=str), ("from", "to", "label"))])


@app.command()
def apply(
    context: typer.Context,
    file: Annotated[
        Path,
        typer.Option(
            "--file", "-f", help="YAML or JSON file with the calendars. Use - for standard input."
        ),
    ],
    ics: Annotated[
        Path | None, typer.Option(help="An iCalendar file to use as the calendar's `ics` field.")
    ] = None,
    dry_run: Annotated[
        bool, typer.Option("--dry-run", help="Validate the calendars without saving them.")
    ] = False,
) -> None:
    """Create or update the business calendars defined in a file."""
    with connected(context) as client:
        documents = read_documents(file, "calendar", "name:, weekend:, country:, dates:")
        text = read_events(ics) if ics is not None else None
        for document in cast("list[types.CalendarRequest]", documents):
            if text is not None:
                document["ics"] = text
            if dry_run:
                preview = client.calendars.create(document, dry_run=True)
                days, hours = len(preview["closed"]), len(preview["spans"])
                write(f"{preview['name']} would close {days} date ranges and {hours} time ranges")
                continue
            try:
                existing = client.calendars.read(str(document.get("name", "")) or "-")
            except ApiError as error:
                if error.code != "NOT_FOUND":
                    raise
                client.calendars.create(document)
                write(f"{document['name']} created")
            else:
                client.calendars.update(existing["name"], document, if_match=existing["version"])
                write(f"{document['name']} updated; {len(existing['jobs'])} jobs observe it")


@app.command()
def delete(context: typer.Context, name: Name) -> None:
    """Delete a business calendar that no job uses."""
    with connected(context) as client:
        client.calendars.delete(name)
    write(f"{name} deleted")


@app.command()
def countries(
    context: typer.Context,
    q: Annotated[
        str, typer.Option("-q", help="Filter by part of the country's name, or by its code.")
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """List the countries whose public holidays are available, with their subdivision codes."""
    with connected(context) as client:
        data = client.calendars.list_countries()
    term = q.casefold()
    matches = [
        {**country, "subdivisions": " ".join(country["subdivisions"])}
        for country in data["countries"]
        if term in country["name"].casefold() or term == country["code"].casefold()
    ]
    show(data, output, rows(matches, ("code", "name", "subdivisions")))
