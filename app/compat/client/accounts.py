"""Client methods for sessions, passwords, API keys and permissions."""

from __future__ import annotations

from .transport import Json, Transport


class AccountCalls(Transport):
    def log_in(self, user: str, password: str) -> Json:
        return self._write("POST", "/api/v1/auth/login", {"user": user, "password": password})

    def log_out(self, *, everywhere: bool = False) -> Json:
        params = {"everywhere": "true"} if everywhere else {}
        return self._write("POST", "/api/v1/auth/logout", params=params)

    def set_password(self, user: str, password: str, old: str = "") -> Json:
        body = {"password": password} | ({"old_password": old} if old else {})
        return self._write("PUT", f"/api/v1/users/{user}/-/password", body)

    def whoami(self) -> Json:
        return self._get("/api/v1/auth/whoami")

    def can_i(self, permission: str, namespace: str = "") -> Json:
        query = {"permission": permission, "namespace": namespace or None}
        return self._get("/api/v1/auth/can-i", query)

    def who_can(self, permission: str, namespace: str = "") -> Json:
        query = {"permission": permission, "namespace": namespace or None}
        return self._get("/api/v1/auth/who-can", query)

    def join_team(
        self, team: str, user: str, role: str | None, *, idempotency_key: str | None = None
    ) -> Json:
        """Give a user a role in a team, or remove the user if `role` is None."""
        changes = {"members": {user: role}}
        return self._write("PATCH", f"/api/v1/teams/{team}", changes, key=idempotency_key)

    def change_resource(
        self, plural: str, ref: str, changes: Json, *, idempotency_key: str | None = None
    ) -> Json:
        return self._write("PATCH", f"/api/v1/{plural}/{ref}", changes, key=idempotency_key)

    def create_key(self, document: Json, *, idempotency_key: str | None = None) -> Json:
        return self._write("POST", "/api/v1/keys", document, key=idempotency_key)

    def rotate_key(
        self, name: str, overlap: str = "24h", *, idempotency_key: str | None = None
    ) -> Json:
        path, params = f"/api/v1/keys/{name}/-/rotate", {"overlap": overlap}
        return self._write("POST", path, params=params, key=idempotency_key)
