"""Reads real crontabs, as Debian's cron and cronie do, into job documents.

Every line is accounted for: imported, refused with a reason, or noted. Nothing is changed in
silence: what cron does and a job would not do by default (overlap, no retries, no catching up) is
written into the job. Pure: `app/client/crontab_import.py` creates the jobs.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from itertools import count
from typing import Any, Final
from urllib.parse import quote

from app.files.text import is_text, undecoded
from app.importers.crontab.calls import call_of
from app.importers.crontab.commands import Commands, meaning_of
from app.importers.crontab.lines import (
    FIELD,
    MAYBE_USER,
    PROGRAMS,
    has_users,
    job_name,
    lines_of,
    lookalike,
    split_percent,
    spread,
    stray_sign,
    without_secrets,
)
from engine.core.errors import InvalidDocument, Problem
from engine.model.document import parse_job
from engine.model.redaction import redacted_url
from engine.timing.parse import is_reboot, parse_schedule

PLACEHOLDERS: Final = ("command", "name", "user", "line")
_SETTING: Final = re.compile(
    r"""\s*(?P<quote>["']?)(?P<name>[A-Za-z_][A-Za-z0-9_]*)(?P=quote)\s*=\s*(?P<value>.*?)\s*\Z"""
)
_PLACEHOLDER: Final = re.compile(r"\{([^{}]*)\}")
_USER: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]*\$?(?::[A-Za-z0-9_.-]+)?\Z")
_BLANKS: Final = " \t"
_HOURLY: Final = re.compile(r"\s*(?:\S+(?:\s+\*){4}|@hourly)\s", re.IGNORECASE)
"""Lines that mean the same in every zone."""

_LINE_MAX: Final = 131_072  # of cronie; Debian's cron takes a thousand
_LINE_BYTES_MAX: Final = 1_500
_ORIGIN: Final = re.compile(r"[^\n]*?:[0-9]+: ([^\n]+)")

_SETTINGS: Final = {
    "TZ": (
        "reaches the command only, as in cron; the schedule is not moved by it",
        "CRON_TZ or --timezone moves it",
    ),
    "MAILTO": (
        "is not carried over: channels say who hears of failures",
        "chronosctl channel set ops 'smtp://...'",
    ),
    "RANDOM_DELAY": ("is not carried over: jobs fire on time", "H in the schedule spreads load"),
}
_IDLE: Final = ("MAILTO", "MAILFROM", "RANDOM_DELAY")
"""Settings that mean nothing to a command."""
_OTHER_SETTING: Final = (
    "is not carried over: whatever serves the URL sets the command's environment",
    "",
)

IMPORTED: Final = "imported"
REFUSED: Final = "refused"
NOTED: Final = "noted"
KNOWN: Final = "known"


@dataclass(frozen=True, slots=True, kw_only=True)
class Row:
    """What becomes of one line.

    Attributes:
        number: from 1.
        text: the line as written.
        outcome: imported, refused, noted (a setting of the environment), or known: an earlier
            import made a job of it.
        reason: why it is refused, or what the setting means here.
        hint: what would be right.
        document: the job, when imported.
        notes: what a reader should know of an imported line.
        command: what cron would run, when imported.
        user: as whom, where the line says so.
        job: namespace/name, when imported or known.
    """

    number: int
    text: str
    outcome: str
    reason: str = ""
    hint: str = ""
    document: dict[str, Any] | None = None
    notes: tuple[str, ...] = ()
    command: str = ""
    user: str = ""
    job: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    """How lines become jobs.

    Attributes:
        url_template: with any of {command} {name} {user} {line}, each percent-encoded when filled.
        is_direct: lines that are one curl or wget become calls of that address; then the template
            may be "", and other lines are refused.
        is_system: a sixth field names the user, as in /etc/crontab and /etc/cron.d; None finds out.
        timezone: where the crontab's machine lives (IANA); `CRON_TZ` lines overrule it.
        present: the names that the namespace has already, each with the line of a crontab that it
            was made of, or "".
        commands: lines are run as they stand, instead of by a URL.
    """

    url_template: str = ""
    is_direct: bool = False
    is_system: bool | None = None
    namespace: str = "default"
    timezone: str = "UTC"
    method: str = "GET"
    timeout: str = "5m"
    window: str = "0s"
    enabled: bool = False
    source: str = "crontab"
    tags: dict[str, str] = field(default_factory=dict)
    present: Mapping[str, str] = field(default_factory=dict)
    encoding: str = ""
    commands: Commands | None = None


