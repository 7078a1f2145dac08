"""The document with which the job editor starts a new job."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from app.console.session import Console
from pages.jobs.job_defaults import NEW_JOB
from pages.jobs.natural_language import described_job


def new_job_document(report: Mapping[str, Any], console: Console) -> dict[str, Any]:
    """Return the initial document of a new job. A report job runs every Monday morning."""
    new = {
        **NEW_JOB,
        "namespace": console.default_namespace_for("job:create"),
        "timezone": console.zone,
    }
    if not report:
        return _apply_suggested_fields(new, described_job())
    order = {"dispatch": {"type": "report", "report": dict(report)}}
    begun = {key: value for key, value in new.items() if key != "webhook"}
    return {
        **begun,
        **order,
        "name": f"{report['kind'].rpartition('/')[2]}-report",
        "schedule": "0 7 * * MON",
    }


def _apply_suggested_fields(new: dict[str, Any], suggested: Mapping[str, Any]) -> dict[str, Any]:
    """Merge the fields parsed from the user's plain-language description into a new job."""
    if "dispatch" in suggested:
        del new["webhook"]
    for name, value in suggested.items():
        default = new.get(name)
        new[name] = default | value if isinstance(default, dict) else value
    return new
