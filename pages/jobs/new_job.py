"""The documents from which the job editor starts a new job: blank, a report, or a copy."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from copy import deepcopy
from typing import Any, Final

import streamlit as st

from app.console.session import Console
from engine.model.jobs.tags import split_tag
from engine.model.jobs.target_fields import SLO_MAX, SLO_MIN
from pages.jobs.definition import portable_document, protocol_of
from pages.jobs.job_defaults import NEW_JOB

_NAME_MAX: Final = 128
_REPORT_SCHEDULES: Final = {
    "previous-month": "0 7 1 * *",
    "previous-quarter": "0 7 1 1,4,7,10 *",
    "previous-year": "0 7 1 1 *",
}
_COPY_SUFFIX: Final = "-copy"
_UNIQUE_OPTIONS: Final = {"heartbeat": "key", "workflow": "source"}
"""The target options that belong to one job: its ping URL, and a text that contains its name."""


def requested_report() -> dict[str, Any]:
    """Return the report that the URL asks a new job to generate, or {} if there is none."""
    params = st.query_params
    if not params.get("writes"):
        return {}
    report: dict[str, Any] = {"kind": params["writes"]}
    report |= {
        name: params[f"writes_{name}"]
        for name in ("span", "namespace", "job")
        if params.get(f"writes_{name}")
    }
    key, value = split_tag(params.get("writes_tag", ""))
    if key:
        report["tags"] = {key: value or ""}
    with suppress(KeyError, ValueError):
        report["slo"] = min(max(float(params["writes_slo"]), SLO_MIN), SLO_MAX)
    return report


def new_job_document(report: Mapping[str, Any], console: Console) -> dict[str, Any]:
    """Return the initial document of a new job."""
    new = deepcopy(NEW_JOB) | {
        "namespace": console.default_namespace_for("job:create"),
        "timezone": console.job_zone,
    }
    if report:
        del new["webhook"]
        new |= _report_fields(report)
    return {"name": new["name"], **portable_document(new)}


def _report_fields(report: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "name": f"{report['kind'].rpartition('/')[2]}-report",
        "schedule": _REPORT_SCHEDULES.get(report.get("span", ""), "0 7 * * MON"),
        "dispatch": {"type": "report", "report": dict(report)},
    }


def restored_document(job: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document of a new, disabled job that is defined like another."""
    document: dict[str, Any] = deepcopy(portable_document(job)) | {"enabled": False}
    kind = protocol_of(job)
    if kind in _UNIQUE_OPTIONS:
        document["dispatch"][kind].pop(_UNIQUE_OPTIONS[kind], None)
    return document


def copied_document(job: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document of a job's duplicate."""
    name = job["name"][: _NAME_MAX - len(_COPY_SUFFIX)] + _COPY_SUFFIX
    return restored_document(job) | {"name": name}
