"""Audit log functions that `chronosctl` and the console share."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from app.client.api import ApiClient
from engine.core.english import counted


def export_lines(client: ApiClient, form: str, **filters: Any) -> Iterator[bytes]:
    """Stream an audit export line by line, oldest first, as jsonl, csv, ocsf or proof."""
    rest = b""
    for part in client.download("/api/v1/audit/export", filters | {"format": form}):
        *lines, rest = (rest + part).split(b"\n")
        for line in lines:
            yield line + b"\n"
    if rest:
        yield rest


def describe_protection(hold: Mapping[str, Any]) -> str:
    """Describe what a legal hold protects, as a phrase that follows the hold's name.

    >>> describe_protection({"protection": {"state": "active", "runs": 1200, "unmatched": []}})
    'protects 1,200 runs'
    """
    protection = hold["protection"]
    if protection["state"] == "unknown":
        return f"protects an unknown number of runs: {protection['error']}"
    if protection["state"] == "matches_nothing":
        return "matches nothing and protects no runs"
    runs, unmatched = protection["runs"], ", ".join(protection["unmatched"])
    text = f"protects {counted(runs, 'run')}"
    return f"{text}, but nothing matches {unmatched}" if unmatched else text
