"""Export formats for audit records: JSON Lines, CSV and OCSF."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, NamedTuple, cast

import orjson

from app.features.audit.schemas import AuditRecord
from engine.core.clock import SECOND_US
from engine.core.version import VERSION
from engine.history.export.csv_export import rows_to_csv
from engine.model.jobs.job import Document

COLUMNS: Final = (
    *("id", "timestamp", "user_id", "action", "resource", "resource_name", "namespace"),
    *("ip_address", "success", "error", "times", "changes", "details"),
)
OCSF_VERSION: Final = "1.9.0"
API_ACTIVITY: Final = 6003
_ACTIVITIES: Final = {
    1: ("Create", ("create_", "start_", "publish_", "import_")),
    2: ("Read", ("use_", "read_", "list_", "show_")),
    3: ("Update", ("update_", "apply_", "enable_", "disable_", "save_", "edit_")),
    4: ("Delete", ("delete_", "erase_", "forget_")),
}
"""OCSF activity IDs and names by action prefix. Any other action is 99 (Other)."""


class ExportFormat(NamedTuple):
    """An audit export format: media type, file suffix, header bytes and writer function."""

    media: str
    suffix: str
    head: bytes
    write: Callable[[Sequence[Document]], bytes]


def _json_lines(records: Sequence[Mapping[str, Any]]) -> bytes:
    return b"".join(orjson.dumps(record) + b"\n" for record in records)


def _csv_rows(records: Sequence[Document]) -> bytes:
    return rows_to_csv([_cell(record.get(name)) for name in COLUMNS] for record in records)


def _cell(value: Any) -> str:
    """Format a value for a CSV cell, as JSON unless it is a string.

    >>> _cell("job"), _cell(True), _cell(None), _cell([])
    ('job', 'true', '', '')
    """
    if value is None or value in ([], {}):
        return ""
    return value if isinstance(value, str) else orjson.dumps(value).decode()


def _ocsf_lines(records: Sequence[Document]) -> bytes:
    return _json_lines([ocsf_event(record) for record in records])


def ocsf_event(record: Mapping[str, Any]) -> Document:
    """Convert an audit record to an OCSF "API Activity" event.

    OCSF is the Open Cybersecurity Schema Framework.
    """
    action: str = record["action"]
    activity, name = next(
        (
            (number, name)
            for number, (name, heads) in _ACTIVITIES.items()
            if action.startswith(heads)
        ),
        (99, "Other"),
    )
    at_ms = record["at_us"] // (SECOND_US // 1000)
    address = record["ip_address"]
    return {
        "activity_id": activity,
        "activity_name": name,
        "category_uid": API_ACTIVITY // 1000,
        "category_name": "Application Activity",
        "class_uid": API_ACTIVITY,
        "class_name": "API Activity",
        "type_uid": API_ACTIVITY * 100 + activity,
        "time": at_ms,
        "count": record["times"],
        "severity_id": 1 if record["success"] else 2,
        "status_id": 1 if record["success"] else 2,
        "status": "Success" if record["success"] else "Failure",
        "status_detail": record["error"],
        "actor": {"user": {"name": record["user_id"], "uid": record["person"]}},
        "api": {"operation": action, "service": {"name": "chronos"}},
        "src_endpoint": {"ip": address} if address else {"svc_name": "chronos"},
        "resources": [
            {
                "uid": record["resource"],
                "name": record["resource_name"] or record["resource"],
                "namespace": record["namespace"],
            }
        ],
        "metadata": {
            "version": OCSF_VERSION,
            "uid": record["id"],
            "log_name": "audit",
            "product": {"name": "Chronos", "vendor_name": "Chronos", "version": VERSION},
        },
        "unmapped": {"changes": record["changes"], "details": record["details"]},
    }


def public_record(record: Document) -> AuditRecord:
    """Return an audit record without its internal fields."""
    return cast(AuditRecord, {name: value for name, value in record.items() if name != "at_us"})


def _record_lines(records: Sequence[Document]) -> bytes:
    return _json_lines([public_record(record) for record in records])


EXPORT_FORMATS: Final = {
    "jsonl": ExportFormat("application/x-ndjson", "jsonl", b"", _record_lines),
    "csv": ExportFormat("text/csv", "csv", rows_to_csv([COLUMNS]), _csv_rows),
    "ocsf": ExportFormat("application/x-ndjson", "ocsf.jsonl", b"", _ocsf_lines),
}
