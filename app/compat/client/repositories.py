"""Client methods for Git repositories."""

from __future__ import annotations

from .transport import Json, Transport


class RepositoryCalls(Transport):
    def repository_states(self) -> list[Json]:
        return list(self._get("/api/v1/repositories/-/status")["repositories"])

    def repository_status(self, name: str) -> Json:
        return self._get(f"/api/v1/repositories/{name}/-/status")

    def plan_repository(self, name: str, branch: str = "") -> Json:
        return self._get(f"/api/v1/repositories/{name}/-/plan", {"branch": branch or None})

    def promote_branch(
        self, name: str, branch: str, *, merge: bool = False, idempotency_key: str | None = None
    ) -> Json:
        path = f"/api/v1/repositories/{name}/-/promote"
        return self._write("POST", path, {"branch": branch, "merge": merge}, key=idempotency_key)

    def sync_repository(
        self, name: str, agreed: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        """Synchronize now. `agreed` is a commit whose deletions are confirmed."""
        path = f"/api/v1/repositories/{name}/-/sync"
        return self._write("POST", path, {"agreed": agreed}, key=idempotency_key)
