"""Commands that pause and resume jobs, and explain why a job did or did not run."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.conventions import qualified
from app.cli.listing import InNamespace, Listing, list_command
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import connected, refuse
from app.cli.times import END_TIME, PAST_TIME, START_TIME

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

COLUMNS: Final = ("id", "state", "scope", "job_name", "from", "until", "by", "note", "namespace")
_SCOPE_PREFIXES: Final = ("tag:", "namespace:")


def pause(
    context: typer.Context,
    scope: Annotated[
        str,
        typer.Argument(help="What to pause: a job, tag:NAME:VALUE, namespace:NAME, or all."),
    ],
    length: Annotated[
        str,
        typer.Option(
            "--for", help="Duration of the pause, such as 2h. By default, it lasts until resumed."
        ),
    ] = "",
    until: Annotated[str, typer.Option(help="When the pause ends.", **END_TIME)] = "",
    start: Annotated[
        str, typer.Option("--from", help="When the pause starts. Defaults to now.", **START_TIME)
    ] = "",
    note: Annotated[str, typer.Option(help="Reason for the pause, visible to other users.")] = "",
    namespace: Annotated[
        str,
        typer.Option("--namespace", "-n", help="Namespace of the job, or the only one for a tag."),
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Pause jobs. Their fire times during the pause are recorded as skipped."""
    if scope != "all" and not scope.startswith(_SCOPE_PREFIXES):
        scope, namespace = f"job:{qualified(scope.removeprefix('job:'), namespace)}", ""
    document: types.PauseRequest = {
        "scope": scope,
        "from": start or None,
        "until": until or None,
        "for": length or None,
        "note": note,
    }
    if namespace:
        document["namespace"] = namespace
    with connected(context) as client:
        data = client.pauses.create(document)
    show(data, output, rows([data], COLUMNS))


def resume(
    context: typer.Context,
    identity: Annotated[str, typer.Argument(metavar="PAUSE", help="ID of the pause.")],
    output: OutputOption = Output.TABLE,
) -> None:
    """End a pause now, or cancel it if it has not started yet."""
    if "/" in identity:
        refuse(f"{identity} is not the ID of a pause; to list them: chronosctl job pauses")
    with connected(context) as client:
        data = client.pauses.end(identity)
    show(data, output, [f"{data['id']} ({data['scope']}) has ended"])


@list_command(name="id")
def pauses(
    listing: Listing,
    past: Annotated[bool, typer.Option("--past", help="Include pauses that have ended.")] = False,
    namespace: InNamespace = None,
) -> None:
    """List pauses, newest first."""
    if namespace:
        listing.keeps = lambda pause: _may_apply_to(pause, namespace)
    listing.show(listing.client.pauses.list(past=past), "pauses", COLUMNS, as_object=True)


def why(
    context: typer.Context,
    ref: Annotated[str, typer.Argument(metavar="JOB", help="The job, by ID or as namespace/name.")],
    at: Annotated[
        str,
        typer.Argument(
            help="The time to explain. Defaults to the job's latest fire time.", **PAST_TIME
        ),
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Explain why a job did or did not run at a given time, or whether it will.

    The explanation is based on recorded events.
    """
    with connected(context) as client:
        data = client.jobs.explain(ref, at=at or None)
    day = f" (for {data['date']})" if "date" in data else ""
    lines = [f"{data['at']}{day}: {data['words']}"]
    lines += [f"  {fact['at']}  {fact['words']}" for fact in data["facts"]]
    if data["before"] or data["after"]:
        around = [data["before"] or "none", data["after"] or "none"]
        lines.append(f"fire times around it: {around[0]} before, {around[1]} after")
    show(data, output, lines)


def _may_apply_to(pause: Mapping[str, Any], namespace: str) -> bool:
    """Return whether a pause can affect a namespace. Older nodes do not report that of a pause."""
    kind, _, name = str(pause["scope"]).partition(":")
    if kind == "job":
        return str(pause["job_name"]).startswith(f"{namespace}/")
    return (name if kind == "namespace" else pause.get("namespace")) in (None, "", namespace)
