"""`chronosctl region`: clusters that run the same jobs; `chronosctl placement`: who runs which."""

from __future__ import annotations

from typing import Annotated, Any, Final

import typer

from app.cli.commands.resources import commands_of
from app.cli.declared import said_of, with_fields_of
from app.cli.output import Form, Output, rows, show, write
from app.cli.session import connected

app = commands_of(
    "region",
    "regions",
    ("connection", "country", "capacity", "updated_by"),
    "Regions: clusters that run the same jobs, each fire time in one of them.",
)
placements = commands_of(
    "placement",
    "placements",
    ("mode", "runs", "routing", "updated_by"),
    "Placements: which jobs regions share, and which of them runs each.",
)
COLUMNS: Final = ("region", "state", "country", "jobs", "load", "elsewhere", "heard_at", "why")
CONFLICT_COLUMNS: Final = ("conflict", "state", "region", "edited_at", "fields")
JOB_COLUMNS: Final = ("job", "regions", "why", "owner", "placement")


@app.command()
def status(context: typer.Context, output: Form = Output.TABLE) -> None:
    """Say how each region does, how many jobs it runs, and who has taken over which of its own."""
    with connected(context) as client:
        found = client.region_states()
    notes = []
    if not found["runs_jobs"]:
        notes.append(f"{found['region']} hears of no majority, so it runs no shared job")
    notes += [
        f"{region['region']} is not responding, and no other region has taken over its jobs"
        for region in found["regions"]
        if region["state"] in ("active", "returned") and region.get("is_responding") is False
    ]
    if count := found["unplaced_jobs"]:
        run = "1 job runs" if count == 1 else f"{count:,} jobs run"
        notes.append(f"{run} nowhere: see chronosctl region jobs --in -")
    show(found, output, [*notes, *rows(found["regions"], COLUMNS, whole=["why"])])


@app.command()
def jobs(
    context: typer.Context,
    job: Annotated[str, typer.Argument(help="Only this one, as namespace/name.")] = "",
    words: Annotated[str, typer.Option("--search", "-q", help="Found in namespace/name.")] = "",
    region: Annotated[str, typer.Option("--in", help="That run there; - for nowhere.")] = "",
    owner: Annotated[str, typer.Option("--of", help="That are that region's own.")] = "",
    limit: Annotated[int, typer.Option(min=1, max=1_000)] = 100,
    offset: Annotated[int, typer.Option(min=0)] = 0,
    output: Form = Output.TABLE,
) -> None:
    """Say where jobs run, and why there."""
    with connected(context) as client:
        found = client.placed_jobs(
            job=job, q=words, region=region, owner=owner, limit=limit, offset=offset
        )
    lines = [one | {"regions": ", ".join(one["regions"]) or "nowhere"} for one in found["jobs"]]
    show(found, output, rows(lines, JOB_COLUMNS, whole=["why"]))
    if output is Output.TABLE and found["total"] > offset + len(lines):
        typer.echo(f"{len(lines)} of {found['total']}: see --limit and --offset", err=True)


@app.command()
def conflicts(
    context: typer.Context,
    limit: Annotated[int, typer.Option(min=1, max=1_000)] = 100,
    output: Form = Output.TABLE,
) -> None:
    """List edits that were made at once in several regions, and what is not the same in all."""
    with connected(context) as client:
        found = client.region_conflicts(limit=limit)
    lines = [
        one | {"fields": ", ".join(field["field"] for field in one["fields"])}
        for one in found["conflicts"]
    ]
    faults = [{"thing": thing, "fault": fault} for thing, fault in found["faults"].items()]
    told = ["", "not the same in all regions:", *rows(faults, ("thing", "fault"), whole=["fault"])]
    show(found, output, [*rows(lines, CONFLICT_COLUMNS), *(told if faults else ())])


@app.command()
def resolve(
    context: typer.Context,
    conflict: Annotated[str, typer.Argument(help="As `conflicts` names it.")],
    take: Annotated[
        str, typer.Option(help="What holds everywhere: the document as it is, or the edit.")
    ] = "present",
    output: Form = Output.TABLE,
) -> None:
    """Decide a conflict, in all regions."""
    with connected(context) as client:
        answer = client.decide_conflict(conflict, take)
    show(answer, output, [f"{conflict} is decided"])


@app.command("set")
@with_fields_of("region")
def set_region(context: typer.Context, name: str, **given: Any) -> None:
    """Have this cluster know a region, or change what is said; all else stays as it is."""
    with connected(context) as client:
        saved = client.set_resource("regions", name, said_of("region", given))
    write(f"{saved['name']} is known here; how it does: chronosctl region status")


@placements.command("set")
@with_fields_of("placement")
def set_placement(context: typer.Context, name: str, **given: Any) -> None:
    """Say which jobs regions share, or change what is said; all else stays as it is."""
    with connected(context) as client:
        saved = client.set_resource("placements", name, said_of("placement", given))
    write(f"{saved['name']} saved; where jobs run: chronosctl region jobs")
