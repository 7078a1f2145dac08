"""Generic client methods for all resource kinds, such as secrets, channels and rules."""

from __future__ import annotations

from app.client.errors import ApiError
from app.client.transport import Json, Transport


def as_written(resource: Json) -> Json:
    """Return only the fields of a resource that users set, without defaults or metadata."""
    fields = {"kind", "id", "name", "namespace", *resource["set_by"]}
    return {name: value for name, value in resource.items() if name in fields}


def describe_protection(hold: Json) -> str:
    """Describe what a legal hold protects, as a phrase that follows the hold's name.

    >>> describe_protection({"protection": {"state": "active", "runs": 1200, "unmatched": []}})
    'protects 1,200 runs'
    """
    protection = hold.get("protection") or {"state": "unknown", "error": "the node is outdated"}
    if protection["state"] == "unknown":
        return f"protects an unknown number of runs: {protection['error']}"
    if protection["state"] == "matches_nothing":
        return "matches nothing and protects no runs"
    runs, unmatched = protection["runs"], ", ".join(protection["unmatched"])
    text = f"protects {runs:,} run{'s' * (runs != 1)}"
    return f"{text}, but nothing matches {unmatched}" if unmatched else text


def name_of(resource: Json) -> str:
    """Return a resource's identifier: its `id` if the name is a title, or else its name."""
    return str(resource.get("id") or resource["name"])


class ResourceCalls(Transport):
    """API calls for resources of any kind, named by its plural: `secrets`, `channels`."""

    def resources(self, plural: str, namespace: str | None = None) -> list[Json]:
        """List the resources of a kind by namespace and name, without their secret values."""
        resources: list[Json] = self._get(f"/api/v1/{plural}", {"namespace": namespace})[plural]
        return resources

    def resource(self, plural: str, ref: str) -> Json:
        """Return a resource by its name or namespace/name."""
        return self._get(f"/api/v1/{plural}/{ref}")

    def kinds(self) -> Json:
        """List the resource kinds, each with the schema of its fields, as `{kinds, unknown}`."""
        return self._get("/api/v1/kinds")

    def protocols(self) -> Json:
        """List the target protocols, each with the schema of its options, as `{protocols}`."""
        return self._get("/api/v1/protocols")

    def test_connection(self, ref: str) -> Json:
        """Test a connection from the node, and return `{connection, node, took_ms}`.

        A failed test raises a conflict error.
        """
        return self._write("POST", f"/api/v1/connections/{ref}/-/test")

    def vault_answers(self, name: str = "") -> list[Json]:
        """Test one or all vaults from the node: `{vault, node, took_ms, fault}` for each."""
        params = {"name": name or None}
        results: list[Json] = self._get("/api/v1/vaults/-/answers", params)["vaults"]
        return results

    def create_resource(
        self, plural: str, document: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Create a resource. Fails if one with the same name exists."""
        return self._write("POST", f"/api/v1/{plural}", document, key=idempotency_key)

    def replace_resource(
        self,
        plural: str,
        ref: str,
        document: Json,
        *,
        version: int,
        idempotency_key: str | None = None,
    ) -> Json:
        """Replace a resource at the given version. Fails if a newer version exists."""
        headers = {"If-Match": f'"{version}"'}
        path = f"/api/v1/{plural}/{ref}"
        return self._write("PUT", path, document, key=idempotency_key, headers=headers)

    def resource_versions(self, plural: str, ref: str) -> Json:
        """List a resource's versions, newest first, as `{versions, total, deleted}`.

        This also works for a deleted resource.
        """
        return self._get(f"/api/v1/{plural}/{ref}/-/versions")

    def roll_back_resource(
        self, plural: str, ref: str, number: int, *, idempotency_key: str | None = None
    ) -> Json:
        """Roll a resource back by making an earlier version the newest one.

        The result is `{resource, rolled_back_from, new_version, kept}`.
        """
        path = f"/api/v1/{plural}/{ref}/-/rollback/{number}"
        return self._write("POST", path, key=idempotency_key)

    def save_resource(
        self, plural: str, document: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Create a resource, or replace it if it exists."""
        name = str(document.get("id") or document.get("name"))
        ref = "/".join(filter(None, (document.get("namespace"), name)))
        try:
            return self._write("PUT", f"/api/v1/{plural}/{ref}", document, key=idempotency_key)
        except ApiError as error:
            if error.code != "NOT_FOUND":
                raise
            return self._write("POST", f"/api/v1/{plural}", document, key=idempotency_key)

    def patch_resource(
        self, plural: str, ref: str, patch: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Change only the given fields of a resource. A null value resets a field."""
        return self._write("PATCH", f"/api/v1/{plural}/{ref}", patch, key=idempotency_key)

    def set_resource(self, plural: str, ref: str, said: Json) -> Json:
        """Set the given fields of a resource, creating the resource if it does not exist."""
        try:
            return self.patch_resource(plural, ref, said)
        except ApiError as error:
            if error.code != "NOT_FOUND":
                raise
            namespace, _, name = ref.rpartition("/")
            identity = {"name": name, "namespace": namespace or "default"}
            return self.save_resource(plural, identity | said)

    def apply_documents(
        self,
        documents: list[Json],
        *,
        dry_run: bool = False,
        detail: bool = False,
        idempotency_key: str | None = None,
    ) -> list[Json]:
        """Create or update jobs and other resources: `{kind, name, result}` for each.

        A dry run with `detail` shows each changed document `before` and `after` the change.
        """
        params = {"dry_run": "true"} if dry_run else {}
        if detail:
            params["detail"] = "true"
        body = {"documents": documents}
        path = "/api/v1/apply"
        results: list[Json] = self._write("POST", path, body, params=params, key=idempotency_key)[
            "documents"
        ]
        return results

    def delete_resource(self, plural: str, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Delete a resource. Fails if a job or another resource refers to it."""
        return self._write("DELETE", f"/api/v1/{plural}/{ref}", key=idempotency_key)
