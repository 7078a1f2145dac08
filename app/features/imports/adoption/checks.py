"""The checks of `cron adopt` that apply whether it copies the crontabs or follows them."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from subprocess import TimeoutExpired

from app.cli.output import write
from app.cli.session import print_warning, refuse
from app.features.imports.cron_environment import CronEnvironment
from app.features.imports.importers.importer import SourceJob
from app.features.imports.program_lookup import Lookup, look_up_programs


def find_programs(root: Path, lines: Sequence[SourceJob], cron: CronEnvironment) -> list[Lookup]:
    try:
        return [*look_up_programs(root, lines, cron)]
    except (OSError, TimeoutExpired) as error:
        refuse(f"nothing was switched: the programs of the lines cannot be looked up: {error}")


def report_programs(lookups: Sequence[Lookup], cron: CronEnvironment) -> None:
    write(f"unless their crontab sets PATH, lines get {cron}")
    found = sum(bool(lookup.file) for lookup in lookups)
    write(
        f"looked up each line's programs as its user, and found {found} of {len(lookups)}; "
        "those that a script starts were not looked up"
    )
    for lookup in lookups:
        if not (lookup.file or lookup.program.is_tested):
            print_warning(f"{lookup.line.file}:{lookup.line.number}: {lookup}")


def ignored_files(lines: Sequence[SourceJob]) -> list[str]:
    """Return a problem for each crontab whose lines would begin to run, or run at other times."""
    files = {item.line.file for item in lines if item.line and item.may_be_ignored}
    return [
        f"{file}: cron may ignore this file or its CRON_TZ; fix that, or pass --include-ignored"
        for file in sorted(files)
    ]


def refuse_problems(problems: Sequence[str]) -> None:
    if problems:
        refuse("\n  ".join(["nothing was switched:", *problems]))
