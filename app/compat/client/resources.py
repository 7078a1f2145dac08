"""Client methods for resources of any kind, which is given by its plural."""

from __future__ import annotations

from app.client.documents import as_written, name_of
from app.client.errors import ApiError
from app.client.saving import create_or_replace

from .transport import Json, Transport

__all__ = ["ResourceCalls", "as_written", "name_of"]


class ResourceCalls(Transport):
    def resources(self, plural: str, namespace: str | None = None) -> list[Json]:
        return list(self._get(f"/api/v1/{plural}", {"namespace": namespace})[plural])

    def resource(self, plural: str, ref: str) -> Json:
        return self._get(f"/api/v1/{plural}/{ref}")

    def kinds(self) -> Json:
        return self._get("/api/v1/kinds")

    def protocols(self) -> Json:
        return self._get("/api/v1/protocols")

    def test_connection(self, ref: str) -> Json:
        return self._write("POST", f"/api/v1/connections/{ref}/-/test")

    def vault_answers(self, name: str = "") -> list[Json]:
        """Test the node's connection to one vault, or to all of them."""
        params = {"name": name or None}
        return list(self._get("/api/v1/vaults/-/answers", params)["vaults"])

    def create_resource(
        self, plural: str, document: Json, *, idempotency_key: str | None = None
    ) -> Json:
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
        headers = {"If-Match": f'"{version}"'}
        path = f"/api/v1/{plural}/{ref}"
        return self._write("PUT", path, document, key=idempotency_key, headers=headers)

    def resource_versions(self, plural: str, ref: str) -> Json:
        return self._get(f"/api/v1/{plural}/{ref}/-/versions")

    def roll_back_resource(
        self, plural: str, ref: str, number: int, *, idempotency_key: str | None = None
    ) -> Json:
        path = f"/api/v1/{plural}/{ref}/-/rollback/{number}"
        return self._write("POST", path, key=idempotency_key)

    def save_resource(
        self, plural: str, document: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Create a resource, or replace it if it exists."""
        saved: Json = create_or_replace(
            self._api, plural, document, idempotency_key=idempotency_key
        )
        return saved

    def patch_resource(
        self, plural: str, ref: str, patch: Json, *, idempotency_key: str | None = None
    ) -> Json:
        return self._write("PATCH", f"/api/v1/{plural}/{ref}", patch, key=idempotency_key)

    def set_resource(self, plural: str, ref: str, said: Json) -> Json:
        """Set the given fields of a resource, creating it if it does not exist."""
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
        params = {"dry_run": "true"} if dry_run else {}
        if detail:
            params["detail"] = "true"
        body = {"documents": documents}
        path = "/api/v1/apply"
        return list(
            self._write("POST", path, body, params=params, key=idempotency_key)["documents"]
        )

    def delete_resource(self, plural: str, ref: str, *, idempotency_key: str | None = None) -> Json:
        return self._write("DELETE", f"/api/v1/{plural}/{ref}", key=idempotency_key)
