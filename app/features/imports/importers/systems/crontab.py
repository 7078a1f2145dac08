"""Imports crontabs, from a single file up to all of a machine's, with one job for each line."""

from __future__ import annotations

import re
import stat
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import PurePosixPath
from typing import Final

from app.features.imports.importers.crontab.file_kinds import (
    DEBIAN_NAME,
    LEFTOVER_NAME,
    PERIODIC,
    kind_of_lines,
    read_path,
)
from app.features.imports.importers.crontab.ignored_files import (
    PASSWD,
    Accounts,
    is_passwd,
    read_accounts,
    reasons_to_ignore,
)
from app.features.imports.importers.crontab.jobs import Converter, Crontab
from app.features.imports.importers.crontab.lines import Entry, lines_of, parse_lines
from app.features.imports.importers.crontab.matching import match_lines
from app.features.imports.importers.crontab.origins import ANY, STDIN, ssh_host, url_host
from app.features.imports.importers.files import LINK_HINT, ImportFile, describe_link
from app.features.imports.importers.importer import (
    Importer,
    ImportOptions,
    Note,
    Origin,
    SourceJob,
    SourceLine,
    importers,
)
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.timing.parse import parse_schedule

_ENTRY: Final = re.compile(rb"^[ \t]*[\d*@]", re.MULTILINE)
_AMBIGUOUS: Final = (
    "may or may not have a user before each command, and its path does not say",
    "use --system if it has one, or else --no-system; in the console or API, set the kind of file",
)


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    _check(files, options)
    host, accounts, names = _host(options), read_accounts(files), set[str]()
    options.scope.host = host
    for file in filter(is_passwd, files):
        options.scope.root = "" if host else file.name.removesuffix(PASSWD)
    scripts = [file for file in files if _periodic_folder(file.name)]
    runners: dict[str, SourceLine] = {}
    for file in files:
        if _periodic_folder(file.name) or is_passwd(file):
            continue
        for item in _read_file(file, host, options, accounts, is_alone=len(files) == 1):
            if item.document is None or item.line is None:
                yield item
                continue
            if "run-parts" in item.line.command:
                runners |= {name: item.line for name in PERIODIC if name in item.line.command}
            name = item.document["name"]
            qualifier = PurePosixPath(file.name).name if name in names else host
            names.add(name)
            is_numbered = options.crontab.url_template or not qualifier  # services expect that name
            yield replace(item, other_name="" if is_numbered else f"{name}-{qualifier}")
    for script in scripts:
        effect = _describe_script(script, runners.get(_periodic_folder(script.name)))
        source = SourceLine(script.name, Origin(host, "", script.name))
        options.notes.append(Note(source, script.name, *effect))


def _check(files: Sequence[ImportFile], options: ImportOptions) -> None:
    problems = [*options.crontab.template_problems()]
    if options.crontab.url_template and options.place.is_specified:
        reason = "cannot be used when the lines are imported as commands"
        problems.append(Problem("--url-template", reason, "use either a URL template or commands"))
    try:
        parse_schedule("* * * * *", options.crontab.default_timezone or options.timezone)
    except InvalidDocument as error:
        problems += [Problem("--timezone", p.reason, p.hint) for p in error.problems]
    if sum(file.data.count(b"\n") for file in files) > limits.IMPORT_LINES.maximum:
        reason = f"has more than {limits.IMPORT_LINES.amount}"
        problems.append(Problem(files[0].name, reason, "split it into smaller files"))
    InvalidDocument.raise_if_any(problems)


def _host(options: ImportOptions) -> str:
    """Return the name under which the crontabs' machine is recorded in the origin of each line."""
    place = options.place
    if template := options.crontab.url_template:
        return url_host(template)
    if place.connection:
        return ssh_host(place.connection, options.namespace)
    return place.labels.get("host", "" if place.is_here or options.crontab.direct else ANY)


def _read_file(
    file: ImportFile,
    host: str,
    options: ImportOptions,
    accounts: Accounts | None,
    *,
    is_alone: bool,
) -> Iterator[SourceJob]:
    """Yield the items of one file. A file that cannot be read affects no other."""
    whole = SourceLine(file.name, Origin(host, "", file.name))
    is_in_folder = not is_alone or bool(file.header and read_path(file.name).kind)
    try:
        if reason := _skip_reason(
            file, is_in_folder=is_in_folder, is_cronie=options.crontab.cronie
        ):
            options.scope.unread.add(PurePosixPath(file.name).name)
            options.notes.append(Note(whole, file.name, reason))
            return
        crontab = _parse(file, host, options, accounts)
    except InvalidDocument as error:
        if not is_in_folder:
            raise
        problem = error.problems[0]
        options.scope.unread.add(PurePosixPath(file.name).name)
        yield SourceJob(name=file.name, reason=problem.reason, hint=problem.hint, line=whole)
        return
    origin = crontab.source.origin
    options.scope.files.append(origin)
    if file.header:
        user = ANY if read_path(file.name).owner else origin.user
        options.scope.folders.add(Origin(host, user, str(PurePosixPath(origin.file).parent)))
    if is_in_folder and not any(isinstance(line, Entry) for line in crontab.lines):
        options.notes.append(Note(whole, file.name, "schedules no commands"))
    yield from Converter(crontab, options).source_jobs()


