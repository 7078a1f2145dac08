"""Reads where a job runs and what it does from its document."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def target_options(job: Mapping[str, Any]) -> Mapping[str, Any]:
    dispatch = job.get("dispatch") or {}
    return job.get("webhook") or dispatch.get(dispatch.get("type")) or {}


def host_of(job: Mapping[str, Any]) -> str:
    """Return the label `host` of a command's worker, or ""."""
    return str((target_options(job).get("labels") or {}).get("host", ""))
