"""Client methods for the audit log."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from .transport import Json, Transport


class AuditCalls(Transport):
    def audit(self, **filters: Any) -> Json:
        return self._get("/api/v1/audit", filters)

    def audit_head(self) -> Json:
        return self._get("/api/v1/audit/head")

    def audit_lines(self, form: str, **filters: Any) -> Iterator[bytes]:
        """Stream an export line by line, oldest first, as jsonl, csv, ocsf or proof."""
        params = {name: value for name, value in filters.items() if value not in (None, "")}
        rest = b""
        for part in self._api.download("/api/v1/audit/export", params | {"format": form}):
            *lines, rest = (rest + part).split(b"\n")
            yield from (line + b"\n" for line in lines)
        if rest:
            yield rest

    def erase_person(self, person: str, *, idempotency_key: str | None = None) -> Json:
        body = {"person": person}
        return self._write("POST", "/api/v1/audit/erase", body, key=idempotency_key)