class _Names:
    """Which lines are jobs already, and which names are free."""

    def __init__(self, present: Mapping[str, str], lines: Iterable[str]):
        self._taken = set(present)
        self._by_line: dict[str, list[str]] = {}
        self._gone: dict[str, tuple[str, str]] = {}
        still = {_cut(line) for line in lines}
        for name, line in present.items():
            if line:
                self._by_line.setdefault(_cut(line), []).append(name)
                if _cut(line) not in still:
                    self._gone[_work(line)] = name, line

    def known(self, line: str) -> str:
        """The job that was made of an equal line, each job once; "" if there is none."""
        found = self._by_line.get(_cut(line))
        return found.pop(0) if found else ""

    def before(self, line: str) -> tuple[str, str]:
        """A job of the same command, and its line, which is not in the crontab any more."""
        return self._gone.get(_work(line), ("", ""))

    def free(self, name: str) -> str:
        """The name, with a number behind it where it is taken; it is taken from here on."""
        chosen = next(
            one for n in count(1) if (one := name if n == 1 else f"{name}-{n}") not in self._taken
        )
        self._taken.add(chosen)
        return chosen


def _cut(line: str) -> str:
    """A line as far as a description holds it."""
    shown = " ".join(without_secrets(line[:_LINE_BYTES_MAX]).split())
    return shown.encode()[:_LINE_BYTES_MAX].decode(errors="ignore")


def _work(line: str) -> str:
    """What a line runs, whenever that is."""
    return " ".join(_cut(line).split(" ")[1 if line.startswith("@") else 5 :])


def line_of(description: str) -> str:
    """The crontab's line in the description of an imported job; "" if it has none.

    >>> line_of("crontab:7: 0 2 * * *  /srv/backup.sh")
    '0 2 * * * /srv/backup.sh'
    """
    found = _ORIGIN.fullmatch(description)
    return _cut(found[1]) if found else ""


def check_template(template: str) -> list[Problem]:
    """The faults of a URL template; empty when there are none."""
    shown = ", ".join(f"{{{name}}}" for name in PLACEHOLDERS)
    problems = [
        Problem("--url-template", f"{{{name}}} is not known", f"any of {shown}")
        for name in _PLACEHOLDER.findall(template)
        if name not in PLACEHOLDERS
    ]
    if not template.startswith(("http://", "https://")):
        hint = "such as 'http://host/run?cmd={command}'"
        reason = f"{template!r} is not an HTTP URL" if template else "is missing"
        problems.append(Problem("--url-template", reason, hint))
    elif not _PLACEHOLDER.search(template):
        reason = "has no placeholder, so every job would make the same call"
        problems.append(Problem("--url-template", reason, f"any of {shown}"))
    return problems


def read_crontab(data: bytes, options: Options) -> list[Row]:
    """One row for each line that is not blank and not a comment, in order.

    Raises:
        InvalidDocument: the template or the time zone is at fault; no line was looked at.
    """
    has_other = options.is_direct or options.commands is not None
    needs_template = options.url_template or not has_other
    problems = check_template(options.url_template) if needs_template else []
    if options.url_template and options.commands is not None:
        reason = "is for lines that a URL runs, and these are to run as they stand"
        problems.append(Problem("--url-template", reason, "keep one of them"))
    try:
        parse_schedule("* * * * *", options.timezone)
    except InvalidDocument as error:
        problems += [Problem("--timezone", p.reason, p.hint) for p in error.problems]
    if problems:
        raise InvalidDocument(problems)
    return list(_rows(data, options))


