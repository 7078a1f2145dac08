"""Converts the crontabs that a machine has reported into the definitions of jobs."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from hashlib import sha256
from typing import Final

import structlog

from app.features.imports.adoption.machine import CrontabFile, MachineCrontabs
from app.features.imports.adoption.names import line_names
from app.features.imports.importers.crontab.file_kinds import read_path
from app.features.imports.importers.crontab.jobs import Converter, Crontab
from app.features.imports.importers.crontab.lines import (
    Entry,
    InvalidLine,
    Line,
    lines_of,
    parse_lines,
)
from app.features.imports.importers.crontab.options import CrontabOptions
from app.features.imports.importers.importer import ImportOptions, Origin, SourceJob, SourceLine
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.secrets import rename_secrets
from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.model.adoption import Adoption, CrontabProblem

log = structlog.get_logger(__name__)

FILE_LINES_MAX: Final = 1_000
_UNTERMINATED: Final = "does not end with a line break, so it may be incomplete; add one"


@dataclass(slots=True)
class MachineLines:
    """The lines of a machine's crontabs.

    Attributes:
        items: the lines that can become jobs. Each has a `line` and a `document`.
        secrets: the values of the variables that are stored as secrets, by the secret's name.
        unread: the files and folders whose lines are unknown.
    """

    items: list[SourceJob] = field(default_factory=list)
    problems: list[CrontabProblem] = field(default_factory=list)
    secrets: dict[str, str] = field(default_factory=dict)
    unread: set[str] = field(default_factory=set)

    def is_unread(self, path: str) -> bool:
        return not self.unread.isdisjoint((path, path.rpartition("/")[0]))

    def skip_file(self, path: str, reason: str, *, is_unread: bool) -> None:
        self.problems.append(CrontabProblem(path, 0, reason))
        if is_unread:
            self.unread.add(path)


def convert_crontabs(machine: MachineCrontabs, adoption: Adoption) -> MachineLines:
    """Return a machine's lines. One that cannot run is a problem, and affects no other."""
    result = MachineLines()
    for file in machine.files:
        if file.problem:
            result.skip_file(file.path, file.problem, is_unread=file.is_unread)
            continue
        try:
            _add_file(result, file, machine, adoption)
        except InvalidDocument as error:
            result.skip_file(file.path, error.problems[0].reason, is_unread=False)
        except Exception as error:
            result.skip_file(file.path, unexpected_error(error), is_unread=True)
    return result


def unexpected_error(error: Exception) -> str:
    """Log an error of Chronos, and describe it without its text, which may quote a secret."""
    log.error("a crontab could not be applied", exc_info=error)
    return f"caused an internal error ({type(error).__name__}); see the log of the nodes"


def _add_file(
    result: MachineLines, file: CrontabFile, machine: MachineCrontabs, adoption: Adoption
) -> None:
    path = read_path(file.path)
    texts = lines_of(file.data, adoption.encoding)
    owner = path.owner
    lines = [*parse_lines(texts, has_users=not owner, is_cronie=machine.is_cronie, owner=owner)]
    if lines and lines[-1].number == len(texts) and not file.data.endswith(b"\n"):
        result.problems.append(CrontabProblem(file.path, lines.pop().number, _UNTERMINATED))
    # A date such as 31 February is a common way to switch a line off.
    lines = [line for line in lines if not (isinstance(line, InvalidLine) and line.never_fires)]
    if reason := _why_too_long(lines, len(result.items)):
        result.skip_file(file.path, reason, is_unread=True)
        return
    options = _import_options(machine, adoption)
    crontab = Crontab(
        source=SourceLine(file.path, Origin(adoption.host, path.owner, path.installed)),
        lines=lines,
        owner=path.owner,
        is_kind_inferred=False,
        differs=(),
        may_be_ignored=not machine.is_cronie and any(line.fails_in_debian for line in lines),
    )
    items = [*Converter(crontab, options).source_jobs()]
    entries = [line for line in lines if isinstance(line, Entry)]
    numbers = (entry.number for entry in entries)
    names = dict(zip(numbers, line_names(file.path, path.owner, entries), strict=True))
    # Each file has secrets of its own, so that no user's line can receive another's.
    prefix = _secret_prefix(adoption.host, file.path)
    secret_names = {name: prefix + name[:50] for name in options.secrets.values}
    result.secrets |= {secret_names[name]: text for name, text in options.secrets.values.items()}
    for item in items:
        assert item.line is not None
        number, user = item.line.number, item.line.user.partition(":")[0] or path.owner
        if item.document is None:
            result.problems.append(CrontabProblem(file.path, number, f"{item.reason}; {item.hint}"))
        elif user in machine.expired_users:
            reason = f"is not run, as by cron, because the account of {user} has expired"
            result.problems.append(CrontabProblem(file.path, number, reason))
        else:
            own = {"name": names[number], "namespace": adoption.namespace}
            document = rename_secrets(item.document, secret_names) | own
            result.items.append(replace(item, document=document))


def _why_too_long(lines: list[Line], earlier_lines: int) -> str:
    if len(lines) > FILE_LINES_MAX:
        return f"has more than {FILE_LINES_MAX:,} lines; shorten it"
    if earlier_lines + len(lines) > limits.IMPORT_JOBS.maximum:
        return f"takes the machine's crontabs past {limits.IMPORT_JOBS.amount}"
    return ""


def _import_options(machine: MachineCrontabs, adoption: Adoption) -> ImportOptions:
    return ImportOptions(
        timezone=adoption.timezone or machine.timezone,
        place=JobPlacement(labels={"host": adoption.host}),
        namespace=adoption.namespace,
        crontab=CrontabOptions(cronie=machine.is_cronie, upgrade=True, path=machine.path),
        knows_conditions=True,
        follows=adoption.follows,
    )


def _secret_prefix(host: str, path: str) -> str:
    label = re.sub(r"[^a-z0-9]+", "-", f"{host[:25]}-{path.rpartition('/')[2][:25]}".lower())
    return f"crontab-{label}-{sha256(f'{host}:{path}'.encode()).hexdigest()[:10]}."


def digests_of(machine: MachineCrontabs) -> Iterator[tuple[str, str]]:
    """Yield the path of each crontab that has lines, with a hash that ignores its comments."""
    for file in machine.files:
        stripped = (line.strip() for line in file.data.splitlines())
        if lines := [line for line in stripped if line and not line.startswith(b"#")]:
            yield file.path, sha256(b"\n".join(lines)).hexdigest()[:16]
