"""The `chronosctl config repository` commands, which sync the cluster from Git (GitOps)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.output import Output, OutputOption, fields, rows, show
from app.cli.resources import add_status, commands_of
from app.cli.session import REFUSED, connected
from app.client.changed_values import fields_with_values

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


app = commands_of(
    "repository",
    "repositories",
    ("url", "branch", "path", "enabled"),
    "Manage Git repositories from which the cluster syncs jobs and resources.",
)
COLUMNS: Final = ("repository", "state", "commit", "synced_at", "resources", "error")
EDITS: Final = ("resource", "field", "here", "git", "by")
CHANGES: Final = ("result", "resource", "effect", "cost")
Name = Annotated[str, typer.Argument(help="Name of the Git repository.")]


def _lines(status: Mapping[str, Any]) -> list[str]:
    """Format the sync status of one repository for display."""
    edits = [
        {"resource": item["resource"]} | edit
        for item in status["drifted"]
        for edit in item.get("fields") or [{"by": item["by"]}]
    ]
    lists = ("drifted", "ignored", "warnings")
    plain = {title: value for title, value in status.items() if title not in lists}
    drift = (
        ["", "Changed in the cluster and different from Git:", *rows(edits, EDITS)] if edits else []
    )
    warnings = [f"warning: {text}" for text in status.get("warnings", ())]
    return [*fields(plain), *drift, *warnings, *_ignored_lines(status)]


def _ignored_lines(result: Mapping[str, Any]) -> list[str]:
    return [f"ignored: {line}" for line in result.get("ignored", ())]


add_status(app, "repository", COLUMNS, "Show the sync status of Git repositories.", _lines)


@app.command()
def plan(
    context: typer.Context,
    name: Name,
    ref: Annotated[
        str,
        typer.Option(
            help="Plan another branch, or a ref such as refs/pull/7/head, as if it were merged."
        ),
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """Show what syncing a repository's latest commit would change.

    Exits with code 1 if the commit would be refused.
    """
    with connected(context) as client:
        planned = client.repositories.plan(name, branch=ref or None)
    show(planned, output, _plan_lines(planned))
    if planned["errors"]:
        raise typer.Exit(REFUSED)


def _plan_lines(planned: types.RepositoryPlan) -> list[str]:
    lines = [planned["summary"]]
    if planned["changes"]:
        lines += ["", *rows(planned["changes"], CHANGES)]
    for change in planned["changes"]:
        fields = fields_with_values(change["fields"], change.get("values", ()))
        lines += [f"{change['resource']}: {field}" for field in fields]
    notes = (("refused", planned["errors"]), ("warning", planned["warnings"]))
    lines += [f"{title}: {text}" for title, texts in notes for text in texts]
    return lines + _ignored_lines(planned)


@app.command()
def promote(
    context: typer.Context,
    name: Name,
    branch: Annotated[str, typer.Option("--from", help="The branch to promote.")],
    merge: Annotated[
        bool, typer.Option("--merge", help="Merge immediately instead of opening a pull request.")
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Promote another branch into a repository's synced branch through a pull request."""
    with connected(context) as client:
        done = client.repositories.promote_branch(name, {"branch": branch, "merge": merge})
    outcome = f"merged as {done['commit'][:COMMIT_CHARS_SHOWN]}" if merge else done["url"]
    show(done, output, [*_plan_lines(done["plan"]), "", outcome])


@app.command()
def sync(context: typer.Context, name: Name, output: OutputOption = Output.TABLE) -> None:
    """Sync a Git repository now."""
    with connected(context) as client:
        response = client.repositories.sync(name, {})
    show(response, output, [f"sync of {name} requested"])


@app.command()
def agree(
    context: typer.Context,
    name: Name,
    commit: Annotated[str, typer.Argument(help="The commit whose deletions you confirm.")],
    output: OutputOption = Output.TABLE,
) -> None:
    """Confirm that a commit may delete the jobs and resources that it removes."""
    with connected(context) as client:
        latest = client.repositories.status(name)["tried"]
        full_commit = (
            latest if latest.startswith(commit) and len(commit) >= COMMIT_PREFIX_MIN else commit
        )
        response = client.repositories.sync(name, {"agreed": full_commit})
    show(response, output, [f"{name} may now delete {len(response['removing'])} resources"])


COMMIT_PREFIX_MIN: Final = 7
COMMIT_CHARS_SHOWN: Final = 12
"""Number of characters of a commit hash to display."""
