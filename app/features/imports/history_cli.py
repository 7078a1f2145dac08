"""The `chronosctl import history` command."""

from __future__ import annotations

from collections import Counter
from dataclasses import asdict, replace
from enum import StrEnum
from pathlib import Path
from typing import Annotated, Final

import typer

from app.cli.files import encoding, opened
from app.cli.output import Output, OutputOption, show
from app.cli.session import REFUSED as EXIT_REFUSED
from app.cli.session import connected, print_notice
from app.client.columns import Plan
from app.client.history_import import (
    REFUSALS_MAX,
    Account,
    import_lines,
    job_mapping_of,
    label_of,
    plan_import,
)
from app.client.past_runs import Reading, own_words, zone_note, zone_of
from app.client.sheets import Sheet, form_named, form_of
from engine.core.english import abridged_list, counted
from engine.core.errors import InvalidDocument, Problem

PROGRESS_LINES: Final = 20_000
SHOWN: Final = 50


class Dates(StrEnum):
    """Whether the day or the month comes first in a date such as 03/04/2026."""

    DMY = "dmy"
    MDY = "mdy"


class Sign(StrEnum):
    """The decimal separator used in an imported file."""

    POINT = "."
    COMMA = ","


def history(
    context: typer.Context,
    file: Annotated[
        Path,
        typer.Argument(help="A CSV, Parquet or JSON file of past runs. Use - for standard input."),
    ],
    form: Annotated[
        str | None,
        typer.Option(
            "--format",
            help=(
                "File format: csv, parquet, jsonl or json. By default, it is inferred from the "
                "file name."
            ),
        ),
    ] = None,
    mapping: Annotated[
        list[str] | None,
        typer.Option(
            "--map",
            metavar="COLUMN=FIELD",
            help="Map a column to a field. Can be repeated. COLUMN=- ignores the column.",
        ),
    ] = None,
    label: Annotated[
        str,
        typer.Option(
            help="Name under which this import can be deleted. Defaults to the file name."
        ),
    ] = "",
    job: Annotated[
        str,
        typer.Option(help="The job that all rows belong to. Refused if the file names several."),
    ] = "",
    job_mapping: Annotated[
        list[str] | None,
        typer.Option(
            "--map-job",
            metavar="NAME=JOB",
            help="Import the rows with this job name into an existing job. Can be repeated.",
        ),
    ] = None,
    namespace: Annotated[
        str,
        typer.Option(
            "--namespace", "-n", help="Namespace of the jobs, also if the file names another."
        ),
    ] = "",
    timezone: Annotated[
        str, typer.Option(help="Time zone for times that specify none. Defaults to the cluster's.")
    ] = "",
    dates: Annotated[
        Dates | None,
        typer.Option(
            help=(
                "Whether the day (dmy) or the month (mdy) comes first in dates such as 03/04/2026."
            )
        ),
    ] = None,
    decimal: Annotated[
        Sign | None, typer.Option(help="Decimal separator used in the file.")
    ] = None,
    status: Annotated[
        list[str] | None,
        typer.Option(
            metavar="WORD=STATUS", help="Map a status word in the file to a Chronos run status."
        ),
    ] = None,
    dry_run: Annotated[
        bool,
        typer.Option("--dry-run", help="Report what would be imported, without writing anything."),
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Import runs that finished in another system into the history.

    The report lists the job that each name was matched to, and every invalid row with its line
    number. Exits with code 1 if a row was refused.
    """
    with connected(context, patience_s=60) as client, opened(file) as stream:
        form = form_named(form) if form else form_of(file.name, stream)
        sheet = Sheet(stream, form, encoding())
        reading = Reading(
            zone=zone_of(timezone or client.auth.whoami()["timezone"]),
            job=job,
            namespace=namespace,
            dates=dates.value if dates else "",
            decimal=decimal.value if decimal else "",
            only_namespace=namespace,
            job_mapping=job_mapping_of(job_mapping or []),
            words=own_words(status or []),
        )
        plan, reading = plan_import(sheet, _mapping(mapping or []), reading)
        label = label or label_of(file.name)
        _print_plan(plan, reading)
        if note := zone_note(sheet.sample(), plan, reading):
            print_notice(f"  {note} (--timezone)")
        account, reported = Account(), 0
        for account in import_lines(client, label, sheet.lines(), plan, reading, dry_run=dry_run):
            if account.lines - reported >= PROGRESS_LINES:
                reported = account.lines
                print_notice(f"{reported} rows read")
    for entry in account.told_words():
        print_notice(f"  {entry['word']!r} is read as {entry['status']} ({entry['rows']} rows)")
    _print_jobs(account)
    warnings = account.warnings(label, dry_run=dry_run)
    report = {
        "label": label,
        "dry_run": dry_run,
        "columns": plan.columns,
        **asdict(replace(account, words=Counter())),
        "words": account.told_words(),
        "jobs": account.job_report(),
        "warnings": warnings,
    }
    show(report, output, _refusal_lines(account))
    for warning in warnings:
        print_notice(warning)
    verb = "would be imported" if dry_run else "imported"
    counts = f"{account.duplicates} already imported, {account.refused} refused"
    print_notice(
        f"{account.imported} {verb}, {counts}, of {account.lines} rows, under the label {label}"
    )
    if account.refused:
        raise typer.Exit(EXIT_REFUSED)


def _mapping(assignments: list[str]) -> dict[str, str]:
    columns = {}
    for text in assignments:
        column, equals, target = text.rpartition("=")
        if not equals:
            problem = Problem(
                "map", f"{text!r} is not COLUMN=FIELD", "such as --map end=completed_at"
            )
            raise InvalidDocument([problem])
        columns[column.strip()] = target.strip()
    return columns


def _print_plan(plan: Plan, reading: Reading) -> None:
    for target, column in plan.columns.items():
        print_notice(f"  {column} -> {target}")
    if plan.unused:
        print_notice(f"  not read: {abridged_list(plan.unused, SHOWN)}")
    for note in plan.notes:
        print_notice(f"  {note}")
    if reading.dates:
        first = "day" if reading.dates == "dmy" else "month"
        print_notice(f"  in dates such as 03/04/2026 the {first} comes first")


def _print_jobs(account: Account) -> None:
    """Print every name that has no job, and the first of the others."""
    jobs = account.job_report()
    shown = sum(not entry["job"] for entry in jobs) + SHOWN
    for entry in jobs[:shown]:
        found = f"{entry['job']}, by {entry['match']}" if entry["job"] else entry["match"]
        print_notice(f"  job {entry['source']!r}: {found} ({counted(entry['rows'], 'row')})")
    if jobs[shown:]:
        print_notice(f"  and {len(jobs) - shown} more matched jobs, which -o json lists")


def _refusal_lines(account: Account) -> list[str]:
    lines = []
    for refusal in account.refusals:
        hint = f" ({refusal.hint})" if refusal.hint else ""
        field = f"{refusal.field}: " if refusal.field else ""
        lines.append(f"{refusal.line:>5}  {'refused':<8}  {field}{refusal.reason}{hint}")
    if account.refused and len(account.refusals) >= REFUSALS_MAX:
        lines.append(f"       only the first {REFUSALS_MAX} reasons are shown")
    return lines
