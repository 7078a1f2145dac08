"""The `chronosctl import crontab` command, which reports on an import line by line."""

from __future__ import annotations

from collections import Counter
from pathlib import Path
from typing import Annotated

import typer

from app.cli.files import encoding
from app.cli.output import Output, OutputOption
from app.cli.session import REFUSED as EXIT_REFUSED
from app.cli.session import connected, manual_hint, print_notice
from app.client.api import ApiClient
from app.config.machine import machine_timezone
from app.features.imports.calls import ssh_users
from app.features.imports.cron_environment import read_cron_environment
from app.features.imports.crontab_files import read_crontabs
from app.features.imports.crontab_report import IMPORTED
from app.features.imports.crontab_upload import print_report, send_crontabs
from app.features.imports.importers.crontab.options import CrontabOptions
from app.features.imports.importers.importer import ImportOptions
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.report import (
    REFUSED,
)
from engine.core.errors import InvalidDocument, Problem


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
    machine: Annotated[
        bool,
        typer.Option(
            "--machine",
            help="Import all crontabs of the machine whose root directory is FILE, usually /.",
        ),
    ] = False,
    name: Annotated[
        str,
        typer.Option(
            help="The path to read a single crontab as, such as /etc/cron.d/shop for piped input."
        ),
    ] = "",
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
            help=(
                "The user whose crontab it is. Defaults to the file's name in cron's spool, or "
                "else the user of the node or worker."
            )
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
                "By default, a file's path determines it."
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
    overwrite: Annotated[
        bool,
        typer.Option(
            "--overwrite", help="Also overwrite fields that users have changed in Chronos."
        ),
    ] = False,
    dry_run: Annotated[
        bool,
        typer.Option("--dry-run", help="Report what would be imported, without creating anything."),
    ] = False,
    output: OutputOption = Output.TABLE,
    cronie: Annotated[
        bool, typer.Option("--cronie", help="Also read the files that only cronie runs.")
    ] = False,
    as_cron: Annotated[
        bool,
        typer.Option("--as-cron", help="Skip the runs of an absent worker, also in existing jobs."),
    ] = False,
) -> None:
    """Import crontabs, creating one job for each line.

    Importing again updates the jobs of lines that have changed. Every line and every skipped file
    is reported. Exits with code 1 if one was refused.
    """

    def given(option: str, value: str) -> str:
        source = context.get_parameter_source(option)
        return "" if source is not None and source.name == "DEFAULT" else value

    with connected(context, patience_s=60) as client:
        if machine and (user or system is not None):
            raise _usage_error("--machine", "reads kinds and users from paths", "omit the options")
        place = _placement(client, here, host, connection, user, namespace)
        runs_commands = place.is_specified or not (direct or url_template)
        root = file if machine else Path("/")
        zone = machine_timezone(root) if runs_commands or machine else timezone
        if not (zone or given("timezone", timezone)):
            raise _usage_error("etc/localtime", "has no known time zone", "name it with --timezone")
        cron = read_cron_environment(root) if machine else None
        needs_path = not (connection or url_template)
        settings = CrontabOptions(
            cronie=cronie or bool(cron and cron.is_cronie),
            path=cron.path if cron and needs_path and not cron.is_default else "",
            upgrade=as_cron,
            kind=None if system is None else "system" if system else "user",
            direct=direct,
            url_template=url_template,
            method=given("method", method),
            timeout=given("timeout", timeout),
            window=given("window", window),
            default_timezone="" if given("timezone", timezone) else zone,
        )
        if runs_commands and not (place.is_specified or dry_run):
            hint = "use --here, --host, --connection or --url-template"
            raise _usage_error("import crontab", "needs to know where the commands run", hint)
        options = ImportOptions(
            timezone=timezone,
            place=place,
            encoding=encoding(),
            namespace=namespace,
            crontab=settings,
        )
        upload = read_crontabs(file, name, is_machine=machine)
        result = send_crontabs(
            client,
            upload,
            options,
            needs_node=not dry_run,
            enabled=enable,
            overwrite=overwrite,
            dry_run=dry_run,
        )
    print_report(result, output)
    if settings.default_timezone and runs_commands and result.source_jobs:
        print_notice(
            f"new jobs use the time zone of {'the' if machine else 'this'} machine, {zone} "
            "(change it with --timezone)"
        )
    counts = Counter(row["outcome"] for row in result.rows)
    total = ", ".join(f"{count} {outcome}" for outcome, count in sorted(counts.items()))
    print_notice(f"{total or 'no lines'}{' (dry run: nothing was created)' if dry_run else ''}")
    if not enable and counts[IMPORTED] and not dry_run:
        print_notice("the jobs are disabled, so that nothing runs in both cron and Chronos")
        print_notice(manual_hint("getting-started/migrate-from-crontab#switch-by-hand"))
    if counts[REFUSED]:
        raise typer.Exit(EXIT_REFUSED)


def _usage_error(option: str, reason: str, hint: str) -> InvalidDocument:
    return InvalidDocument([Problem(option, reason, hint)])


def _placement(
    client: ApiClient, here: bool, host: str, connection: str, user: str, namespace: str
) -> JobPlacement:
    """Return where the options say that commands run.

    Raises:
        InvalidDocument: the options contradict each other, or the connection does not exist.
    """
    locations = {"--here": here, "--host": host, "--connection": connection}
    chosen = [option for option, value in locations.items() if value]
    if len(chosen) > 1:
        raise _usage_error(
            chosen[0], f"cannot be combined with {chosen[1]}", "use only one of them"
        )
    if user and not (here or host):
        reason = "only applies to commands run by a node or worker"
        raise _usage_error("--user", reason, "add --here or --host")
    if not connection:
        return JobPlacement(labels={"host": host} if host else {}, user=user, is_here=here)
    ref = connection if "/" in connection else f"{namespace}/{connection}"
    users = ssh_users(client)
    if ref not in users:
        hint = f"available SSH connections: {', '.join(users) or 'none'}"
        raise _usage_error("--connection", "is not the name of an SSH connection", hint)
    return JobPlacement(connection=ref, user=users[ref])
