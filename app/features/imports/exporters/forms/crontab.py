"""Exports jobs as a system crontab, for /etc/cron.d."""

from __future__ import annotations

import re
import shlex
from base64 import b64encode
from collections.abc import Iterable
from typing import Any, Final

from app.features.imports.exporters.curl import curl_arguments
from app.features.imports.exporters.exporter import (
    Exporter,
    Servers,
    UnsupportedByFormat,
    exporters,
)
from app.features.imports.exporters.times import cron_schedule_for
from engine.core.clock import SystemClock
from engine.model.credentials.references import REFERENCE, unescape
from engine.model.jobs.hidden_commands import command_passwords, hidden_options
from engine.model.jobs.job import Job
from engine.model.targets import options_document
from engine.model.targets.container import arguments_of
from engine.model.targets.shell_command import BASH_OPTIONS, POSIX_SHELL
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect

_HEADER: Final = """\
# Jobs of Chronos. Debian's cron ignores CRON_TZ: there, all run on the machine's clock.
# cron has no timeouts or retries, and lets runs overlap. curl, docker and ssh run as root.
# m h dom mon dow user command
SHELL=/bin/sh
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
"""
_DOCKER_FLAGS: Final = (("network", "--network"), ("user", "--user"), ("directory", "--workdir"))
_ALTERED_BY_CRON: Final = re.compile(r"[\r\n]|\\[\\%]")
"""Matches line breaks, and the backslashes that cron implementations treat differently."""
_ENCODED_NOTE: Final = (
    "the command is in Base64, because a crontab cannot hold its line breaks or backslashes"
)
_ONE_PROGRAM: Final = re.compile(r"[\w ./:=@,+%-]+")
"""Matches a command that means the same in every shell."""


def _write(jobs: Iterable[Job], servers: Servers) -> str:
    now = SystemClock().now_us()
    lines, zone, recipients = [_HEADER], "", ""
    for job in jobs:
        lines.append(f"# {job.namespace}/{job.name}: {' '.join(job.spec.description.split())}")
        try:
            times = cron_schedule_for(job, Dialect.DEBIAN, DstPolicy.DEBIAN, now)
            user, command, notes = _command(job, servers)
        except UnsupportedByFormat as error:
            lines.append(f"#   is left out: {error}\n")
            continue
        command = unescape(command)
        if _ALTERED_BY_CRON.search(command):
            command = f'/bin/sh -c "$(echo {b64encode(command.encode()).decode()} | base64 -d)"'
            notes = (*notes, _ENCODED_NOTE)
        command = command.replace("%", r"\%")  # cron would read it as the start of the input
        lines += [f"#   {' '.join(note.split())}" for note in (*times.differs, *notes)]
        if times.timezone != zone:
            zone = times.timezone
            lines.append(f"CRON_TZ={zone}")
        mail = job.spec.mail_output
        wanted = mail if isinstance(mail, str) else user  # cron mails the user by default
        if wanted != (recipients or user):
            recipients = wanted
            lines.append(f"MAILTO={recipients}")
        off = "" if job.enabled else "# disabled: "
        lines.append(f"{off}{times.cron} {user} {command}\n")
    return "\n".join(lines)


def _command(job: Job, servers: Servers) -> tuple[str, str, tuple[str, ...]]:
    """Return a job's crontab user and command, and notes on what the user must still add."""
    target = job.spec.target
    if target is None or target.protocol not in ("command", "ssh", "container"):
        arguments, notes = curl_arguments(job, servers)
        return "root", shlex.join(["curl", *arguments]) + " >/dev/null", notes
    options = hidden_options(target.protocol, options_document(target))
    env = options["env"]
    notes = tuple(
        f"set {name} yourself: its value is {value}"
        for name, value in env.items()
        if REFERENCE.search(str(value))
    )
    if command_passwords(job.spec):
        notes += ("write the password in place of ***",)
    plain = {name: value for name, value in env.items() if not REFERENCE.search(str(value))}
    if target.protocol == "container":
        return "root", _docker(options, plain), notes
    line = _shell(options, plain)
    if REFERENCE.search(options["input"]):
        notes = (*notes, "replace the secret references in the command's input with their values")
    if options["run"].startswith("#!") and options.get("shell", POSIX_SHELL) == POSIX_SHELL:
        notes = (*notes, "the script is run by a shell, not by the interpreter in its first line")
    if target.protocol == "command":
        if labels := options["labels"]:
            notes = (*notes, f"runs on {', '.join(f'{k}={v}' for k, v in labels.items())}")
        if not options["user"]:
            raise UnsupportedByFormat(
                "it names no user, and would run as root; set dispatch.command.user"
            )
        return options["user"], line, notes
    server = servers(job.spec.connection)
    host = server.url.removeprefix("ssh://").partition("?")[0].rstrip("/")
    login = f"{server.username}@{host}" if server.username else host
    return "root", shlex.join(["ssh", f"ssh://{login}", line]), notes


def _shell(options: dict[str, Any], env: dict[str, str]) -> str:
    """Return a shell command that includes the directory, environment and input."""
    run = str(options["run"]).strip()
    shell = [options["shell"]] if "shell" in options else ["/bin/bash", *BASH_OPTIONS]
    suits_cron = shell == [POSIX_SHELL] or ("shell" not in options and _ONE_PROGRAM.fullmatch(run))
    if "\n" in run or options["input"] or not suits_cron:
        run = shlex.join([*shell, "-c", run])
    if options["directory"]:
        run = f"cd {shlex.quote(options['directory'])} && {run}"
    if env:
        assignments = " ".join(f"{name}={shlex.quote(value)}" for name, value in env.items())
        run = f"export {assignments}; {run}"
    if options["input"]:
        run = f"printf %s {shlex.quote(options['input'])} | ({run})"
    return run


def _docker(options: dict[str, Any], env: dict[str, str]) -> str:
    arguments = ["docker", "run", "--rm"]
    for name, flag in _DOCKER_FLAGS:
        arguments += [flag, options[name]] if options[name] else []
    for name, value in env.items():
        arguments += ["-e", f"{name}={value}"]
    for volume in options["volumes"]:
        arguments += ["-v", volume]
    entry = arguments_of(options["entrypoint"])
    arguments += ["--entrypoint", entry[0]] if entry else []
    return shlex.join([*arguments, options["image"], *entry[1:], *arguments_of(options["command"])])


exporters.register("crontab")(
    Exporter(title="crontab", file_name="chronos-jobs", media_type="text/plain", write=_write)
)
