"""Sends crontabs to the node, which imports them, and reports on each line.

They are also read here, by the same importer, to show their lines without redaction and to allow a
dry run without a node.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from copy import deepcopy
from dataclasses import asdict
from http import HTTPStatus
from typing import Any, NamedTuple

from app.cli.output import Output, show
from app.cli.session import print_notice
from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.features.imports.calls import import_jobs
from app.features.imports.crontab_files import Upload
from app.features.imports.crontab_report import Row, report_lines, report_rows
from app.features.imports.importers.files import unpack_files
from app.features.imports.importers.importer import ImportOptions, SourceJob, importers
from app.features.imports.importers.report import (
    GONE,
    ExistingJobs,
    plan_import,
    remarks_of,
)
from app.features.imports.report_documents import item_document
from engine.core.clock import SystemClock
from engine.core.ids import new_request_id


class CrontabResult(NamedTuple):
    source_jobs: list[SourceJob]
    rows: list[Row]
    notices: list[str]


def send_crontabs(
    client: ApiClient,
    upload: Upload,
    options: ImportOptions,
    *,
    needs_node: bool = True,
    **flags: bool,
) -> CrontabResult:
    """Import crontabs. `flags` are parameters of the route, such as `dry_run`."""
    options, place = deepcopy(options), options.place  # reading adds to their notes and secrets
    files = unpack_files(upload.data, upload.name) if upload.data or upload.is_file else []
    source_jobs = [*importers.get("crontab").read(files, options)]
    params = {
        **asdict(options.crontab),
        **flags,
        "name": upload.name,
        "here": place.is_here,
        "host": place.labels.get("host"),
        "connection": place.connection,
        "user": "" if place.connection else place.user,
        "namespace": options.namespace,
        "timezone": options.timezone,
        "encoding": options.encoding,
    }
    report = _import(client, upload.data, params, source_jobs, options, needs_node=needs_node)
    gone = [
        f"the line of {item['job']} is not in these crontabs: {item['name']}"
        for item in report["items"]
        if item["outcome"] == GONE and not upload.unreadable  # else it may be in such a file
    ]
    rows = report_rows(upload, source_jobs, options.notes, report["items"])
    return CrontabResult(source_jobs, rows, gone + report["remarks"])


def print_report(result: CrontabResult, output: Output) -> None:
    show(result.rows, output, report_lines(result.rows))
    for notice in result.notices:
        print_notice(notice)


def _import(
    client: ApiClient,
    data: bytes,
    params: Mapping[str, Any],
    source_jobs: Sequence[SourceJob],
    options: ImportOptions,
    *,
    needs_node: bool,
) -> Mapping[str, Any]:
    """Return the node's report or, for a dry run without access to a node, a local one."""
    try:
        return import_jobs(client, "crontab", data, params, new_request_id())
    except (ApiError, Unreachable) as error:
        no_access = (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN)
        status = error.status if isinstance(error, ApiError) else None
        if status == HTTPStatus.BAD_REQUEST and not source_jobs:
            return {"items": [], "remarks": []}  # an empty crontab is no error for this command
        if needs_node or status not in (None, *no_access):
            raise
        print_notice(f"{error}; existing jobs were therefore not looked up")
    items = plan_import(
        "crontab",
        source_jobs,
        namespace=options.namespace,
        enabled=False,
        present=ExistingJobs(),
        now=SystemClock().now_us(),
    )
    documents = [item_document(item, options.namespace, options.place, ()) for item in items]
    return {"items": documents, "remarks": remarks_of(items)}
