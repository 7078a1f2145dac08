"""The `chronosctl cluster region` and `placement` commands, for sharing jobs between clusters."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import Annotated, Any, Final

import typer

from app.cli.conventions import JOB
from app.cli.kind_options import fields_from_options, with_fields_of
from app.cli.listing import InNamespace, Listing, list_command, pages_by_offset
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.resources import commands_of
from app.cli.session import connected
from app.client.saving import set_resource
from engine.core.english import counted

app = commands_of(
    "region",
    "regions",
    ("connection", "country", "capacity", "updated_by"),
    "Manage regions: clusters that share jobs, so that each fire time runs in one of them.",
)
placements = commands_of(
    "placement",
    "placements",
    ("mode", "runs", "routing", "updated_by"),
    "Manage placements, which decide which jobs are shared and which region runs each.",
)
COLUMNS: Final = ("region", "state", "country", "jobs", "load", "elsewhere", "last_seen", "why")
CONFLICT_COLUMNS: Final = ("conflict", "state", "region", "edited_at", "fields")
JOB_COLUMNS: Final = ("job", "regions", "why", "owner", "placement")


@app.command()
def status(context: typer.Context, output: OutputOption = Output.TABLE) -> None:
    """Show each region's status, its number of jobs, and which regions took over its jobs."""
    with connected(context) as client:
        states = client.regions.states()
    notes = []
    if not states["runs_jobs"]:
        notes.append(
            f"{states['region']} cannot reach a majority of regions, so it runs no shared job"
        )
    notes += [
        f"{region['region']} is not responding, and no other region has taken over its jobs"
        for region in states["regions"]
        if region["state"] in ("active", "returned") and region.get("is_responding") is False
    ]
    if count := states["unplaced_jobs"]:
        run = counted(count, "job runs", "jobs run")
        notes.append(f"{run} nowhere: see chronosctl cluster region jobs --in -")
    show(states, output, [*notes, *rows(states["regions"], COLUMNS, whole=["why"])])


@app.command()
@list_command(limit=100, name="job")
def jobs(
    listing: Listing,
    job: Annotated[
        str, typer.Argument(metavar=JOB, help="Only this job, by ID or as namespace/name.")
    ] = "",
    words: Annotated[
        str,
        typer.Option("--search", "-q", help="Only jobs whose namespace/name contains this text."),
    ] = "",
    region: Annotated[
        str,
        typer.Option(
            "--in",
            help="Only jobs that run in this region. Use - for jobs that run in no region.",
        ),
    ] = "",
    owner: Annotated[str, typer.Option("--of", help="Only jobs owned by this region.")] = "",
    offset: Annotated[int, typer.Option(min=0, help="Number of jobs to skip.")] = 0,
    namespace: InNamespace = None,
) -> None:
    """Show the region in which each job runs, and the reason."""
    filters = {"job": job, "q": words, "region": region, "owner": owner, "namespace": namespace}

    def fetch(**page: int) -> Any:
        return listing.client.request("GET", "/api/v1/regions/-/jobs", filters | page)

    def table(placed: list[Any]) -> list[str]:
        lines = [item | {"regions": item["regions"] or "nowhere"} for item in placed]
        return rows(lines, JOB_COLUMNS, whole=["why"])

    listing.show(pages_by_offset(fetch, listing.page_size, offset), "jobs", table, as_object=True)


@app.command()
@list_command(limit=100, name="conflict")
def conflicts(listing: Listing) -> None:
    """List conflicts between concurrent edits, and what differs between regions."""
    pages = pages_by_offset(listing.client.regions.conflicts, listing.page_size)
    first = next(pages)

    def table(conflicts: list[Any]) -> Iterator[str]:
        lines = [
            {**conflict, "fields": [field["field"] for field in conflict["fields"]]}
            for conflict in conflicts
        ]
        yield from rows(lines, CONFLICT_COLUMNS)
        if errors := [{"resource": key, "error": error} for key, error in first["errors"].items()]:
            yield from ("", "out of sync between regions:")
            yield from rows(errors, ("resource", "error"), whole=["error"])

    listing.show(chain([first], pages), "conflicts", table, as_object=True)


@app.command()
def resolve(
    context: typer.Context,
    conflict: Annotated[str, typer.Argument(help="ID of the conflict, as listed by `conflicts`.")],
    take: Annotated[
        str,
        typer.Option(
            help=(
                "Version to use in all regions: present (the current document) or edit (the "
                "overruled edit)."
            )
        ),
    ] = "present",
    output: OutputOption = Output.TABLE,
) -> None:
    """Resolve an edit conflict in all regions."""
    with connected(context) as client:
        # The node validates `take`, and reports the accepted values.
        decision = {"conflict": conflict, "take": take}
        response = client.request("POST", "/api/v1/regions/-/conflicts", document=decision)
    show(response, output, [f"{conflict} is resolved"])


@app.command("set")
@with_fields_of("region")
def set_region(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Name of the region.")],
    **given: Any,
) -> None:
    """Add a region to this cluster, or update the given fields of an existing one."""
    with connected(context) as client:
        saved = set_resource(client, "regions", name, fields_from_options("region", given))
    write(f"{saved['name']} saved; check it with: chronosctl cluster region status")


@placements.command("set")
@with_fields_of("placement")
def set_placement(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Name of the placement.")],
    **given: Any,
) -> None:
    """Create a placement, which shares jobs between regions, or update the given fields."""
    with connected(context) as client:
        saved = set_resource(client, "placements", name, fields_from_options("placement", given))
    write(f"{saved['name']} saved; where jobs run: chronosctl cluster region jobs")
