"""Reports the `Content-Type` header that Chronos adds to a request with a body."""

from __future__ import annotations

from engine.model.jobs.job import Document


def content_type_differences(webhook: Document, system: str) -> list[str]:
    """Return the difference from a system that adds no such header. A job cannot omit it."""
    if not webhook["body"] or "content-type" in map(str.lower, webhook["headers"]):
        return []
    return [
        f"sends Content-Type: application/json, whereas {system} sends no Content-Type: "
        "set that header if the body is not JSON"
    ]
