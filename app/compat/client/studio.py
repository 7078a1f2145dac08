"""Client methods for request bins and their captures."""

from __future__ import annotations

from typing import Any, Final

from .transport import Json, Transport

LATEST: Final = "latest"


class StudioCalls(Transport):
    def captures(self, ref: str, limit: int = 100) -> Json:
        return self._get(f"/api/v1/bins/{ref}/-/captures", {"limit": limit})

    def later_captures(
        self, ref: str, after: list[str], *, wait: str = "0s", limit: int = 100
    ) -> Json:
        """Wait for the captures that follow those in `after`, which has one ID per node."""
        query = {"after": after or [""], "wait": wait, "limit": limit}
        return self._get(f"/api/v1/bins/{ref}/-/captures", query)

    def capture(self, ref: str, identity: str = LATEST, *, revealed: bool = False) -> Json:
        query = {"revealed": revealed or None}
        return self._get(f"/api/v1/bins/{ref}/-/captures/{identity}", query)

    def capture_bytes(self, ref: str, identity: str = LATEST, part: str = "all") -> bytes:
        path = f"/api/v1/bins/{ref}/-/captures/{identity}/raw"
        return self._call("GET", path, params={"part": part}).content

    def compare_captures(self, ref: str, left: str, right: str) -> Json:
        path = f"/api/v1/bins/{ref}/-/captures/{left}/differences"
        return self._get(path, {"other": right})

    def diagnose_capture(self, ref: str, identity: str = LATEST, **said: Any) -> Json:
        return self._write("POST", f"/api/v1/bins/{ref}/-/captures/{identity}/diagnosis", said)

    def send_capture(self, ref: str, identity: str, **wanted: Any) -> Json:
        return self._write("POST", f"/api/v1/bins/{ref}/-/captures/{identity}/send", wanted)

    def try_request(self, **wanted: Any) -> Json:
        return self._write("POST", "/api/v1/webhooks/test", wanted)

    def turn_capture(self, ref: str, identity: str, form: str, **aim: Any) -> Json:
        """Convert a capture to a `job`, a `trigger`, `curl` or `pytest`."""
        return self._get(f"/api/v1/bins/{ref}/-/captures/{identity}/as/{form}", aim)

    def capture_job(self, ref: str, job: str) -> Json:
        return self._write("POST", f"/api/v1/bins/{ref}/-/captures", {"job": job})

    def clear_bin(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        return self._write("DELETE", f"/api/v1/bins/{ref}/-/captures", key=idempotency_key)

    def renew_bin(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        return self._write("POST", f"/api/v1/bins/{ref}/-/renew", key=idempotency_key)
