"""The `chronosctl job add` command, which creates a job from one line."""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterable
from typing import Annotated, Any
from urllib.parse import urlsplit

import typer

from app.cli.apply import pack_code
from app.cli.command_warnings import command_warnings
from app.cli.documents import FileDocument
from app.cli.home import home_namespace
from app.cli.local_host import local_host
from app.cli.options import DryRun
from app.cli.output import Output, OutputOption, show
from app.cli.parameter_marks import names_resource, takes_program
from app.cli.schedules import SCHEDULE, schedule_fields
from app.cli.session import WRONG_USAGE, connected, print_notice, print_warning, refuse
from app.cli.times import local_time
from app.client.job_targets import action_of


def add(
    context: typer.Context,
    name: Annotated[
        str, typer.Argument(help="Name of the new job, or namespace/name.", callback=names_resource)
    ],
    schedule: Annotated[
        str,
        typer.Option(
            "--schedule",
            "-s",
            help='A cron expression, or words such as "every weekday at 7:30".',
            **SCHEDULE,
        ),
    ],
    command: Annotated[
        list[str] | None,
        typer.Argument(
            help="After --, a program with its arguments, or a shell line in quotes.",
            callback=takes_program,
        ),
    ] = None,
    url: Annotated[str, typer.Option(help="Call this URL instead of running a command.")] = "",
    host: Annotated[
        str,
        typer.Option(help="The command's host. Defaults to this machine's worker, or the leader."),
    ] = "",
    user: Annotated[str, typer.Option(help="Run the command as this user.")] = "",
    directory: Annotated[
        str, typer.Option(help="Run the command here, instead of in its user's home.")
    ] = "",
    code: Annotated[
        str,
        typer.Option(help="Bring this folder and its Python packages, and run the command there."),
    ] = "",
    env: Annotated[
        list[str] | None,
        typer.Option("--env", "-e", metavar="NAME=VALUE", help="Set a variable for the command."),
    ] = None,
    retries: Annotated[
        int | None, typer.Option(min=0, help="Repeat a failed run up to this many times.")
    ] = None,
    mail_to: Annotated[
        str, typer.Option(help="Mail what the command prints to these addresses.")
    ] = "",
    timezone: Annotated[
        str, typer.Option(help="The schedule's time zone. Defaults to the cluster's.")
    ] = "",
    timeout: Annotated[
        str, typer.Option(help="Time limit of a run. A command has 24h by default.")
    ] = "",
    namespace: Annotated[str, typer.Option("--namespace", "-n", help="Namespace of the job.")] = "",
    dry_run: DryRun = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Create and enable a job that runs a command or calls a URL."""
    has_one_target = bool(command) != bool(url)
    has_command_options = host or user or directory or mail_to or code or env
    if not has_one_target or (url and has_command_options):
        refuse("give either --url, or a command after -- with its options", WRONG_USAGE)
    if not namespace:
        namespace, _, name = name.rpartition("/")
    fields: dict[str, Any] = {
        "name": name,
        "namespace": namespace or home_namespace(),
        "url": url,
        "host": host,
        "timeout": timeout,
        "mail_output": mail_to,
        "code": code,
        "retry_policy": None if retries is None else {"max_attempts": retries + 1},
    }
    if command:
        # A single argument is a shell line. Several are a program and its literal arguments.
        run = shlex.join(command) if len(command) > 1 else command[0]
        directory = directory and os.path.abspath(os.path.expanduser(directory))
        variables = _variables(env or ())
        fields["command"] = {"run": run, "user": user, "directory": directory}
        fields["command"] |= {"env": variables} if variables else {}
    with connected(context) as client:
        if command and not host:
            fields["host"] = host = local_host(client)
            if not host:
                print_notice(
                    "the command runs on whichever node leads; to choose a worker, add --host"
                )
        if command and not code:
            # Programs and paths can be checked only if the command will run on this machine.
            is_here = host == local_host(client) if host else _is_local(client.url)
            for warning in command_warnings(run, directory, variables, is_here=is_here):
                print_warning(warning)
        zone = timezone or client.auth.whoami()["timezone"]
        when = schedule_fields(schedule, zone, is_zone_given=bool(timezone))
        stored = fields | {"timezone": zone} | when
        document: Any = {key: value for key, value in stored.items() if value}
        pack_code(client, [FileDocument(document, "--code")], dry_run=dry_run)
        job: Any = client.jobs.create(document, dry_run=dry_run)
        timing: Any = job if dry_run else client.jobs.next_fires(job["id"], count=1)
    verb = "would be added" if dry_run else "added"
    verb += f" on {host or 'the leader'}" if command else ""
    lines = [f"{job['namespace']}/{job['name']} {verb}: {timing['words']}"]
    lines.append(f"{'command' if command else 'url'}: {action_of(job)}")
    lines += [f"next run: {local_time(fire['local'])}" for fire in timing["next"][:1]]
    show(job, output, lines)


def _variables(assignments: Iterable[str]) -> dict[str, str]:
    pairs = [assignment.partition("=") for assignment in assignments]
    if not all(equals for _, equals, _ in pairs):
        refuse("--env: write each variable as NAME=VALUE", WRONG_USAGE)
    return {name: value for name, _, value in pairs}


def _is_local(url: str) -> bool:
    return urlsplit(url).hostname in ("127.0.0.1", "::1", "localhost")
