"""The `chronosctl import` commands, which import jobs and history from other schedulers."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from app.cli.files import encoding
from app.cli.output import Output, OutputOption, show
from app.cli.session import REFUSED as EXIT_REFUSED
from app.cli.session import connected, print_notice
from app.features.imports.calls import import_jobs
from app.features.imports.crontab_cli import crontab
from app.features.imports.history_cli import history
from app.features.imports.import_report import item_lines, pack_import_input
from app.features.imports.importers.importer import Importer, importers
from app.formats.text import STDIN
from engine.core.ids import new_request_id

app = typer.Typer(
    help="Import jobs and their run history from other schedulers.", no_args_is_help=True
)


app.command()(crontab)


def _register_importer(system: str, importer: Importer) -> None:
    """Register the import command for one source system. All share the same options."""
    about = f"Import {importer.title} {importer.things} as jobs, all in one step."
    export = "\n\n".join(importer.export)

    @app.command(
        system,
        help=(
            f"{about}\n\nExits with code 1 if an item was refused. To export them, run:\n\n{export}"
        ),
    )
    def run(
        context: typer.Context,
        file: Annotated[
            Path,
            typer.Argument(
                help="The exported file, or a directory of them. Use - for standard input."
            ),
        ],
        here: Annotated[
            bool, typer.Option("--here", help="Run imported commands on the node.")
        ] = False,
        host: Annotated[
            str,
            typer.Option(help="Run imported commands on the worker that has the label host=HOST."),
        ] = "",
        connection: Annotated[
            str,
            typer.Option(
                help=(
                    "Connection to the source cluster or cloud. For commands, an SSH connection "
                    "to a host."
                )
            ),
        ] = "",
        user: Annotated[str, typer.Option(help="User for commands that specify none.")] = "",
        namespace: Annotated[
            str, typer.Option("--namespace", "-n", help="Namespace of the imported jobs.")
        ] = "default",
        timezone: Annotated[
            str, typer.Option(help="Time zone for schedules that specify none.")
        ] = "UTC",
        branch: Annotated[
            str,
            typer.Option(
                help="For GitHub Actions, the repository's default branch, if it is not main."
            ),
        ] = "",
        enable: Annotated[
            bool, typer.Option("--enable", help="Enable the imported jobs immediately.")
        ] = False,
        overwrite: Annotated[
            bool,
            typer.Option(
                "--overwrite", help="Also overwrite fields that users have changed in Chronos."
            ),
        ] = False,
        dry_run: Annotated[
            bool,
            typer.Option(
                "--dry-run", help="Report what would be imported, without creating anything."
            ),
        ] = False,
        output: OutputOption = Output.TABLE,
    ) -> None:
        options = {
            "dry_run": dry_run,
            "here": here,
            "host": host,
            "connection": connection,
            "user": user,
            "namespace": namespace,
            "timezone": timezone,
            "branch": branch,
            "name": file.name if file != STDIN else "",
            "enabled": enable,
            "overwrite": overwrite,
        }
        with connected(context, patience_s=60) as client:
            data = pack_import_input(file)
            report = import_jobs(
                client,
                system,
                data,
                options | {"encoding": encoding()},
                idempotency_key=new_request_id(),
            )
        show(report, output, item_lines(report["items"], with_times=dry_run))
        for remark in report["remarks"]:
            print_notice(remark)
        total = ", ".join(
            f"{count} {outcome}" for outcome, count in report["counts"].items() if count
        )
        print_notice(f"{total}{' (dry run: nothing was written)' if dry_run else ''}")
        if report["created"] and not enable:
            print_notice(
                "the jobs are disabled: stop the originals, then run chronosctl job enable"
            )
        if report["counts"]["refused"]:
            raise typer.Exit(EXIT_REFUSED)


for _name in importers.names():
    if _name != "crontab":  # it has more options, and reports line by line
        _register_importer(_name, importers.get(_name))


app.command()(history)
