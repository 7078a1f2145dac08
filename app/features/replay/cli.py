"""The `chronosctl run replay` commands, which step through, compare and export recorded runs."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Mapping
from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from analytics.replay.breakpoints import parse_breakpoint
from analytics.replay.export import read_session
from analytics.replay.session import Session
from app.cli.files import read_text
from app.cli.output import Output, OutputOption, cell, excerpt, show, table_of, write
from app.cli.session import REFUSED, connected, print_notice, refuse
from app.features.files.cli import run_id_of
from app.features.replay.downloads import download_session
from app.features.replay.stepper import Stepper
from app.formats.document import parse_json
from app.formats.text import file_display_name

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Step through, compare and export the recordings of runs.", no_args_is_help=True
)

FILE_BYTES_MAX: Final = 256 * 1024 * 1024
DIFFERENCES_SHOWN: Final = 2
VALUE_WIDTH: Final = 28

RunOrJob = Annotated[str, typer.Argument(help="ID of the run, or a job, for its latest run.")]
Breaks = Annotated[
    list[str] | None,
    typer.Option(
        "-b",
        "--break",
        help=(
            "Breakpoint: a step number such as 5, 'kind response', error, or a condition. Can be "
            "repeated."
        ),
    ),
]
Watches = Annotated[
    list[str] | None,
    typer.Option("-w", "--watch", help="Expression to evaluate at each step. Can be repeated."),
]


class ReplayFormat(StrEnum):
    """The file formats in which a replay session can be exported."""

    HTML = "html"
    JSON = "json"


@app.command()
def step(
    context: typer.Context, identity: RunOrJob, breaks: Breaks = None, watches: Watches = None
) -> None:
    """Step through a recorded run interactively.

    Commands are read from standard input, one per line: n (next), b (back), c (continue), g N (go
    to step N), r (restart) and q (quit). `help` lists them all.
    """
    with connected(context) as client:
        session = read_session(json.loads(download_session(client, run_id_of(client, identity))))
        stepper = Stepper(_with_options(session, breaks, watches), write)
    stepper.run(sys.stdin, prompt=sys.stdin.isatty())


@app.command("import")
def import_file(
    context: typer.Context,
    file: Annotated[
        Path,
        typer.Argument(help="A JSON file written by replay export. Use - for standard input."),
    ],
    breaks: Breaks = None,
    watches: Watches = None,
) -> None:
    """Step through an exported run without contacting a node."""
    with connected(context):
        session = _with_options(read_session(_document(file)), breaks, watches)
    if str(file) == "-":
        Stepper(session, write).show_all()
        return
    Stepper(session, write).run(sys.stdin, prompt=sys.stdin.isatty())


@app.command()
def compare(
    context: typer.Context,
    left: Annotated[str, typer.Argument(help="ID of the first run.")],
    right: Annotated[str, typer.Argument(help="ID of the second run.")],
    output: OutputOption = Output.TABLE,
) -> None:
    """Compare two runs side by side. Exits with code 1 if they behaved differently."""
    with connected(context) as client:
        data = client.executions.compare(left, right)
    show(data, output, _comparison_lines(data))
    if data["first_difference"] is not None:
        raise typer.Exit(REFUSED)


@app.command()
def export(
    context: typer.Context,
    identity: RunOrJob,
    form: Annotated[
        ReplayFormat,
        typer.Option(
            "--format",
            help="Export format: html for viewing in a browser, or json for importing later.",
        ),
    ],
    output: Annotated[
        Path | None, typer.Option("--output", help="File to write. Defaults to standard output.")
    ] = None,
    breaks: Breaks = None,
    watches: Watches = None,
) -> None:
    """Export a recorded run as a single file for sharing, with secrets redacted."""
    with connected(context) as client:
        data = download_session(
            client,
            run_id_of(client, identity),
            form.value,
            breakpoints=breaks or [],
            watches=watches or [],
        )
    if output is None:
        sys.stdout.buffer.write(data)
        return
    try:
        output.write_bytes(data)
    except OSError as error:
        refuse(f"{output} cannot be written: {error.strerror}")
    print_notice(f"wrote {output}, {len(data)} bytes")


def _with_options(session: Session, breaks: list[str] | None, watches: list[str] | None) -> Session:
    """Return a replay session with the breakpoints and watches from the command line added."""
    parsed = [
        parse_breakpoint(text, f"-b {number}") for number, text in enumerate(breaks or [], start=1)
    ]
    return Session(
        session.recording,
        session.cursor,
        (*session.breakpoints, *parsed),
        (*session.watches, *(watches or [])),
    )


def _document(file: Path) -> Any:
    return parse_json(read_text(file, bytes_max=FILE_BYTES_MAX), file_display_name(file))


def _comparison_lines(data: types.ExecutionsCompared) -> Iterator[str]:
    sides = [data["left"], data["right"]]
    yield "   ".join(f"{side['id']} ({side['status']})" for side in sides)
    yield ""
    head = ["", "ATTEMPT", "STEP", "LEFT", "RIGHT", "SLOWER", "DIFFERENCE"]
    first = data["first_difference"]
    first_row = first["row"] if first is not None else None
    lines = [
        [">" if number == first_row else "", *_row(row)] for number, row in enumerate(data["rows"])
    ]
    yield from table_of([head, *lines])
    yield ""
    yield f"first difference: {first['words']}" if first else "both runs match"


def _row(row: Mapping[str, Any]) -> list[str]:
    slower, differences = row["slower_ms"], row["differences"]
    texts = [
        f"{change['field']}: {excerpt(change['left'], VALUE_WIDTH)} / "
        f"{excerpt(change['right'], VALUE_WIDTH)}"
        for change in differences
    ]
    if len(texts) > DIFFERENCES_SHOWN:
        texts[DIFFERENCES_SHOWN:] = [f"and {len(texts) - DIFFERENCES_SHOWN} more"]
    if row["left"] is None or row["right"] is None:
        texts = texts if row["kind"] == "outcome" else ["on one side only"]
    return [
        str(row["attempt"]),
        row["kind"],
        cell(row["left"]),
        cell(row["right"]),
        f"{slower:+.1f}ms" if slower is not None else "-",
        "; ".join(texts) or "-",
    ]
