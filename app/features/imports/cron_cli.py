"""The `chronosctl cron` commands, which take a server's crontabs over and give them back."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path
from subprocess import TimeoutExpired
from typing import Annotated, Literal

import typer

from app.cli.files import encoding
from app.cli.local_host import local_host
from app.cli.options import DryRun, Yes
from app.cli.output import Output, write
from app.cli.session import confirm, connected, print_notice, print_warning, refuse
from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.client.job_targets import host_of
from app.client.policy_warnings import collect_warnings
from app.config.environment import machine_name
from app.config.machine import machine_timezone, uses_cronie
from app.features.imports.cron_environment import CronEnvironment, read_cron_environment
from app.features.imports.cron_switch import CronService, check_clock, mark_boot_as_seen, switch
from app.features.imports.crontab_files import Upload, read_crontabs
from app.features.imports.crontab_report import IMPORTED
from app.features.imports.crontab_upload import CrontabResult, print_report, send_crontabs
from app.features.imports.importers.crontab.options import CrontabOptions
from app.features.imports.importers.crontab.origins import CRON_VARIABLES_TAG, recorded_line
from app.features.imports.importers.importer import ImportOptions
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.report import REFUSED
from app.features.imports.program_lookup import Lookup, look_up_programs
from engine.core.english import counted

app = typer.Typer(help="Take over this server's crontabs, or give them back.", no_args_is_help=True)

Host = Annotated[
    str, typer.Option(help="The label host of this machine's worker. By default, it is found.")
]
Root = Annotated[Path, typer.Option(help="The machine's root directory.")]
Stop = Annotated[str, typer.Option(help="Without systemd, the shell command that stops cron.")]
Start = Annotated[str, typer.Option(help="Without systemd, the shell command that starts cron.")]


@app.command()
def adopt(
    context: typer.Context,
    host: Host = "",
    namespace: Annotated[
        str, typer.Option("--namespace", "-n", help="Namespace of the jobs.")
    ] = "default",
    root: Root = Path("/"),
    timezone: Annotated[
        str, typer.Option(help="The machine's time zone, if it cannot be read.")
    ] = "",
    include_ignored: Annotated[
        bool, typer.Option("--include-ignored", help="Also run lines that cron may have ignored.")
    ] = False,
    mail: Annotated[
        str, typer.Option(help="Create the channel `mail`, with smtp://HOST:PORT?to=ADDRESS.")
    ] = "",
    removed: Annotated[
        Literal["keep", "disable"] | None,
        typer.Option(help="What to do with enabled jobs that no line is matched with."),
    ] = None,
    stop_command: Stop = "",
    start_command: Start = "",
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Import this server's crontabs, check that every job can run, and switch cron off.

    No run is lost or doubled. If a step fails, cron stays in charge. Repeat the command to take
    over the lines that were added since.
    """
    if not (zone := timezone or machine_timezone(root)):
        refuse("the time zone cannot be read from etc/localtime; name it with --timezone")
    with connected(context, patience_s=60, confirmed=True) as client:
        host = local_host(client, host) or local_host(client, machine_name())
        _save_channel(client, mail, namespace, dry_run=True)
        environment = read_cron_environment(root)
        # A node of release 0.1.4 refuses the option, so it is sent only if it has an effect.
        is_usual = environment.is_default and not _has_cron_variables(client, host)
        path = "" if is_usual else environment.path
        options = _import_options(root, host, namespace, timezone, path)
        upload = read_crontabs(root, "", is_machine=True)
        with collect_warnings() if mail else nullcontext():  # its channel does not exist yet
            preview = send_crontabs(client, upload, options, dry_run=True)
        lookups = _add_lookups(preview, upload, root, environment)
        print_report(preview, Output.TABLE)
        _check(preview, include_ignored=include_ignored)
        check_clock(client)
        running = _enabled_jobs(client, host) | _earlier_imports(client, host, preview)
        stray = sorted(running - {row["job"] for row in preview.rows})
        _check_can_disable(client, stray if removed == "disable" else [])
    if stray and not removed:
        refuse(
            f"these enabled jobs have no line any more, or were imported differently: "
            f"{', '.join(stray)}; pass --removed keep, or --removed disable"
        )
    cron = CronService.find(stop_command, start_command)
    is_adopted = bool(running.difference(stray)) and cron.is_running is False
    if cron.is_running is False and not running:
        refuse("cron's service is not running, so neither are these lines; start it first")
    lines = counted(len(preview.source_jobs), "line")
    write(f"unless their crontab sets PATH, lines get {environment}")
    _report_lookups(lookups)
    write(f"{lines} can run on {host}, in the time zone {zone}")
    if dry_run:
        return
    confirm("Run them with Chronos, and switch cron off?", yes=yes)
    with connected(context, patience_s=60, confirmed=True) as client:
        if read_crontabs(root, "", is_machine=True) != upload:
            refuse("a crontab has changed since the preview; repeat the command")
        _save_channel(client, mail, namespace, dry_run=False)
        result = send_crontabs(client, upload, options, dry_run=False)
        _check(result, include_ignored=include_ignored)
        disabled = {row["job"] for row in result.rows} - {None, *running}
        new = {row["job"] for row in result.rows if row["outcome"] == IMPORTED}
        # Once the machine is adopted, a user may have disabled a job on purpose.
        left = sorted(disabled - new) if is_adopted else []
        switch(
            client,
            sorted(disabled - {*left}),
            stray if removed == "disable" else [],
            cron,
            to_cron=False,
        )
    if left:
        refuse(
            "the other lines run, but these have disabled jobs; remove those lines, or run: "
            f"chronosctl job enable {' '.join(left)}"
        )
    write(f"Chronos runs the jobs of {host}, and cron is off. To go back: chronosctl cron restore")


