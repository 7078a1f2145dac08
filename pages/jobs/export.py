"""Exports jobs as YAML that `chronosctl apply -f` accepts."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from app.cli.apply import jobs_of
from app.console.session import Console
from app.formats.document import write_yaml
from pages.jobs.definition import portable_document, redacted_fields


def jobs_yaml(console: Console, job_ids: Sequence[str]) -> str:
    """Return one YAML document for each job, in order. Jobs that were deleted are left out."""
    return "---\n".join(map(_job_yaml, jobs_of(console.client, job_ids)))


def _job_yaml(job: Mapping[str, Any]) -> str:
    document = portable_document(job)
    text = write_yaml({"kind": "job", **document})
    if not (redacted := redacted_fields(document)):
        return text
    return (
        f"# *** replaces the secrets in {', '.join(redacted)}.\n"
        "# The existing job keeps its secrets. To create the job elsewhere, fill them in.\n"
        f"{text}"
    )
