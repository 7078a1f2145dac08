"""The `chronosctl history` and `rollback` commands, for jobs and all resource kinds."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Annotated, Any

import typer

from app.cli.differences import difference
from app.cli.documents import job_ref
from app.cli.listing import ListFormat, Listing, list_command
from app.cli.output import write
from app.cli.session import connected
from app.cli.times import local_time
from app.client.code_words import code_change_lines
from app.client.errors import ApiError
from app.features.resources.cli import Kind, Ref
from app.features.resources.stored import JOB, WORKFLOW, versioned_plural_of


@list_command(name="version")
def history(
    listing: Listing,
    kind: Kind,
    ref: Ref,
    patch: Annotated[
        bool, typer.Option("--patch", "-p", help="Show what each version changed.")
    ] = False,
) -> None:
    """List the versions of a job or resource with author, time and comment, newest first.

    This also works after the job or resource has been deleted.
    """
    plural = versioned_plural_of(kind)
    page = listing.client.request("GET", f"{_versions_root(plural, ref)}/versions")
    columns = ["version", "created_at", "created_by", "comment"]
    if plural not in (*JOB, *WORKFLOW):
        columns.append("fields")

    def code_changes(before: int, after: int) -> Iterable[str]:
        path = f"{_versions_root(plural, ref)}/code/changes"
        try:
            changes = listing.client.request(
                "GET", path, {"from_version": before, "to_version": after}
            )
        except ApiError as error:
            return [f"the code cannot be compared: {error.message}"]
        return code_change_lines(changes)

    def patches(shown: list[Any]) -> Iterator[str]:
        return _patches(f"{kind} {ref}", page["versions"], len(shown), code_changes)

    if listing.output is ListFormat.TABLE and (deletion := page.get("deleted")):
        write(
            f"deleted by {deletion['by']} at {local_time(deletion['at'])}"
            + f" {deletion['comment']}".rstrip()
        )
    listing.show(page, "versions", patches if patch else columns, as_object=True)


def _versions_root(plural: str, ref: str) -> str:
    """Return the API path below which a job or resource has its versions and rollback routes."""
    is_job = plural in JOB or plural in WORKFLOW
    return f"/api/v1/jobs/{job_ref(ref)}" if is_job else f"/api/v1/{plural}/{ref}/-"


def _patches(
    name: str,
    versions: Sequence[dict[str, Any]],
    most: int,
    code_changes: Callable[[int, int], Iterable[str]],
) -> Iterator[str]:
    """Yield the diff between each version and its predecessor, newest first."""
    for version, before in zip(versions[:most], [*versions[1:], None], strict=False):
        created_at = local_time(version["created_at"])
        yield f"version {version['version']}, {created_at} by {version['created_by']}"
        if version["comment"]:
            yield f"    {version['comment']}"
        sides = (
            f"version {before['version']}" if before else "none",
            f"version {version['version']}",
        )
        yield from difference(name, before and before["config"], version["config"], sides)
        if before and before["config"].get("code") != version["config"].get("code"):
            yield from code_changes(before["version"], version["version"])
        yield ""


def rollback(
    context: typer.Context,
    kind: Kind,
    ref: Ref,
    version: Annotated[int, typer.Argument(help="The version to restore, as listed by `history`.")],
) -> None:
    """Restore an earlier version of a job or resource as its newest version.

    This also restores a resource that was deleted.
    """
    plural = versioned_plural_of(kind)
    with connected(context) as client:
        done = client.request("POST", f"{_versions_root(plural, ref)}/rollback/{version}")
    secrets = done["kept"]
    copy = f"a copy of version {version}{' except for its credentials' if secrets else ''}"
    write(f"{kind} {ref} is now version {done['new_version']}, {copy}")
    if secrets:
        write(f"{', '.join(secrets)} not rolled back: earlier secret values are not stored")
