"""Formats the differences between two versions of a job or resource document."""

from __future__ import annotations

import difflib
from collections.abc import Mapping
from typing import Any

from app.client.documents import SET_BY_CHRONOS


def difference(
    name: str,
    live: Mapping[str, Any] | None,
    desired: Mapping[str, Any],
    sides: tuple[str, str] = ("now", "file"),
    if_equal: str = "a secret differs",
) -> list[str]:
    """Return a unified diff of two documents.

    The result is never empty: if the visible fields match, it reports `if_equal`.
    """
    before = _document_lines(live) if live is not None else []
    old, new = (f"{name} ({side})" for side in sides)
    lines = list(difflib.unified_diff(before, _document_lines(desired), old, new, lineterm=""))
    return lines or [f"{name}: {if_equal}"]


def _document_lines(job: Mapping[str, Any]) -> list[str]:
    """Return a document's YAML lines without server-set fields, or a workflow's source."""
    # Slow to import, and most commands show no diff.
    from app.formats.document import write_yaml
    from app.formats.workflow_text import workflow_source_text
    from engine.model.jobs.job import WORKFLOW
    from engine.model.workflows.workflow_document import as_workflow

    if (job.get("dispatch") or {}).get("type") == WORKFLOW:
        return workflow_source_text(as_workflow(job)).splitlines()
    return write_yaml({k: v for k, v in job.items() if k not in SET_BY_CHRONOS}).splitlines()
