"""Adds the profiles of an attempt's tables to its report, and their row counts as metrics."""

from __future__ import annotations

import re
from collections import Counter
from typing import Final

import msgspec
from msgspec import structs

from app.node.context import NodeContext
from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.core.limits.limit import LimitExceeded
from engine.files.store import Area, ContentId
from engine.history.sandbox.pool import PROFILE_S
from engine.history.sandbox.protocol import MALFORMED_FIELD, TableFile
from engine.model.runs.report import AttemptReport, StoredFile, name_problem
from engine.model.runs.tables import table_format, table_name

_NAME_CHARS_MAX: Final = 58


def with_profiles(node: NodeContext, namespace: str, report: AttemptReport) -> AttemptReport:
    """Return a report whose tables have their profiles, or a reason for having none. It blocks."""
    deadline_us = node.clock.monotonic_us() + int(PROFILE_S * 1e6)
    files, malformed, tables, size = list[StoredFile](), set[str](), 0, 0
    for file in report.files:
        if not (file.digest and table_format(file.name)):
            files.append(file)
        elif (tables := tables + 1) > limits.WATCHED_TABLES.maximum:
            files.append(_unread(file, f"it {limits.WATCHED_TABLES.reason}"))
        elif node.clock.monotonic_us() > deadline_us:
            files.append(_unread(file, f"the tables before it took more than {PROFILE_S:g} s"))
        else:
            try:
                profiled = _profiled(node, namespace, file)
            except InvalidDocument as error:
                profiled = _unread(file, error.problems[0].reason)
                malformed.add(file.name)
            size += len(msgspec.json.encode(profiled.table))
            if size > limits.TABLE_PROFILES.maximum:
                profiled = _unread(file, f"it {limits.TABLE_PROFILES.reason}")
            files.append(profiled)
    metrics = report.metrics | {
        name: rows for name, rows in row_counts(files).items() if name not in report.metrics
    }
    warnings = (
        f"the table {file.name} is not watched, because {file.table_problem}"
        for file in files
        if file.name in malformed
    )
    return structs.replace(report, files=tuple(files), metrics=metrics).with_warnings(*warnings)


def _unread(file: StoredFile, reason: str) -> StoredFile:
    return structs.replace(file, table_problem=reason)


def _profiled(node: NodeContext, namespace: str, file: StoredFile) -> StoredFile:
    """Profile a table, or raise `InvalidDocument` if the fault lies in its content."""
    content = ContentId(Area.FILES, namespace, file.digest)
    if not node.dispatch.contents.has(content):
        return _unread(file, "the node that has it did not respond")
    path = node.dispatch.contents.path(content).absolute()
    try:
        table = node.sandbox.profile(TableFile(path=str(path), name=file.name))
    except LimitExceeded:
        return _unread(file, "the node was too busy")
    except OSError as error:
        return _unread(file, f"no process could be started for it: {error.strerror}")
    except InvalidDocument as error:
        if error.problems[0].field == MALFORMED_FIELD:
            raise
        return _unread(file, f"reading it {error.problems[0].reason}")
    return structs.replace(file, table=table)


def row_counts(files: list[StoredFile]) -> dict[str, float]:
    """Return a metric for each table. Files for several dates add up, unless one was not read."""
    rows, unread = Counter[str](), set[str]()
    suffixes: dict[str, str | None] = {}
    for file in files:
        if form := table_format(file.name):
            name = re.sub(r"[^A-Za-z0-9_.-]", "_", table_name(file.name))[:_NAME_CHARS_MAX]
            metric = f"_{name}.rows" if name_problem(f"{name}.rows") else f"{name}.rows"
            if suffixes.setdefault(metric, form) != form:
                continue  # it is the same table in another format
            if file.table:
                rows[metric] += file.table.rows
            else:
                unread.add(metric)
    return {metric: float(count) for metric, count in rows.items() if metric not in unread}
