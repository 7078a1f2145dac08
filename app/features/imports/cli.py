"""The `chronosctl import` commands, which import jobs and history from other schedulers."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer

from app.cli.files import encoding
from app.cli.output import Output, OutputOption, show
from app.cli.session import REFUSED as EXIT_REFUSED
from app.cli.session import connected, print_notice
from app.features.imports.calls import import_jobs
from app.features.imports.crontabs import (
    command_location,
    crontabs_of,
    existing_job_names,
    import_crontab_file,
    local_timezone,
    report_lines,
)
from app.features.imports.history_cli import history
from app.features.imports.import_report import item_lines, pack_import_input
from app.features.imports.importers.crontab.rows import IMPORTED, REFUSED, Options, read_crontab
from app.features.imports.importers.importer import Importer, importers
from app.formats.text import STDIN, read_bytes
from engine.core.ids import new_request_id

app = typer.Typer(
    help="Import jobs and their run history from other schedulers.", no_args_is_help=True
)


@app.command()
def crontab(
    context: typer.Context,
    file: Annotated[
        Path,
        typer.Argument(
            help=(
                "A crontab, or a directory of them such as /etc/cron.d. Use - for standard input."
            )
        ),
    ],
    here: Annotated[
        bool, typer.Option("--here", help="Run the crontab's commands unchanged on the node.")
    ] = False,
    host: Annotated[
        str, typer.Option(help="Run the commands on the worker that has the label host=HOST.")
    ] = "",
    connection: Annotated[
        str, typer.Option(help="Run the commands over this SSH connection, as its login user.")
    ] = "",
    user: Annotated[
        str,
        typer.Option(
            help="User for lines that specify none. Defaults to the user of the node or worker."
        ),
    ] = "",
    url_template: Annotated[
        str,
        typer.Option(
            help=(
                "URL to call for each line, such as 'http://host/run?cmd={command}'. Also "
                "accepts {name}, {user} and {line}."
            )
        ),
    ] = "",
    direct: Annotated[
        bool,
        typer.Option(
            "--direct",
            help="Turn lines that are a single curl or wget command into direct HTTP calls.",
        ),
    ] = False,
    system: Annotated[
        bool | None,
        typer.Option(
            "--system/--no-system",
            help=(
                "Whether lines have a user field, as in /etc/crontab and /etc/cron.d. "
                "Detected by default."
            ),
        ),
    ] = None,
    namespace: Annotated[
        str, typer.Option("--namespace", "-n", help="Namespace of the imported jobs.")
    ] = "default",
    timezone: Annotated[
        str,
        typer.Option(
            help=(
                "Time zone of the crontab's machine. If commands run unchanged, defaults to this "
                "machine's."
            )
        ),
    ] = "UTC",
    method: Annotated[str, typer.Option(help="HTTP method of the imported jobs.")] = "GET",
    timeout: Annotated[
        str,
        typer.Option(
            help=(
                "Timeout of each job, as cron has none. If commands run unchanged, defaults to 24h."
            )
        ),
    ] = "5m",
    window: Annotated[
        str, typer.Option(help="How long after its fire time each job may start, such as 20m.")
    ] = "0s",
    enable: Annotated[
        bool, typer.Option("--enable", help="Enable the imported jobs immediately.")
    ] = False,
    dry_run: Annotated[
        bool,
        typer.Option("--dry-run", help="Report what would be imported, without creating anything."),
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Import a crontab, creating one job for each line.

    Every line is reported, and none is changed silently. Exits with code 1 if a line was refused.
    """

    def left_out(name: str) -> bool:
        source = context.get_parameter_source(name)
        return source is not None and source.name == "DEFAULT"

    with connected(context) as client:
        connection_ref = (
            connection if "/" in connection or not connection else f"{namespace}/{connection}"
        )
        commands = command_location(
            client, here=here, host=host, connection=connection_ref, user=user
        )
        if commands is not None:
            timezone = local_timezone() if left_out("timezone") else timezone
            timeout = "24h" if left_out("timeout") else timeout
        options = Options(
            url_template=url_template,
            is_direct=direct,
            is_system=system,
            namespace=namespace,
            timezone=timezone,
            method=method,
            timeout=timeout,
            window=window,
            enabled=enable,
            encoding=encoding(),
            commands=commands,
        )
        files = crontabs_of(file)
        contents = [read_bytes(path) for path in files]
        read_crontab(b"", options)  # validate the options before sending any request
        options = replace(options, present=existing_job_names(client, namespace, dry_run=dry_run))
        report = [
            line
            for path, data in zip(files, contents, strict=True)
            for line in import_crontab_file(client, path, data, options, dry_run=dry_run)
        ]
    if commands is not None and left_out("timezone"):
        print_notice(
            f"the jobs use the time zone of this machine, {timezone} (change it with --timezone)"
        )
    if system is None and any(line["user"] for line in report):
        print_notice(
            "read as a system crontab, with a user before each command (use --no-system if "
            "it is not)"
        )
    counts = Counter(line["outcome"] for line in report)
    show(report, output, report_lines(report, [*map(str, files)]))
    total = ", ".join(f"{count} {outcome}" for outcome, count in sorted(counts.items()))
    print_notice(f"{total or 'no lines'}{' (dry run: nothing was created)' if dry_run else ''}")
    if not enable and counts[IMPORTED] and not dry_run:
        print_notice("the jobs are disabled: remove them from cron, then run chronosctl job enable")
    if counts[REFUSED]:
        raise typer.Exit(EXIT_REFUSED)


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
    if _name != "crontab":  # crontab has its own command, with more options and an offline dry run
        _register_importer(_name, importers.get(_name))


app.command()(history)