@app.command()
def restore(
    context: typer.Context,
    host: Host = "",
    root: Root = Path("/"),
    stop_command: Stop = "",
    start_command: Start = "",
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Disable the jobs that came from this server's crontabs, and switch cron on again."""
    cron = CronService.find(stop_command, start_command)
    with connected(context, patience_s=60, confirmed=True) as client:
        try:
            host = local_host(client, host) or local_host(client, machine_name())
        except (ApiError, Unreachable):
            print_notice(
                "to go back without the cluster, stop the worker first, or lines will run twice:\n"
                "  systemctl disable --now chronos-worker\n"
                f"  touch /run/crond.reboot /run/cron.reboot && {cron.start}\n"
                "then repeat this command before you start the worker again"
            )
            raise
        if not client.jobs.list(tag=_tags(host), limit=1).first()["total"]:
            refuse(f"no job came from the crontabs of {host}; name this machine with --host")
        check_clock(client)
        jobs = _jobs_with_lines(client, root, host)
        _check_can_disable(client, jobs)
        write("\n".join([*jobs, f"{counted(len(jobs), 'job')} of {host} to disable"]))
        print_notice("cron runs its own files, without the changes that were made in Chronos")
        if dry_run:
            return
        confirm("Give them back to cron?", yes=yes)
        if client.jobs.list(tag=_tags(host), enabled=True, q="@reboot").first()["total"]:
            mark_boot_as_seen(root)
        switch(client, [], jobs, cron, to_cron=True)
    write(f"cron runs the crontabs of {host} again")


def _add_lookups(
    preview: CrontabResult, upload: Upload, root: Path, environment: CronEnvironment
) -> list[Lookup]:
    """Look up the programs of all lines, and add the results to the rows of the preview."""
    try:
        lookups = [*look_up_programs(root, preview.source_jobs, environment)]
    except (OSError, TimeoutExpired) as error:
        refuse(f"nothing was switched: the programs of the lines cannot be looked up: {error}")
    rows = {(row["file"], row["line"]): row for row in preview.rows}
    for lookup in lookups:
        row = rows[upload.paths.get(lookup.line.file, lookup.line.file), lookup.line.number]
        row["notes"].append(str(lookup))
        row["obstacle"] = row["obstacle"] or lookup.obstacle
    return lookups


def _report_lookups(lookups: list[Lookup]) -> None:
    found = sum(bool(lookup.file) for lookup in lookups)
    write(
        f"looked up each line's programs as its user, and found {found} of {len(lookups)}; "
        "those that a script starts were not looked up"
    )
    for lookup in lookups:
        if not (lookup.file or lookup.program.is_tested):
            print_warning(f"{lookup.line.file}:{lookup.line.number}: {lookup}")


def _has_cron_variables(client: ApiClient, host: str) -> bool:
    return any(CRON_VARIABLES_TAG in job["tags"] for job in client.jobs.list(tag=_tags(host)))


def _import_options(
    root: Path, host: str, namespace: str, timezone: str, path: str = ""
) -> ImportOptions:
    return ImportOptions(
        timezone=timezone or "UTC",
        place=JobPlacement(labels={"host": host}),
        encoding=encoding(),
        namespace=namespace,
        crontab=CrontabOptions(
            default_timezone="" if timezone else machine_timezone(root),
            cronie=uses_cronie(root),
            upgrade=True,
            path=path,
        ),
    )


def _earlier_imports(client: ApiClient, host: str, preview: CrontabResult) -> set[str]:
    """Return the enabled jobs that may run this machine's lines, as on the leader or over SSH."""
    lines = {job.name for job in preview.source_jobs}
    return {
        f"{job['namespace']}/{job['name']}"
        for job in client.jobs.list(tag=["source:crontab"], enabled=True)
        if host_of(job) in ("", host) and recorded_line(job["description"]) in lines
    }


def _jobs_with_lines(client: ApiClient, root: Path, host: str) -> list[str]:
    """Return the enabled jobs whose lines cron would run, and name the others."""
    enabled, matched = _enabled_jobs(client, host), set[str]()
    upload = read_crontabs(root, "", is_machine=True)
    if upload.unreadable:
        refuse(f"{min(upload.unreadable)} cannot be read; run this command as root")
    with collect_warnings():  # they are about running the jobs in Chronos
        for namespace in {name.partition("/")[0] for name in enabled}:
            result = send_crontabs(
                client, upload, _import_options(root, host, namespace, ""), dry_run=True
            )
            if refused := [row["file"] for row in result.rows if row["outcome"] == REFUSED]:
                refuse(f"{refused[0]} has an error; see chronosctl cron adopt --dry-run")
            matched |= {row["job"] for row in result.rows}
    for name in sorted(enabled - matched):
        print_notice(f"{name} keeps running in Chronos, because cron has no line for it")
    return sorted(enabled & matched)


def _save_channel(client: ApiClient, address: str, namespace: str, *, dry_run: bool) -> None:
    if address:
        channel = {"kind": "channel", "name": "mail", "namespace": namespace, "address": address}
        client.apply_documents({"documents": [channel]}, dry_run=dry_run)


def _tags(host: str) -> list[str]:
    return ["source:crontab", f"origin-host:{host}"]


def _enabled_jobs(client: ApiClient, host: str) -> set[str]:
    jobs = client.jobs.list(tag=_tags(host), enabled=True)
    return {f"{job['namespace']}/{job['name']}" for job in jobs}


def _check_can_disable(client: ApiClient, names: list[str]) -> None:
    """Exit if a Git sync would enable one of these jobs again, so that its line would run twice."""
    if reverted := [
        name
        for namespace in sorted({name.partition("/")[0] for name in names})
        for job in client.jobs.list(namespace=namespace, tag=["source:crontab"], compact=True)
        if (name := f"{namespace}/{job['name']}") in names and job["is_enabled_by_git"]
    ]:
        refuse(
            f"nothing was switched: Git would enable {', '.join(reverted)} again; remove the "
            "field enabled from the documents, or disable the repository"
        )


def _check(result: CrontabResult, *, include_ignored: bool) -> None:
    """Exit unless every line would run as it does under cron."""
    problems = [
        f"{row['file']}:{row['line']}: {row['obstacle'] or row['reason'] + '; fix or remove it'}"
        for row in result.rows
        if row["obstacle"] or row["outcome"] == REFUSED
    ]
    ignored = {job.line.file for job in result.source_jobs if job.line and job.may_be_ignored}
    problems += [
        f"{file}: cron may ignore this file or its CRON_TZ; fix that, or pass --include-ignored"
        for file in sorted(ignored)
        if not include_ignored
    ]
    if problems or not result.source_jobs:
        refuse(
            "\n  ".join(["nothing was switched:", *(problems or ["the crontabs have no lines"])])
        )
