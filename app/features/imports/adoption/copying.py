"""`cron adopt` without `--follow`: imports the crontabs once, and then has them watched."""

from __future__ import annotations

from contextlib import suppress
from http import HTTPStatus
from typing import Final

from app.cli.output import Output
from app.cli.session import print_warning, refuse
from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.config.machine import machine_timezone, uses_cronie
from app.features.imports.adoption.calls import AdoptionOptions, adopt_machine, imported_jobs
from app.features.imports.adoption.checks import (
    find_programs,
    ignored_files,
    refuse_problems,
    report_programs,
)
from app.features.imports.adoption.machine import read_crontabs
from app.features.imports.adoption.switch import Step
from app.features.imports.cron_environment import read_cron_environment
from app.features.imports.crontab_files import read_crontabs as read_upload
from app.features.imports.crontab_report import IMPORTED
from app.features.imports.crontab_upload import CrontabResult, print_report, send_crontabs
from app.features.imports.importers.crontab.options import CrontabOptions
from app.features.imports.importers.crontab.origins import CRON_VARIABLES_TAG
from app.features.imports.importers.importer import ImportOptions, SourceJob
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.report import REFUSED

IMPORT_TRIES: Final = 3
"""Several servers that are adopted at once may choose the same name for a job."""


def import_options(options: AdoptionOptions, path: str = "") -> ImportOptions:
    return ImportOptions(
        timezone=options.timezone or "UTC",
        place=JobPlacement(labels={"host": options.host}),
        encoding=options.encoding,
        namespace=options.namespace,
        crontab=CrontabOptions(
            default_timezone="" if options.timezone else machine_timezone(options.root),
            cronie=uses_cronie(options.root),
            upgrade=True,
            path=path,
        ),
    )


class Copying:
    """Copies a machine's crontabs into jobs, which users then edit in Chronos.

    Attributes:
        lines: the lines, once they have been previewed.
        jobs: the jobs of those lines, as `namespace/name`.
        new_jobs: those that did not exist before.
        switched_off: whether each job that will not run is `disabled`, `paused` or `held`.
    """

    def __init__(self, options: AdoptionOptions, *, include_ignored: bool, is_repeated: bool):
        self._options, self._include_ignored = options, include_ignored
        self._is_repeated = is_repeated
        self._cron = read_cron_environment(options.root)
        self._upload = read_upload(options.root, "", is_machine=True)
        self._crontabs = read_crontabs(options.root)
        self.lines: list[SourceJob] = []
        self.jobs, self.new_jobs = set[str](), set[str]()
        self.switched_off: dict[str, str] = {}

    def preview(self, client: ApiClient) -> None:
        """Print what becomes of each line, and exit unless all would run as under cron."""
        result = self._import(client, dry_run=True)
        lookups = find_programs(self._options.root, result.source_jobs, self._cron)
        rows = {(row["file"], row["line"]): row for row in result.rows}
        for lookup in lookups:
            file = self._upload.paths.get(lookup.line.file, lookup.line.file)
            row = rows[file, lookup.line.number]
            row["notes"].append(str(lookup))
            row["obstacle"] = row["obstacle"] or lookup.obstacle
        print_report(result, Output.TABLE)
        self._check(result)
        report_programs(lookups, self._cron)
        with suppress(ApiError):  # a machine that cannot be watched has no such record
            adoption = adopt_machine(client, self._options, self._crontabs, dry_run=True)
            self.switched_off = adoption["switched_off"]

    def prepare(self, client: ApiClient) -> list[Step]:
        """Import the lines as disabled jobs. The switch needs no further step."""
        if read_upload(self._options.root, "", is_machine=True) != self._upload:
            refuse("a crontab has changed since the preview; repeat the command")
        for tries_left in reversed(range(IMPORT_TRIES)):
            try:
                self._check(self._import(client, dry_run=False))
                break
            except ApiError as error:
                if error.status != HTTPStatus.CONFLICT or not tries_left:
                    raise
        return []

    def finish(self, client: ApiClient) -> None:
        """Have the machine watched. That fails without permission."""
        try:
            adopt_machine(client, self._options, self._crontabs)
        except (ApiError, Unreachable) as error:
            print_warning(f"no alarm will report a changed crontab or a running cron: {error}")

    def _import(self, client: ApiClient, *, dry_run: bool) -> CrontabResult:
        # The option `path` is stored with the jobs, so it is sent only if it has an effect.
        jobs = imported_jobs(client, self._options.host).values()
        is_usual = self._cron.is_default and all(
            CRON_VARIABLES_TAG not in job["tags"] for job in jobs
        )
        options = import_options(self._options, "" if is_usual else self._cron.path)
        result = send_crontabs(client, self._upload, options, dry_run=dry_run)
        self.lines = result.source_jobs
        self.jobs = {row["job"] for row in result.rows if row["job"]}
        self.new_jobs = {row["job"] for row in result.rows if row["outcome"] == IMPORTED}
        return result

    def _check(self, result: CrontabResult) -> None:
        problems = [
            f"{row['file']}:{row['line']}: "
            + (row["obstacle"] or f"{row['reason']}; fix or remove it")
            for row in result.rows
            if row["obstacle"] or row["outcome"] == REFUSED
        ]
        problems += [] if self._include_ignored else ignored_files(result.source_jobs)
        if not (problems or result.source_jobs or self._is_repeated):
            problems.append("the crontabs have no lines")
        refuse_problems(problems)
