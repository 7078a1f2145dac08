"""What people define besides jobs: secrets, channels, rules and all other kinds, in one way."""

from __future__ import annotations

from app.client.errors import ApiError
from app.client.transport import Json, Transport


def as_written(resource: Json) -> Json:
    """Of a resource's document what people wrote: no defaults, and nothing that Chronos sets."""
    own = {"kind", "id", "name", "namespace", *resource["set_by"]}
    return {name: value for name, value in resource.items() if name in own}


def describe_protection(hold: Json) -> str:
    """What a legal hold protects, as the words that follow its name.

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
    """By what a resource is known: its `id`, where its name is a title."""
    return str(resource.get("id") or resource["name"])


class ResourceCalls(Transport):
    """Resources of any kind, by its plural: `secrets`, `channels`."""

    def resources(self, plural: str, namespace: str | None = None) -> list[Json]:
        """Those of a kind by namespace and name, without their secrets."""
        found: list[Json] = self._get(f"/api/v1/{plural}", {"namespace": namespace})[plural]
        return found

    def resource(self, plural: str, ref: str) -> Json:
        """One by its name, or by namespace/name."""
        return self._get(f"/api/v1/{plural}/{ref}")

    def kinds(self) -> Json:
        """What people can define: `{kinds, unknown}`, each kind with the schema of its fields."""
        return self._get("/api/v1/kinds")

    def protocols(self) -> Json:
        """By which protocols jobs reach targets: `{protocols}`, each with its options' schema."""
        return self._get("/api/v1/protocols")

    def test_connection(self, ref: str) -> Json:
        """Have the node connect to a server: `{connection, node, took_ms}`, or a conflict."""
        return self._write("POST", f"/api/v1/connections/{ref}/-/test")

    def vault_answers(self, name: str = "") -> list[Json]:
        """Have the node ask its vaults, or one: `{vault, node, took_ms, fault}` of each."""
        params = {"name": name or None}
        found: list[Json] = self._get("/api/v1/vaults/-/answers", params)["vaults"]
        return found

    def create_resource(
        self, plural: str, document: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Create one; refused where there is one of that name."""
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
        """Replace the version that was read; refused where there is a newer one."""
        headers = {"If-Match": f'"{version}"'}
        path = f"/api/v1/{plural}/{ref}"
        return self._write("PUT", path, document, key=idempotency_key, headers=headers)

    def resource_versions(self, plural: str, ref: str) -> Json:
        """What one was, newest first, also of one that is gone: `{versions, total, deleted}`."""
        return self._get(f"/api/v1/{plural}/{ref}/-/versions")

    def roll_back_resource(
        self, plural: str, ref: str, number: int, *, idempotency_key: str | None = None
    ) -> Json:
        """Make an earlier version the newest: `{resource, rolled_back_from, new_version, kept}`."""
        path = f"/api/v1/{plural}/{ref}/-/rollback/{number}"
        return self._write("POST", path, key=idempotency_key)

    def save_resource(
        self, plural: str, document: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Create one, or replace it."""
        name = str(document.get("id") or document.get("name"))
        place = "/".join(filter(None, (document.get("namespace"), name)))
        try:
            return self._write("PUT", f"/api/v1/{plural}/{place}", document, key=idempotency_key)
        except ApiError as error:
            if error.code != "NOT_FOUND":
                raise
            return self._write("POST", f"/api/v1/{plural}", document, key=idempotency_key)

    def patch_resource(
        self, plural: str, ref: str, patch: Json, *, idempotency_key: str | None = None
    ) -> Json:
        """Change some fields of one and keep the rest; null resets one."""
        return self._write("PATCH", f"/api/v1/{plural}/{ref}", patch, key=idempotency_key)

    def set_resource(self, plural: str, ref: str, said: Json) -> Json:
        """Change what is said of one, or create it with that."""
        try:
            return self.patch_resource(plural, ref, said)
        except ApiError as error:
            if error.code != "NOT_FOUND":
                raise
            namespace, _, name = ref.rpartition("/")
            place = {"name": name, "namespace": namespace or "default"}
            return self.save_resource(plural, place | said)

    def apply_documents(
        self,
        documents: list[Json],
        *,
        dry_run: bool = False,
        detail: bool = False,
        idempotency_key: str | None = None,
    ) -> list[Json]:
        """Create or update jobs and things of other kinds: `{kind, name, result}` of each.

        A dry run with `detail` shows each that changes `before` and `after`.
        """
        params = {"dry_run": "true"} if dry_run else {}
        if detail:
            params["detail"] = "true"
        body = {"documents": documents}
        path = "/api/v1/apply"
        found: list[Json] = self._write("POST", path, body, params=params, key=idempotency_key)[
            "documents"
        ]
        return found

    def delete_resource(self, plural: str, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Delete one that nothing names."""
        return self._write("DELETE", f"/api/v1/{plural}/{ref}", key=idempotency_key)
