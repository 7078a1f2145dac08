"""Client methods for the webhook studio, which captures requests in request bins."""

from __future__ import annotations

from typing import Any

from app.client.transport import Json, Transport

LATEST = "latest"


class StudioCalls(Transport):
    """API calls that list, diagnose, compare, resend and convert captured requests."""

    def captures(self, ref: str, limit: int = 100) -> Json:
        """List a request bin's captured requests, newest first, as `{captures, missing}`."""
        return self._get(f"/api/v1/bins/{ref}/-/captures", {"limit": limit})

    def later_captures(
        self, ref: str, after: list[str], *, wait: str = "0s", limit: int = 100
    ) -> Json:
        """List the requests captured after the cursors in `after` (one per node), oldest first.

        If there are none, wait up to `wait` for one to arrive.
        """
        params = {"after": after or [""], "wait": wait, "limit": limit}
        return self._get(f"/api/v1/bins/{ref}/-/captures", params)

    def capture(self, ref: str, identity: str = LATEST, *, revealed: bool = False) -> Json:
        """Return a captured request with its headers and body."""
        params = {"revealed": revealed or None}
        return self._get(f"/api/v1/bins/{ref}/-/captures/{identity}", params)

    def capture_bytes(self, ref: str, identity: str = LATEST, part: str = "all") -> bytes:
        """Return the raw bytes of a captured request: all of it, the head or the body."""
        path = f"/api/v1/bins/{ref}/-/captures/{identity}/raw"
        return self._call("GET", path, params={"part": part}).content

    def compare_captures(self, ref: str, left: str, right: str) -> Json:
        """Compare two captured requests, and return `{left, right, differences}`."""
        path = f"/api/v1/bins/{ref}/-/captures/{left}/differences"
        return self._get(path, {"other": right})

    def diagnose_capture(self, ref: str, identity: str = LATEST, **said: Any) -> Json:
        """Check a captured request's signature, and explain why if it is not valid.

        The options include `sender` and `secret`.
        """
        return self._write("POST", f"/api/v1/bins/{ref}/-/captures/{identity}/diagnosis", said)

    def send_capture(self, ref: str, identity: str, **wanted: Any) -> Json:
        """Resend a captured request to `url`, optionally modified, and return the response."""
        return self._write("POST", f"/api/v1/bins/{ref}/-/captures/{identity}/send", wanted)

    def try_request(self, **wanted: Any) -> Json:
        """Send a test request (`url`, `method` and so on) from the node; return the response."""
        return self._write("POST", "/api/v1/webhooks/test", wanted)

    def turn_capture(self, ref: str, identity: str, form: str, **aim: Any) -> Json:
        """Convert a captured request to a job, a trigger, a `curl` command or a `pytest` test.

        The result is `{text, document, left_out}`.
        """
        return self._get(f"/api/v1/bins/{ref}/-/captures/{identity}/as/{form}", aim)

    def capture_job(self, ref: str, job: str) -> Json:
        """Capture in a request bin the request that a job would send now."""
        return self._write("POST", f"/api/v1/bins/{ref}/-/captures", {"job": job})

    def clear_bin(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Delete all captured requests in a request bin."""
        return self._write("DELETE", f"/api/v1/bins/{ref}/-/captures", key=idempotency_key)

    def renew_bin(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Give a request bin a new URL."""
        return self._write("POST", f"/api/v1/bins/{ref}/-/renew", key=idempotency_key)
