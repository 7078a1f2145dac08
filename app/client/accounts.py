"""Who one is and may be: sessions, passwords, keys, and what is permitted."""

from __future__ import annotations

from collections.abc import Sequence

from app.client.transport import Json, Transport


class AccountCalls(Transport):
    """People and programs that call."""

    def log_in(self, user: str, password: str) -> Json:
        """Begin a session: `{user, token, expires_at}`; the token is used like a key."""
        return self._write("POST", "/api/v1/auth/login", {"user": user, "password": password})

    def log_out(self, *, everywhere: bool = False) -> Json:
        """End the session that this client shows, or all of its person."""
        params = {"everywhere": "true"} if everywhere else {}
        return self._write("POST", "/api/v1/auth/logout", params=params)

    def set_password(self, user: str, password: str, old: str = "") -> Json:
        """Give somebody a password; for one's own the old one is needed, and a session begins."""
        body = {"password": password} | ({"old_password": old} if old else {})
        return self._write("PUT", f"/api/v1/users/{user}/-/password", body)

    def whoami(self) -> Json:
        """Who calls, and where each permission holds: `{name, permissions}`."""
        return self._get("/api/v1/auth/whoami")

    def can_i(self, permission: str, namespace: str = "") -> Json:
        """Whether the caller may do something, and whom to ask: `{allowed, ask}`."""
        given = {"permission": permission, "namespace": namespace or None}
        return self._get("/api/v1/auth/can-i", given)

    def who_can(self, permission: str, namespace: str = "") -> Json:
        """Who may do something: `{users, keys}`."""
        given = {"permission": permission, "namespace": namespace or None}
        return self._get("/api/v1/auth/who-can", given)

    def join_team(
        self, team: str, user: str, role: str | None, *, idempotency_key: str | None = None
    ) -> Json:
        """Give somebody a role in the namespaces of a team; None takes it away."""
        changes = {"members": {user: role}}
        return self._write("PATCH", f"/api/v1/teams/{team}", changes, key=idempotency_key)

    def owned_resources(self, *, owner: str = "", suspended: bool = False) -> Json:
        """The jobs and resources that act with their owner's permissions: `{resources, total}`."""
        return self._get("/api/v1/owners", {"owner": owner or None, "suspended": suspended or None})

    def transfer_ownership(
        self,
        to: str,
        *,
        resources: Sequence[str] = (),
        previous: str = "",
        idempotency_key: str | None = None,
    ) -> Json:
        """Give the named resources, or all of the `previous` owner's, to a new owner."""
        body = {"to": to, "resources": list(resources), "from": previous}
        return self._write("POST", "/api/v1/owners/-/transfer", body, key=idempotency_key)

    def change_resource(
        self, plural: str, ref: str, changes: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Change some fields of a person, a key or another thing, and leave all others."""
        return self._write("PATCH", f"/api/v1/{plural}/{ref}", changes, key=idempotency_key)

    def create_key(self, document: Json, *, idempotency_key: str | None = None) -> Json:
        """Make an API key; its `secret` is shown this once."""
        return self._write("POST", "/api/v1/keys", document, key=idempotency_key)

    def rotate_key(
        self, name: str, overlap: str = "24h", *, idempotency_key: str | None = None
    ) -> Json:
        """Give a key another `secret`, while the old one works on for the overlap."""
        path, params = f"/api/v1/keys/{name}/-/rotate", {"overlap": overlap}
        return self._write("POST", path, params=params, key=idempotency_key)
