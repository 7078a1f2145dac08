"""Previews and imports another scheduler's export, updating the jobs of earlier imports."""

from __future__ import annotations

import json
from functools import partial
from typing import TYPE_CHECKING, Any

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import clock, plain
from app.features.imports.calls import import_jobs
from engine.model.resource import CONNECTION
from pages.imports.job_options import NODE
from pages.imports.missing_resources import MissingResource
from pages.imports.preview import FieldChange, ImportResult, JobImport, Preview

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def preview_export(console: Console, job_import: JobImport) -> Preview:
    """Return the node's dry run of an import."""
    with st.spinner("Comparing schedules"):
        report = _request(console, job_import, None, dry_run=True)
    items = report["items"]

    def times(instants: list[str]) -> str:
        return ", ".join(clock(instant, console.zone) for instant in instants)

    source_times = [times(item["next_there"]) for item in items]
    return Preview(
        outcomes=[item["outcome"] for item in items],
        columns={
            "job": [item["job"] or "" for item in items],
            "name in the source": [item["name"] for item in items],
            "schedule": [item["schedule"] for item in items],
            "notes": [_notes(item) for item in items],
            "next runs in Chronos": [times(item["next"]) for item in items],
            **({"next runs in the source": source_times} if any(source_times) else {}),
        },
        updated=sum(bool(item["changes"]) for item in items),
        # The wizard has its own controls for what the other remarks do with chronosctl.
        remarks=[text for text in report["remarks"] if not text.startswith("before you import")],
        changes=[
            FieldChange(
                item["job"] or "",
                change["field"],
                _text(change["here"]),
                _text(change["there"]),
                is_conflict,
            )
            for item in items
            for is_conflict, changes in ((False, item["changes"]), (True, item["conflicts"]))
            for change in changes
        ],
        command_jobs=report.get("command_jobs", 0),
        missing=[_missing(entry) for entry in report.get("missing_connections", ())],
        run=partial(_import, console, job_import),
    )


def _request(
    console: Console, job_import: JobImport, key: str | None, *, dry_run: bool = False
) -> types.ImportReport:
    options = job_import.options
    params = {
        "name": job_import.file.name,
        "encoding": job_import.encoding,
        "namespace": options.namespace,
        "timezone": options.timezone,
        "branch": options.branch,
        "here": options.runner == NODE,
        "host": options.host,
        "user": options.user,
        "connection": options.connection,
        "enabled": options.enabled,
        "overwrite": options.overwrite,
        "dry_run": dry_run,
    }
    return import_jobs(console.client, job_import.source, job_import.file.data, params, key)


def _import(console: Console, job_import: JobImport) -> ImportResult | None:
    report = console.carry_out("import_jobs", partial(_request, console, job_import))
    if report is None:
        return None
    items = report["items"]
    return ImportResult(
        created=[item["job"] or "" for item in items if item["outcome"] in ("equal", "differs")],
        updated=[item["job"] or "" for item in items if item["changes"]],
    )


def _missing(entry: types.MissingConnection) -> MissingResource:
    ref, known = entry["connection"], entry["fields"]
    fields: dict[str, dict[str, Any]] = {"url": {}, "auth": {}, "username": {}, "password": {}}
    fields |= {name: {"default": value} for name, value in known.items()}
    problem = f"The jobs need the connection **{plain(ref)}**, which does not exist yet."
    return MissingResource(CONNECTION, ref, problem, fields)


def _notes(item: types.ImportedItem) -> str:
    return " · ".join(
        filter(None, [*item["differs"], item["reason"], item["hint"], *item["notes"]])
    )


def _text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