def _rows(data: bytes, options: Options) -> Iterator[Row]:
    zone: str | None = options.timezone
    environment: dict[str, str] = {}
    lines = lines_of(data, options.encoding)
    names = _Names(options.present, _readable(lines))
    if options.is_system is None:
        options = replace(options, is_system=has_users(_readable(lines)))
    ends_open = bool(lines[-1].strip())
    for number, text in enumerate(lines, 1):
        stripped = text.strip(_BLANKS)
        if not stripped.strip("\r") or stripped.startswith("#"):
            continue
        if not is_text(text):
            reason, hint = undecoded(text)
            shown = text.encode("utf-8", "surrogateescape").decode(errors="replace")
            yield Row(number=number, text=shown, outcome=REFUSED, reason=reason, hint=hint)
            continue
        if len(text) > _LINE_MAX:
            reason = f"is longer than {_LINE_MAX} characters, which no cron reads"
            yield Row(number=number, text=text[:_LINE_BYTES_MAX], outcome=REFUSED, reason=reason)
            continue
        if setting := _SETTING.match(text):
            name, value = setting["name"], _unquote(setting["value"])
            if name == "CRON_TZ":
                row, zone = _zone_setting(number, text, value, options.timezone)
            elif options.commands is not None and name not in _IDLE:
                environment[name] = value
                row = _noted(number, text, *meaning_of(name, value))
            else:
                row = _noted(number, text, *_SETTINGS.get(name, _OTHER_SETTING))
            yield row
            continue
        if zone is None and not _HOURLY.match(text):
            reason = "the CRON_TZ above it is no zone, so nobody knows when it runs"
            yield Row(number=number, text=text, outcome=REFUSED, reason=reason, hint="mend CRON_TZ")
            continue
        row = _entry(number, text, zone or options.timezone, names, environment, options)
        if ends_open and number == len(lines) and row.outcome == IMPORTED:
            note = "the file ends without a line break, for which Debian's cron refuses it whole"
            row = replace(row, notes=(*row.notes, note))
        yield row


def _readable(lines: Iterable[str]) -> list[str]:
    return [line for line in lines if len(line) <= _LINE_MAX and is_text(line)]


def _zone_setting(number: int, text: str, value: str, own: str) -> tuple[Row, str | None]:
    """A line that sets the zone, and the zone that holds from here on; None for nobody knows."""
    name = value.removeprefix(":") or own
    try:
        parse_schedule("* * * * *", name)
    except InvalidDocument as error:
        fault = error.problems[0]
        hint = "put the comment on a line of its own" if " #" in value else fault.hint
        reason = f"CRON_TZ: {fault.reason}; lines below that name an hour are refused"
        return Row(number=number, text=text, outcome=REFUSED, reason=reason, hint=hint), None
    clock = f"the clock of {name}" if value else f"the machine's own clock, {name}"
    reason = f"the lines below fire on {clock} (as in cronie; Debian ignores it)"
    return _noted(number, text, reason), name


def _noted(number: int, text: str, reason: str, hint: str = "") -> Row:
    return Row(number=number, text=text, outcome=NOTED, reason=reason, hint=hint)


def _entry(
    number: int,
    text: str,
    zone: str,
    names: _Names,
    environment: Mapping[str, str],
    options: Options,
) -> Row:
    def refused(reason: str, hint: str = "") -> Row:
        return Row(number=number, text=text, outcome=REFUSED, reason=reason, hint=hint)

    line = text.strip(_BLANKS)
    if line.endswith("\r"):
        return refused("ends in a carriage return, which cron hands to the command", "dos2unix")
    if line.startswith("-"):
        return refused("begins with '-', which only some crons take as 'do not log'", "remove it")
    fields = 1 if line.startswith("@") else 5
    has_user = bool(options.is_system)
    parts = re.split(f"[{_BLANKS}]+", line, maxsplit=fields + has_user)
    if sign := stray_sign(" ".join(parts[: fields + has_user])):
        return refused(f"has {sign} where cron reads its fields", "type it anew")
    if len(parts) <= fields + has_user or not parts[-1]:
        what = "a schedule, a user and a command" if has_user else "a schedule and a command"
        return refused(f"is not {what}", "five fields or @daily, then the rest")
    schedule = " ".join(parts[:fields])
    word = re.split(f"[{_BLANKS}]", parts[fields], maxsplit=1)[0]
    if FIELD.fullmatch(word):
        reason = f"has six fields, and cron takes five: {word!r} would be its command"
        return refused(reason, "a job takes six, with the seconds first: create it as one")
    user = parts[fields] if has_user else ""
    if user in PROGRAMS:
        return refused(f"{user!r} is a program, and no user", "--no-system: there is no user field")
    if user and not _USER.match(user):
        return refused(f"{user!r} is not a user", "--no-system: there is no user field")
    if options.commands is not None and (reason := options.commands.refusal(user)):
        return refused(reason, "import it over a connection of that user")
    notes = []
    if "~" in schedule:
        schedule, written = spread(schedule), schedule
        notes.append(f"{written!r} is drawn once for the job, not anew with each start of cron")
    elif not schedule.startswith("@") and re.search("[HhLlWw#]", _without_words(schedule)):
        return refused("schedule: cron itself does not know H, L, W or #", "create it as a job")
    try:
        parse_schedule(schedule, zone)
    except InvalidDocument as error:
        fault = error.problems[0]
        return refused(f"{fault.field}: {fault.reason}", fault.hint)
    if is_reboot(schedule):
        notes.append("runs when Chronos starts, not when a machine boots, and ends at its timeout")
    command, rest = split_percent(parts[-1])
    if rest is not None and options.commands is None:
        reason = "an unescaped % ends the command; cron feeds the rest to its standard input"
        return refused(reason, r"write \% for a percent sign, or let the target supply the input")
    if rest is not None:
        notes.append("what follows the % is its standard input, as in cron")
    elif command != parts[-1]:
        notes.append(r"\% is % to cron, and \\ is \; so it is carried")
    if command.endswith("\\"):
        notes.append("ends in a backslash, and cron goes on with no next line")
    if sign := lookalike(command):
        notes.append(f"has {sign}, which the shell takes for a letter")
    if not has_user and MAYBE_USER.match(parts[-1]) and word not in PROGRAMS:
        notes.append(f"if {word!r} is a user and no program, say --system")
    if known := names.known(line):
        job = f"{options.namespace}/{known}"
        return Row(number=number, text=text, outcome=KNOWN, command=command, user=user, job=job)
    earlier, before = names.before(line)
    if earlier:
        job = f"{options.namespace}/{earlier}"
        notes.append(f"{job} was made of {before!r}; if that changed, use the page Import jobs")
    name = names.free(job_name(command, number))
    target: dict[str, Any] | None = None
    if options.commands is not None:
        target = options.commands.target(command, rest or "", user, environment)
        if without_secrets(command) != command:
            notes.append("holds what may be a secret, which all see who see the job")
    return _job(number, text, schedule, zone, user, command, name, notes, options, target)


