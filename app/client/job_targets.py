"""Reads where a job runs and what it does from its document."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def target_options(job: Mapping[str, Any]) -> Mapping[str, Any]:
    dispatch = job.get("dispatch") or {}
    return job.get("webhook") or dispatch.get(dispatch.get("type")) or {}


def host_of(job: Mapping[str, Any]) -> str:
    """Return the label `host` of a command's worker, or the one that all steps share, or ""."""
    options = target_options(job)
    parts = [node.get("config") or {} for node in (options.get("nodes") or {}).values()] or [
        options
    ]
    hosts = {str((part.get("labels") or {}).get("host", "")) for part in parts}
    return hosts.pop() if len(hosts) == 1 else ""


def action_of(job: Mapping[str, Any]) -> str:
    """Return a job's command or URL, or else the type of its target, such as `workflow`."""
    options = target_options(job)
    target_type = (job.get("dispatch") or {}).get("type", "")
    return str(options.get("run") or options.get("url") or options.get("connection") or target_type)


def action_summary(job: Mapping[str, Any]) -> str:
    """Return `action_of` for a table, in which the lines of a script would look like one."""
    lines = action_of(job).splitlines()
    return f"a script of {len(lines)} lines" if len(lines) > 1 else "".join(lines)
