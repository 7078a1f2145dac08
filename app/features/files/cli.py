"""The commands that show a run's files and a job's code."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.options import JobArgument
from app.cli.output import Output, OutputOption, rows, show
from app.cli.session import connected, print_notice, refuse
from app.cli.times import DATE
from app.client.code_words import code_change_lines, code_words
from app.sdk.chronos_client.values import job_ref
from engine.core.english import counted, file_size

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

RESULTS_MAX: Final = 10_000


def files(
    context: typer.Context,
    run: Annotated[
        str, typer.Argument(help="ID of the run, or a job, for its latest finished run.")
    ],
    name: Annotated[str, typer.Argument(help="The file to print.")] = "",
    to: Annotated[
        Path | None, typer.Option(help="Save the file, or all files, in this folder.")
    ] = None,
    date: Annotated[
        str, typer.Option(help="Take the job's current result for this date.", **DATE)
    ] = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """List, print or save the files that a run has left in $CHRONOS_FILES."""
    # With --to, files are saved. Otherwise a named file is printed, or all are listed.
    if date and run.startswith("exe_"):
        refuse("--date needs a job instead of a run")
    with connected(context) as client:
        run_id = run
        if not run.startswith("exe_"):
            run_id = _run_of_date(client, run, date) if date else _latest_finished_run(client, run)
        path = f"/api/v1/executions/{run_id}/files"
        if name and to is None:
            print_download(client, f"{path}/download", {"name": name})
            return
        listed: types.RunFiles = client.request("GET", path)
        if to is not None:
            names = [name] if name else [file["name"] for file in listed["files"] if file["digest"]]
            for each in names:
                save_download(client.download(f"{path}/download", {"name": each}), to, each)
            print_notice(f"{counted(len(names), 'file')} saved in {to}")
    if to is None and (listed["files"] or output is not Output.TABLE):
        table = [
            {
                "name": file["name"],
                "size": file_size(file["size_bytes"]),
                "table": _table_words(file),
                "withheld": file["problem"],
            }
            for file in listed["files"]
        ]
        used = [name for name in ("table", "withheld") if any(row[name] for row in table)]
        show(listed, output, rows(table, ("name", "size", *used)))
    elif not listed["files"]:
        print_notice(f"the run {run_id} has left no files in $CHRONOS_FILES")
    # The stored files were saved above, but a folder that lacks one must not look complete.
    for file in listed["files"] if to is not None and not name else ():
        if file["problem"]:
            refuse(f"{file['name']} is withheld, because {file['problem']}")


def _table_words(file: types.RunFile) -> str:
    if table := file["table"]:
        return f"{counted(table['rows'], 'row')}, {counted(len(table['columns']), 'column')}"
    return f"not read, because {file['table_problem']}" if file["table_problem"] else ""


def run_id_of(client: ApiClient, run_or_job: str) -> str:
    """Return a run's ID as it is, and for a job that of its latest finished run."""
    return run_or_job if run_or_job.startswith("exe_") else _latest_finished_run(client, run_or_job)


def _latest_finished_run(client: ApiClient, ref: str) -> str:
    """Return the ID of a job's latest finished run, and tell the user which one that is."""
    job = client.jobs.read(job_ref(ref))
    finished = ["success", "failed", "unknown", "cancelled"]
    page = client.executions.list(job_id=job["id"], status=finished, limit=1).first()
    if not page["executions"]:
        refuse(f"no run of {ref} has finished yet; to run it now: chronosctl job run {ref}")
    latest = page["executions"][0]
    for_date = f" for {latest['date']}" if latest.get("date") else ""
    print_notice(f"run {latest['id']}{for_date}: {latest['status']}")
    return latest["id"]


def _run_of_date(client: ApiClient, ref: str, date: str) -> str:
    results = client.jobs.list_results(job_ref(ref), limit=RESULTS_MAX)["results"]
    result = next((each for each in results if each["date"] == date), None)
    if result is None:
        latest = f"; the latest date with files is {results[0]['date']}" if results else ""
        refuse(f"{ref} has no files for {date}{latest}")
    if not result["succeeded"]:
        print_notice(f"{date} has no successful run, so these files are those of a failed one")
    return result["execution_id"]


def print_download(client: ApiClient, path: str, query: Mapping[str, Any]) -> None:
    for number, chunk in enumerate(client.download(path, query)):
        if number == 0 and b"\0" in chunk[:8_000] and sys.stdout.isatty():
            refuse("the file is not text; redirect the output to a file")
        sys.stdout.buffer.write(chunk)
    sys.stdout.buffer.flush()


def save_download(chunks: Iterator[bytes], folder: Path, name: str) -> None:
    from engine.core.files import open_atomically
    from engine.files.names import name_problem

    if problem := name_problem(name):
        refuse(f"a file cannot be saved, because {problem}")
    try:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        with open_atomically(folder / name) as file:
            file.writelines(chunks)
    except OSError as error:
        refuse(f"{folder / name} cannot be written: {error.strerror}")


def code(
    context: typer.Context,
    ref: JobArgument,
    name: Annotated[str, typer.Argument(help="The file to print.")] = "",
    version: Annotated[
        int | None, typer.Option(help="The job's version. By default, the current one.")
    ] = None,
    diff: Annotated[
        int | None, typer.Option(metavar="VERSION", help="Show the changes since this version.")
    ] = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """List a job's code with its commit and packages, print one file, or compare two versions."""
    if name and diff:
        raise typer.BadParameter("compares all files, so give no file", param_hint="--diff")
    path = f"/api/v1/jobs/{job_ref(ref)}/code"
    with connected(context) as client:
        if name:
            print_download(client, f"{path}/download", {"name": name, "version": version})
        elif diff:
            query = {"from_version": diff, "to_version": version}
            changes: types.CodeChanges = client.request("GET", f"{path}/changes", query)
            show(changes, output, [*code_change_lines(changes)] or ["the code is the same"])
        else:
            listed: types.JobCode = client.request("GET", path, {"version": version})
            show(listed, output, _code_lines(listed))


def _code_lines(listed: types.JobCode) -> Iterator[str]:
    yield f"version {listed['version']} has {code_words(listed)}"
    sizes = [
        {"file": file["name"], "size": file_size(file["size_bytes"])} for file in listed["files"]
    ]
    yield from ("", *rows(sizes, ("file", "size")))
    if packages := [{"package": name, "version": at} for name, at in listed["packages"].items()]:
        yield from ("", *rows(packages, ("package", "version")))
