"""Client methods for sessions, passwords, API keys and permissions."""

from __future__ import annotations

from collections.abc import Sequence

from app.client.transport import Json, Transport


class AccountCalls(Transport):
    """API calls for users, API keys and permissions."""

    def log_in(self, user: str, password: str) -> Json:
        """Log in and return `{user, token, expires_at}`. Use the token like an API key."""
        return self._write("POST", "/api/v1/auth/login", {"user": user, "password": password})

    def log_out(self, *, everywhere: bool = False) -> Json:
        """End this client's session, or all of the user's sessions if `everywhere` is set."""
        params = {"everywhere": "true"} if everywhere else {}
        return self._write("POST", "/api/v1/auth/logout", params=params)

    def set_password(self, user: str, password: str, old: str = "") -> Json:
        """Set a user's password.

        Changing your own password requires the old one, and starts a new session.
        """
        body = {"password": password} | ({"old_password": old} if old else {})
        return self._write("PUT", f"/api/v1/users/{user}/-/password", body)

    def whoami(self) -> Json:
        """Return the caller's name and the scope of each permission: `{name, permissions}`."""
        return self._get("/api/v1/auth/whoami")

    def can_i(self, permission: str, namespace: str = "") -> Json:
        """Return whether the caller has a permission, and who can grant it: `{allowed, ask}`."""
        params = {"permission": permission, "namespace": namespace or None}
        return self._get("/api/v1/auth/can-i", params)

    def who_can(self, permission: str, namespace: str = "") -> Json:
        """Return the users and API keys that have a permission: `{users, keys}`."""
        params = {"permission": permission, "namespace": namespace or None}
        return self._get("/api/v1/auth/who-can", params)

    def join_team(
        self, team: str, user: str, role: str | None, *, idempotency_key: str | None = None
    ) -> Json:
        """Give a user a role in a team's namespaces, or remove the user if `role` is None."""
        changes = {"members": {user: role}}
        return self._write("PATCH", f"/api/v1/teams/{team}", changes, key=idempotency_key)

    def owned_resources(self, *, owner: str = "", suspended: bool = False) -> Json:
        """List jobs and resources that act with their owner's permissions: `{resources, total}`."""
        return self._get("/api/v1/owners", {"owner": owner or None, "suspended": suspended or None})

    def transfer_ownership(
        self,
        to: str,
        *,
        resources: Sequence[str] = (),
        previous: str = "",
        idempotency_key: str | None = None,
    ) -> Json:
        """Transfer the given resources, or all those of the `previous` owner, to a new owner."""
        body = {"to": to, "resources": list(resources), "from": previous}
        return self._write("POST", "/api/v1/owners/-/transfer", body, key=idempotency_key)

    def change_resource(
        self, plural: str, ref: str, changes: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Update some fields of a user, API key or other resource, leaving the rest unchanged."""
        return self._write("PATCH", f"/api/v1/{plural}/{ref}", changes, key=idempotency_key)

    def create_key(self, document: Json, *, idempotency_key: str | None = None) -> Json:
        """Create an API key. Its `secret` is returned only this once."""
        return self._write("POST", "/api/v1/keys", document, key=idempotency_key)

    def rotate_key(
        self, name: str, overlap: str = "24h", *, idempotency_key: str | None = None
    ) -> Json:
        """Give an API key a new `secret`. The old one stays valid for the `overlap` period."""
        path, params = f"/api/v1/keys/{name}/-/rotate", {"overlap": overlap}
        return self._write("POST", path, params=params, key=idempotency_key)
