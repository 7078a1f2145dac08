"""Options of `chronosctl run rerun` that modify the request for a single run."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Annotated, Any

import typer

from app.cli.assignments import patch_of
from app.cli.files import text_or_file
from app.cli.output import cell
from engine.core.errors import InvalidDocument, Problem

Url = Annotated[
    str | None,
    typer.Option("--url", help="Call this URL instead of the job's, for this run only."),
]
Method = Annotated[
    str | None,
    typer.Option("--method", help="HTTP method to use instead of the job's, such as GET or POST."),
]
Headers = Annotated[
    list[str] | None,
    typer.Option(
        "--header",
        help=(
            "Header to send, as 'Name: value'. Can be repeated. Replaces all of the job's headers."
        ),
    ),
]
Body = Annotated[
    str | None,
    typer.Option("--body", help="Request body to send instead of the job's, as text or @file."),
]
Timeout = Annotated[
    str | None, typer.Option("--timeout", help="Timeout for this run, such as 30s.")
]
Options = Annotated[
    list[str] | None,
    typer.Option(
        "--set",
        metavar="NAME=VALUE",
        help=(
            "Override an option of the job's protocol, such as subject=orders.test. Can be "
            "repeated."
        ),
    ),
]
DryRun = Annotated[
    bool,
    typer.Option(
        "--dry-run",
        help="Show the request and how it differs from the original, without sending it.",
    ),
]


def change_of(
    url: str | None,
    method: str | None,
    headers: Sequence[str] | None,
    body: str | None,
    timeout: str | None,
    assignments: Sequence[str] | None = None,
) -> dict[str, Any] | None:
    """Build the request changes for a replay from CLI options, or None if there are none.

    Raises:
        InvalidDocument: a header has no colon, an assignment is malformed, or a file cannot be
            read.
    """
    change: dict[str, Any] = {
        "url": url,
        "method": method,
        "headers": _headers(headers) if headers else None,
        "body": None if body is None else text_or_file(body),
        "timeout": timeout,
    }
    if assignments:
        change["options"] = patch_of(assignments)
    return {name: value for name, value in change.items() if value is not None} or None


def _headers(lines: Sequence[str]) -> dict[str, str]:
    pairs = [line.partition(":") for line in lines]
    problems = [
        Problem("--header", f"{name[:60]!r} has no colon", "'Name: value'")
        for name, colon, _ in pairs
        if not colon
    ]
    InvalidDocument.raise_if_any(problems)
    return {name.strip(): value.strip() for name, _, value in pairs}


def difference_lines(differences: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Yield diff lines for each request field that differs from the original run."""
    for difference in differences:
        yield f"{difference['field']}:"
        yield f"  - {cell(difference['before'])}"
        yield f"  + {cell(difference['after'])}"
    if not differences:
        yield "the same request"
