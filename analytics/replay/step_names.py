"""Display names and one-line summaries of recorded steps."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from analytics.charts.units import milliseconds
from analytics.replay.state import Step

COMMAND_METHOD: Final = "RUN"
_NAMES: Final = {"prepare": "Preparation", "auth": "Authentication", "complete": "Success"}


def describe_step(step: Step) -> tuple[str, str]:
    """Return a step's name and its main fact, such as `("Response", "HTTP 503")`."""
    detail, name = step.detail, _NAMES.get(step.kind, step.kind.capitalize())
    if step.workflow_step:
        return step.workflow_step, step.error or str(detail.get("outcome", ""))
    match step.kind, detail:
        case "request", {"method": method, "body": command} if method == COMMAND_METHOD:
            return "Command", str(command)
        case "response", {"exit_status": status}:
            return "Output", f"exit status {status}"
        case "error", {"not_started": str(names)}:
            return name, f"{step.error} · not started: {names}"
        case "file", {"name": str(file)}:
            return file, str(detail.get("summary", ""))
        case "frame", {"function": str(function), "file": file, "line": line}:
            return function, f"{file}:{line}"
    return name, step.error or _summary(detail)


def _summary(detail: Mapping[str, Any]) -> str:
    match detail:
        case {"method": method, "url": url}:
            return f"{method} {url}"
        case {"status": status} if status:
            return f"HTTP {status}" if "http" in detail else f"status {status}"
        case {"job_version": version, "code": str(digest)}:
            return f"job version {version}, code {digest[:4]}"
        case {"job_version": version}:
            return f"job version {version}"
        case {"wait_ms": int(wait_ms) | float(wait_ms)}:
            return f"after {milliseconds(wait_ms)}"
        case {"trigger": trigger}:
            return f"trigger: {trigger}"
    return str(detail.get("type", ""))
