"""MCP tools that explain, read, plan, apply and delete job and resource documents."""

from __future__ import annotations

import re
from typing import Annotated, Final

from pydantic import Field

from app.cli.differences import difference
from app.client.api import ApiClient
from app.features.mcp.answers import Json
from app.features.mcp.tool import Change, Part, tool
from app.features.mcp.tools.jobs import Timing
from app.features.resources.cli import explanation
from app.features.resources.stored import JOB, WORKFLOW, find_plural, read_document

TIMING: Final = (
    *("schedule", "timezone", "dialect", "dst", "starts_at", "ends_at", "calendar", "on_closed"),
    *("window", "window_start"),
)
"""The fields of a job that determine when it fires."""
_GAP: Final = re.compile(" {3,}")
FIRES: Final = 5
TIMED_JOBS_MAX: Final = 10
"""Maximum number of jobs in a plan whose fire times are shown."""

Kind = Annotated[str, Field(description="Kind of the object, such as job, channel or rota.")]
Name = Annotated[str, Field(description="The job or resource, by name or as namespace/name.")]
Documents = Annotated[
    list[Json],
    Field(
        min_length=1,
        max_length=100,
        description=(
            "Complete documents, as get_document returns them. Omitted fields are reset to "
            "their defaults, except `enabled` and `timezone`. `kind` gives the kind, and "
            "defaults to job. A new job runs on its schedule unless it has `enabled: false`."
        ),
    ),
]


class Explained(Part):
    """The fields of a document, with their defaults and descriptions."""

    lines: list[str]


@tool()
def explain_document(
    client: ApiClient,
    field: Annotated[
        str,
        Field(
            description=(
                "A kind, or the path of one of its fields, such as job.dispatch.nats.subject."
            )
        ),
    ] = "",
) -> Explained:
    """Describe the fields of a kind of document. Call this before writing a document.

    Without a kind, list all kinds. Fields with a default of `{}` or `-` may have nested fields,
    which you can also look up.
    """
    return Explained(lines=[_GAP.sub("  ", line) for line in explanation(field)])


class Document(Part):
    """The current document of a job or resource."""

    document: Json


@tool("*:read")
def get_document(client: ApiClient, kind: Kind, name: Name) -> Document:
    """Return a job or resource as a document that can be edited and applied."""
    return Document(document=_read(client, kind, name))


def _read(client: ApiClient, kind: str, name: str) -> Json:
    plural = find_plural(kind)
    return read_document(client, "jobs" if plural in WORKFLOW else plural, name)


class Planned(Part):
    """The planned result of applying one document."""

    kind: str
    name: str
    result: str = Field(
        description="What would happen to the object: created, updated or unchanged."
    )
    difference: str = ""
    timing: Timing | None = Field(None, description="When the job would fire.")
    effect: str = Field("", description="How the change would affect the job's fire times.")


class Plan(Part):
    """The planned results of applying a set of documents."""

    documents: list[Planned]


@tool("*:create", "*:update")
def plan_documents(client: ApiClient, documents: Documents) -> Plan:
    """Preview what apply_documents would do, without changing anything.

    The result shows the differences, the next fire times of jobs, and any policy violations.
    """
    applied = client.apply_documents({"documents": documents}, dry_run=True, detail=True)
    results = applied["documents"]
    plans = [Planned.model_validate(result) for result in results]
    timed = 0
    for plan, result in zip(plans, results, strict=True):
        if plan.result == "unchanged":
            continue
        after = result["after"] or {}
        lines = difference(plan.name, result["before"], after, ("before", "after"))
        plan.difference = "\n".join(lines)
        if plan.kind in (*JOB, *WORKFLOW) and after.get("schedule") and timed < TIMED_JOBS_MAX:
            timed += 1
            job_id = (result["before"] or {}).get("id", "")
            timing = {name: after[name] or None for name in TIMING}
            preview = client.preview_schedule(**timing, count=FIRES, job=job_id)
            plan.timing = Timing.model_validate({**preview, "enabled": after["enabled"]})
            plan.effect = effect["words"] if (effect := preview.get("effect")) else ""
    return Plan(documents=plans)


@tool("*:create", "*:update", destroys=True)
def apply_documents(client: ApiClient, documents: Documents) -> Change:
    """Create or update jobs and resources. All are validated before any is written.

    To change some fields, get the complete document with get_document and edit it.
    """
    plan = plan_documents(client, documents)
    changed = [planned for planned in plan.documents if planned.result != "unchanged"]
    if not changed:
        return Change("Everything is already up to date", None)

    def carry_out(client: ApiClient, key: str) -> object:
        return client.apply_documents({"documents": documents}, idempotency_key=key)

    verbs = {"created": "Create", "updated": "Change"}
    summary = "; ".join(
        f"{verbs[planned.result]} {planned.kind} {planned.name}" for planned in changed
    )
    differences = "\n\n".join(planned.difference for planned in changed)
    details = "\n\n".join(part for part in (differences, *map(_describe_timing, changed)) if part)
    return Change(summary, carry_out, details, basis=differences)


def _describe_timing(plan: Planned) -> str:
    """Describe for the user when a planned job would fire."""
    if (timing := plan.timing) is None:
        return ""
    if not timing.enabled:
        return f"{plan.name} would not run: it is not enabled."
    sentences = [timing.words, f"Next: {', '.join(fire.local for fire in timing.next) or 'never'}"]
    if timing.clock_change and timing.clock_change["times"]:
        sentences.append(timing.clock_change["words"].rstrip("."))
    return f"{plan.name}: {'. '.join([*sentences, plan.effect]).rstrip('. ')}."


@tool("*:delete", destroys=True)
def delete_document(client: ApiClient, kind: Kind, name: Name) -> Change:
    """Delete a job, or a resource that nothing refers to. A job's history is retained."""
    plural, live = find_plural(kind), _read(client, kind, name)
    is_job = plural in (*JOB, *WORKFLOW)

    def carry_out(client: ApiClient, key: str) -> object:
        if is_job:
            return client.jobs.delete(live["id"], idempotency_key=key)
        return client.request("DELETE", f"/api/v1/{plural}/{name}", key=key)

    label = f"{live['namespace']}/{live['name']}" if is_job else name
    return Change(f"Delete {kind} {label}", carry_out, basis=live.get("version"))
