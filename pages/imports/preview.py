"""Requests an import or its dry run from the node, and prepares the report for display."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from app.console.session import Console
from app.console.widgets.format import clock, plain
from app.features.imports.calls import import_jobs
from app.features.imports.detection import CRONTAB
from app.features.imports.importers.files import ImportFile
from app.formats.text import ENCODING_OPTION
from pages.imports.job_options import NODE, JobOptions
from pages.imports.missing_connections import MissingConnection

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

OUTCOMES: Final = {
    "equal": ("new job", "green"),
    "differs": ("new job, differs", "orange"),
    "refused": ("cannot be imported", "red"),
    "known": ("already imported", "gray"),
    "changed": ("changed in the source", "blue"),
    "conflict": ("conflict", "violet"),
    "gone": ("not in this file", "yellow"),
    "noted": ("setting", "blue"),
    "skipped": ("skipped file", "gray"),
}
"""The label and colour of each outcome of an item in the file."""
SOURCE_NAME: Final = "in the source"


class JobImport(NamedTuple):
    """A file of jobs, and the user's settings for importing it."""

    source: str
    file: ImportFile
    encoding: str
    options: JobOptions


class FieldChange(NamedTuple):
    """A field of an imported job that has changed in the source. In a conflict, it is kept."""

    job: str
    field: str
    current: str
    incoming: str
    is_conflict: bool


def request_import(
    console: Console, job_import: JobImport, key: str | None, *, dry_run: bool = False
) -> types.ImportReport:
    """Send the file and its options to the node, and return the report."""
    options = job_import.options
    keeps_zones = job_import.source == CRONTAB and options.timezone == console.zone
    params = {
        "name": job_import.file.name,
        "encoding": job_import.encoding,
        "namespace": options.namespace,
        "default_timezone" if keeps_zones else "timezone": options.timezone,
        "branch": options.branch,
        "here": options.runner == NODE,
        "host": options.host,
        "user": options.user,
        "connection": options.connection,
        "kind": options.kind,
        "direct": options.direct,
        "url_template": options.url_template,
        "enabled": options.enabled,
        "overwrite": options.overwrite,
        "dry_run": dry_run,
    }
    return import_jobs(console.client, job_import.source, job_import.file.data, params, key)


def rows_of(report: types.ImportReport, zone: str) -> list[dict[str, Any]]:
    """Return a table row for each item, variable and skipped file, in the order of the files."""

    def times(instants: Sequence[str]) -> str:
        return ", ".join(clock(instant, zone) for instant in instants)

    rows: list[dict[str, Any]] = [
        {
            "result": item["outcome"],
            "job": item["job"],
            "runs": item.get("location") and f"as {item['runs_as']} on {item['location']}",
            "file": item.get("file"),
            "line": item.get("line") or None,
            SOURCE_NAME: item["name"],
            "schedule": item["schedule"],
            "notes": _joined(*item["differs"], item["reason"], item["hint"], *item["notes"]),
            "next runs in Chronos": times(item["next"]),
            "next runs in the source": times(item["next_there"]),
        }
        for item in report["items"]
    ]
    rows += [
        {
            "result": "noted" if note["line"] else "skipped",
            "file": note["file"],
            "line": note["line"] or None,
            SOURCE_NAME: note["name"],
            "notes": _joined(note["reason"], note["hint"]),
        }
        for note in report.get("notes", ())
    ]
    return sorted(rows, key=lambda row: (not row["file"], row["file"] or "", row["line"] or 0))


def changes_of(report: types.ImportReport) -> list[FieldChange]:
    """Return the fields of existing jobs that have changed in the source."""
    return [
        FieldChange(
            item["job"] or "",
            change["field"],
            _text(change["here"]),
            _text(change["there"]),
            is_conflict,
        )
        for item in report["items"]
        for is_conflict, changes in ((False, item["changes"]), (True, item["conflicts"]))
        for change in changes
    ]


def new_jobs(report: types.ImportReport) -> list[str]:
    """Return the jobs that an import creates, as `namespace/name`."""
    return [i["job"] or "" for i in report["items"] if i["outcome"] in ("equal", "differs")]


def updated_jobs(report: types.ImportReport) -> list[str]:
    """Return the jobs that an import updates, as `namespace/name`."""
    return [item["job"] or "" for item in report["items"] if item["changes"]]


def missing_connection(entry: types.MissingConnection) -> MissingConnection:
    """Return the form for a connection that the report lists as missing."""
    ref, known = entry["connection"], entry["fields"]
    fields: dict[str, dict[str, Any]] = {"url": {}, "auth": {}, "username": {}, "password": {}}
    fields |= {name: {"default": value} for name, value in known.items()}
    problem = f"The jobs need the connection **{plain(ref)}**, which does not exist yet."
    return MissingConnection(ref, problem, fields)


def _joined(*texts: str) -> str:
    return " · ".join(filter(None, texts)).replace(ENCODING_OPTION, "")


def _text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
