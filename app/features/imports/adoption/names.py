"""Gives the jobs of followed crontabs the names by which their owners know the lines. No I/O."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import Final

from app.features.imports.importers.crontab.file_kinds import PERIODIC
from app.features.imports.importers.crontab.job_names import job_name
from app.features.imports.importers.crontab.lines import Entry

_ANSIBLE_NAME: Final = re.compile(r".*\b(?:Ansible|Puppet Name|Chef Name): (?!None$)(.+)")
"""Matches the comment by which a configuration tool identifies a line."""
_SUBCOMMAND: Final = r" +([a-z][a-z_:-]{1,30})(?: |$)"


def line_names(path: str, owner: str, entries: Sequence[Entry]) -> list[str]:
    """Return a name for each line of a crontab. `owner` is empty for a system crontab."""
    file = PurePosixPath(path)
    package = file.name if file.parent.name == "cron.d" else ""
    programs = [job_name(entry.command) for entry in entries]
    counts, names = Counter(programs), []
    for entry, program in zip(entries, programs, strict=True):
        folder = next((name for name in PERIODIC if name in entry.command), "")
        if given := _ANSIBLE_NAME.fullmatch(entry.comment):
            name = given[1]
        elif folder and program == "run-parts":
            name = folder
        elif package and len(entries) == 1:
            name = package
        else:
            name = _with_subcommand(program, entry) if counts[program] > 1 else program
            name = name if name.startswith(package) else f"{package}-{name}"
        names.append(name if owner in ("", "root") else f"{owner}-{name}")
    return names


def _with_subcommand(program: str, entry: Entry) -> str:
    subcommand = re.search(re.escape(program) + _SUBCOMMAND, entry.command)
    return f"{program}-{subcommand[1]}" if subcommand else program
