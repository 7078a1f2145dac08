"""`cron adopt --follow`: gives each line a job, which the machine's worker keeps up to date."""

from __future__ import annotations

import os
from collections.abc import Iterator
from functools import partial
from itertools import groupby
from typing import Any, Final

from app.cli.output import columns_of, write
from app.cli.session import print_notice, print_warning, refuse
from app.client.api import ApiClient
from app.features.imports.adoption.calls import (
    AdoptionOptions,
    adopt_machine,
    imported_jobs,
    release_machine,
)
from app.features.imports.adoption.checks import (
    find_programs,
    ignored_files,
    refuse_problems,
    report_programs,
)
from app.features.imports.adoption.conversion import convert_crontabs
from app.features.imports.adoption.machine import read_crontabs
from app.features.imports.adoption.switch import Step, SwitchFailed
from app.features.imports.cron_environment import read_cron_environment
from app.features.imports.importers.importer import SourceJob
from engine.model.adoption import Adoption

_DECISIVE_FIELDS: Final = ("schedule", "timezone", "command.run", "command.user", "command.env")
"""The fields whose edits in Chronos a user would miss."""


class Following:
    """Makes jobs follow a machine's crontabs. The attributes are those of `Copying`.

    Args:
        is_repeated: whether they are followed already, so that a problem is no reason to refuse.
    """

    def __init__(self, options: AdoptionOptions, *, include_ignored: bool, is_repeated: bool):
        self._options, self._include_ignored = options, include_ignored
        self._is_repeated = is_repeated
        self._crontabs = read_crontabs(options.root)
        self._problems: list[Any] = []
        self.lines: list[SourceJob] = []
        self.jobs, self.new_jobs = set[str](), set[str]()
        self.switched_off: dict[str, str] = {}

    def preview(self, client: ApiClient) -> None:
        """Print the job of each line, and exit unless all would run as under cron."""
        options, cron = self._options, read_cron_environment(self._options.root)
        result = adopt_machine(client, options, self._crontabs, dry_run=True)
        self._problems, self.switched_off = result["problems"], result["switched_off"]
        self.jobs = {row["job"] for row in result["lines"]}
        self.new_jobs = {row["job"] for row in result["lines"] if row["action"] == "new"}
        self.lines = convert_crontabs(self._crontabs, _unsaved_adoption(options)).items
        for text in self._listing(result["lines"]):
            write(text)
        for row in result["lines"]:
            # An existing job was edited in Chronos, and following its line would undo that.
            if replaced := [name for name in row["changes"] if name in _DECISIVE_FIELDS]:
                print_warning(f"{row['job']} gets the {' and '.join(replaced)} of its line")
        lookups = find_programs(options.root, self.lines, cron)
        doubts = [
            f"{lookup.line.file}:{lookup.line.number}: {lookup.obstacle}"
            for lookup in lookups
            if lookup.obstacle
        ]
        self._check(doubts + ([] if self._include_ignored else ignored_files(self.lines)))
        report_programs(lookups, cron)
        if not os.path.lexists(options.root / "usr/sbin/sendmail"):
            print_notice(
                "this machine has no sendmail, so output is mailed to no user, as under cron; it "
                "is in the log of each run"
            )

    def _listing(self, rows: list[Any]) -> Iterator[str]:
        texts = {(item.line.file, item.line.number): item.name for item in self.lines if item.line}
        for file, group in groupby(rows, lambda row: row["file"]):
            yield f"{file}:"
            yield from columns_of(
                [
                    [f"{row['line']:>5}", row["action"], row["job"], texts[file, row["line"]]]
                    for row in group
                ]
            )

    def _check(self, doubts: list[str]) -> None:
        """Refuse to lose a line that cron may be running. A file that it ignores is only noted."""
        ignored = {
            file.path for file in self._crontabs.files if file.problem and not file.is_unread
        }
        fatal = []
        for problem in self._problems:
            if self._is_repeated or problem["file"] in ignored:
                print_warning(_describe(problem))
            else:
                fatal.append(_describe(problem))
        refuse_problems([] if self._is_repeated else fatal + doubts)

    def prepare(self, client: ApiClient) -> list[Step]:
        """Return the step that writes the jobs, and has the worker follow the crontabs."""
        if read_crontabs(self._options.root).files != self._crontabs.files:
            refuse("a crontab has changed since the preview; repeat the command")
        running = set(imported_jobs(client, self._options.host, enabled=True))
        return [Step(partial(self._follow, client), partial(self._undo, client, running))]

    def _follow(self, client: ApiClient) -> None:
        result = adopt_machine(client, self._options, read_crontabs(self._options.root))
        if new := [problem for problem in result["problems"] if problem not in self._problems]:
            raise SwitchFailed(_describe(new[0]))

    def _undo(self, client: ApiClient, running: set[str]) -> None:
        """Leave enabled exactly the jobs that were running, as after a copy of the crontabs."""
        if self._is_repeated:
            return
        release_machine(client, self._options.host)
        for name, job in imported_jobs(client, self._options.host).items():
            if job["enabled"] != (name in running):
                (client.jobs.disable if job["enabled"] else client.jobs.enable)(name)

    def finish(self, client: ApiClient) -> None:
        write("Edit the crontabs as before: each change takes effect within seconds")


def _unsaved_adoption(options: AdoptionOptions) -> Adoption:
    return Adoption(
        host=options.host,
        namespace=options.namespace,
        worker="",
        worker_key="",
        adopted_us=0,
        follows=True,
        timezone=options.timezone,
        encoding=options.encoding,
    )


def _describe(problem: Any) -> str:
    location = f"{problem['file']}:{problem['line']}" if problem["line"] else problem["file"]
    return f"{location}: {problem['reason']}"
