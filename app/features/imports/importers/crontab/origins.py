"""Records in a job where its crontab line came from, and reads that record again.

The host, user and file are stored in the job's tags, and the line at the end of its description.
"""

from __future__ import annotations

import re
from collections.abc import Hashable
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Final
from urllib.parse import urlsplit

from app.features.imports.importers.crontab.job_names import job_name
from app.features.imports.importers.crontab.redaction import without_secrets
from app.features.imports.importers.importer import ORIGIN, ORIGIN_TAGS, Origin, SourceLine
from app.features.imports.importers.merge import changes_of, with_changes
from app.features.imports.importers.reimport import FIRST_DESCRIPTION
from engine.model.credentials.command_passwords import hide_passwords
from engine.model.jobs.job import Document
from engine.model.jobs.programs import program_of

ANY: Final = "*"
"""Stands for a user or host that is not known, as in a preview without a place for commands."""
STDIN: Final = "-"
UNNAMED: Final = (STDIN, "file", "crontab")
"""The names that stand for a file without a name of its own."""
USER_TAG: Final = "user"
"""Tag with the user column of a line in a system crontab."""
CRON_VARIABLES_TAG: Final = "cron-variables"
"""Tag with the names of the variables that come from the machine's cron, and not from a crontab."""
_SET_BY_CONTEXT: Final = (
    *("description", "tags", "timezone", "timeout", "window", "target", "as_cron", "mail_output"),
)
"""The fields that also depend on a line's file and on the options of the import."""
_LINE_BYTES_MAX: Final = 1_500
_DESCRIPTION: Final = re.compile(
    r"(?:(?P<comment>.*)\n\n)?(?P<file>.*?):(?P<number>[0-9]+): (?P<line>.+)"
)


def url_host(url: str) -> str:
    """Return the host in the origin of lines that are run through a URL."""
    return urlsplit(url).netloc.rpartition("@")[2]


def ssh_host(connection: str, namespace: str) -> str:
    """Return the host in the origin of lines that run over an SSH connection."""
    return f"ssh/{connection.removeprefix(f'{namespace}/')}"


def origin_fields(line: SourceLine, comment: str) -> Document:
    """Return the description and the tags that record a line and its origin."""
    source = f"{PurePosixPath(line.origin.file).name[:100]}:{line.number}: {normalized(line.text)}"
    tags = {**dict(zip(ORIGIN_TAGS, line.origin, strict=True)), USER_TAG: line.user}
    return {
        "description": f"{without_secrets(comment)}\n\n{source}" if comment else source,
        "tags": {"source": "crontab", **{name: text for name, text in tags.items() if text}},
    }


def normalized(line: str) -> str:
    """Return a crontab line as a job's description stores it: redacted and truncated."""
    redacted = " ".join(without_secrets(line[:_LINE_BYTES_MAX]).split())
    return redacted.encode()[:_LINE_BYTES_MAX].decode(errors="ignore")


def recorded_line(description: str) -> str:
    """Return the crontab line in an imported job's description, or "" if it has none.

    >>> recorded_line("crontab:7: 0 2 * * *  /srv/backup.sh")
    '0 2 * * * /srv/backup.sh'
    """
    match = _DESCRIPTION.fullmatch(description)
    return normalized(match["line"]) if match else ""


def with_line_number(description: str, number: int) -> str:
    """Return an imported job's description with another line number."""
    match = _DESCRIPTION.fullmatch(description)
    start, end = match.span("number") if match else (0, 0)
    return f"{description[:start]}{number}{description[end:]}" if match else description


def comment_of(job: Document) -> str:
    """Return the comment in an imported job's description."""
    match = _DESCRIPTION.fullmatch(job["description"])
    return (match["comment"] if match else "") or ""


@dataclass(frozen=True, slots=True)
class JobLine:
    """A line and its job definition, whether it was just read or was imported earlier.

    The definition is empty if the line was refused.
    """

    origin: Origin
    number: int
    text: str
    job: Document

    @classmethod
    def of(cls, job: Document) -> JobLine | None:
        """Return the line that a job was imported from, or None if it does not record one."""
        match = _DESCRIPTION.fullmatch(job["description"])
        if not match or ORIGIN not in job["tags"]:
            return None
        origin = Origin(*(job["tags"].get(name, "") for name in ORIGIN_TAGS))
        return cls(origin, int(match["number"]), normalized(match["line"]), job)

    @property
    def is_request(self) -> bool:
        """Whether the job sends an HTTP request instead of running a command."""
        return bool(self.job.get("webhook"))

    @property
    def run(self) -> str:
        """The job's command, in which, unlike in `text`, only unmistakable passwords are hidden."""
        return hide_passwords(str(_command_options(self.job).get("run", ""))).strip()

    @property
    def variables(self) -> dict[str, str]:
        """The variables of the crontab that the job passes to its command."""
        env, from_cron = _command_options(self.job).get("env") or {}, self.cron_variables
        return {name: value for name, value in env.items() if name not in from_cron}

    @property
    def cron_variables(self) -> dict[str, str]:
        """The variables that the job passes on from the machine's cron."""
        env = _command_options(self.job).get("env") or {}
        names = self.job.get("tags", {}).get(CRON_VARIABLES_TAG, "").split()
        return {name: env[name] for name in names if name in env}

    def work(self) -> Hashable:
        """Return the line together with its job's command, shell and variables."""
        shell = _command_options(self.job).get("shell", "/bin/sh")
        return self.text, self.run, shell, frozenset(self.variables.items())

    @property
    def command(self) -> str:
        """The line without its schedule, but with its user column."""
        return " ".join(self.text.split(" ")[1 if self.text.startswith("@") else 5 :])

    @property
    def slot(self) -> tuple[str, str | None, str]:
        """The schedule, user column and first file name, which is usually the program."""
        user = self.job.get("tags", {}).get(USER_TAG)
        return self.text.removesuffix(self.command), user, program_of(self.command)

    @property
    def program_slot(self) -> Hashable:
        """Like `slot`, but it survives an edit of the path in `pg_dump shop > /srv/shop.sql`."""
        schedule, user, file = self.slot
        return schedule, user, job_name(self.run) if self.run else file

    @property
    def program_path(self) -> str:
        """The program as the line writes it, with its folder."""
        program = program_of(self.command)
        return next((word for word in self.command.split() if program in word), "")


def _command_options(job: Document) -> Document:
    dispatch = job.get("dispatch") or {}
    return dispatch.get(dispatch.get("type")) or {}


def without_copied_edits(first: Document, incoming: Document) -> Document:
    """Return a job's first version as its line was imported.

    If the job came from another cluster's export, that version already has users' edits. They show
    as differences in the fields that only the line determines, although the line is unchanged.
    """
    old, new = JobLine.of(first), JobLine.of(incoming)
    if not (old and new) or (old.text, old.slot) != (new.text, new.slot):
        return first
    if recorded_line(first.get(FIRST_DESCRIPTION) or first["description"]) != new.text:
        return first  # the line has changed since, so a difference is an unresolved conflict
    # The recorded text does not show a change of secrets, of spacing or at the end of a long line.
    has_new_run = len(new.text) < _LINE_BYTES_MAX // 2 and normalized(old.run) != normalized(
        new.run
    )
    edits = tuple(
        change
        for change in changes_of(first, incoming)
        if change.path[0] not in _SET_BY_CONTEXT or (change.path[3:] == ("run",) and has_new_run)
    )
    return with_changes(first, edits)