def _skip_reason(file: ImportFile, *, is_in_folder: bool, is_cronie: bool) -> str:
    """Return why cron does not read a file, or "" if it does.

    Raises:
        InvalidDocument: the file may have lines that run, but cannot be imported with the others.
    """
    path, location = PurePosixPath(file.name), read_path(file.name)
    if path.name == "anacrontab":
        return "is read by anacron, whose jobs are not imported and keep running"
    if is_in_folder and LEFTOVER_NAME.fullmatch(path.name):
        return "is a hidden file or a leftover copy, which cron does not read"
    if is_in_folder and path.parent.parent.name in ("cron.d", *PERIODIC) and not location.kind:
        return "is in a subfolder, which cron does not read"
    if file.link:
        raise InvalidDocument([Problem(file.name, describe_link(file.link), LINK_HINT)])
    if is_cronie or not is_in_folder or location.kind == "user" or DEBIAN_NAME.fullmatch(path.name):
        return ""
    reason = "has a name that Debian's cron ignores, so its lines are not imported"
    if _ENTRY.search(file.data):
        hint = "if they do run, as under cronie, use --cronie"
        raise InvalidDocument([Problem(file.name, reason, hint)])
    return reason


def _parse(
    file: ImportFile, host: str, options: ImportOptions, accounts: Accounts | None
) -> Crontab:
    """Parse a crontab, taking its kind and owner from the options or else from its path.

    Raises:
        InvalidDocument: the file is not text, or its kind is ambiguous.
    """
    place, path = options.place, read_path(file.name)
    texts = lines_of(file.data, options.encoding)
    owner = path.owner if place.connection else place.user or path.owner
    stated = options.crontab.kind or path.kind
    kind = stated or kind_of_lines(texts, has_owner=bool(owner))
    if kind is None:
        raise InvalidDocument(
            [Problem("the crontab" if file.name == STDIN else file.name, *_AMBIGUOUS)]
        )
    is_cronie = options.crontab.cronie
    lines = [*parse_lines(texts, has_users=kind == "system", is_cronie=is_cronie, owner=owner)]
    reasons = [*reasons_to_ignore(file, lines, len(texts), accounts, is_cronie=is_cronie)]
    differs = [f"may never have run: {reason}" for reason in reasons]
    if kind == "user" and path.owner not in ("", owner):
        differs.append(f"runs as {owner}, although its file is named after {path.owner}")
    # Without a host, only their paths tell the copies from two machines apart.
    origin = Origin(
        host,
        "" if kind == "system" or place.connection else owner,
        path.installed if path.installed and host else file.name,
    )
    return Crontab(
        source=SourceLine(file.name, origin),
        lines=lines,
        owner=owner,
        is_kind_inferred=stated is None,
        differs=tuple(differs),
        may_be_ignored=bool(reasons),
    )


def _periodic_folder(name: str) -> str:
    """Return the name of the folder such as cron.daily that a file is in, or ""."""
    folder = PurePosixPath(name).parent.name
    return folder if folder in PERIODIC else ""


def _describe_script(script: ImportFile, runner: SourceLine | None) -> tuple[str, str]:
    """Return what runs a script in a periodic folder after the import, and a hint.

    Cron runs these scripts only through a line with run-parts. That line's job runs them too, so
    they get no jobs of their own.
    """
    if not DEBIAN_NAME.fullmatch(PurePosixPath(script.name).name):
        return "has a name that Debian's run-parts ignores", ""
    if script.header and not script.header.mode & stat.S_IXUSR:
        return "is not executable, so run-parts ignores it", ""
    if runner is None:
        return (
            "is not run by any imported line",
            "import /etc/crontab with it, or leave it to anacron if that runs it",
        )
    unless = ", unless anacron is installed" if "anacron" in runner.command else ""
    user = f" as {runner.user}" if runner.user else ""
    return f"is run{user} by the job for line {runner.number} of {runner.file}{unless}", ""


importers.register("crontab")(
    Importer(
        title="cron",
        things="lines of crontabs",
        export=("crontab -l > my.tab", "tar -chf cron.tar /etc/cron* /var/spool/cron/crontabs"),
        read=_read,
        runs_by="command",
        match=match_lines,
    )
)
