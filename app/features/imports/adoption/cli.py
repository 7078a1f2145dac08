"""The `chronosctl cron` commands, which take a server's crontabs over and give them back."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path
from typing import Annotated, Any, Literal

import typer

from app.cli.files import encoding
from app.cli.local_host import local_host
from app.cli.options import DryRun, Yes
from app.cli.output import write
from app.cli.session import confirm, connected, print_notice, print_warning, refuse
from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.client.job_targets import host_of
from app.client.policy_warnings import collect_warnings
from app.config.environment import machine_name
from app.config.machine import machine_timezone
from app.features.imports.adoption.calls import (
    AdoptionOptions,
    adoption_of,
    check_can_disable,
    imported_jobs,
)
from app.features.imports.adoption.copying import Copying
from app.features.imports.adoption.daemon import cron_started_us, mark_boot_as_seen
from app.features.imports.adoption.following import Following
from app.features.imports.adoption.restoring import jobs_to_disable, lines_that_start, releasing
from app.features.imports.adoption.switch import (
    CronService,
    check_clock,
    disabling,
    enabling,
    switch,
)
from app.features.imports.importers.crontab.origins import recorded_line
from app.features.imports.importers.importer import SourceJob
from engine.core.english import counted

app = typer.Typer(help="Take over this server's crontabs, or give them back.", no_args_is_help=True)

Host = Annotated[
    str, typer.Option(help="The label host of this machine's worker. By default, it is found.")
]
Root = Annotated[Path, typer.Option(help="The machine's root directory.")]
Stop = Annotated[str, typer.Option(help="Without systemd, the shell command that stops cron.")]
Start = Annotated[str, typer.Option(help="Without systemd, the shell command that starts cron.")]
Removed = Annotated[
    Literal["keep", "disable"] | None,
    typer.Option(help="What to do with enabled jobs that no line is matched with."),
]


@app.command()
def adopt(
    context: typer.Context,
    follow: Annotated[
        bool,
        typer.Option("--follow", help="Keep the crontabs in charge, and apply all later changes."),
    ] = False,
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
    removed: Removed = None,
    stop_command: Stop = "",
    start_command: Start = "",
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Run this server's crontabs with Chronos, and switch cron off.

    No run is lost or doubled. If a step fails, cron stays in charge. Without --follow, the lines
    are copied once, and an alarm reports when a crontab changes.
    """
    if not (root / "etc").is_dir():
        refuse(f"{root} is not the root directory of a machine; use --root /")
    if not (zone := timezone or machine_timezone(root)):
        refuse("the time zone cannot be read from etc/localtime; name it with --timezone")
    with connected(context, patience_s=60, confirmed=True) as client:
        host = local_host(client, host) or local_host(client, machine_name())
        earlier = adoption_of(client, host)
        is_followed = bool(earlier and earlier["follow"])
        if is_followed and not follow:
            refuse(f"{host} follows its crontabs; add --follow, or run chronosctl cron restore")
        options = AdoptionOptions(host, root, namespace, timezone, encoding(), follow)
        plan = (Following if follow else Copying)(
            options,
            include_ignored=include_ignored,
            is_repeated=is_followed if follow else bool(earlier),
        )
        _save_channel(client, mail, namespace, dry_run=True)
        with collect_warnings() if mail else nullcontext():  # its channel does not exist yet
            plan.preview(client)
        check_clock(client)
        running = _running_jobs(client, host, plan.lines)
        stray = _stray_jobs(client, running - plan.jobs, earlier, removed)
    cron = CronService.find(stop_command, start_command)
    is_cron_off = cron.is_running is False
    if is_cron_off and not (running or earlier):
        refuse("cron's service is not running, so neither are these lines; start it first")
    is_adopted = bool(earlier) or (is_cron_off and bool(running & plan.jobs))
    for name, state in sorted(plan.switched_off.items()):
        remedy = f"chronosctl job {'enable' if state == 'disabled' else 'resume'} {name}"
        print_warning(f"{name} stays {state}, so its line will not run; to change that: {remedy}")
    runnable = counted(len(plan.lines) - len(plan.switched_off), "line")
    write(f"{runnable} can run on {host}, in the time zone {zone}")
    if dry_run:
        return
    confirm("Run them with Chronos, and switch cron off?", yes=yes)
    with connected(context, patience_s=60, confirmed=True) as client:
        _save_channel(client, mail, namespace, dry_run=False)
        last_steps = plan.prepare(client)
        disabled = plan.jobs & imported_jobs(client, host, enabled=False).keys()
        paused = {name for name, state in plan.switched_off.items() if state == "paused"}
        # A held job must get its pause before it is enabled, which the adoption does itself.
        left = plan.switched_off.keys() - paused
        if is_adopted:  # a machine that is not watched has no record of what users have disabled
            left |= disabled - plan.new_jobs
        if cron.is_running is None:  # without systemd, an earlier adoption has stopped it
            is_cron_off = is_adopted and cron_started_us(root) is None
        steps = [*enabling(client, sorted(disabled - left), paused), *disabling(client, stray)]
        switch(
            [*steps, cron.stopping(), *last_steps],
            former="Chronos" if is_cron_off else "cron",
            is_timed=not is_cron_off,
        )
        write(f"Chronos runs the jobs of {host}, and cron is off")
        write("To go back: chronosctl cron restore")
        plan.finish(client)
        unnamed = left - plan.switched_off.keys()
        if still_disabled := sorted(unnamed & imported_jobs(client, host, enabled=False).keys()):
            print_warning(
                "these lines do not run, because their jobs are disabled; to change that: "
                f"chronosctl job enable {' '.join(still_disabled)}"
            )


