"""Client methods for business calendars, which define when jobs must not run."""

from __future__ import annotations

from .transport import Json, Transport


class CalendarCalls(Transport):
    """API calls that manage business calendars."""

    def business_calendars(self) -> Json:
        """List the business calendars by name, without their closed periods."""
        return self._get("/api/v1/calendars")

    def business_calendar(self, name: str) -> Json:
        """Return a business calendar, its closed periods and the jobs that observe it."""
        return self._get(f"/api/v1/calendars/{name}")

    def create_business_calendar(
        self, document: Json, *, dry_run: bool = False, idempotency_key: str | None = None
    ) -> Json:
        """Create a business calendar, or with `dry_run` only preview its closed periods."""
        params = {"dry_run": "true"} if dry_run else {}
        return self._write("POST", "/api/v1/calendars", document, params, key=idempotency_key)

    def update_business_calendar(
        self,
        name: str,
        document: Json,
        *,
        if_match: str | None = None,
        idempotency_key: str | None = None,
    ) -> Json:
        """Replace a business calendar. Jobs that observe it follow the new one from now on."""
        headers = {"If-Match": if_match} if if_match else {}
        path = f"/api/v1/calendars/{name}"
        return self._write("PUT", path, document, key=idempotency_key, headers=headers)

    def delete_business_calendar(self, name: str, *, idempotency_key: str | None = None) -> Json:
        """Delete a business calendar that no job observes."""
        return self._write("DELETE", f"/api/v1/calendars/{name}", key=idempotency_key)

    def countries(self) -> Json:
        """List the countries for which public holidays are available."""
        return self._get("/api/v1/calendars/countries")
