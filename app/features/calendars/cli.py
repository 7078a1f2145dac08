"""Commands for business calendars, which define when jobs must not run.

They are unrelated to `chronosctl run heatmap`, which shows a year of past runs.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any, Final, cast

import typer

from app.cli.apply import apply_all, exit_if_changed
from app.cli.documents import read_files
from app.cli.files import read_events
from app.cli.listing import ListFormat, Listing, list_command
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.resources import delete_all
from app.cli.session import connected, print_warning

app = typer.Typer(
    help="Manage business calendars, which define when jobs must not run.", no_args_is_help=True
)

COLUMNS: Final = ("name", "weekend", "country", "subdivision", "through", "version", "jobs")
Name = Annotated[str, typer.Argument(metavar="CALENDAR", help="Name of the business calendar.")]


@app.command("list")
@list_command()
def list_calendars(listing: Listing) -> None:
    """List business calendars and the number of jobs that use each one."""
    page = listing.client.calendars.list()
    for calendar in page["calendars"]:
        _print_warnings(calendar)
        if listing.output in (ListFormat.JSON, ListFormat.YAML, ListFormat.ARRAY):
            # The list omits the events, and applying a calendar without them would remove them.
            ics = listing.client.calendars.read(calendar["name"])["ics"]
            cast("dict[str, Any]", calendar).update(kind="calendar", ics=ics)
    listing.show(page, "calendars", _table, as_object=True)


def _table(calendars: list[Any]) -> list[str]:
    lines = [
        {**calendar, "weekend": " ".join(calendar["weekend"]), "jobs": len(calendar["jobs"])}
        for calendar in calendars
    ]
    return rows(lines, COLUMNS)


def _print_warnings(calendar: Mapping[str, Any]) -> None:
    for warning in calendar.get("warnings", ()):
        print_warning(f"calendar {calendar['name']}: {warning}")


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
    _print_warnings(data)
    closures = [
        {"from": day["from"], "to": day["to"], "label": day["label"]} for day in data["closed"]
    ]
    closures += [
        {"from": span["from"], "to": span["until"], "label": span["label"]}
        for span in data["spans"]
    ]
    closed = [
        closure
        for closure in closures
        if year is None or closure["from"][:4] <= f"{year:04}" <= closure["to"][:4]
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
        entries = read_files([file], kind="calendar")
        events = {"ics": read_events(ics)} if ics is not None else {}
        for entry in entries:
            entry.document.update(events)
        results = apply_all(client, entries, dry_run=dry_run)
        for entry, result in zip(entries, results, strict=True):
            name, document = result["name"], cast("Any", entry.document)
            if dry_run:
                del document["kind"]
                calendar = client.calendars.create(document, dry_run=True)
                days, hours = len(calendar["closed"]), len(calendar["spans"])
                write(f"{name} would close {days} date ranges and {hours} time ranges")
            else:
                calendar = client.calendars.read(name)
                users = f"; {len(calendar['jobs'])} jobs observe it" * (
                    result["result"] == "updated"
                )
                write(f"{name} {result['result']}{users}")
            _print_warnings(calendar)
    if dry_run:
        exit_if_changed(context, results)


@app.command()
def delete(
    context: typer.Context,
    names: Annotated[
        list[str], typer.Argument(metavar="CALENDAR...", help="Names of the business calendars.")
    ],
) -> None:
    """Delete business calendars that no job uses."""
    delete_all(context, "calendars", names)


@app.command()
@list_command(name="code")
def countries(
    listing: Listing,
    q: Annotated[
        str, typer.Option("-q", help="Filter by part of the country's name, or by its code.")
    ] = "",
) -> None:
    """List the countries whose public holidays are available, with their subdivision codes."""
    term = q.casefold()
    page = listing.client.calendars.list_countries()

    def matches(row: Any) -> bool:
        return term in row["name"].casefold() or term == row["code"].casefold()

    def table(found: list[Any]) -> list[str]:
        spaced = [row | {"subdivisions": " ".join(row["subdivisions"])} for row in found]
        return rows(spaced, ("code", "name", "subdivisions"))

    if listing.output not in ("json", "yaml"):  # these have always had all countries
        listing.keeps = matches
    listing.show(page, "countries", table, as_object=True)
