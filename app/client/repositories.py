"""Client methods for GitOps repositories."""

from __future__ import annotations

from app.client.transport import Json, Transport


class RepositoryCalls(Transport):
    """API calls that sync the cluster with Git repositories."""

    def repository_states(self) -> list[Json]:
        """Return the sync status of every Git repository."""
        repositories: list[Json] = self._get("/api/v1/repositories/-/status")["repositories"]
        return repositories

    def repository_status(self, name: str) -> Json:
        """Return the sync status of one Git repository."""
        status: Json = self._get(f"/api/v1/repositories/{name}/-/status")
        return status

    def plan_repository(self, name: str, branch: str = "") -> Json:
        """Preview the changes from a repository's latest commit, or from merging `branch`."""
        plan: Json = self._get(f"/api/v1/repositories/{name}/-/plan", {"branch": branch or None})
        return plan

    def promote_branch(
        self, name: str, branch: str, *, merge: bool = False, idempotency_key: str | None = None
    ) -> Json:
        """Promote a branch into a repository's synced branch, by pull request or direct merge."""
        path = f"/api/v1/repositories/{name}/-/promote"
        return self._write("POST", path, {"branch": branch, "merge": merge}, key=idempotency_key)

    def sync_repository(
        self, name: str, agreed: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        """Sync a Git repository now. Pass a commit as `agreed` to confirm its deletions."""
        path = f"/api/v1/repositories/{name}/-/sync"
        return self._write("POST", path, {"agreed": agreed}, key=idempotency_key)
