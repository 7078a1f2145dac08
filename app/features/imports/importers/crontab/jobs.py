"""Converts the lines of one crontab into jobs that behave as they did under cron. No I/O."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final
from urllib.parse import quote, urlsplit

from app.features.imports.importers.attempts import COMMAND_TIMEOUT
from app.features.imports.importers.crontab.file_kinds import may_name_user
from app.features.imports.importers.crontab.http_commands import HttpCall, parse_http_command
from app.features.imports.importers.crontab.job_names import job_name
from app.features.imports.importers.crontab.lines import (
    DEBIAN_BYTES_MAX,
    Entry,
    InvalidLine,
    Line,
    Variable,
    lookalike,
)
from app.features.imports.importers.crontab.options import PLACEHOLDER
from app.features.imports.importers.crontab.origins import (
    CRON_VARIABLES_TAG,
    JobLine,
    normalized,
    origin_fields,
    with_line_number,
)
from app.features.imports.importers.crontab.redaction import without_secrets
from app.features.imports.importers.importer import ImportOptions, Note, SourceJob, SourceLine
from app.features.imports.importers.literals import literal
from app.features.imports.importers.scripts import environment_of
from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.dispatch.commands.guards import has_condition
from engine.model.credentials.redaction import redacted_url
from engine.model.jobs.fields import RECIPIENTS
from engine.model.jobs.job import Document
from engine.model.targets.command import RECIPIENT_LIST
from engine.model.targets.shell_command import holds_secret
from engine.model.validation.texts import value_at_path
from engine.timing.parse import is_reboot, parse_schedule

_VARIABLE_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_RESERVED_VARIABLE: Final = re.compile(
    r"CHRONOS_(?:EXECUTION_ID|JOB|JOB_ID|ATTEMPT|SCHEDULED_TIME)|TRACEPARENT|OLDPWD"
)
_HOURLY: Final = re.compile(r"\S+(?: \*){4}|@hourly", re.IGNORECASE)
"""Matches schedules that fire at least hourly, and so mean the same in nearly every time zone."""
_LOOPBACK: Final = re.compile(r"localhost|127\..*|::1|0\.0\.0\.0")
_PROXY_VARIABLES: Final = ("http_proxy", "https_proxy", "all_proxy")
_VARIABLE_NOTES: Final = {
    "TZ": (
        "only affects the command, as in cron; it does not change the schedule's time zone",
        "use CRON_TZ or --timezone to change the schedule's time zone",
    ),
    "MAILTO": ("receives what the commands below it print, unless it is empty", ""),
    "MAILFROM": ("is not the sender of the mail", "add from=ADDRESS to the channel's address"),
    "RANDOM_DELAY": (
        "delays nothing: jobs start on time",
        "use H in the schedule to spread the load",
    ),
    "SHELL": ("is the shell that runs the commands below it", ""),
    "LOGNAME": ("is always the name of the user that a command runs as, as in cron", ""),
}
_YEAR: Final = "366d"
_WAIT_REMARK: Final = (
    "a new job's latest fire time waits while its worker is away; to skip it, use --as-cron"
)
_SYSTEM_REMARK: Final = (
    "read as a system crontab, with a user before each command (use --no-system if it is not)"
)
_STATUS_REMARK: Final = "cron ignores the exit status, but Chronos counts any but 0 as a failure"
_COMMAND_REMARKS: Final = (
    _STATUS_REMARK,
    "commands also get TRACEPARENT, PYTHONUNBUFFERED and the CHRONOS_ variables, and start in / if "
    "their home directory does not exist",
    "commands have the resource limits of the node or worker, and its groups if they run as its "
    "user",
)
_SSH_REMARKS: Final = (
    _STATUS_REMARK,
    "over SSH, PATH and the other variables default to those of a login",
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Crontab:
    """A parsed crontab and its context.

    Attributes:
        source: the file, and the origin of its lines.
        owner: the user whose crontab it is, if that is known.
        is_kind_inferred: whether neither the path nor an option said if there is a user column.
        differs: how all of its jobs differ from cron.
    """

    source: SourceLine
    lines: Sequence[Line]
    owner: str
    is_kind_inferred: bool
    differs: tuple[str, ...]
    may_be_ignored: bool


class _Refusal(Exception):
    """Raised with the reason and the hint for a line that cannot be imported."""


@dataclass(slots=True)
class Converter:
    """Converts the lines of a crontab in order, keeping track of the variables above each."""

    crontab: Crontab
    options: ImportOptions
    _variables: dict[str, str] = field(default_factory=dict)
    _zone: str | None = ""
    """The value of CRON_TZ, or None if it is not a time zone."""

    def source_jobs(self) -> Iterator[SourceJob]:
        """Yield an item for each entry and invalid line, and add a note for each variable."""
        for line in self.crontab.lines:
            source = self.crontab.source._replace(number=line.number, text=line.text)
            if isinstance(line, Entry):
                source = source._replace(user=line.user, command=line.command)
            item = SourceJob(name=normalized(line.text.strip()), line=source)
            try:
                if isinstance(line, InvalidLine):
                    yield replace(item, reason=line.reason, hint=line.hint)
                elif isinstance(line, Variable):
                    self.options.notes.append(Note(source, line.name, *self._set(line)))
                elif isinstance(line, Entry):
                    yield self._convert(line, source, item)
            except _Refusal as refusal:
                yield replace(item, reason=refusal.args[0], hint=refusal.args[1])

    @property
    def _runs_commands(self) -> bool:
        return self.options.place.is_specified or not self.options.crontab.calls_urls

    @property
    def _machine_zone(self) -> str:
        return self.options.crontab.default_timezone or self.options.timezone

    def _set(self, variable: Variable) -> tuple[str, str]:
        """Set a variable for the lines below it, and return its effect and a hint."""
        name, value = variable.name, variable.value
        if not _VARIABLE_NAME.fullmatch(name):
            raise _Refusal(f"{name!r} is not a valid variable name", "use letters, digits and _")
        self._variables[name] = value
        is_zone_ignored = self.options.follows and not self.options.crontab.cronie
        if name == "CRON_TZ" and not is_zone_ignored:
            return self._set_zone(value), ""
        if not self._runs_commands and name not in ("TZ", "RANDOM_DELAY"):
            return "is not carried over: the server behind the URL sets the environment", ""
        if holds_secret(name, literal(value)):
            return "is stored as a secret, which the commands below it receive", ""
        return _VARIABLE_NOTES.get(name, ("is in the environment of the commands below it", ""))

    def _set_zone(self, value: str) -> str:
        self._zone = value.removeprefix(":")
        zone = self._zone or self._machine_zone
        try:
            parse_schedule("* * * * *", zone)
        except InvalidDocument as error:
            self._zone, problem = None, error.problems[0]
            raise _Refusal(
                f"CRON_TZ: {problem.reason}; the lines below it that specify an hour are refused",
                "put the comment on a line of its own" if " #" in value else problem.hint,
            ) from None
        return f"schedules the lines below it in {zone} (as in cronie; Debian's cron ignores it)"

    def _convert(self, entry: Entry, source: SourceLine, item: SourceJob) -> SourceJob:
        if self._zone is None and not _HOURLY.fullmatch(entry.schedule):
            reason = "the CRON_TZ above it is not a valid time zone, so its fire times are unknown"
            raise _Refusal(reason, "fix CRON_TZ")
        options, name = self.options.crontab, f"{job_name(entry.command)}-{entry.number}"
        timeout = options.timeout or (COMMAND_TIMEOUT if self._runs_commands else "5m")
        notes, differs = [*self._notes(entry)], [*self.crontab.differs]
        finish: Callable[[Document, Document | None], Document] | None = None
        remarks = [f"cron has no timeout, but a job is stopped after {timeout}"]
        if self.crontab.is_kind_inferred and entry.user:
            remarks.append(_SYSTEM_REMARK)
        if options.direct and entry.stdin is None and (call := parse_http_command(entry.command)):
            target = {"webhook": literal(call.webhook()), "timeout": call.timeout or timeout}
            notes.append(f"calls {redacted_url(call.url)} directly")
            differs += self._request_differences(call)
        elif self._runs_commands:
            target = self._command_target(entry) | self._cron_fields(entry)
            finish = self._finish_command
            if is_reboot(entry.schedule) and target.get("as_cron") and self.options.place.labels:
                timeout = options.timeout or _YEAR  # it often starts a server
            remarks += _SSH_REMARKS if self.options.place.connection else _COMMAND_REMARKS
            if target.get("as_cron") and self.options.place.labels and not options.upgrade:
                remarks.append(_WAIT_REMARK)
            differs += self._variable_differences()
            if without_secrets(entry.command) != entry.command:
                notes.append("may contain a secret, which everyone who can read the job can see")
        else:
            self._check_template(entry)
            target, finish = self._template_target(entry, name), partial(self._with_url, entry)
            if self._variables.keys() - _VARIABLE_NOTES.keys() - {"CRON_TZ"}:
                differs.append("does not pass the crontab's variables to the service")
        document = {
            "name": name,
            **origin_fields(source, entry.comment),
            "schedule": entry.schedule,
            "timezone": self._zone or self._machine_zone,
            "timeout": timeout,
            "window": options.window or "0s",
            "concurrency": "allow",
            "missed_run_policy": "ignore",
            "retry_policy": {"max_attempts": 1},
            **target,
        }
        if options.path and "dispatch" in target and not self.options.place.connection:
            user = entry.user.partition(":")[0] or self.crontab.owner
            variables = {
                "PATH": options.path,
                **({"USER": user} if options.cronie and user else {}),
            }
            document = _with_cron_variables(document, literal(variables))
        is_default = {
            "timezone": options.default_timezone and "CRON_TZ" not in self._variables,
            "timeout": not options.timeout and "timeout" not in target,
            "window": not options.window,
        }
        return replace(
            item,
            document=document,
            differs=(*differs, *self._differences(entry, target)),
            may_be_ignored=self.crontab.may_be_ignored
            or (document["timezone"] != self._machine_zone and not options.cronie),
            sources=(),
            finish=finish,
            notes=tuple(notes),
            remarks=tuple(remarks),
            defaults=tuple(name for name, applies in is_default.items() if applies),
        )

    def _finish_command(self, job: Document, before: Document | None) -> Document:
        """Keep what an earlier import decided, and what it knew about the machine's cron."""
        options = self.options.crontab
        old = JobLine.of(before) if before else None
        if old and not (options.path or self.options.place.connection):
            job = _with_cron_variables(job, old.cron_variables)
        return job if options.upgrade else _waiting_for_worker(job, before)

    def _cron_fields(self, entry: Entry) -> Document:
        """Return the fields with which a command behaves as under cron, and mails its output."""
        to = self._recipients(entry)
        uses_channel = not (self.options.follows or entry.mails_only_failures)
        mail = {"mail_output": to} if uses_channel and RECIPIENTS.fullmatch(to) else {}
        return mail if self.options.place.connection else {"as_cron": True, **mail}

    def _recipients(self, entry: Entry) -> str:
        user = entry.user.partition(":")[0] or self.crontab.owner or "root"
        return self._variables.get("MAILTO", user).strip()

    def _command_target(self, entry: Entry) -> Document:
        place, variables = self.options.place, self._variables
        user = entry.user.partition(":")[0] or self.crontab.owner
        if place.connection and user not in ("", place.user):
            raise _Refusal(
                f"must run as {user}, but the connection {place.connection} logs in as "
                f"{place.user}",
                "import it with a connection that logs in as that user",
            )
        if len(variables) > limits.LIST_ITEMS.maximum:
            reason = f"has more than {limits.LIST_ITEMS.maximum} variables above it"
            raise _Refusal(reason, "move them to a file that the command reads")
        if not variables.get("SHELL", "/").startswith("/"):
            raise _Refusal("the SHELL above it is not an absolute path", "write it as /bin/bash")
        passed = {name: variables[name] for name in variables if name not in ("SHELL", "LOGNAME")}
        stdin = entry.stdin or ""
        stdin += "" if stdin.rstrip("\\")[-1:] in ("", "\n") else "\n"
        options: Document = {
            "user": user,
            "env": environment_of(passed, self.options.secrets),
            "shell": variables.get("SHELL"),
            "input": literal(stdin),
            # A node or worker starts a command in its HOME anyway.
            "directory": place.connection and literal(variables.get("HOME")),
        }
        if self.options.follows and re.fullmatch(RECIPIENT_LIST, to := self._recipients(entry)):
            options |= {"sendmail": to, "sendmail_on": entry.mails_only_failures and "failure"}
        if self.options.knows_conditions and not place.connection:
            shell = variables.get("SHELL", "/bin/sh")
            options["conditional"] = has_condition({"run": entry.command, "shell": shell})
        return place.target(literal(entry.command), options)

    def _check_template(self, entry: Entry) -> None:
        if entry.stdin is not None:
            raise _Refusal(
                "an unescaped % ends the command; cron passes the rest of the line as standard "
                "input",
                r"write \% for a percent sign, or let the target supply the input",
            )
        if not self.options.crontab.url_template:
            raise _Refusal(
                "is not a single curl or wget request that saves no file, so it needs a service "
                "to run it",
                "give a URL template for the service that runs commands",
            )

    def _with_url(self, entry: Entry, job: Document, before: Document | None) -> Document:
        """Put a job's final name in its URL. A line that has moved keeps its former number."""
        if before is None or not (old := JobLine.of(before)) or not old.is_request:
            return job | self._template_target(entry, job["name"])
        moved = replace(entry, number=old.number)
        target = self._template_target(moved, before["name"], before["webhook"]["method"])
        return job | target | {"description": with_line_number(job["description"], old.number)}

    def _template_target(self, entry: Entry, name: str, method: str = "GET") -> Document:
        options, user = self.options.crontab, entry.user or self.crontab.owner
        values = {"command": entry.command, "name": name, "user": user, "line": str(entry.number)}
        url = PLACEHOLDER.sub(lambda match: quote(values[match[1]], safe=""), options.url_template)
        return {"webhook": {"url": url, "method": options.method or method}}

    def _notes(self, entry: Entry) -> Iterator[str]:
        # The usual mistake is `date +%F`, whose percent sign cron takes for the end of the command.
        if entry.stdin is not None and _is_incomplete(entry.command):
            yield r"is cut short at an unescaped %, as in cron; write \% for a percent sign"
        elif entry.stdin is not None:
            yield "the text after the % is passed as standard input, as in cron"
        elif entry.command not in entry.text:
            yield "\\% was converted to % and \\\\ to \\, as cron does"
        if entry.command.endswith("\\"):
            yield "ends in a backslash, but cron does not support line continuation"
        if sign := lookalike(entry.command):
            yield f"has {sign}, which the shell treats as an ordinary letter"
        if any("${secret:" in text for text in (entry.command, *self._variables.values())):
            yield "receives ${secret:...} as text, as under cron; edit the job to use a secret"
        if self.crontab.is_kind_inferred and not entry.user and may_name_user(entry):
            yield f"if {entry.command.split()[0]!r} is a user rather than a program, use --system"

    def _differences(self, entry: Entry, target: Document) -> Iterator[str]:
        if entry.mails_only_failures:
            yield "does not mail its output after a failure (-n); the job's alert has it"
        elif self._variables.get("MAILTO") and "mail_output" not in target:
            yield "does not mail its output to MAILTO"
        if self._variables.get("RANDOM_DELAY", "").strip("0"):
            yield "starts on time, without the RANDOM_DELAY"
        if self._zone and self._zone != self._machine_zone:
            yield f"follows CRON_TZ as cronie does; Debian's cron uses {self._machine_zone} instead"
        # Only a job that runs as under cron, on a named machine, learns of that machine's boot.
        if is_reboot(entry.schedule) and not (target.get("as_cron") and self.options.place.labels):
            yield "runs when Chronos starts, not when the machine boots, and has a timeout"
        elif not entry.schedule.startswith("@") and "H" in re.findall(r"\w+", entry.schedule):
            yield "keeps one random time for its ~, which Debian's cron does not support"
        if ":" in entry.user:
            yield "runs with the user's own group"

    def _variable_differences(self) -> Iterator[str]:
        for name, value in self._variables.items():
            if _RESERVED_VARIABLE.fullmatch(name):
                yield f"does not receive the crontab's {name}, which Chronos or the shell sets"
            elif len(f"{name}={value}".encode()) > DEBIAN_BYTES_MAX:
                yield f"receives all of {name}, which Debian's cron cuts short"
            elif name == "HOME" and not value.startswith("/"):
                yield "may start in another directory, because HOME is a relative path"

    def _request_differences(self, call: HttpCall) -> Iterator[str]:
        if call.retries:
            yield "does not repeat a failed request; set retry_policy if it should"
        if call.writes_log:
            yield "does not write to its log file"
        if any(text for name, text in self._variables.items() if name.lower() in _PROXY_VARIABLES):
            yield "sends its request without the crontab's proxy"
        place = self.options.place
        if not place.is_here and _LOOPBACK.fullmatch(urlsplit(call.url).hostname or ""):
            yield "calls localhost on the leader node, instead of on the crontab's machine"
        elif place.labels or place.connection:
            yield "sends its request from the leader node, instead of from the crontab's machine"


