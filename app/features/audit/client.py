"""Audit log functions that `chronosctl` and the console share."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

import httpx

from app.client.client import Client
from app.client.errors import Unreachable
from app.sdk.chronos_client.course import refused


def export_lines(client: Client, form: str, **filters: Any) -> Iterator[bytes]:
    """Stream an audit export line by line, oldest first, as jsonl, csv, ocsf or proof."""
    path = "/api/v1/audit/export"
    # The SDK's `send` would read the whole export into memory.
    options = client.api._settings.request(
        "GET", path, filters | {"format": form}, None, None, None
    )
    try:
        with client.api.http.stream("GET", client.url + path, **options) as response:
            if not response.is_success:
                response.read()
                raise refused(response)
            rest = b""
            for part in response.iter_bytes():
                *lines, rest = (rest + part).split(b"\n")
                for line in lines:
                    yield line + b"\n"
            if rest:
                yield rest
    except httpx.HTTPError as error:
        raise Unreachable(client.url, str(error) or type(error).__name__) from error


def describe_protection(hold: Mapping[str, Any]) -> str:
    """Describe what a legal hold protects, as a phrase that follows the hold's name.

    >>> describe_protection({"protection": {"state": "active", "runs": 1200, "unmatched": []}})
    'protects 1,200 runs'
    """
    protection = hold.get("protection") or {"state": "unknown", "error": "the node is outdated"}
    if protection["state"] == "unknown":
        return f"protects an unknown number of runs: {protection['error']}"
    if protection["state"] == "matches_nothing":
        return "matches nothing and protects no runs"
    runs, unmatched = protection["runs"], ", ".join(protection["unmatched"])
    text = f"protects {runs:,} run{'s' * (runs != 1)}"
    return f"{text}, but nothing matches {unmatched}" if unmatched else text
