"""The command that shows, saves and clears a job's working folder."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from app.cli.options import JobArgument, Yes
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import confirm, connected, print_notice
from app.features.files.cli import print_download, save_download
from app.sdk.chronos_client.values import job_ref
from engine.core.english import counted, file_size

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def folder(
    context: typer.Context,
    ref: JobArgument,
    name: Annotated[str, typer.Argument(help="The file to print.")] = "",
    to: Annotated[
        Path | None, typer.Option(help="Save the file, or all files, in this folder.")
    ] = None,
    run: Annotated[str, typer.Option(help="Show the folder as this failed run left it.")] = "",
    clear: Annotated[
        bool, typer.Option("--clear", help="Undo what runs did to the file, or to all files.")
    ] = False,
    yes: Yes = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """List, print, save or delete the files that runs have left in a job's working folder."""
    if clear and (to or run):
        raise typer.BadParameter("cannot be combined with --to or --run", param_hint="--clear")
    path = f"/api/v1/jobs/{job_ref(ref)}/folder"
    with connected(context) as client:
        if name and to is None and not clear:
            print_download(client, f"{path}/download", {"name": name, "run": run})
            return
        listed: types.WorkingFolder = client.request("GET", path, {"run": run})
        names = [name] if name else [file["name"] for file in listed["files"]]
        deleted = listed["deleted"]
        if clear and name in deleted:
            confirm(f"Bring back {name} for {ref}?", yes=yes)
            client.jobs.clear_working_folder(job_ref(ref), name=name)
            print_notice(f"the next run of {ref} gets {name} from its code again")
        elif clear:
            confirm(f"Delete {counted(len(names), 'file')} of {ref}?", yes=yes)
            client.jobs.clear_working_folder(job_ref(ref), name=name)
            print_notice(f"{counted(len(names), 'file')} deleted")
        elif to is not None:
            for each in names:
                chunks = client.download(f"{path}/download", {"name": each, "run": run})
                save_download(chunks, to, each)
            print_notice(f"{counted(len(names), 'file')} saved in {to}")
        elif names or deleted or output is not Output.TABLE:
            table = [
                {
                    "name": file["name"],
                    "size": file_size(file["size_bytes"]),
                    "modified_at": file["modified_at"],
                }
                for file in listed["files"]
            ]
            table += [{"name": each, "size": "deleted", "modified_at": None} for each in deleted]
            show(listed, output, rows(table, ("name", "size", "modified_at")))
        else:
            print_notice(f"no run of {ref} has left a file in its working folder")