def _without_words(schedule: str) -> str:
    """The schedule without the names of months and weekdays, whose letters mean something else."""
    return re.sub(r"[A-Za-z]{3}(?![A-Za-z#])", "", schedule)


def _job(
    number: int,
    text: str,
    schedule: str,
    zone: str,
    user: str,
    command: str,
    name: str,
    notes: list[str],
    options: Options,
    target: dict[str, Any] | None,
) -> Row:
    filled = {"command": command, "name": name, "user": user, "line": str(number)}
    url = _PLACEHOLDER.sub(lambda found: quote(filled[found[1]], safe=""), options.url_template)
    does: dict[str, Any] = target or {"webhook": {"url": url, "method": options.method}}
    timeout = options.timeout
    if options.is_direct and (call := call_of(command)):
        does = {"webhook": call.webhook()}
        timeout = call.timeout or timeout
        notes = [*notes, f"calls {redacted_url(call.url)} itself"]
    elif not url and target is None:
        reason = "is not one call of curl or wget that saves no file, so something must run it"
        hint = "a URL template names what does"
        return Row(number=number, text=text, outcome=REFUSED, reason=reason, hint=hint)
    line = text.strip()
    kept = without_secrets(line) if len(line.encode()) <= _LINE_BYTES_MAX else _cut(line)
    tags = {"source": "crontab", **options.tags}
    if user:
        tags["user"] = user
    document: dict[str, Any] = {
        "name": name,
        "namespace": options.namespace,
        "description": f"{options.source[:100]}:{number}: {kept}",
        "schedule": schedule,
        "timezone": zone,
        **does,
        "timeout": timeout,
        "window": options.window,
        # What cron does: runs overlap, nothing is retried, nothing is caught up.
        "concurrency": "allow",
        "missed_run_policy": "ignore",
        "retry_policy": {"max_attempts": 1},
        "tags": tags,
        "enabled": options.enabled,
    }
    try:
        parse_job(document)
    except InvalidDocument as error:
        reason = "; ".join(f"{fault.field}: {fault.reason}" for fault in error.problems)
        hint = error.problems[0].hint
        return Row(number=number, text=text, outcome=REFUSED, reason=reason, hint=hint)
    return Row(
        number=number,
        text=text,
        outcome=IMPORTED,
        document=document,
        notes=tuple(notes),
        command=command,
        user=user,
        job=f"{options.namespace}/{name}",
    )


def _unquote(value: str) -> str:
    if len(value) >= 2 and value[0] == value[-1] and value[0] in "\"'":
        return value[1:-1]
    return value
