"""Gives the jobs of followed crontabs the names by which their owners know the lines. No I/O."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import Final

from app.features.imports.importers.crontab.file_kinds import PERIODIC
from app.features.imports.importers.crontab.job_names import job_name
from app.features.imports.importers.crontab.lines import Entry

TASK_NAME: Final = re.compile(r".*\b(?:Ansible|Puppet Name|Chef Name): (?!None$)(.+)")
"""Matches the comment by which a configuration tool identifies a line."""
_DIRECTORY: Final = re.compile(r"cd +\S*/([\w.-]+)/? *(?:&&|;)")
_SUBCOMMAND: Final = r" +([a-z][a-z_:-]{1,30})(?: |$)"


def line_names(path: str, owner: str, entries: Sequence[Entry]) -> list[str]:
    """Return a name for each line of a crontab. `owner` is empty for a system crontab."""
    file = PurePosixPath(path)
    package = file.name if file.parent.name == "cron.d" else ""
    names = []
    for entry, program in zip(entries, _distinct_programs(entries), strict=True):
        folder = next((name for name in PERIODIC if name in entry.command), "")
        if given := TASK_NAME.fullmatch(entry.comment):
            # Ansible writes the task's name into a comment above the line.
            name = given[1]
        elif folder and job_name(entry.command) == "run-parts":
            # The line runs a folder such as cron.daily.
            name = folder
        elif package and len(entries) == 1:
            # A package's only line is named after its file, such as `certbot`.
            name = package
        else:
            name = program if program.startswith(package) else f"{package}-{program}"
        name = name if owner in ("", "root") else f"{owner}-{name}"
        names.append(re.sub(r"[ :]+", "-", name))
    return names


def _distinct_programs(entries: Sequence[Entry]) -> list[str]:
    """Return each line's program, with its directory or subcommand if those tell lines apart."""
    programs = [job_name(entry.command) for entry in entries]
    parts = []
    variants = defaultdict[str, set[tuple[str, str]]](set)
    for entry, program in zip(entries, programs, strict=True):
        directory = _DIRECTORY.match(entry.command)
        subcommand = re.search(re.escape(program) + _SUBCOMMAND, entry.command)
        parts.append((directory[1] if directory else "", subcommand[1] if subcommand else ""))
        variants[program].add(parts[-1])
    names = []
    for program, (own_directory, own_subcommand) in zip(programs, parts, strict=True):
        directories, subcommands = map(set, zip(*variants[program], strict=True))
        prefix = own_directory if len(directories) > 1 else ""
        suffix = own_subcommand if len(subcommands) > 1 else ""
        names.append("-".join(filter(None, (prefix, program, suffix))))
    return names
