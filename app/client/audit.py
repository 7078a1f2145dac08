"""Who did what, and the proof of it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import httpx

from app.client.errors import Unreachable
from app.client.transport import Json, Transport


class AuditCalls(Transport):
    """The audit."""

    def audit(self, **filters: Any) -> Json:
        """Records, the latest first: `{records, total, next_cursor}`.

        Filters are `user_id`, `action`, `resource`, `namespace`, `ip_address`, `success`,
        `start_time`, `end_time`, `q`, `limit` and `cursor`.
        """
        return self._get("/api/v1/audit", filters)

    def audit_head(self) -> Json:
        """How many records the node has, and what was signed last."""
        return self._get("/api/v1/audit/head")

    def audit_status(self, *, thorough: bool = False) -> Json:
        """Whether the audit log verifies on all nodes: `{verified, reason, alarms}`."""
        return self._get("/api/v1/audit/status", {"thorough": "true" if thorough else None})

    def resolve_audit_alarm(
        self,
        reason: str,
        *,
        restart_signing: bool = False,
        accept_old_erasures: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        """Close the audit alarms, and return the status as `audit_status` does."""
        body = {
            "reason": reason,
            "restart_signing": restart_signing,
            "accept_old_erasures": accept_old_erasures,
        }
        return self._write("POST", "/api/v1/audit/resolve", body, key=idempotency_key)

    def audit_lines(self, form: str, **filters: Any) -> Iterator[bytes]:
        """An export line by line, the oldest record first; `form` is jsonl, csv, ocsf or proof."""
        given = {name: value for name, value in filters.items() if value not in (None, "")}
        params = {**given, "format": form}
        try:
            with self._http.stream("GET", "/api/v1/audit/export", params=params) as answer:
                if not answer.is_success:
                    answer.read()
                    raise self._refusal(answer)
                rest = b""
                for part in answer.iter_bytes():
                    *lines, rest = (rest + part).split(b"\n")
                    for line in lines:
                        yield line + b"\n"
                if rest:
                    yield rest
        except httpx.HTTPError as error:
            raise Unreachable(self.url, str(error) or type(error).__name__) from error

    def erase_person(self, person: str, *, idempotency_key: str | None = None) -> Json:
        """Forget somebody's name and addresses; `person` is what stands in their place."""
        body = {"person": person}
        return self._write("POST", "/api/v1/audit/erase", body, key=idempotency_key)
