"""The commands that erase a person, and that redact a text in the output of runs."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.files import prompt_secret
from app.cli.output import rows, write
from app.cli.session import connected, refuse
from app.cli.times import PAST_TIME
from engine.core.english import counted
from engine.proof.record import count_records

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PATIENCE_S: Final = 600
Runs = Annotated[
    list[str] | None, typer.Option("--run", help="Change the output of this run, by its ID.")
]
Jobs = Annotated[
    list[str] | None, typer.Option("--job", help="Change the output of this job's runs.")
]
Namespaces = Annotated[
    list[str] | None,
    typer.Option(
        "--namespace",
        "-n",
        help="The namespace of --job. Alone, it chooses all runs in a namespace, or pattern.",
    ),
]
Since = Annotated[
    str, typer.Option("--since", help="Only runs that started from this time on.", **PAST_TIME)
]
Until = Annotated[
    str, typer.Option("--until", help="Only runs that started before this time.", **PAST_TIME)
]
DryRun = Annotated[bool, typer.Option("--dry-run", help="Only show what would change.")]


def erase(
    context: typer.Context,
    person: Annotated[
        str, typer.Argument(help="The person's name, as it appears in the audit log.")
    ],
    yes: Annotated[bool, typer.Option("--yes", help="Do not ask for confirmation.")] = False,
    run: Runs = None,
    job: Jobs = None,
    namespace: Namespaces = None,
    since: Since = "",
    until: Until = "",
    dry_run: DryRun = False,
) -> None:
    """Replace a person's name in the audit log, and in the output of runs, with a pseudonym.

    Unless you choose runs, this covers the namespaces in which the person acted or had a role. An
    email address is replaced in all of them. The output lists where the name may remain.
    """
    jobs, namespaces = _jobs_and_namespaces(run, job, namespace)
    request: types.ErasePerson = {
        "person": person,
        "runs": run or [],
        "jobs": jobs,
        "namespaces": namespaces,
        "since": since,
        "until": until,
        "dry_run": dry_run,
    }
    if not (dry_run or yes):
        typer.confirm(f"The actions of {person} will no longer be traceable. Erase?", abort=True)
    with connected(context, patience_s=PATIENCE_S) as client:
        done = client.audit.erase_person(request)
    matched = done["matched_records"]
    if dry_run:
        write(f"{person} would be replaced in {count_records(matched)} of the audit log")
        write("If their account exists, delete it first." if matched else "Check the spelling.")
    elif matched == 0:
        write(f"No audit record names {person}: check the spelling, or it was erased before.")
        write(f"Any mention elsewhere, such as in a comment, is now {done['person']}")
    else:
        records = count_records(matched)
        write(f"{person} was replaced with {done['person']} in {records} of the audit log")
    if keys := done.get("matched_keys"):
        write(f"Also {'to be ' if dry_run else ''}erased: {', '.join(keys)}")
    if output := done.get("output"):
        write("\n".join(_describe(output, dry_run)))
        if count := output["unfinished_runs"]:
            write(f"Changed when they end: {counted(count, 'unfinished run')}.")
        _list_other_namespaces(person, output["other_namespaces"])
    _list_remains("name", done.get("remains", []))


def redact(
    context: typer.Context,
    run: Runs = None,
    job: Jobs = None,
    namespace: Namespaces = None,
    since: Since = "",
    until: Until = "",
    dry_run: DryRun = False,
) -> None:
    """Replace a text from standard input, such as a leaked password, with *** in chosen runs.

    This cannot be undone. The command fails if it had to leave out held or unfinished runs, or
    files in a working folder.
    """
    if not (run or job or namespace):
        raise typer.BadParameter("choose the runs with --run, --job or --namespace")
    jobs, namespaces = _jobs_and_namespaces(run, job, namespace)
    text = prompt_secret("Text to redact")
    if "\n" in text:
        write(
            "The text has several lines, and is searched as a whole. Give one password at a time."
        )
    request: types.RedactText = {
        "runs": run or [],
        "jobs": jobs,
        "namespaces": namespaces,
        "since": since,
        "until": until,
        "dry_run": dry_run,
        "text": text,
    }
    with connected(context, patience_s=PATIENCE_S) as client:
        done = client.audit.redact_text(request)
    output = done["output"]
    write("\n".join(_describe(output, dry_run)))
    if count := output["unfinished_runs"]:
        write(f"Left out: {counted(count, 'unfinished run')}. Repeat this once they have ended.")
    for line in _describe_folder_files(done["folder_files"], dry_run):
        write(line)
    _list_remains("text", done["remains"])
    if not dry_run and (output["held_runs"] or output["unfinished_runs"]):
        refuse("some of the chosen runs were left out, so the text may still be readable")
    if not dry_run and any(file["kept_because"] for file in done["folder_files"]):
        refuse("some files in working folders were kept, so the text may still be readable")


def _jobs_and_namespaces(
    runs: list[str] | None, jobs: list[str] | None, namespaces: list[str] | None
) -> tuple[list[str], list[str]]:
    """Return the chosen jobs and namespaces. As in other commands, a namespace qualifies names.

    >>> _jobs_and_namespaces(None, ["load", "pay/send"], ["shop"])
    (['shop/load', 'pay/send'], [])
    """
    if not (namespaces and (runs or jobs)):
        return jobs or [], namespaces or []
    if len(namespaces) > 1:
        raise typer.BadParameter("with --job or --run, give at most one --namespace")
    return [
        job if "/" in job or job.startswith("job_") else f"{namespaces[0]}/{job}"
        for job in jobs or ()
    ], []


def _describe(output: types.OutputChanges, is_preview: bool) -> Iterator[str]:
    verb = "would be" if is_preview else "was"
    yield f"The output of {counted(output['runs'], 'run')} {verb} changed."
    if output["jobs"]:
        yield from rows(output["jobs"], ("job", "runs", "logs", "example"), whole=("example",))
    if count := output["unread_logs"]:
        yield (
            f"Not searched, but changed wherever a copy exists: {counted(count, 'log')}. They are "
            "in cold storage or on other machines, or the time for the search ran out."
        )
    if files := output["unsearchable_files"]:
        if files[0]["deleted"]:
            verb = "would be" if is_preview else "were"
            yield f"These files cannot be searched, so they {verb} deleted:"
        else:
            yield "These files cannot be searched, and are kept:"
        yield from rows(files, ("job", "run", "name", "reason"), whole=("run", "name", "reason"))
    if count := output["held_runs"]:
        yield f"Left out: {counted(count, 'run')} under a legal hold. Lift it, and repeat this."


def _describe_folder_files(
    files: list[types.RedactedFolderFile], is_preview: bool
) -> Iterator[str]:
    for file in files:
        problem = file["unsearchable_because"]
        finding = f"cannot be searched ({problem})" if problem else "has the text"
        names = [file["name"]] if file["name"] else []
        folder = f"{file['name']} in the working folder" if names else "The working folder"
        subject = f"{folder} of {file['job']} {finding}"
        if reason := file["kept_because"]:
            command = ["chronosctl", "job", "folder", file["job"], *names, "--clear"]
            yield f"{subject}, and is kept, because {reason}. To delete it: {shlex.join(command)}"
        else:
            yield f"{subject}, and {'would be' if is_preview else 'was'} deleted."


def _list_other_namespaces(person: str, others: list[types.UnchangedNamespace]) -> None:
    if others:
        write(f"Left unchanged, because {person} never acted or had a role there:")
        write("\n".join(rows(others, ("namespace", "runs", "held_runs", "unread_logs"))))
        flags = (part for other in others for part in ("--namespace", other["namespace"]))
        command = shlex.join(["chronosctl", "access", "audit", "erase", person, *flags])
        write(f"To change the runs that are not held, try this with --dry-run first:\n  {command}")


def _list_remains(subject: str, locations: list[str]) -> None:
    if locations:
        write(f"The {subject} may remain in:")
        for location in locations:
            write(f"  - {location}")
