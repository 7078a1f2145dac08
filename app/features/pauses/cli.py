"""Commands that pause and resume jobs, and explain why a job did or did not run."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.conventions import qualified
from app.cli.listing import InNamespace, Listing, list_command
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import connected, print_notice, refuse
from app.cli.times import END_TIME, PAST_TIME, START_TIME, with_local_times

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

COLUMNS: Final = ("id", "state", "scope", "from", "until", "by", "note", "namespace")
_SCOPE_PREFIXES: Final = ("tag:", "namespace:")
_PAUSE_ID: Final = re.compile(r"pau_\w+")
ScopeNamespace = Annotated[
    str, typer.Option("--namespace", "-n", help="Namespace of the job, or the only one for a tag.")
]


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
    namespace: ScopeNamespace = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Pause jobs. Their fire times during the pause are recorded as skipped."""
    if _is_job(scope):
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
    show(data, output, _table([data]))


def resume(
    context: typer.Context,
    target: Annotated[
        str,
        typer.Argument(
            metavar="JOB|PAUSE",
            help="What was paused: a job, tag:NAME:VALUE, namespace:NAME or all. Or a pause's ID.",
        ),
    ],
    namespace: ScopeNamespace = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """End a pause now, or cancel it if it has not started yet."""
    with connected(context) as client:
        is_id = _PAUSE_ID.fullmatch(target)
        identities = [target] if is_id else _pauses_to_end(client, target, namespace)
        ended = [client.pauses.end(identity) for identity in identities]
        lines = [f"{pause['id']} ({_subject(pause)}) has ended" for pause in ended]
        show(ended[0] if is_id else ended, output, lines)
        if not is_id and _is_job(target):
            job = client.jobs.read(ended[0]["job_name"])
            if other := job.get("paused"):
                print_notice(_other_pause_notice(job, other))


def _is_job(scope: str) -> bool:
    return scope != "all" and not scope.startswith(_SCOPE_PREFIXES)


def _subject(pause: Mapping[str, Any]) -> str:
    return str(pause["job_name"] or pause["scope"])


def _pauses_to_end(client: ApiClient, scope: str, namespace: str) -> list[str]:
    """Return the active pauses with exactly this scope, or else its only planned one."""
    job = None
    if _is_job(scope):
        job = client.jobs.read(qualified(scope.removeprefix("job:"), namespace))
        scope, namespace = f"{job['namespace']}/{job['name']}", ""
    own = [
        pause
        for pause in client.pauses.list()["pauses"]
        if _subject(pause) == scope
        and (not scope.startswith("tag:") or pause.get("namespace", "") == namespace)
    ]
    if active := [pause["id"] for pause in own if pause["state"] == "active"]:
        return active
    if job and (other := job.get("paused")):
        refuse(_other_pause_notice(job, other))
    if len(own) > 1:
        refuse(f"{scope} has several planned pauses; name one: {', '.join(p['id'] for p in own)}")
    if not own and job and not job["enabled"]:
        refuse(f"{scope} is disabled, not paused; to enable it: chronosctl job enable {scope}")
    if not own:
        refuse(f"{scope} is not paused; to list the pauses: chronosctl job pauses")
    return [own[0]["id"]]


def _other_pause_notice(job: Mapping[str, Any], pause: Mapping[str, Any]) -> str:
    return (
        f"{job['namespace']}/{job['name']} is paused with other jobs ({pause['scope']}); "
        f"to resume all of them: chronosctl job resume {pause['id']}"
    )


def _table(pauses: Sequence[Mapping[str, Any]]) -> list[str]:
    shown = [{**pause, "scope": _subject(pause)} for pause in pauses]
    return rows(shown, COLUMNS, optional=("namespace", "by", "from", "note", "state"))


@list_command(name="id")
def pauses(
    listing: Listing,
    past: Annotated[bool, typer.Option("--past", help="Include pauses that have ended.")] = False,
    namespace: InNamespace = None,
) -> None:
    """List pauses, newest first."""
    if namespace:
        listing.keeps = lambda pause: _may_apply_to(pause, namespace)
    listing.show(listing.client.pauses.list(past=past), "pauses", _table, as_object=True)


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
    show(data, output, map(with_local_times, lines))


def _may_apply_to(pause: Mapping[str, Any], namespace: str) -> bool:
    """Return whether a pause can affect a namespace. Older nodes do not report that of a pause."""
    kind, _, name = str(pause["scope"]).partition(":")
    if kind == "job":
        return str(pause["job_name"]).startswith(f"{namespace}/")
    return (name if kind == "namespace" else pause.get("namespace")) in (None, "", namespace)
