"""Summarizes a target's response: an HTTP status, or the details of another protocol."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

# Copies of the job model's values, because the model is slow to import. A test compares them.
_HTTP_METHODS: Final = ("GET", "POST", "PUT", "PATCH", "DELETE", "HEAD")
_COMMAND_METHOD: Final = "RUN"


def is_call(execution: Mapping[str, Any]) -> bool:
    """Return whether a run sends an HTTP request."""
    return (execution.get("request") or {}).get("method") in _HTTP_METHODS


def takes_change(execution: Mapping[str, Any]) -> bool:
    """Return whether a run can be replayed with changes. Reports and external jobs cannot."""
    return is_call(execution) or (execution.get("request") or {}).get("options") is not None


def is_workflow_run(execution: Mapping[str, Any]) -> bool:
    """Return whether a run belongs to a workflow, and so sends no request of its own."""
    return str((execution.get("request") or {}).get("url", "")).startswith("workflow:")


def is_heartbeat_run(execution: Mapping[str, Any]) -> bool:
    """Return whether a run belongs to a heartbeat job, which Chronos cannot start."""
    return (execution.get("request") or {}).get("method") == "PING"


def runs_a_command(execution: Mapping[str, Any]) -> bool:
    """Return whether a run executes a shell command."""
    return (execution.get("request") or {}).get("method") == _COMMAND_METHOD


def answer_words(attempt: Mapping[str, Any], *, is_http: bool) -> str:
    """Summarize the response to an attempt, or return "" if there was none.

    >>> answer_words({"status_code": 503, "steps": []}, is_http=True)
    'HTTP 503'
    >>> stored = {"status": 0, "stream": "JOBS", "sequence": 7, "duplicate": False, "headers": {}}
    >>> step = {"kind": "response", "detail": stored}
    >>> answer_words({"status_code": 0, "steps": [step]}, is_http=False)
    'stream JOBS, sequence 7'
    >>> step = {"kind": "response", "detail": {"exit_status": 0, "bytes": 12}}
    >>> answer_words({"status_code": 0, "steps": [step]}, is_http=False)
    'exit status 0'
    """
    code = attempt["status_code"]
    if is_http:
        return f"HTTP {code}" if code else ""
    parts = [f"status {code}"] if code else []
    for step in attempt["steps"]:
        if "exit_status" in step["detail"]:
            return f"exit status {step['detail']['exit_status']}"
        if step["kind"] == "response":
            parts += [
                name.replace("_", " ") if value is True else f"{name.replace('_', ' ')} {value}"
                for name, value in step["detail"].items()
                if name != "status" and isinstance(value, str | int | float)
                if value is not False and value != ""
            ]
    return ", ".join(parts)


def progress_words(progress: Mapping[str, Any]) -> str:
    """Summarize the progress of a run in a few words.

    >>> progress_words({"done": 40.0, "total": 160.0, "share": 0.25, "note": "pages"})
    '40 of 160 (25%): pages'
    """
    note = f": {progress['note']}" if progress["note"] else ""
    return f"{progress['done']:g} of {progress['total']:g} ({progress['share']:.0%}){note}"


def date_words(run: Mapping[str, Any]) -> str | None:
    """Return the date or range of dates that a listed run is for, or None without `covers`."""
    days = filter(None, (run.get("date"), run.get("last_date")))
    return " to ".join(dict.fromkeys(days)) or None