def _running_jobs(client: ApiClient, host: str, lines: list[SourceJob]) -> set[str]:
    """Return the enabled jobs that may run this machine's lines, also on the leader or over SSH."""
    texts = {item.name for item in lines}
    return imported_jobs(client, host, enabled=True).keys() | {
        f"{job['namespace']}/{job['name']}"
        for job in client.jobs.list(tag=["source:crontab"], enabled=True)
        if host_of(job) in ("", host) and recorded_line(job["description"]) in texts
    }


def _stray_jobs(
    client: ApiClient, unmatched: set[str], earlier: Any, removed: str | None
) -> list[str]:
    """Return the enabled jobs without a line that the switch must disable. The user decides."""
    if earlier and earlier["follow"]:  # its own jobs are retired with their lines
        unmatched = unmatched - {*earlier["jobs"], *earlier["removed_jobs"]}
    if unmatched and not removed:
        refuse(
            f"these enabled jobs have no line any more, or were imported differently: "
            f"{', '.join(sorted(unmatched))}; pass --removed keep, or --removed disable"
        )
    stray = sorted(unmatched) if removed == "disable" else []
    check_can_disable(client, stray)
    return stray


def _save_channel(client: ApiClient, address: str, namespace: str, *, dry_run: bool) -> None:
    if address:
        channel = {"kind": "channel", "name": "mail", "namespace": namespace, "address": address}
        client.apply_documents({"documents": [channel]}, dry_run=dry_run)


@app.command()
def restore(
    context: typer.Context,
    host: Host = "",
    root: Root = Path("/"),
    removed: Removed = "disable",
    stop_command: Stop = "",
    start_command: Start = "",
    dry_run: DryRun = False,
    yes: Yes = False,
) -> None:
    """Disable the jobs that came from this server's crontabs, and switch cron on again."""
    cron = CronService.find(stop_command, start_command)
    with connected(context, patience_s=60, confirmed=True) as client:
        try:
            known_host = local_host(client, host)
            host = known_host or local_host(client, machine_name())
        except ApiError, Unreachable:
            print_notice(
                "to go back without the cluster, stop the worker first, or lines may run twice:\n"
                "  systemctl disable --now chronos-worker\n"
                f"  touch /run/crond.reboot /run/cron.reboot && {cron.start}\n"
                "then repeat this command before you start the worker again"
            )
            raise
        adoption, imported = adoption_of(client, host), imported_jobs(client, host)
        if not (known_host or adoption or imported):  # its jobs may run under another name
            refuse(f"no job came from the crontabs of {host}; name this machine with --host")
        check_clock(client)
        jobs = jobs_to_disable(client, host, root, adoption, keeps_removed=removed == "keep")
        check_can_disable(client, jobs)
        write("\n".join([*jobs, f"{counted(len(jobs), 'job')} of {host} to disable"]))
        for name in sorted(name for name in imported.keys() - jobs if imported[name]["enabled"]):
            print_notice(f"{name} keeps running in Chronos, because cron has no line for it")
        print_notice("cron runs its own files, without the changes that were made in Chronos")
        for warning in lines_that_start(client, adoption) if adoption else ():
            print_warning(warning)
        if dry_run:
            return
        confirm("Give them back to cron?", yes=yes)
        if any(imported[name]["schedule"] == "@reboot" for name in imported.keys() & jobs):
            _mark_boot(root)
        # The release comes first, because it records which jobs were disabled before.
        steps = [releasing(client, adoption, jobs)] if adoption else []
        switch([*steps, *disabling(client, jobs), cron.starting()], former="Chronos")
    write(f"cron runs the crontabs of {host} again")


def _mark_boot(root: Path) -> None:
    try:
        mark_boot_as_seen(root)
    except OSError as error:
        refuse(f"cron would repeat its @reboot lines ({error}); run this command as root")
