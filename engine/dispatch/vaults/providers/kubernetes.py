"""Vault provider for Kubernetes Secrets."""

from __future__ import annotations

from base64 import b64decode

from engine.dispatch.vaults.calls import SecretUnavailable, StoreResponse
from engine.dispatch.vaults.provider import (
    FetchedSecret,
    Provider,
    fields_as_json,
    providers,
    secret_error,
)


@providers.register("kubernetes")
class KubernetesSecrets(Provider):
    """Reads Secrets from a Kubernetes cluster. A path is `namespace/name`."""

    async def read(self, path: str) -> FetchedSecret:
        """Return a Kubernetes Secret with its fields decoded."""
        namespace, _, name = path.partition("/")
        if not name or "/" in name:
            raise SecretUnavailable(
                f"{path} is not a valid Kubernetes Secret path: use NAMESPACE/NAME"
            )
        response = await self._get(f"api/v1/namespaces/{namespace}/secrets/{name}")
        if not response.is_good:
            raise secret_error(response, path)
        data = response.body.get("data") or {}
        # A binary field is rejected only when a job refers to it: see `value_of`.
        fields = {
            key: b64decode(encoded).decode(errors="surrogateescape")
            for key, encoded in data.items()
        }
        return FetchedSecret(fields_as_json(fields), fields)

    async def check(self) -> None:
        """Check the Kubernetes token. Every endpoint rejects an invalid one."""
        response = await self._get("version")
        if not response.is_good:
            raise secret_error(response, "the login")

    async def _get(self, path: str) -> StoreResponse:
        # Re-read the token for each request, because a mounted token is rotated every hour.
        headers = {"Authorization": f"Bearer {self.tools.password()}"}
        return await self.tools.calls.call("GET", f"{self.access.url}/{path}", headers=headers)
