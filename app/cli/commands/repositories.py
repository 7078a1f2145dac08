"""`chronosctl repository`: documents in Git that the cluster keeps to."""

from __future__ import annotations

from typing import Annotated, Any, Final

import typer

from app.cli.commands.resources import add_status, commands_of
from app.cli.output import Form, Output, fields, rows, show
from app.cli.session import REFUSED, connected
from app.client.transport import Json

app = commands_of(
    "repository",
    "repositories",
    ("url", "branch", "path", "enabled"),
    "Repositories: documents in Git that the cluster keeps to.",
)
COLUMNS: Final = ("repository", "state", "commit", "synced_at", "things", "fault")
EDITS: Final = ("thing", "field", "here", "git", "by")
CHANGES: Final = ("result", "thing", "fields", "effect", "cost")
Name = Annotated[str, typer.Argument(help="Of the repository.")]


def _lines(one: Json) -> list[str]:
    """One of them, for people."""
    edits = [
        {"thing": thing["thing"]} | edit
        for thing in one["drifted"]
        for edit in thing.get("fields") or [{"by": thing["by"]}]
    ]
    plain = {title: value for title, value in one.items() if title not in ("drifted", "ignored")}
    more = ["", "Set here, and otherwise in Git:", *rows(edits, EDITS)] if edits else []
    return [*fields(plain), *more, *_ignored_lines(one)]


def _ignored_lines(result: Json) -> list[str]:
    return [f"ignored: {line}" for line in result.get("ignored", ())]


add_status(app, "repository", COLUMNS, "Say how far the cluster is.", _lines)


@app.command()
def plan(
    context: typer.Context,
    name: Name,
    ref: Annotated[
        str, typer.Option(help="Another branch, or refs/pull/7/head, as if it were merged.")
    ] = "",
    output: Form = Output.TABLE,
) -> None:
    """Say what the latest commit would do; exit code 1 where it would not be taken."""
    with connected(context) as client:
        found = client.plan_repository(name, ref)
    show(found, output, _plan_lines(found))
    if found["faults"]:
        raise typer.Exit(REFUSED)


def _plan_lines(found: dict[str, Any]) -> list[str]:
    lines = [found["summary"]]
    if found["changes"]:
        changes = [one | {"fields": ", ".join(one["fields"])} for one in found["changes"]]
        lines += ["", *rows(changes, CHANGES)]
    notes = (("refused", found["faults"]), ("warning", found["warnings"]))
    lines += [f"{title}: {text}" for title, texts in notes for text in texts]
    return lines + _ignored_lines(found)


@app.command()
def promote(
    context: typer.Context,
    name: Name,
    branch: Annotated[str, typer.Option("--from", help="The branch that is promoted.")],
    merge: Annotated[
        bool, typer.Option("--merge", help="Merge it at once, without a pull request.")
    ] = False,
    output: Form = Output.TABLE,
) -> None:
    """Bring another branch to that of the repository, by a pull request."""
    with connected(context) as client:
        done = client.promote_branch(name, branch, merge=merge)
    said = f"merged as {done['commit'][:SHOWN]}" if merge else done["url"]
    show(done, output, [*_plan_lines(done["plan"]), "", said])


@app.command()
def sync(context: typer.Context, name: Name, output: Form = Output.TABLE) -> None:
    """Look at a repository now."""
    with connected(context) as client:
        answer = client.sync_repository(name)
    show(answer, output, [f"{name} is being looked at"])


@app.command()
def agree(
    context: typer.Context,
    name: Name,
    commit: Annotated[str, typer.Argument(help="Whose removals are meant.")],
    output: Form = Output.TABLE,
) -> None:
    """Let a commit remove what it asks for."""
    with connected(context) as client:
        known = client.repository_status(name)["tried"]
        whole = known if known.startswith(commit) and len(commit) >= SHORT else commit
        answer = client.sync_repository(name, whole)
    show(answer, output, [f"{name} may remove {len(answer['removing'])} things"])


SHORT: Final = 7
SHOWN: Final = 12
"""So many signs of a commit are enough."""