def _with_cron_variables(job: Document, variables: dict[str, str]) -> Document:
    """Add cron's own variables to a command. A crontab can override `PATH`, but not `USER`."""
    command = job["dispatch"]["command"]
    env = command.get("env", {})
    added = {name: text for name, text in variables.items() if name == "USER" or name not in env}
    if not added:
        return job
    return job | {
        "dispatch": job["dispatch"] | {"command": command | {"env": env | added}},
        "tags": job["tags"] | {CRON_VARIABLES_TAG: " ".join(added)},
    }


def _waiting_for_worker(job: Document, before: Document | None) -> Document:
    """Return a job as it is imported without `--as-cron`.

    An existing job does not gain `as_cron` or `mail_output`. A new one waits for its worker,
    because a machine that starts on demand looks the same as one that reboots.
    """
    added = ("as_cron", "mail_output")
    if before and not any(map(before.get, added)):
        former = {name: value for name, value in job.items() if name not in added}
        return former | {"as_cron": False}
    max_wait = value_at_path(before, "dispatch.command.max_wait") if before else _YEAR
    if max_wait and job.get("as_cron"):  # a script may add the labels later
        command = job["dispatch"]["command"] | {"max_wait": max_wait}
        return job | {"dispatch": job["dispatch"] | {"command": command}}
    return job


def _is_incomplete(command: str) -> bool:
    """Return whether a command ends within quotes, a substitution or the format of `date`."""
    try:
        shlex.split(command)
    except ValueError:
        return True
    is_open = command.count("(") > command.count(")") or command.count("`") % 2 == 1
    return is_open or command.endswith("+")
