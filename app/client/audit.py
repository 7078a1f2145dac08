"""Client methods for searching, exporting and verifying the audit log."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import httpx

from app.client.errors import Unreachable
from app.client.transport import Json, Transport


class AuditCalls(Transport):
    """API calls for the audit log."""

    def audit(self, **filters: Any) -> Json:
        """List audit records, newest first: `{records, total, next_cursor}`.

        The filters are `user_id`, `action`, `resource`, `namespace`, `ip_address`, `success`,
        `start_time`, `end_time`, `q`, `limit` and `cursor`.
        """
        return self._get("/api/v1/audit", filters)

    def audit_head(self) -> Json:
        """Return the number of audit records on the node, and the latest signed tree head."""
        return self._get("/api/v1/audit/head")

    def audit_status(self, *, thorough: bool = False) -> Json:
        """Return whether the audit log verifies on all nodes: `{verified, reason, alarms}`."""
        return self._get("/api/v1/audit/status", {"thorough": "true" if thorough else None})

    def resolve_audit_alarm(
        self,
        reason: str,
        *,
        restart_signing: bool = False,
        accept_old_erasures: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        """Resolve the audit alarms, and return the same status as `audit_status`."""
        body = {
            "reason": reason,
            "restart_signing": restart_signing,
            "accept_old_erasures": accept_old_erasures,
        }
        return self._write("POST", "/api/v1/audit/resolve", body, key=idempotency_key)

    def audit_lines(self, form: str, **filters: Any) -> Iterator[bytes]:
        """Stream an audit export line by line, oldest first, as jsonl, csv, ocsf or proof."""
        active = {name: value for name, value in filters.items() if value not in (None, "")}
        params = {**active, "format": form}
        try:
            with self._http.stream("GET", "/api/v1/audit/export", params=params) as response:
                if not response.is_success:
                    response.read()
                    raise self._refusal(response)
                rest = b""
                for part in response.iter_bytes():
                    *lines, rest = (rest + part).split(b"\n")
                    for line in lines:
                        yield line + b"\n"
                if rest:
                    yield rest
        except httpx.HTTPError as error:
            raise Unreachable(self.url, str(error) or type(error).__name__) from error

    def erase_person(self, person: str, *, idempotency_key: str | None = None) -> Json:
        """Erase a person's name and IP addresses from the audit log.

        The response's `person` field is the pseudonym that replaces the name.
        """
        body = {"person": person}
        return self._write("POST", "/api/v1/audit/erase", body, key=idempotency_key)
