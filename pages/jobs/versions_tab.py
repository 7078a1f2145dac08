"""The job page's Versions tab, which compares versions, rolls back and starts canaries."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import streamlit as st

from app.console.session import Console
from app.console.widgets.versions import earlier_version
from app.formats.document import write_yaml
from app.formats.workflow_text import workflow_source_text
from engine.model.workflows.workflow_document import as_workflow
from pages.jobs.canaries import canary_form
from pages.jobs.code_changes import code_changes
from pages.jobs.definition import editable_fields, protocol_of
from pages.jobs.shown_job import ShownJob


def versions_tab(console: Console, shown: ShownJob) -> None:
    """Show how an earlier version differs from the current one, and offer to roll back to it."""
    job = shown.job
    if protocol_of(job) != "heartbeat":
        canary_form(console, job)
    versions = console.client.jobs.list_versions(job["id"])["versions"]
    number = earlier_version(
        versions,
        _version_lines,
        key="job",
        may_roll_back=console.may("job:update", job["namespace"]),
        zone=console.zone_of(job),
        language="yaml",
    )
    for version in versions[1:]:
        if version["version"] == st.session_state.get("job_version"):  # the one that is compared
            code_changes(console, version, versions[0])
    if not number:
        return
    console.submit(
        f"rollback_{job['id']}_{job['version']}_{number}",
        lambda key: console.client.jobs.roll_back(job["id"], number, idempotency_key=key),
        f"Rolled back to version {number}",
    )


def _version_lines(config: Mapping[str, Any]) -> list[str]:
    """Return a job version's YAML lines, without the fields that change in every version."""
    if protocol_of(config) == "workflow":
        return workflow_source_text(as_workflow(config)).splitlines()
    return write_yaml(editable_fields(config)).splitlines()
