"""Commands that pause and resume jobs, and explain why a job did or did not run."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.conventions import qualified
from app.cli.listing import InNamespace, Listing, list_command
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import connected, print_notice, refuse
from app.cli.times import (
    DURATION,
    FUTURE_TIME,
    TIME_AS_TYPED,
    as_rfc3339,
    local_time,
    with_local_times,
)
from app.client.errors import ApiError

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
            "--for",
            help="Duration of the pause, such as 2h. By default, it lasts until resumed.",
            **DURATION,
        ),
    ] = "",
    until: Annotated[str, typer.Option(help="When the pause ends.", **FUTURE_TIME)] = "",
    start: Annotated[
        str, typer.Option("--from", help="When the pause starts. Defaults to now.", **FUTURE_TIME)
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
        if scope == "all":
            _mention_job_named_all(client, namespace, data["id"])
    show(data, output, _table([data]))


def _mention_job_named_all(client: ApiClient, namespace: str, pause_id: str) -> None:
    with suppress(ApiError):  # there is no such job
        job = client.jobs.read(qualified("all", namespace))
        print_notice(
            f"this pauses all jobs. To pause only the job named all, run: chronosctl job resume "
            f"{pause_id}; chronosctl job pause {job['namespace']}/all"
        )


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
    """End a pause now. To cancel one that has not started yet, give its ID."""
    with connected(context) as client:
        is_id = _PAUSE_ID.fullmatch(target)
        ended = client.pauses.end(target if is_id else _pause_to_end(client, target, namespace))
        line = f"{ended['id']} ({_subject(ended)}) has ended; it was set {_author_and_note(ended)}"
        show(ended if is_id else [ended], output, [line])
        if not is_id and _is_job(target):
            job = client.jobs.read(ended["job_name"])
            if other := job.get("paused"):
                print_notice(_other_pause_notice(job, other))


def _is_job(scope: str) -> bool:
    return scope != "all" and not scope.startswith(_SCOPE_PREFIXES)


def _subject(pause: Mapping[str, Any]) -> str:
    return str(pause["job_name"] or pause["scope"])


def _author_and_note(pause: Mapping[str, Any]) -> str:
    return f"by {pause['by']}: {pause['note']}" if pause["note"] else f"by {pause['by']}"


def _listed(pauses: Sequence[Mapping[str, Any]]) -> str:
    return "".join(
        f"\n  {pause['id']}  from {local_time(pause['from'])}, {_author_and_note(pause)}"
        for pause in pauses
    )


def _pause_to_end(client: ApiClient, scope: str, namespace: str) -> str:
    """Return the ID of the only active pause with exactly this scope, or refuse."""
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
    active = [pause for pause in own if pause["state"] == "active"]
    if len(active) != 1:
        refuse(_resume_refusal(scope, job, active, own))
    return active[0]["id"]


def _resume_refusal(
    scope: str,
    job: Mapping[str, Any] | None,
    active: Sequence[Mapping[str, Any]],
    own: Sequence[Mapping[str, Any]],
) -> str:
    command = "chronosctl job resume ID"
    if active:
        return f"{scope} has several active pauses; to end one: {command}{_listed(active)}"
    if job and (other := job.get("paused")):
        return _other_pause_notice(job, other)
    if own:
        return f"{scope} is not paused now; to cancel a planned pause: {command}{_listed(own)}"
    if job and not job["enabled"]:
        return f"{scope} is disabled, not paused; to enable it: chronosctl job enable {scope}"
    return f"{scope} is not paused; to list the pauses: chronosctl job pauses"


def _other_pause_notice(job: Mapping[str, Any], pause: Mapping[str, Any]) -> str:
    return (
        f"{job['namespace']}/{job['name']} is paused with other jobs ({pause['scope']}); "
        f"to resume all of them: chronosctl job resume {pause['id']}"
    )


def _table(pauses: Sequence[Mapping[str, Any]]) -> list[str]:
    shown = [{**pause, "scope": _subject(pause)} for pause in pauses]
    return rows(shown, COLUMNS, optional=("namespace", "by", "state", "note"))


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
            help="The time to explain. Defaults to the job's latest fire time.", **TIME_AS_TYPED
        ),
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Explain why a job did or did not run at a given time, or whether it will.

    The explanation is based on recorded events.
    """
    with connected(context) as client:
        data = client.jobs.explain(ref, at=as_rfc3339(at) or None)
        if _is_before_fire_of_day(at, data):
            data = client.jobs.explain(ref, at=data["after"])
    day = f" (for {data['date']})" if "date" in data else ""
    lines = [f"{data['at']}{day}: {data['summary']}"]
    lines += [f"  {fact['at']}  {fact['summary']}" for fact in data["facts"]]
    if data["before"] or data["after"]:
        around = [data["before"] or "none", data["after"] or "none"]
        lines.append(f"fire times around it: {around[0]} before, {around[1]} after")
    show(data, output, map(with_local_times, lines))


def _is_before_fire_of_day(text: str, explanation: Mapping[str, Any]) -> bool:
    """Return whether a text names a whole day, in which the job fires after midnight."""
    from engine.timing.moments import is_day  # slow to import

    if not (is_day(text) and explanation["verdict"] == "no_fire_time" and explanation["after"]):
        return False
    midnight, fire = map(datetime.fromisoformat, (as_rfc3339(text), explanation["after"]))
    return midnight.astimezone().date() == fire.astimezone().date()


def _may_apply_to(pause: Mapping[str, Any], namespace: str) -> bool:
    """Return whether a pause can affect a namespace."""
    kind, _, name = str(pause["scope"]).partition(":")
    if kind == "job":
        return str(pause["job_name"]).startswith(f"{namespace}/")
    return (name if kind == "namespace" else pause.get("namespace")) in (None, "", namespace)
