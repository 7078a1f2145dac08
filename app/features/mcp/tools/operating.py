"""MCP tools that run, pause and resume jobs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Final

from pydantic import Field

from app.cli.documents import job_ref
from app.client.api import ApiClient
from app.features.mcp.answers import Json
from app.features.mcp.tool import Change, tool
from app.features.mcp.tools.jobs import Ref
from app.features.mcp.tools.runs import Moment, Run
from app.formats.document import write_yaml
from engine.core.durations import parse_duration
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

_SCOPES: Final = "a job, tag:NAME:VALUE, namespace:NAME, or all"
Scope = Annotated[str, Field(description=f"The jobs to pause: {_SCOPES}.")]


@tool("job:trigger")
def run_job(
    client: ApiClient,
    job: Ref,
    inputs: Annotated[
        Json | None,
        Field(description="Input values, which the job refers to as `${{ inputs.NAME }}`."),
    ] = None,
) -> Change:
    """Run a job now, in addition to its schedule. Use get_run to see the result."""
    live = client.jobs.read(job_ref(job))

    def carry_out(client: ApiClient, key: str) -> Json:
        started = client.jobs.trigger(
            live["id"], {"inputs": inputs} if inputs else None, idempotency_key=key
        )
        return Run.model_validate(started).model_dump(exclude_defaults=True)

    name = f"{live['namespace']}/{live['name']}"
    target: Mapping[str, object] = live.get("webhook") or live.get("dispatch") or {}
    details = write_yaml({**target, "inputs": inputs} if inputs else target)
    return Change(f"Run {name} now", carry_out, details, basis=live["version"])


@tool("pause:create")
def pause_jobs(
    client: ApiClient,
    scope: Scope,
    length: Annotated[
        str,
        Field(description="Duration of the pause, such as 2h. By default, it lasts until resumed."),
    ] = "",
    until: Moment = "",
    note: Annotated[str, Field(description="Reason for the pause, visible to other users.")] = "",
) -> Change:
    """Pause jobs. Runs that come due during the pause are recorded as skipped."""
    if length and until:
        raise InvalidDocument(
            [Problem("until", "cannot be combined with length", "use only one of them")]
        )
    if length:
        parse_duration(length, "length")
    api_scope, jobs = _scope(client, scope)
    document: types.PauseRequest = {"scope": api_scope}
    if length:
        document["for"] = length
    if until:
        document["until"] = until
    if note:
        document["note"] = note

    def carry_out(client: ApiClient, key: str) -> types.Pause:
        return client.pauses.create(document, idempotency_key=key)

    end = f"for {length}" if length else f"until {until or 'it is resumed'}"
    return Change(f"Pause {api_scope} ({counted(jobs, 'job')}) {end}", carry_out, note, basis=jobs)


def _scope(client: ApiClient, scope: str) -> tuple[str, int]:
    """Return a pause scope in the API's format, and the number of jobs that it covers."""
    kind, _, name = scope.partition(":")
    if scope == "all":
        return scope, client.jobs.list(limit=1).first()["total"]
    if kind == "tag" and name:
        return scope, client.jobs.list(tag=[name], limit=1).first()["total"]
    if kind == "namespace" and name:
        return scope, client.jobs.list(namespace=name, limit=1).first()["total"]
    live = client.jobs.read(job_ref(scope.removeprefix("job:")))
    return f"job:{live['namespace']}/{live['name']}", 1


@tool("pause:delete")
def resume_jobs(
    client: ApiClient,
    pause: Annotated[str, Field(description=f"The ID of a pause, or its scope: {_SCOPES}.")],
) -> Change:
    """End a pause. Jobs run again at their next fire times."""
    pauses = client.pauses.list()["pauses"]
    names = {pause, job_ref(pause.removeprefix("job:"))}
    matches = [
        candidate
        for candidate in pauses
        if names & {candidate["id"], candidate["scope"], candidate["job_name"]}
    ]
    if len(matches) != 1:
        ids = (
            ", ".join(f"{candidate['id']} of {_paused(candidate)}" for candidate in pauses[:20])
            or "none (no pause is active)"
        )
        reason = f"{pause} names {len(matches) or 'no'} pause{'s' if matches else ''}"
        raise InvalidDocument([Problem("pause", reason, f"one of these ids: {ids}")])
    identity = matches[0]["id"]

    def carry_out(client: ApiClient, key: str) -> types.Pause:
        return client.pauses.end(identity, idempotency_key=key)

    return Change(f"End the pause {identity} of {_paused(matches[0])}", carry_out)


def _paused(pause: types.Pause) -> str:
    """Return the job name or scope that a pause applies to."""
    return pause["job_name"] or pause["scope"]
